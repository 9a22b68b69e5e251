/* tests - the `tests:` section of an access file. */
#include "access/file/inner.h"
#include "core/base/mem.h"

#include <stdlib.h>

struct users {
    const struct access_user **v; /* in the order of the model, without duplicates */
    size_t n;
};

static void fail_unknown_user(struct reader *r, const struct yml_node *node, struct slice name)
{
    const struct access_model *m = &r->file.model;
    AUTO(mem_free_at) const char **names = mem_calloc(m->users_n + 1, sizeof(*names));
    for (size_t i = 0; i < m->users_n; i++)
        names[i] = (const char *)m->users[i].name.p;
    const char *closest = reader_closest(name, names);
    if (closest)
        reader_fail(r, node->at, "the test names the unknown user %s; did you mean %s?",
                    reader_quote(r, name), reader_quote(r, slice_str(closest)));
    else
        reader_fail(r, node->at, "the test names the unknown user %s; %s", reader_quote(r, name),
                    slice_has_byte(name, ',') || slice_has_byte(name, ' ')
                        ? "write several users as a list, such as [ann, bob]"
                        : "add the user under `users:`, or correct the name");
}

static int compare_users(const void *a, const void *b)
{
    const struct access_user *const *x = a;
    const struct access_user *const *y = b;
    return slice_cmp((*x)->name, (*y)->name);
}

static struct users read_users(struct reader *r, struct field f)
{
    struct items items = reader_items(r, f);
    struct users users = {arena_alloc(r->arena, (items.n + 1) * sizeof(void *))};
    for (size_t i = 0; i < items.n && !r->failed; i++) {
        struct slice name = reader_name(r, items.v[i]);
        users.v[i] = access_model_find(&r->file.model, name);
        if (!users.v[i])
            fail_unknown_user(r, items.v[i], name);
    }
    if (r->failed)
        return users;
    qsort(users.v, items.n, sizeof(void *), compare_users);
    for (size_t i = 0; i < items.n; i++)
        if (users.n == 0 || users.v[users.n - 1] != users.v[i])
            users.v[users.n++] = users.v[i];
    return users;
}

static void add(struct reader *r, const struct access_test *t, struct buf *out)
{
    if (out->n / sizeof(*t) == ACCESS_FILE_TESTS_MAX)
        reader_fail(r, (struct yml_position){t->line, 1},
                    "the file has more than %d tests, counting each user and question; replace "
                    "lists of `cannot:` tests with `only:` tests",
                    ACCESS_FILE_TESTS_MAX);
    else
        buf_append(out, t, sizeof(*t));
}

/* In a list of several questions, each has its own line, unless it is an alias. */
static unsigned line_of(const struct yml_node *entry, const struct yml_node *question, size_t n)
{
    bool inside = question->at.line >= entry->at.line && question->at.line <= entry->end_line;
    return n > 1 && inside ? question->at.line : entry->at.line;
}

/* Return true if the test passes only because its key has no leading slash. */
static bool lacks_slash(const struct access_test *t)
{
    const struct access_question *q = &t->question;
    bool is_read = q->kind == ACCESS_ASK_READ;
    if (t->kind != ACCESS_TEST_CANNOT || (!is_read && q->kind != ACCESS_ASK_WRITE) ||
        q->keys.from.p[0] == '/' || q->keys.from.p[0] == 0)
        return false;
    AUTO(buf_fini) struct buf key = {0};
    struct key_set keys = access_user_keys(t->users[0], is_read ? ACCESS_READ : ACCESS_WRITE);
    buf_append_u8(&key, '/');
    buf_append_slice(&key, q->keys.from);
    return !key_set_overlaps(keys, q->keys) && key_set_has(keys, buf_slice(&key));
}

/* Add a copy of `t` for each question, and for each user unless it is an `only` test. */
static void add_questions(struct reader *r, const struct yml_node *entry, struct field f,
                          struct access_test t, struct buf *out)
{
    struct items questions = reader_items(r, f);
    const struct access_user *const *users = t.users;
    size_t copies = t.kind == ACCESS_TEST_ONLY ? 1 : t.users_n;
    t.users_n = t.kind == ACCESS_TEST_ONLY ? t.users_n : 1;
    for (size_t i = 0; i < questions.n && !r->failed; i++) {
        t.question = reader_question(r, questions.v[i]);
        t.line = line_of(entry, questions.v[i], questions.n);
        /* Such a test would pass, and seem to prove something about a whole prefix. */
        if (t.kind != ACCESS_TEST_CAN && !access_question_is_ssh(&t.question) &&
            slice_has_suffix(questions.v[i]->text, SLICE_LIT("/")))
            reader_warn(r, t.line,
                        "%s tests only one key; add * for the keys below it, or put the key in "
                        "double quotes to confirm",
                        reader_quote(r, questions.v[i]->text));
        for (size_t k = 0; k < copies && !r->failed; k++) {
            t.users = users + k;
            add(r, &t, out);
            struct slice text = questions.v[i]->text;
            if (text.n > 0 && !slice_has_byte(text, '"') && lacks_slash(&t))
                reader_warn(r, t.line,
                            "%s passes only because the key has no leading /; add the slash, or "
                            "put the key in double quotes to confirm",
                            reader_quote(r, text));
        }
    }
}

static void read_fits(struct reader *r, const struct yml_node *entry, struct buf *out)
{
    struct field fits = reader_field(r, entry, "fits");
    struct field retention = reader_field(r, entry, "retention");
    struct access_test t = {ACCESS_TEST_FITS, entry->at.line};
    if (!fits.value || entry->n > (retention.value ? 2 : 1)) {
        reader_fail(r, entry->at,
                    "a test of the quota has only `fits:` and `retention:`, as in {fits: 2G, "
                    "retention: 1h}; start each test with a dash");
        return;
    }
    t.quota = reader_size(r, fits);
    t.retention_s = retention.value ? reader_seconds(r, retention) : 0;
    add(r, &t, out);
}

static void read_test(struct reader *r, const struct yml_node *entry, struct buf *out)
{
    reader_check_fields(r, entry, PLACE_TEST);
    if (reader_field(r, entry, "fits").value || reader_field(r, entry, "retention").value) {
        read_fits(r, entry, out);
        return;
    }
    struct field user = reader_field(r, entry, "user");
    struct field only = reader_field(r, entry, "only");
    struct field can = reader_field(r, entry, "can");
    struct field cannot = reader_field(r, entry, "cannot");
    if (user.value && only.value)
        reader_fail(r, entry->at, "the test has both `user:` and `only:`; write two tests");
    else if (!user.value && !only.value)
        reader_fail(r, entry->at, "the test names no user; add `user: NAME` or `only: [NAME]`");
    else if (only.value && cannot.value)
        reader_fail(r, cannot.at, "`only:` needs `can:`; for `cannot:`, name the users in `user:`");
    else if (!can.value && !cannot.value)
        reader_fail(r, entry->at,
                    "the test has no question; add one, such as can: 'read /app/key'");
    struct users users = read_users(r, user.value ? user : only);
    struct access_test t = {only.value ? ACCESS_TEST_ONLY : ACCESS_TEST_CAN, 0, users.v, users.n};
    add_questions(r, entry, can, t, out);
    t.kind = ACCESS_TEST_CANNOT;
    add_questions(r, entry, cannot, t, out);
}

void reader_tests(struct reader *r, struct field f)
{
    AUTO(buf_fini) struct buf all = {0};
    struct items entries = reader_items(r, f);
    for (size_t i = 0; i < entries.n && !r->failed; i++)
        read_test(r, entries.v[i], &all);
    r->file.tests_n = all.n / sizeof(*r->file.tests);
    if (all.n > 0)
        r->file.tests = memcpy(arena_alloc(r->arena, all.n), all.p, all.n);
}
