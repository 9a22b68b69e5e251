/* Members meet at a service that loses answers, lets another come first, or falls silent. */
#include "etcd/discovery/registry.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct registrant ann = {SLICE_INIT("a"), SLICE_INIT("ann=http://a:1")};
static const struct registrant bob = {SLICE_INIT("b"), SLICE_INIT("bob=http://b:1")};

struct service {
    struct registry is;
    const char *size;
    struct registrant v[4];
    size_t n;
    unsigned writes;
    bool loses;     /* the answer to a write */
    bool overtaken; /* bob's entry comes before a write */
    bool silent;    /* and then the member is stopped */
};

static void add(struct service *s, const struct registrant *e)
{
    s->v[s->n] = *e;
    s->v[s->n].order = s->n;
    s->n++;
}

static enum rc read_registrants(struct registry *r, struct registrants *out, struct err *err)
{
    struct service *s = CONTAINER_OF(r, struct service, is);
    if (s->silent) {
        assert_int_equal(raise(SIGTERM), 0);
        return err_set(err, RC_AGAIN, "silence");
    }
    *out = (struct registrants){.size = slice_str(s->size), .v = s->v, .n = s->n};
    return RC_OK;
}

static enum rc enter(struct registry *r, const struct registrant *self, struct err *err)
{
    struct service *s = CONTAINER_OF(r, struct service, is);
    if (s->overtaken)
        add(s, &bob);
    add(s, self);
    s->writes++;
    return s->loses ? err_set(err, RC_AGAIN, "EOF") : RC_OK;
}

static enum rc bob_comes(struct registry *r, uint64_t index, uint64_t deadline_ns, struct err *err)
{
    (void)index;
    (void)deadline_ns;
    (void)err;
    add(CONTAINER_OF(r, struct service, is), &bob);
    return RC_OK;
}

/* said: the cluster, or a part of the error. */
static void meet(struct service *s, enum rc rc, const char *said)
{
    static const struct registry_ops ops = {read_registrants, enter, bob_comes};
    char own[] = "ann=http://a:1";
    const struct conf conf = {.initial_cluster = own, .data_dir = own};
    struct log quiet = {.level = LOG_FATAL};
    struct search search = {.conf = &conf, .log = &quiet, .joins = true, .self = 0xa};
    AUTO(buf_fini) struct buf out = {0};
    struct err err = {0};
    s->is = (struct registry){&ops, &search, "here", true};
    assert_int_equal(search_open(&search, NULL), RC_OK);
    assert_int_equal(registry_await_members(&s->is, &out, &err), rc);
    assert_non_null(strstr(rc == RC_OK ? (const char *)out.p : err.text, said));
    search_close(&search);
}

static void test_an_entry_whose_answer_was_lost_counts(void **state)
{
    struct service s = {.size = "1", .loses = true};
    (void)state;
    meet(&s, RC_OK, "ann=http://a:1");
    assert_int_equal(s.writes, 1);
}

static void test_who_is_overtaken_finds_the_cluster_full(void **state)
{
    (void)state;
    meet(&(struct service){.size = "1", .overtaken = true}, RC_EXISTS, "cluster is full");
}

static void test_a_second_start_goes_on_unless_the_member_was_alone(void **state)
{
    struct service s = {.size = "2", .v = {ann}, .n = 1};
    (void)state;
    meet(&s, RC_OK, "ann=http://a:1,bob=http://b:1");
    assert_int_equal(s.writes, 0);
    meet(&(struct service){.size = "1", .v = {ann}, .n = 1}, RC_INVALID, "found duplicate id");
}

static void test_a_signal_ends_the_retries(void **state)
{
    (void)state;
    meet(&(struct service){.silent = true}, RC_CANCELED, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_entry_whose_answer_was_lost_counts),
        cmocka_unit_test(test_who_is_overtaken_finds_the_cluster_full),
        cmocka_unit_test(test_a_second_start_goes_on_unless_the_member_was_alone),
        cmocka_unit_test(test_a_signal_ends_the_retries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
