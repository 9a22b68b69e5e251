#include "access/rights/proof.h"

#include "access/rights/holders.h"
#include "access/rights/key_text.h"
#include "access/rights/quota.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

struct user_list {
    const struct access_user **v;
    size_t n;
};

/* The indexes are built when the first test needs them. */
struct prover {
    const struct access_claims *claims;
    struct arena *arena;
    struct buf failures;
    struct err *err;
    struct access_holders holders[ACCESS_WRITE + 1];
    struct user_list may[ACCESS_MAY_COUNT];
    struct user_list ssh;
    struct access_space space;
    /* The current test. */
    const struct access_test *test;
    size_t number;          /* counted from 1 */
    size_t *seen;           /* for each user, the last test that listed or found that user */
    struct user_list found; /* users that break it */
    size_t room;            /* how many users it may name */
};

enum rc access_ask(const struct access_claims *c, const struct access_user *u,
                   const struct access_question *q, struct arena *a, struct access_answer *out,
                   struct err *err)
{
    if (!access_question_is_ssh(q)) {
        *out = access_answer(u, q, a);
        return RC_OK;
    }
    if (!c->ssh.answer)
        return err_set(err, RC_INVALID, "SSH rights are only in an access file; name the file");
    *out = (struct access_answer){0};
    return c->ssh.answer(c->ssh.context, u, q, a, out, err);
}

void access_answer_cite(struct buf *out, const struct access_answer *answer)
{
    if (answer->line > 0) {
        buf_printf(out, "line %u", answer->line);
    } else if (answer->role.n > 0) {
        buf_append_str(out, "the role ");
        key_text_word(out, answer->role);
    } else {
        must(answer->rule);
        buf_append_str(out, answer->rule);
        return;
    }
    buf_printf(out, " (%s)", answer->rule);
}

/* ---- failures ---- */

static void add_failure(struct prover *p, const struct access_user *u, struct access_answer answer,
                        struct slice text)
{
    struct access_failure f = {p->test, u, answer, arena_string(p->arena, text)};
    buf_append(&p->failures, &f, sizeof(f));
}

static void put_action(struct buf *out, const struct access_question *q, struct slice example)
{
    static const char *const rights[ACCESS_MAY_COUNT] = {
        [ACCESS_MAY_ROOT] = "act as root",
        [ACCESS_MAY_SNAPSHOT] = "take a snapshot",
        [ACCESS_MAY_COMPACT] = "compact the history",
        [ACCESS_MAY_INSPECT] = "inspect the cluster",
    };
    if (q->kind == ACCESS_ASK_MAY) {
        buf_append_str(out, rights[q->may]);
        return;
    }
    buf_printf(out, "%s ", q->kind == ACCESS_ASK_LISTEN ? "listen on" : access_question_verb(q));
    if (access_question_is_ssh(q))
        key_text_word(out, example.n > 0 ? example : q->address);
    else
        key_text_quoted(out, example);
}

static void fail_user(struct prover *p, const struct access_user *u, struct access_answer answer)
{
    AUTO(buf_fini) struct buf text = {0};
    key_text_word(&text, u->name);
    if (p->test->kind == ACCESS_TEST_CAN) {
        buf_append_str(&text, " cannot ");
        put_action(&text, &p->test->question, answer.refused);
        buf_printf(&text, ": nothing in the user's entry (line %u) allows it", u->line);
    } else {
        buf_append_str(&text, " can ");
        put_action(&text, &p->test->question, answer.allowed);
        buf_append_str(&text, answer.by_snapshot ? " through a snapshot" : "");
        buf_append_str(&text, ", allowed by ");
        access_answer_cite(&text, &answer);
    }
    add_failure(p, u, answer, buf_slice(&text));
}

static void fail_more(struct prover *p)
{
    add_failure(p, NULL, (struct access_answer){0},
                SLICE_LIT("more users fail this test; fix the failures above to see them"));
}

/* ---- can and cannot ---- */

static enum access_mode mode_of(const struct access_question *q)
{
    return q->kind == ACCESS_ASK_READ ? ACCESS_READ : ACCESS_WRITE;
}

static bool is_about_keys(const struct access_question *q)
{
    return q->kind == ACCESS_ASK_READ || q->kind == ACCESS_ASK_WRITE;
}

static enum rc prove_user(struct prover *p)
{
    const struct access_user *u = p->test->users[0];
    const struct access_question *q = &p->test->question;
    bool can = p->test->kind == ACCESS_TEST_CAN;
    struct access_answer answer = {0};
    /* A full answer would search all of the user's grants for the line that allows the keys. */
    if (can && is_about_keys(q) && key_set_covers(access_user_keys(u, mode_of(q)), q->keys))
        return RC_OK;
    enum rc rc = access_ask(p->claims, u, q, p->arena, &answer, p->err);
    if (rc == RC_OK && (can ? !answer.all : answer.some))
        fail_user(p, u, answer);
    return rc;
}

/* ---- only ---- */

static size_t *seen_of(struct prover *p, const struct access_user *u)
{
    return &p->seen[u - p->claims->model->users];
}

/* Note a user that has the right. Returns false once more users are found than can be named. */
static bool find(void *context, const struct access_user *u)
{
    struct prover *p = context;
    if (*seen_of(p, u) != p->number)
        p->found.v[p->found.n++] = u;
    *seen_of(p, u) = p->number;
    return p->found.n <= p->room;
}

static const struct user_list *candidates(struct prover *p, const struct access_question *q)
{
    const struct access_model *m = p->claims->model;
    struct user_list *list = q->kind == ACCESS_ASK_MAY ? &p->may[q->may] : &p->ssh;
    if (list->v)
        return list;
    list->v = arena_alloc(p->arena, (m->users_n + 1) * sizeof(void *));
    for (size_t i = 0; i < m->users_n; i++)
        if (q->kind == ACCESS_ASK_MAY ? access_user_may(&m->users[i], q->may)
                                      : m->users[i].ssh_n > 0)
            list->v[list->n++] = &m->users[i];
    return list;
}

static enum rc find_by_asking(struct prover *p, const struct access_question *q)
{
    const struct user_list *list = candidates(p, q);
    /* A listed user is asked too, so that a malformed address fails even if nobody has a key. */
    for (size_t i = 0; i <= list->n; i++) {
        AUTO(arena_fini) struct arena scratch = {0};
        const struct access_user *u = i < list->n ? list->v[i] : p->test->users[0];
        struct access_answer answer = {0};
        enum rc rc = access_ask(p->claims, u, q, &scratch, &answer, p->err);
        if (rc != RC_OK || (answer.some && !find(p, u)))
            return rc;
    }
    return RC_OK;
}

static int compare_lines(const void *a, const void *b)
{
    const struct access_user *u = *(const struct access_user *const *)a;
    const struct access_user *v = *(const struct access_user *const *)b;
    return u->line != v->line ? (u->line > v->line) - (u->line < v->line)
                              : slice_cmp(u->name, v->name);
}

/* Set p->found to the users that have the right, but are not listed. A certificate whose name is
 * not a user has no roles, so no question is true of it. */
static enum rc find_unlisted(struct prover *p)
{
    const struct access_question *q = &p->test->question;
    p->found.n = 0;
    for (size_t i = 0; i < p->test->users_n; i++)
        *seen_of(p, p->test->users[i]) = p->number;
    if (!is_about_keys(q))
        return find_by_asking(p, q);
    struct access_holders *h = &p->holders[mode_of(q)];
    if (!h->v)
        *h = access_holders_of(p->claims->model, mode_of(q), p->arena);
    access_holders_visit(h, q->keys, find, p);
    return RC_OK;
}

struct keyed_test {
    struct slice from;
    size_t index;
};

static int compare_keyed(const void *a, const void *b)
{
    return slice_cmp(((const struct keyed_test *)a)->from, ((const struct keyed_test *)b)->from);
}

/* Return for each test whether it is an `only` test about keys that passes. They are decided in the
 * order of their keys, so that each search finds its part of the index in the CPU's cache. */
static const bool *pass_in_key_order(struct prover *p)
{
    const struct access_claims *c = p->claims;
    bool *passed = arena_zalloc(p->arena, c->tests_n * sizeof(*passed));
    AUTO(mem_free_at) struct keyed_test *order = mem_alloc((c->tests_n + 1) * sizeof(*order));
    size_t n = 0;
    for (size_t i = 0; i < c->tests_n; i++)
        if (c->tests[i].kind == ACCESS_TEST_ONLY && is_about_keys(&c->tests[i].question))
            order[n++] = (struct keyed_test){c->tests[i].question.keys.from, i};
    qsort(order, n, sizeof(*order), compare_keyed);
    p->room = 0;
    for (size_t i = 0; i < n; i++) {
        p->test = &c->tests[order[i].index];
        p->number = i + 1;
        passed[order[i].index] = find_unlisted(p) == RC_OK && p->found.n == 0;
    }
    memset(p->seen, 0, c->model->users_n * sizeof(*p->seen));
    p->number = 0;
    return passed;
}

static enum rc prove_only(struct prover *p)
{
    const struct access_question *q = &p->test->question;
    enum rc rc = find_unlisted(p);
    qsort(p->found.v, p->found.n, sizeof(void *), compare_lines);
    for (size_t i = 0; i < p->found.n && i < p->room && rc == RC_OK; i++) {
        struct access_answer answer = {0};
        rc = access_ask(p->claims, p->found.v[i], q, p->arena, &answer, p->err);
        if (rc == RC_OK)
            fail_user(p, p->found.v[i], answer);
    }
    if (p->found.n > p->room)
        fail_more(p);
    return rc;
}

/* ---- fits ---- */

static void prove_fits(struct prover *p)
{
    const struct access_test *t = p->test;
    const struct access_space *s = &p->space;
    AUTO(buf_fini) struct buf text = {0};
    if (!s->unbounded)
        p->space = access_space_of(p->claims->model, p->arena);
    for (size_t i = 0; i < s->unbounded_n && i < p->room; i++) {
        access_space_explain_user(&text, p->claims->model, s->unbounded[i]);
        add_failure(p, s->unbounded[i], (struct access_answer){0}, buf_slice(&text));
        buf_clear(&text);
    }
    if (s->unbounded_n > p->room)
        fail_more(p);
    if (t->retention_s == 0 && s->writers > 0)
        buf_append_str(&text,
                       "nothing compacts the history, so it outgrows any quota; start the "
                       "servers with --auto-compaction-retention=1h, and add `retention: 1h` "
                       "to this test");
    else if (access_space_needed(s, t->retention_s) > t->quota)
        access_space_explain(&text, s, t->quota, t->retention_s);
    if (text.n > 0)
        add_failure(p, NULL, (struct access_answer){0}, buf_slice(&text));
}

enum rc access_prove(const struct access_claims *c, struct arena *a, struct access_proof *out,
                     struct err *err)
{
    struct prover p = {.claims = c, .arena = a, .err = err};
    enum rc rc = RC_OK;
    *out = (struct access_proof){0};
    p.seen = arena_zalloc(a, (c->model->users_n + 1) * sizeof(*p.seen));
    p.found.v = arena_alloc(a, (c->model->users_n + 1) * sizeof(void *));
    const bool *passed = pass_in_key_order(&p);
    while (p.number < c->tests_n && rc == RC_OK) {
        size_t before = out->failures_n;
        p.test = &c->tests[p.number++];
        p.room = before < ACCESS_FAILURES_MAX ? ACCESS_FAILURES_MAX : ACCESS_FAILURES_LATE_MAX;
        if (p.test->kind == ACCESS_TEST_FITS)
            prove_fits(&p);
        else if (!passed[p.number - 1])
            rc = p.test->kind == ACCESS_TEST_ONLY ? prove_only(&p) : prove_user(&p);
        out->failures_n = p.failures.n / sizeof(*out->failures);
        out->failed += out->failures_n > before;
    }
    out->undecided = rc == RC_OK ? NULL : p.test;
    if (p.failures.n > 0)
        out->failures = memcpy(arena_alloc(a, p.failures.n), p.failures.p, p.failures.n);
    buf_fini(&p.failures);
    return rc;
}
