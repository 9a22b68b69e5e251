#include "db/snapshot/rows.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/snapshot/member_json.h"
#include "db/state/members.h"
#include "db/state/meta.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct walk {
    const struct snapshot_source *src;
    const struct snapshot_sink *sink;
    enum rc rc; /* the first error; it stops the walk */
    struct row_scan keys;
};

static void put(struct walk *w, struct slice key, struct slice value)
{
    if (w->rc == RC_OK && !w->sink->row(w->sink->arg, key, value))
        w->rc = RC_CANCELED;
}

static bool copy_row(void *arg, struct slice key, struct slice value)
{
    struct walk *w = arg;
    put(w, key, value);
    return w->rc == RC_OK;
}

static bool copy_key(void *arg, struct slice key, struct slice stored)
{
    struct walk *w = arg;
    struct scanned_row row;
    w->rc = row_scan_next(&w->keys, key, stored, &row);
    if (w->rc == RC_OK)
        put(w, key, row.encoded);
    return w->rc == RC_OK;
}

static void scan(struct walk *w, enum table table,
                 bool (*fn)(void *arg, struct slice key, struct slice value))
{
    if (w->rc != RC_OK)
        return;
    enum rc rc = w->src->storage->ops->view_scan(w->src->view, table, (struct slice){0}, fn, w);
    w->rc = w->rc == RC_OK ? rc : w->rc;
}

/* Read a row of TABLE_META. A read error aborts the snapshot. If it were treated as a missing row,
 * the snapshot could have authentication disabled. */
static enum rc meta(struct walk *w, const char *key, struct slice *value)
{
    enum rc rc = w->src->storage->ops->view_get(w->src->view, TABLE_META, slice_str(key), value);
    if (w->rc == RC_OK && rc != RC_NOT_FOUND)
        w->rc = rc;
    return rc;
}

/* ---- Users and roles: etcd's key is the name, but moat's is a number ---- */

struct named {
    struct slice name;
    struct slice value;
};

struct naming {
    struct walk *w;
    struct buf list; /* array of struct named, whose slices point into the view */
};

/* Collect a user or role. Both protobuf messages begin with the name (field 1). */
static bool note_named(void *arg, struct slice key, struct slice stored)
{
    struct naming *n = arg;
    struct named one = {.value = stored};
    struct rd r = {.in = one.value};
    (void)key;
    if (rd_u8(&r) == (1 << 3 | 2))
        one.name = rd_bytes(&r, rd_varint(&r));
    if (r.failed || one.name.n == 0)
        n->w->rc = RC_CORRUPT;
    else if (n->list.n / sizeof(one) >= SNAPSHOT_USERS_MAX)
        n->w->rc = RC_LIMIT;
    else
        buf_append(&n->list, &one, sizeof(one));
    return n->w->rc == RC_OK;
}

static int by_name(const void *a, const void *b)
{
    const struct named *x = a;
    const struct named *y = b;
    return slice_cmp(x->name, y->name);
}

static void copy_named(struct walk *w, enum table table)
{
    struct naming n = {.w = w};
    if (w->rc != RC_OK)
        return;
    enum rc rc =
        w->src->storage->ops->view_scan(w->src->view, table, (struct slice){0}, note_named, &n);
    w->rc = w->rc == RC_OK ? rc : w->rc;
    size_t count = n.list.n / sizeof(struct named);
    struct named *list = (struct named *)(void *)n.list.p;
    if (count > 0)
        qsort(list, count, sizeof(*list), by_name);
    for (size_t i = 0; i < count; i++)
        put(w, list[i].name, list[i].value);
    buf_fini(&n.list);
}

/* ---- Generated buckets ---- */

static uint64_t number(struct walk *w, const char *key, uint64_t absent)
{
    struct slice value;
    if (meta(w, key, &value) != RC_OK)
        return absent;
    struct rd r = {.in = value};
    uint64_t n = rd_u64(&r);
    if (rd_done(&r) != RC_OK)
        w->rc = w->rc == RC_OK ? RC_CORRUPT : w->rc;
    return n;
}

static void put_auth(struct walk *w)
{
    uint8_t revision[8];
    uint8_t enabled = number(w, META_AUTH_ENABLED, 0) == 1;
    store_u64_big(revision, number(w, META_AUTH_REVISION, 1)); /* etcd's initial value is 1 */
    put(w, SLICE_LIT("authEnabled"), slice_of(&enabled, 1));
    put(w, SLICE_LIT("authRevision"), slice_of(revision, sizeof(revision)));
}

/* ---- Members ---- */

struct listing {
    struct walk *w;
    struct arena arena;
    struct pb_member v[MEMBERS_MAX + 1];
    size_t n;
};

static bool note_member(void *arg, struct slice key, struct slice stored)
{
    struct listing *l = arg;
    if (key.n != sizeof(uint64_t)) /* skip removed members: their row key has a suffix */
        return true;
    if (l->n == MEMBERS_MAX)
        l->w->rc = RC_LIMIT;
    else if (wire_decode(&wire_member, stored, &l->arena, &l->v[l->n]) != RC_OK)
        l->w->rc = RC_CORRUPT;
    else
        l->n++;
    return l->w->rc == RC_OK;
}

/* List the stored members, sorted by ID. For an ordinary snapshot (etcd_minor == 0), also add this
 * member if it is missing, and set its name and client URLs. */
static void list_members(struct walk *w, struct listing *l)
{
    const struct snapshot_member *own = &w->src->member;
    size_t at = 0;
    *l = (struct listing){.w = w};
    enum rc rc = w->src->storage->ops->view_scan(w->src->view, TABLE_MEMBER, (struct slice){0},
                                                 note_member, l);
    w->rc = w->rc == RC_OK ? rc : w->rc;
    if (w->src->etcd_minor)
        return;
    while (at < l->n && l->v[at].id < own->id)
        at++;
    /* This member has no stored row yet, so add it with its configured peer URLs. */
    if (at == l->n || l->v[at].id != own->id) {
        memmove(&l->v[at + 1], &l->v[at], (l->n - at) * sizeof(*l->v));
        l->n++;
        l->v[at] = (struct pb_member){
            .id = own->id,
            .peer_urls = arena_slices(&l->arena, own->peer_urls, own->peer_url_count),
            .peer_urls_n = own->peer_url_count};
    }
    l->v[at].name = slice_str(own->name);
    l->v[at].client_urls = arena_slices(&l->arena, own->client_urls, own->client_url_count);
    l->v[at].client_urls_n = own->client_url_count;
}

/* Compare member IDs in the order of etcd's keys, which are hex strings without leading zeros. */
static int compare_ids(uint64_t a, uint64_t b)
{
    char x[17];
    char y[17];
    snprintf(x, sizeof(x), "%" PRIx64, a);
    snprintf(y, sizeof(y), "%" PRIx64, b);
    return strcmp(x, y);
}

static int by_key(const void *a, const void *b)
{
    return compare_ids(((const struct pb_member *)a)->id, ((const struct pb_member *)b)->id);
}

static void put_members(struct walk *w)
{
    struct listing l;
    list_members(w, &l);
    qsort(l.v, l.n, sizeof(*l.v), by_key);
    for (size_t i = 0; i < l.n; i++) {
        struct buf key = {0};
        struct buf value = {0};
        buf_printf(&key, "%" PRIx64, l.v[i].id);
        member_json(&value, &l.v[i]);
        put(w, buf_slice(&key), buf_slice(&value));
        buf_fini(&key);
        buf_fini(&value);
    }
    arena_fini(&l.arena);
}

/* Append etcd's raft ConfState as JSON. The field "learners" is omitted if there are none. */
static void append_conf_state(struct walk *w, struct buf *out)
{
    struct listing l;
    list_members(w, &l);
    for (unsigned learners = 0; learners < 2; learners++) {
        size_t n = 0;
        for (size_t i = 0; i < l.n; i++) {
            if (l.v[i].is_learner != (learners == 1))
                continue;
            const char *begin = learners ? ",\"learners\":[" : "{\"voters\":[";
            buf_printf(out, "%s%" PRIu64, n++ ? "," : begin, l.v[i].id);
        }
        if (n > 0)
            buf_append_u8(out, ']');
    }
    buf_append_str(out, ",\"auto_leave\":false}");
    arena_fini(&l.arena);
}

/* etcd stores a compaction revision in the format of a revision key. The row is absent if there has
 * been no compaction. */
static void put_compaction(struct walk *w, const char *key)
{
    uint8_t bytes[REVISION_TOMBSTONE_LEN];
    struct slice v;
    if (meta(w, key, &v) != RC_OK)
        return;
    struct rd r = {.in = v};
    struct revision rev = {.main = (int64_t)rd_u64(&r)};
    if (r.failed || rev.main < 0)
        return;
    revision_key_store(bytes, rev, false);
    put(w, slice_str(key), slice_of(bytes, REVISION_KEY_LEN));
}

/* Return true if the output may include rows that etcd 3.<minor> introduced. etcd infers the
 * version of a database from its rows, and refuses a database that is newer than itself. */
static bool has_rows_of(const struct walk *w, unsigned minor)
{
    return w->src->etcd_minor == 0 || w->src->etcd_minor >= minor;
}

/* Generate the bucket "meta". The rows must be in key order. */
static void put_meta(struct walk *w)
{
    struct slice applied;
    struct buf numbers = {0};
    struct buf conf = {0};
    enum rc rc = meta(w, META_APPLIED, &applied);
    struct rd r = {.in = rc == RC_OK ? applied : (struct slice){0}};
    buf_append_u64_big(&numbers, rd_u64(&r));
    buf_append_u64_big(&numbers, rd_u64(&r));
    append_conf_state(w, &conf);
    if (has_rows_of(w, 5))
        put(w, SLICE_LIT("confState"), buf_slice(&conf));
    put(w, SLICE_LIT("consistent_index"), slice_of(numbers.p, 8));
    put_compaction(w, META_SWEPT);
    put_compaction(w, META_COMPACTED);
    if (has_rows_of(w, 6))
        put(w, SLICE_LIT("storageVersion"), slice_str(w->src->storage_version));
    if (has_rows_of(w, 5))
        put(w, SLICE_LIT("term"), slice_of(numbers.p + 8, 8));
    buf_fini(&conf);
    buf_fini(&numbers);
}

static bool note_former(void *arg, struct slice key, struct slice stored)
{
    struct rd r = {.in = key};
    uint64_t id = rd_u64_big(&r);
    (void)stored;
    if (r.in.n > 0) /* only a removed member's key has bytes after the ID */
        buf_append(arg, &id, sizeof(id));
    return true;
}

static int by_id_text(const void *a, const void *b)
{
    return compare_ids(*(const uint64_t *)a, *(const uint64_t *)b);
}

static void put_former_members(struct walk *w)
{
    struct buf ids = {0};
    enum rc rc = w->src->storage->ops->view_scan(w->src->view, TABLE_MEMBER, (struct slice){0},
                                                 note_former, &ids);
    w->rc = w->rc == RC_OK ? rc : w->rc;
    uint64_t *v = (uint64_t *)(void *)ids.p;
    size_t n = ids.n / sizeof(*v);
    if (n > 0)
        qsort(v, n, sizeof(*v), by_id_text);
    for (size_t i = 0; i < n; i++) {
        char id[17];
        snprintf(id, sizeof(id), "%" PRIx64, v[i]);
        put(w, slice_str(id), SLICE_LIT("removed"));
    }
    buf_fini(&ids);
}

/* Write the cluster version only if the database is meant for a specific etcd version. An ordinary
 * snapshot omits it, so that an older etcd does not reject the snapshot as a downgrade. The server
 * that starts on the snapshot sets the version again. */
static void put_cluster(struct walk *w)
{
    if (w->src->etcd_minor)
        put(w, SLICE_LIT("clusterVersion"), slice_str(w->src->storage_version));
}

static void put_alarms(struct walk *w)
{
    scan(w, TABLE_ALARM, copy_row);
}

static void put_roles(struct walk *w)
{
    copy_named(w, TABLE_AUTH_ROLE);
}

static void put_users(struct walk *w)
{
    copy_named(w, TABLE_AUTH_USER);
}

enum rc snapshot_row_scan(const struct snapshot_source *src, struct row_scan *out)
{
    struct walk w = {.src = src};
    *out = (struct row_scan){.storage = src->storage};
    out->compacted = (int64_t)number(&w, META_COMPACTED, 0);
    out->imported_max = (int64_t)number(&w, META_REVISION, 1); /* a new store has revision 1 */
    if (w.rc == RC_CORRUPT || out->imported_max < 1)
        return storage_report_damage(src->storage, "a revision in table meta is damaged");
    return w.rc;
}

uint64_t snapshot_applied_index(const struct snapshot_source *src)
{
    struct walk w = {.src = src};
    struct rd r = {0};
    return meta(&w, META_APPLIED, &r.in) == RC_OK ? rd_u64(&r) : 0;
}

static void put_keys(struct walk *w)
{
    w->rc = snapshot_row_scan(w->src, &w->keys);
    scan(w, TABLE_KEY, copy_key);
    if (w->rc == RC_OK)
        w->rc = row_scan_end(&w->keys, w->keys.imported_max);
}

static void put_leases(struct walk *w)
{
    scan(w, TABLE_LEASE, copy_row);
}

static const struct {
    const char *name;
    void (*rows)(struct walk *w);
} buckets[] = {
    {"alarm", put_alarms},    {"auth", put_auth},       {"authRoles", put_roles},
    {"authUsers", put_users}, {"cluster", put_cluster}, {SNAPSHOT_KEYS, put_keys},
    {"lease", put_leases},    {"members", put_members}, {"members_removed", put_former_members},
    {"meta", put_meta},
};

static bool note_row(void *any, struct slice key, struct slice value)
{
    (void)key;
    (void)value;
    *(bool *)any = true;
    return false;
}

/* Write moat's own bucket for per-user limits. If there are none, omit the bucket, so that the file
 * and its hash are the same as in etcd. */
static void put_limits(struct walk *w)
{
    struct slice row;
    if (w->rc != RC_OK || meta(w, META_LIMITS, &row) != RC_OK)
        return;
    w->sink->begin(w->sink->arg, SLICE_LIT(SNAPSHOT_LIMITS));
    put(w, SLICE_LIT(META_LIMITS), row);
    w->sink->end(w->sink->arg);
}

/* Write moat's own bucket for v2 data, whose name sorts after all other buckets. If there is no v2
 * data, omit the bucket, so that the file and its hash are the same as in etcd. */
static void put_v2(struct walk *w)
{
    bool any = false;
    if (w->rc == RC_OK)
        w->rc = w->src->storage->ops->view_scan(w->src->view, TABLE_V2, (struct slice){0}, note_row,
                                                &any);
    if (!any)
        return;
    w->sink->begin(w->sink->arg, SLICE_LIT(SNAPSHOT_V2));
    scan(w, TABLE_V2, copy_row);
    w->sink->end(w->sink->arg);
}

static enum rc walk_buckets(const struct snapshot_source *src, const struct snapshot_sink *sink,
                            bool keys)
{
    struct walk w = {.src = src, .sink = sink};
    for (size_t i = 0; i < ARRAY_LEN(buckets) && w.rc == RC_OK; i++) {
        sink->begin(sink->arg, slice_str(buckets[i].name));
        if (keys || buckets[i].rows != put_keys)
            buckets[i].rows(&w);
        sink->end(sink->arg);
        if (w.rc == RC_CORRUPT)
            return storage_report_damage(src->storage, "a row of bucket %s is damaged",
                                         buckets[i].name);
    }
    put_limits(&w);
    put_v2(&w);
    return w.rc;
}

enum rc snapshot_rows(const struct snapshot_source *src, const struct snapshot_sink *sink)
{
    return walk_buckets(src, sink, true);
}

enum rc snapshot_rows_but_keys(const struct snapshot_source *src, const struct snapshot_sink *sink)
{
    return walk_buckets(src, sink, false);
}

struct hashing {
    uint32_t crc;
    bool meta;
};

static void hash_begin(void *arg, struct slice bucket)
{
    struct hashing *h = arg;
    h->crc = crc32c(h->crc, bucket);
    h->meta = slice_eq(bucket, SLICE_LIT("meta"));
}

static bool hash_row(void *arg, struct slice key, struct slice value)
{
    struct hashing *h = arg;
    bool left_out = h->meta && (slice_eq(key, SLICE_LIT("term")) ||
                                slice_eq(key, SLICE_LIT("consistent_index")) ||
                                slice_eq(key, SLICE_LIT("storageVersion")));
    if (!left_out)
        h->crc = crc32c(crc32c(h->crc, key), value);
    return true;
}

static void hash_end(void *arg)
{
    (void)arg;
}

enum rc snapshot_hash(const struct snapshot_source *src, uint32_t *out)
{
    struct hashing h = {0};
    struct snapshot_sink sink = {&h, hash_begin, hash_row, hash_end};
    enum rc rc = snapshot_rows(src, &sink);
    if (rc == RC_OK)
        *out = h.crc;
    return rc;
}
