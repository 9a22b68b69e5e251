/* Waiters are told what etcd tells them, and cost nothing while they cannot listen. */
#include "db/v2store/wait.h"

#include "core/base/mem.h"
#include "lab.h"

#include <stdlib.h>

struct client {
    struct v2_waiter w;
    bool full;
    struct client *kills; /* is cancelled and freed at the first event */
    char seen[200];       /* the keys of events, one behind the other */
};

static bool on_event(struct v2_waiter *w, struct slice json)
{
    struct client *c = CONTAINER_OF(w, struct client, w);
    const char *key = (const char *)memmem(json.p, json.n, "\"key\":\"", 7) + 7;
    bool more = !c->full;
    strncat(c->seen, key, (size_t)((const char *)memchr(key, '"', 100) - key));
    struct client *victim = c->kills;
    c->kills = NULL;
    if (victim)
        v2_wait_cancel(&victim->w);
    free(victim);
    return more;
}

static enum v2_code begin(struct lab *l, struct client *c, const char *path, struct v2_waiter w)
{
    *c = (struct client){.w = w};
    c->w.event = on_event;
    v2_wait(l->store, &c->w, S(path), &l->outcome, &l->json);
    assert_true(v2_wait_resume(&c->w));
    return l->outcome.code;
}
#define WAIT(c, path, ...) begin(l, c, path, (struct v2_waiter){__VA_ARGS__})

static struct client clients[4]; /* they outlive the store */
static struct client *const a = &clients[0], *const b = &clients[1], *const c = &clients[2],
                            *const d = &clients[3];

static void test_each_is_told_of_its_own_nodes(void **state)
{
    struct lab *l = *state;
    WAIT(a, "/d", .recursive = true);
    WAIT(b, "/", .recursive = true, .stream = true);
    WAIT(c, "/d", .stream = true);
    WAIT(d, "/d/_h", .recursive = true, .stream = true, .since = 5);
    lab_set(l, "/d/_h/1", "");
    lab_set(l, "/d/_h/2", "");
    lab_set(l, "/de", "");
    lab_set(l, "/d/3", "");
    lab_set(l, "/d/4", "");
    WRITE(l, "/d/4", .refresh = true, .expiration_ns = NOON);
    WRITE(l, "/d/5", .root = V2_ADMIN);
    assert_string_equal(a->seen, "/d/3");
    assert_string_equal(b->seen, "/de/d/3/d/4");
    assert_string_equal(c->seen, "");
    assert_string_equal(d->seen, "/d/_h/2");
    WAIT(a, "/", .recursive = true, .since = 9); /* nor is the refresh in the history */
    assert_string_equal(a->seen, "");
}

static void test_who_waits_below_a_directory_sees_it_expire(void **state)
{
    struct lab *l = *state;
    WRITE(l, "/d", .dir = true, .expiration_ns = NOON);
    lab_set(l, "/d/e/f", "");
    WAIT(a, "/d/e/f", .stream = true);
    WAIT(b, "/d/absent", .stream = true);
    WAIT(c, "/d", .stream = true);
    lab_expire(l, NOON);
    assert_string_equal(a->seen, "/d");
    assert_string_equal(b->seen, "");
    assert_string_equal(c->seen, "/d/d"); /* as in etcd */
    WAIT(d, "/d/absent", .since = 1);
    assert_string_equal(d->seen, "/d");
}

static void test_the_history_has_a_thousand_events(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/first", "");
    while (v2_index(l->store) < 1000)
        lab_set(l, "/other", "");
    assert_int_equal(WAIT(a, "/first", .since = 1), V2_OK);
    assert_string_equal(a->seen, "/first");
    for (int i = 0; i < 4; i++)
        lab_set(l, "/other", "");
    assert_int_equal(WAIT(a, "/first", .since = 4), V2_EVENT_INDEX_CLEARED);
    assert_string_equal(
        lab_text(l),
        "{'errorCode':401,'message':'The event in requested index is outdated and "
        "cleared','cause':'the requested history has been cleared [5/4]','index':1004}");
}

static void test_large_events_shorten_the_history(void **state)
{
    struct lab *l = *state;
    static const uint8_t large[V2_HISTORY_BYTES_MAX / 16];
    const struct v2_request r = {.method = V2_POST, .value = {large, sizeof(large)}};
    for (int i = 0; i < 16; i++)
        v2_apply(l->store, &r, &l->outcome, NULL);
    assert_int_equal(WAIT(a, "/none", .since = 5), V2_OK);
    assert_int_equal(WAIT(b, "/none", .since = 4), V2_EVENT_INDEX_CLEARED);
}

static void test_a_stream_that_is_full_goes_on_from_the_history(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/1", "");
    WAIT(a, "/", .recursive = true, .stream = true, .since = 4);
    a->full = true;
    lab_set(l, "/2", "");
    lab_set(l, "/_hidden", "");
    lab_set(l, "/3", "");
    lab_set(l, "/4", "");
    assert_string_equal(a->seen, "/1/2");
    assert_true(v2_wait_resume(&a->w));
    assert_string_equal(a->seen, "/1/2/3");
    a->full = false;
    assert_true(v2_wait_resume(&a->w));
    a->full = true;
    for (unsigned i = 0; i < V2_HISTORY_EVENTS + 2; i++)
        lab_set(l, "/5", "");
    assert_false(v2_wait_resume(&a->w));
    assert_string_equal(a->seen, "/1/2/3/4/5");
    assert_null(a->w.store);
}

static void test_a_waiter_may_free_itself_or_the_next(void **state)
{
    struct lab *l = *state;
    struct client *next = mem_alloc(sizeof(*next));
    struct client *self = mem_alloc(sizeof(*self));
    lab_set(l, "/k", "");
    WAIT(a, "/k", .stream = true);
    WAIT(next, "/k", .stream = true);
    WAIT(self, "/k", .stream = true);
    WAIT(b, "/k", .since = 0);
    a->kills = next;
    self->kills = self;
    WRITE(l, "/k", .method = V2_DELETE);
    assert_string_equal(b->seen, "/k");
    v2_stats_json(l->store, &l->json);
    assert_non_null(memmem(l->json.p, l->json.n, "\"watchers\":1}", 13));
}

static void test_waiters_have_a_limit_and_outlive_their_store(void **state)
{
    struct lab *l = *state;
    static char path[V2_WAITER_BYTES_MAX / 4];
    memset(path, 'x', sizeof(path) - 1);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(WAIT(&clients[i], path, .since = 0), V2_OK);
    assert_int_equal(WAIT(d, path, .since = 0), V2_RAFT_INTERNAL);
    v2_wait_cancel(&a->w);
    assert_int_equal(WAIT(d, path, .since = 0), V2_OK);
    v2_store_free(l->store);
    l->store = NULL;
    v2_wait_cancel(&d->w);
}

static void test_a_large_directory_tells_those_who_wait_within_it(void **state)
{
    struct lab *l = *state;
    lab_fill(l, "/d", V2_REMOVE_AT_ONCE);
    lab_set(l, "/d/e/_f", "");
    lab_set(l, "/de", "");
    WAIT(a, "/d/e/_f", .stream = true);
    WAIT(b, "/d/never", .stream = true);
    WAIT(c, "/de", .stream = true);
    WAIT(d, "/d", .stream = true);
    WRITE(l, "/d", .method = V2_DELETE, .recursive = true);
    assert_string_equal(a->seen, "/d");
    assert_string_equal(b->seen, "");
    assert_string_equal(c->seen, "");
    assert_string_equal(d->seen, "/d/d");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_each_is_told_of_its_own_nodes),
        LAB_TEST(test_who_waits_below_a_directory_sees_it_expire),
        LAB_TEST(test_the_history_has_a_thousand_events),
        LAB_TEST(test_large_events_shorten_the_history),
        LAB_TEST(test_a_stream_that_is_full_goes_on_from_the_history),
        LAB_TEST(test_a_waiter_may_free_itself_or_the_next),
        LAB_TEST(test_waiters_have_a_limit_and_outlive_their_store),
        LAB_TEST(test_a_large_directory_tells_those_who_wait_within_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
