#include "sim/lib/v2_model.h"

#include "core/base/must.h"

#include <inttypes.h>
#include <stdio.h>

#define TEXT_MAX     40
#define SECOND_NS    1000000000
#define YEAR_2000_NS 946684800000000000

struct entry {
    char path[TEXT_MAX];
    char value[TEXT_MAX];
    bool dir;
    uint64_t created;
    uint64_t modified;
    int64_t expiration_ns;
};

void v2_model_fini(struct v2_model *m)
{
    buf_fini(&m->nodes);
}

static size_t count(const struct v2_model *m)
{
    return m->nodes.n / sizeof(struct entry);
}

static struct entry *at(const struct v2_model *m, size_t i)
{
    return (struct entry *)(void *)m->nodes.p + i;
}

static struct entry *find(const struct v2_model *m, struct slice path)
{
    for (size_t i = 0; i < count(m); i++)
        if (slice_eq(slice_str(at(m, i)->path), path))
            return at(m, i);
    return NULL;
}

static bool is_below(const char *path, const char *dir)
{
    return strncmp(path, dir, strlen(dir)) == 0 && path[strlen(dir)] == '/';
}

static void copy(char to[TEXT_MAX], struct slice s)
{
    must(s.n < TEXT_MAX);
    memset(to, 0, TEXT_MAX);
    if (s.n > 0)
        memcpy(to, s.p, s.n);
}

/* ---- Requests ---- */

size_t v2_model_write(const struct v2_model *m, struct rng *rng, int64_t now_ns, struct buf *out)
{
    static const char *const paths[] = {"/a", "/a/b", "/a/b/c", "/a/_h", "/ab", "/d", "/d/e"};
    static const char *const values[] = {"", "1", "2", "a longer value"};
    uint64_t kind = rng_below(rng, 10);
    struct v2_request r = {.method = kind < 7 ? V2_PUT : V2_DELETE, .now_ns = now_ns};
    r.method = kind == 0 ? V2_POST : r.method;
    r.path = slice_str(paths[rng_below(rng, ARRAY_LEN(paths))]);
    r.value = slice_str(values[rng_below(rng, ARRAY_LEN(values))]);
    r.prev_exist = rng_chance(rng, 400000) ? (enum v2_exist)rng_between(rng, 1, 2) : V2_EXIST_ANY;
    r.dir = rng_chance(rng, 200000);
    r.recursive = rng_chance(rng, 500000);
    r.refresh = rng_chance(rng, 100000);
    if (rng_chance(rng, 100000))
        r.prev_value = SLICE_LIT("1");
    if (rng_chance(rng, 100000))
        r.prev_index = find(m, r.path) ? find(m, r.path)->modified : 1;
    if (rng_chance(rng, 500000)) /* whole seconds, so that some expire together */
        r.expiration_ns = v2_expiration(now_ns - now_ns % SECOND_NS, rng_below(rng, 4));
    enum rc rc = v2_request_encode(&r, out);
    must(rc == RC_OK);
    return v2_request_cost(&r);
}

/* ---- Changes ---- */

static uint64_t next_index(const struct v2_model *m)
{
    return V2_FIRST_INDEX + m->changes + 1;
}

static void remove_all(struct v2_model *m, struct entry top)
{
    size_t kept = 0;
    for (size_t i = 0; i < count(m); i++)
        if (strcmp(at(m, i)->path, top.path) != 0 && !is_below(at(m, i)->path, top.path))
            *at(m, kept++) = *at(m, i);
    m->nodes.n = kept * sizeof(top);
}

/* A new node at path, in the place of `old` if there is one. */
static void make(struct v2_model *m, const struct v2_request *r, const char *path,
                 struct entry *old, bool keeps_value)
{
    struct entry e = {.dir = true, .created = next_index(m), .modified = next_index(m)};
    for (size_t n = 1; path[n]; n++) {
        copy(e.path, slice_of(path, n));
        if (path[n] == '/' && !find(m, slice_of(path, n)))
            buf_append(&m->nodes, &e, sizeof(e));
    }
    copy(e.path, slice_str(path));
    e.dir = r->dir;
    if (!e.dir)
        copy(e.value, old && keeps_value ? slice_str(old->value) : r->value);
    e.expiration_ns = r->expiration_ns < YEAR_2000_NS ? 0 : r->expiration_ns;
    if (old)
        *old = e;
    else
        buf_append(&m->nodes, &e, sizeof(e));
}

static enum v2_code compare(const struct v2_request *r, const struct entry *e)
{
    if (r->prev_index == 0 && r->prev_value.n == 0)
        return V2_OK;
    if (e->dir)
        return V2_NOT_FILE;
    bool same = (r->prev_index == 0 || r->prev_index == e->modified) &&
                (r->prev_value.n == 0 || slice_eq(r->prev_value, slice_str(e->value)));
    return same ? V2_OK : V2_TEST_FAILED;
}

static enum v2_code delete_entry(struct v2_model *m, const struct v2_request *r,
                                 const struct entry *e)
{
    if (e->dir && !r->dir && !r->recursive)
        return V2_NOT_FILE;
    for (size_t i = 0; i < count(m) && !r->recursive; i++)
        if (is_below(at(m, i)->path, e->path))
            return V2_DIR_NOT_EMPTY;
    remove_all(m, *e);
    return V2_OK;
}

static enum v2_code update(const struct v2_model *m, const struct v2_request *r, struct entry *e)
{
    if (e->dir && r->value.n > 0)
        return V2_NOT_FILE;
    if (!r->refresh)
        copy(e->value, r->value);
    if (!e->dir)
        e->modified = next_index(m);
    e->expiration_ns = r->expiration_ns;
    return V2_OK;
}

static enum v2_code change(struct v2_model *m, const struct v2_request *r, bool *created)
{
    char path[TEXT_MAX];
    copy(path, r->path);
    if (r->method == V2_POST)
        snprintf(path + r->path.n, TEXT_MAX - r->path.n, "/%020" PRIu64, next_index(m));
    for (size_t i = 0; i < count(m); i++)
        if (!at(m, i)->dir && is_below(path, at(m, i)->path))
            return V2_NOT_DIR;
    struct entry *e = find(m, slice_str(path));
    bool creates = r->method == V2_POST || (r->method == V2_PUT && r->prev_exist == V2_EXIST_NO);
    bool sets = r->method == V2_PUT && r->prev_exist == V2_EXIST_ANY && r->prev_index == 0 &&
                r->prev_value.n == 0;
    if (!e && !creates && (!sets || r->refresh))
        return V2_KEY_NOT_FOUND;
    if (e && creates)
        return V2_NODE_EXIST;
    if (e && sets && e->dir)
        return V2_NOT_FILE;
    *created = !e;
    if (!e || sets) {
        make(m, r, path, e, r->refresh);
        return V2_OK;
    }
    if (compare(r, e) != V2_OK)
        return compare(r, e);
    return r->method == V2_DELETE ? delete_entry(m, r, e) : update(m, r, e);
}

static const struct entry *first_expired(const struct v2_model *m, int64_t now_ns)
{
    const struct entry *first = NULL;
    for (size_t i = 0; i < count(m); i++) {
        const struct entry *e = at(m, i);
        if (e->expiration_ns != 0 && e->expiration_ns <= now_ns &&
            (!first || e->expiration_ns < first->expiration_ns))
            first = e;
    }
    return first;
}

const char *v2_model_judge(struct v2_model *m, struct slice request, const struct v2_outcome *got)
{
    struct v2_request r;
    struct v2_outcome want = {0};
    if (v2_request_decode(request, &r) != RC_OK)
        return "its v2 request cannot be read";
    if (r.method != V2_EXPIRE) {
        want.code = change(m, &r, &want.created);
        m->changes += want.code == V2_OK;
    }
    for (unsigned i = 0; r.method == V2_EXPIRE && i < V2_EXPIRE_MAX; i++) {
        const struct entry *e = first_expired(m, r.now_ns);
        if (!e)
            break;
        remove_all(m, *e);
        m->changes++;
        m->expired++;
    }
    bool same =
        got->code == want.code && got->created == want.created && got->index == next_index(m) - 1;
    return same ? NULL : "the v2 answer is not the model's";
}

/* ---- Checks ---- */

static bool count_child(void *n, const struct v2_node *child)
{
    (void)child;
    ++*(size_t *)n;
    return true;
}

const char *v2_model_check(const struct v2_model *m, struct v2_store *s)
{
    size_t children = 0;
    v2_each(s, V2_KEYS, SLICE_LIT("/"), count_child, &children);
    for (size_t i = 0; i < count(m); i++) {
        const struct entry *e = at(m, i);
        struct v2_node n;
        if (!v2_find(s, V2_KEYS, slice_str(e->path), &n))
            return "a v2 node is missing";
        if (n.dir != e->dir || n.created != e->created || n.modified != e->modified ||
            n.expiration_ns != e->expiration_ns || !slice_eq(n.value, slice_str(e->value)))
            return "a v2 node is not the model's";
        if (e->dir)
            v2_each(s, V2_KEYS, slice_str(e->path), count_child, &children);
    }
    return children == count(m) ? NULL : "there is a v2 node too many";
}

bool v2_model_is_overdue(const struct v2_model *m, int64_t now_ns)
{
    int64_t before_ns;
    return !__builtin_sub_overflow(now_ns, 2 * (int64_t)SECOND_NS, &before_ns) &&
           first_expired(m, before_ns);
}
