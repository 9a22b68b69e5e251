/* A domain's SRV records become endpoints: those with TLS first, either kind is enough, and when
 * there is neither, it is said what was asked for. */
#include "etcd/client/discover.h"

#include "core/base/buf.h"

#include "../../net/io/answer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void ask(const char *name, struct dns_answer *out)
{
    const struct srv first = {1, 0, 2379, "one.example.org"};
    const struct srv second = {2, 0, 12379, "two.example.org"};
    snprintf(out->servers, sizeof(out->servers), "10.0.0.1:53");
    answer_begin(out, "x");
    if (strcmp(name, "_etcd-client-ssl._tcp.both.org") == 0) {
        answer_add(out, ANSWER_SRV, &second);
    } else if (strcmp(name, "_etcd-client._tcp.both.org") == 0 ||
               strcmp(name, "_etcd-client-blue._tcp.plain.org") == 0) {
        answer_add(out, ANSWER_SRV, &second);
        answer_add(out, ANSWER_SRV, &first);
    } else {
        out->why = strstr(name, "ssl") ? "no such host" : "i/o timeout";
    }
}

struct discovery {
    const char *domain;
    const char *service;
    enum rc rc;
    const char *said; /* the endpoints, or why there are none */
};

static void endpoints_are_those_of_the_records(void **state)
{
    (void)state;
    static const struct discovery all[] = {
        {"both.org", "", RC_OK,
         "https://two.example.org.:12379 http://one.example.org.:2379 "
         "http://two.example.org.:12379 "},
        {"plain.org", "blue", RC_OK, "http://one.example.org.:2379 http://two.example.org.:12379 "},
        {"none.org", "blue", RC_NOT_FOUND,
         "dns lookup errors: lookup _etcd-client-ssl-blue._tcp.none.org on 10.0.0.1:53: no such "
         "host and lookup _etcd-client-blue._tcp.none.org on 10.0.0.1:53: i/o timeout"},
    };
    struct blocking_loop loop;
    assert_int_equal(blocking_loop_init(&loop, NULL), RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        const struct client_domain domain = {all[i].domain, all[i].service, ask};
        struct arena arena = {0};
        struct client_endpoints found = {0};
        struct err err = {0};
        struct buf said = {0};
        assert_int_equal(client_discover(&loop, &domain, &arena, &found, &err), all[i].rc);
        for (size_t k = 0; k < found.n; k++) {
            buf_append_slice(&said, found.v[k]);
            buf_append_u8(&said, ' ');
        }
        buf_append_str(&said, err.text);
        assert_true(slice_eq(buf_slice(&said), slice_str(all[i].said)));
        buf_fini(&said);
        arena_fini(&arena);
    }
    blocking_loop_fini(&loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(endpoints_are_those_of_the_records)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
