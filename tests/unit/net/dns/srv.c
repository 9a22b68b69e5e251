/* SRV records are read out of whatever a name server says, and stand in the order in which to try
 * them; what cannot be used is a sentence that names the question and who was asked. */
#include "../io/answer.h"

#include "core/base/cc.h"

#include <stdio.h>
#include <stdlib.h>

#include "../io/rig.h"

#define DRAWS 10000

static void is_answer(struct dns_answer *a, const struct srv *all, size_t n)
{
    memset(a, 0, sizeof(*a));
    answer_begin(a, "_etcd._tcp.example.org");
    for (size_t i = 0; i < n; i++)
        answer_add(a, ANSWER_SRV, &all[i]);
}

static struct dns_answer given;

static void records_are_read(void **state)
{
    (void)state;
    struct srv *all;
    size_t n;
    memset(&given, 0, sizeof(given));
    answer_begin(&given, "_etcd._tcp.example.org");
    answer_add(&given, ANSWER_CNAME, &(struct srv){.host = "elsewhere.example.org"});
    answer_add(&given, ANSWER_SRV, &(struct srv){10, 5, 2379, "one.example.org"});
    answer_add(&given, ANSWER_SRV, &(struct srv){20, 0, 65535, "two_2.example-3.org"});
    assert_null(srv_read(&given, &all, &n));
    assert_int_equal(n, 2);
    assert_string_equal(all[0].host, "one.example.org.");
    assert_true(all[0].priority == 10 && all[0].weight == 5 && all[0].port == 2379);
    assert_string_equal(all[1].host, "two_2.example-3.org.");
    assert_true(all[1].priority == 20 && all[1].weight == 0 && all[1].port == 65535);
    free(all);
}

static void says(const struct dns_answer *a, const char *why)
{
    struct srv *all;
    size_t n;
    assert_string_equal(srv_read(a, &all, &n), why);
    free(all);
}

static void an_answer_cut_anywhere_is_refused(void **state)
{
    (void)state;
    const struct srv two[] = {{1, 1, 1, "one.example.org"}, {1, 1, 2, "two.example.org"}};
    is_answer(&given, two, 2);
    for (size_t whole = given.n; given.n-- > 0;) {
        /* What is behind the end is not to be missed. */
        struct dns_answer *part = calloc(1, sizeof(*part));
        assert_non_null(part);
        memcpy(part->bytes, given.bytes, part->n = given.n);
        assert_true(part->n < whole);
        says(part, "cannot unmarshal DNS message");
        free(part);
    }
}

static void names_that_are_no_hosts_are_refused(void **state)
{
    (void)state;
    static const char *const odd[] = {"a/b.org", "a b.org", "a:1.org", "\xc3\xa4.org", "a@b", "\n"};
    for (size_t i = 0; i < ARRAY_LEN(odd); i++) {
        struct srv one = {1, 1, 1, ""};
        snprintf(one.host, sizeof(one.host), "%s", odd[i]);
        is_answer(&given, &one, 1);
        says(&given, "DNS response contained records which contain invalid names");
    }
}

static void a_service_that_is_not_available_has_no_servers(void **state)
{
    (void)state;
    is_answer(&given, &(struct srv){0, 0, 0, ""}, 1);
    says(&given, "no such host");
    is_answer(&given, NULL, 0);
    says(&given, "no such host");
    given.n = DNS_ANSWER_MAX + 1;
    says(&given, "cannot unmarshal DNS message");
}

static void lower_priorities_are_tried_first(void **state)
{
    (void)state;
    struct rng rng;
    rng_seed(&rng, 1);
    for (int i = 0; i < 100; i++) {
        struct srv all[] = {
            {30, 9, 1, ""}, {10, 0, 2, ""}, {20, 1, 3, ""}, {20, 0, 4, ""}, {10, 7, 5, ""}};
        unsigned ports = 0;
        srv_order(all, ARRAY_LEN(all), &rng);
        for (size_t k = 0; k < ARRAY_LEN(all); k++) {
            assert_true(k == 0 || all[k - 1].priority <= all[k].priority);
            ports |= 1u << all[k].port;
        }
        assert_int_equal(ports, 0x3e); /* each is still there */
    }
}

/* Of 10,000 draws, which one seed has decided. */
static void weights_are_shares(void **state)
{
    (void)state;
    struct rng rng;
    unsigned first[3] = {0};
    unsigned second[3] = {0};
    rng_seed(&rng, 1);
    for (int i = 0; i < DRAWS; i++) {
        struct srv all[] = {{1, 300, 1, ""}, {1, 0, 0, ""}, {1, 100, 2, ""}};
        srv_order(all, 3, &rng);
        first[all[0].port]++;
        second[all[1].port]++;
    }
    assert_in_range(first[1], DRAWS * 72 / 100, DRAWS * 78 / 100);
    assert_in_range(first[2], DRAWS * 22 / 100, DRAWS * 28 / 100);
    assert_in_range(first[0], 1, DRAWS / 100);
    assert_in_range(second[2], DRAWS * 72 / 100, DRAWS * 78 / 100);
}

/* ---- the lookup ---- */

static void ask(const char *name, struct dns_answer *out)
{
    if (strcmp(name, "nothing") == 0)
        return;
    is_answer(out, &(struct srv){1, 1, 2379, "one.example.org"}, 1);
    snprintf(out->servers, sizeof(out->servers), "10.0.0.1:53");
    if (strcmp(name, "silent") == 0)
        out->why = "i/o timeout";
}

struct outcome {
    size_t calls;
    size_t n;
    char text[ERR_TEXT_MAX];
};

static void on_found(void *arg, const struct srv *all, size_t n, const struct err *why)
{
    struct outcome *o = arg;
    o->calls++;
    o->n = n;
    snprintf(o->text, sizeof(o->text), "%s", why ? why->text : all[0].host);
}

static bool is_over(void *arg)
{
    return ((struct outcome *)arg)->calls > 0;
}

static void a_lookup_tells_once_what_was_found(void **state)
{
    struct rig *r = *state;
    static const char *const said[][2] = {
        {"_etcd._tcp.example.org", "one.example.org."},
        {"silent", "lookup silent on 10.0.0.1:53: i/o timeout"},
        {"nothing", "lookup nothing: cannot unmarshal DNS message"},
    };
    for (size_t i = 0; i < ARRAY_LEN(said); i++) {
        struct outcome o = {0};
        struct outcome given_up = {0};
        (void)lookup_srv(r->loop, ask, said[i][0], on_found, &o);
        lookup_cancel(lookup_srv(r->loop, ask, said[i][0], on_found, &given_up));
        rig_until(r, is_over, &o);
        rig_turns(r, 3);
        assert_int_equal(o.calls, 1);
        assert_int_equal(o.n, i == 0);
        assert_string_equal(o.text, said[i][1]);
        assert_int_equal(given_up.calls, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_read),
        cmocka_unit_test(an_answer_cut_anywhere_is_refused),
        cmocka_unit_test(names_that_are_no_hosts_are_refused),
        cmocka_unit_test(a_service_that_is_not_available_has_no_servers),
        cmocka_unit_test(lower_priorities_are_tried_first),
        cmocka_unit_test(weights_are_shares),
        cmocka_unit_test_setup_teardown(a_lookup_tells_once_what_was_found, rig_setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
