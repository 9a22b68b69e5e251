/* A member is who its data say, and flags that would make another of it are told of, once each. */
#include "server/datadir/identity.h"

#include "core/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define DEFAULT_URL "http://localhost:2380"

/* Keeps the flags that were complained of. */
struct heard {
    struct log log;
    struct buf flags;
};

static void hear(struct log *log, enum log_level level, const char *event,
                 const struct log_pair *pairs)
{
    struct heard *h = CONTAINER_OF(log, struct heard, log);
    assert_int_equal(level, LOG_WARN);
    assert_string_equal(event, "server.flag_without_effect");
    buf_printf(&h->flags, "%.*s ", (int)pairs[0].value.s.n, (const char *)pairs[0].value.s.p);
}

static void load(struct conf *conf, const char *urls, const char *cluster, const char *token)
{
    char *words[3] = {mem_printf("--initial-advertise-peer-urls=%s", urls),
                      mem_printf("--initial-cluster=%s", cluster),
                      mem_printf("--initial-cluster-token=%s", token)};
    char *none[] = {NULL};
    enum conf_action action;
    struct err err = {0};
    assert_int_equal(conf_load(3, words, none, conf, &action, &err), RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        free(words[i]);
}

static void flags_make_etcds_ids(void **state)
{
    (void)state;
    struct conf conf;
    struct identity id;
    load(&conf, DEFAULT_URL, "", "etcd-cluster");
    identity_of_flags(&conf, &id);
    assert_true(id.member_id == 0x8e9e05c52164694d);
    assert_true(id.cluster_id == 0xcdf818194e3a8c32);
    assert_false(identity_is_chosen(&conf));
    identity_fini(&id);
    conf_fini(&conf);
    load(&conf, "http://b:1,http://a:1", "", "etcd-cluster");
    identity_of_flags(&conf, &id);
    assert_true(identity_is_chosen(&conf));
    assert_string_equal(id.address, "http://a:1,http://b:1");
    assert_int_equal(id.peer_url_count, 2);
    assert_string_equal(id.peer_urls[1], "http://b:1");
    identity_fini(&id);
    conf_fini(&conf);
}

/* How the member began is told by the flags of then; now it is started with others. */
static void compared(const char *urls, const char *cluster, const char *token,
                     const char *complaints)
{
    struct heard h = {.log = {.level = LOG_INFO, .write = hear}};
    struct conf conf;
    struct identity id;
    load(&conf, "http://a:1,http://b:1", "", "T");
    identity_of_flags(&conf, &id);
    conf_fini(&conf);
    load(&conf, urls, cluster, token);
    identity_compare(&id, "http://a:1,http://b:1", 1, &conf, &h.log);
    buf_append_u8(&h.flags, 0);
    assert_string_equal((char *)h.flags.p, complaints);
    buf_fini(&h.flags);
    identity_fini(&id);
    conf_fini(&conf);
}

static void flags_of_later_are_told_of(void **state)
{
    (void)state;
    compared("http://b:1,http://a:1", "", "T", "");
    compared(DEFAULT_URL, "", "etcd-cluster", ""); /* not given */
    compared("http://c:1", "", "T", "--initial-advertise-peer-urls ");
    compared("http://a:1,http://b:1", "", "U", "--initial-cluster-token ");
    compared(DEFAULT_URL, "default=http://a:1,two=http://c:1", "T", "--initial-cluster ");
    compared(DEFAULT_URL, "nonsense", "T", "--initial-cluster ");
}

/* Its URLs were changed with `member update`: the IDs are still of the first ones. */
static void a_member_that_moved_keeps_its_ids(void **state)
{
    (void)state;
    struct heard h = {.log = {.level = LOG_INFO, .write = hear}};
    struct conf conf;
    struct identity id;
    load(&conf, "http://a:1", "", "T");
    identity_of_flags(&conf, &id);
    conf_fini(&conf);
    uint64_t before = id.member_id;
    identity_set_address(&id, "http://y:1,http://z:1");
    assert_string_equal(id.address, "http://y:1,http://z:1");
    assert_true(id.member_id == before);
    load(&conf, "http://z:1,http://y:1", "", "T");
    identity_compare(&id, "http://a:1", 1, &conf, &h.log);
    assert_int_equal(h.flags.n, 0);
    identity_fini(&id);
    conf_fini(&conf);
}

/* `member add` gave it its ID; its address in the configuration is just that. */
static void a_member_that_joined_has_no_use_for_a_token(void **state)
{
    (void)state;
    struct heard h = {.log = {.level = LOG_INFO, .write = hear}};
    struct conf conf;
    struct identity id;
    load(&conf, "http://a:1", "default=http://a:1,two=http://c:1", "T");
    identity_of_flags(&conf, &id);
    id.member_id = 0xabc;
    identity_compare(&id, "abc", 2, &conf, &h.log);
    identity_compare(&id, NULL, 0, &conf, &h.log); /* it has not heard from the leader yet */
    assert_int_equal(h.flags.n, 0);
    identity_fini(&id);
    conf_fini(&conf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(flags_make_etcds_ids),
        cmocka_unit_test(flags_of_later_are_told_of),
        cmocka_unit_test(a_member_that_moved_keeps_its_ids),
        cmocka_unit_test(a_member_that_joined_has_no_use_for_a_token),
    };
    return cmocka_run_group_tests_name("app/identity", tests, NULL, NULL);
}
