/* Many names are looked up at once, each is answered once, and only if that is still wanted. */
#include "net/io/resolve.h"

#include <pthread.h>
#include <stdlib.h>

#include "rig.h"

#define NAMES (4 * IO_LOOKUPS_MAX)

struct answers {
    size_t ok;
    size_t unknown;
};

/* "good" has an address, other names have none. */
static int resolve(const char *host, const char *port, const struct addrinfo *hints,
                   struct addrinfo **out)
{
    return strcmp(host, "good") == 0 ? getaddrinfo("127.0.0.1", port, hints, out) : EAI_NONAME;
}

static void on_found(void *arg, int error, struct addrinfo *all)
{
    struct answers *a = arg;
    a->ok += error == 0;
    a->unknown += error == EAI_NONAME;
    assert_int_equal(error == 0, all != NULL);
    if (all)
        freeaddrinfo(all);
}

static bool all_there(void *arg)
{
    const struct answers *a = arg;
    return a->ok + a->unknown == NAMES / 2;
}

static void each_answer_comes_once_and_none_that_was_given_up(void **state)
{
    struct rig *r = *state;
    struct answers wanted = {0};
    struct answers given_up = {0};
    struct lookup *lookups[NAMES / 2];
    for (size_t i = 0; i < NAMES / 2; i++) {
        (void)lookup_host(r->loop, resolve, i % 2 ? "good" : "bad", "80", on_found, &wanted);
        lookups[i] = lookup_host(r->loop, resolve, "good", "80", on_found, &given_up);
    }
    for (size_t i = 0; i < NAMES / 2; i++)
        lookup_cancel(lookups[i]);
    rig_until(r, all_there, &wanted);
    rig_turns(r, 3);
    assert_int_equal(wanted.ok, NAMES / 4);
    assert_int_equal(wanted.unknown, NAMES / 4);
    assert_int_equal(given_up.ok, 0);
}

static pthread_rwlock_t silence = PTHREAD_RWLOCK_INITIALIZER;

static int resolve_after_silence(const char *host, const char *port, const struct addrinfo *hints,
                                 struct addrinfo **out)
{
    pthread_rwlock_rdlock(&silence);
    pthread_rwlock_unlock(&silence);
    return resolve(host, port, hints, out);
}

static bool one_is_there(void *arg)
{
    return ((const struct answers *)arg)->unknown == 1;
}

static bool all_owned_are_there(void *arg)
{
    return ((const struct answers *)arg)->unknown == IO_OWNED_LOOKUPS_MAX;
}

static void a_job_runs_while_names_use_up_their_quota(void **state)
{
    static const char *const name[] = {"bad", "80"};
    struct rig *r = *state;
    struct answers names = {0};
    struct answers job = {0};
    pthread_rwlock_wrlock(&silence);
    for (uint64_t i = 1; i <= IO_OWNED_LOOKUPS_MAX; i++)
        (void)lookup_host_for(r->loop, (struct lookup_owner){.group = i}, resolve_after_silence,
                              name, on_found, &names);
    (void)lookup_host_for(r->loop, (struct lookup_owner){.group = 1, .is_job = true}, resolve, name,
                          on_found, &job);
    rig_until(r, one_is_there, &job);
    assert_int_equal(names.unknown, 0);
    pthread_rwlock_unlock(&silence);
    rig_until(r, all_owned_are_there, &names);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_answer_comes_once_and_none_that_was_given_up,
                                        rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(a_job_runs_while_names_use_up_their_quota, rig_setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
