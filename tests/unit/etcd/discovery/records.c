/* SRV records become members, the same ones for all; an answer that could split them is refused. */
#include "etcd/discovery/records.h"

#include "../../net/io/answer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const struct {
    const char *name;
    struct srv v[4];
} zone[] = {
    {"_etcd-server._tcp.plain",
     {{1, 0, 1, "a"}, {2, 0, 1, "b"}, {3, 0, 1, "A"}, {4, 0, 1, "gone"}}},
    {"_etcd-server-ssl-blue._tcp.secure", {{1, 0, 1, "a"}}},
    {"_etcd-server-ssl._tcp.mixed", {{1, 0, 1, "a"}}},
    {"_etcd-server._tcp.mixed", {{1, 0, 1, "b"}}},
    {"_etcd-server._tcp.twice", {{1, 0, 1, "a"}, {2, 0, 1, "alias"}}},
    {"_etcd-server._tcp.zero", {{1, 0, 0, "a"}}},
    {"_etcd-server._tcp.half", {{1, 0, 1, "a"}}},
    {"_etcd-server-ssl._tcp.other-half", {{1, 0, 1, "a"}}},
};

static void ask(const char *name, struct dns_answer *out)
{
    answer_begin(out, "x");
    for (size_t i = 0; i < ARRAY_LEN(zone); i++)
        for (size_t k = 0; k < 4 && *zone[i].v[k].host && strcmp(name, zone[i].name) == 0; k++)
            answer_add(out, ANSWER_SRV, &zone[i].v[k]);
    for (uint16_t port = 1; strstr(name, "ssl._tcp.many") && port <= CONF_MEMBERS_MAX + 1; port++)
        answer_add(out, ANSWER_SRV, &(struct srv){1, 0, port, "a"});
    if (strstr(name, "ssl._tcp.half") || strstr(name, "server._tcp.other-half"))
        out->why = "i/o timeout";
}

static int resolve(const char *host, const char *port, const struct addrinfo *hints,
                   struct addrinfo **out)
{
    struct addrinfo numeric = *hints;
    numeric.ai_flags = AI_NUMERICHOST;
    return getaddrinfo(*host == 'a'   ? "127.0.0.1"
                       : *host == 'b' ? "127.0.0.2"
                                      : host,
                       port, &numeric, out);
}

struct lookup_case {
    const char *domain;
    const char *own; /* NULL: a proxy */
    const char *said;
    const char *ca;
    const char *service;
};

static void check(const struct lookup_case *c, bool works)
{
    char texts[4][16] = {"0"};
    snprintf(texts[1], sizeof(texts[1]), "%s", c->domain);
    snprintf(texts[2], sizeof(texts[2]), "%s", c->service ? c->service : "");
    snprintf(texts[3], sizeof(texts[3]), "%s", c->ca ? c->ca : "");
    struct conf conf = {.name = texts[0],
                        .discovery = {.domain = texts[1], .service = texts[2]},
                        .peer_tls.ca = texts[3]};
    struct log quiet = {.level = LOG_FATAL};
    struct search search = {.conf = &conf, .log = &quiet, .joins = c->own};
    AUTO(buf_fini) struct buf out = {0};
    struct err err = {0};
    if (c->own)
        assert_int_equal(
            conf_urls_parse(slice_str(c->own), &conf.initial_advertise_peer_urls, NULL), RC_OK);
    assert_int_equal(search_open(&search, NULL), RC_OK);
    enum rc rc = records_find(&search, &(struct records_source){ask, resolve}, &out, &err);
    if (works)
        assert_string_equal(rc == RC_OK ? (const char *)out.p : err.text, c->said);
    else if (rc == RC_OK || !strstr(err.text, c->said))
        fail_msg("%s: %s", c->domain, err.text);
    search_close(&search);
    conf_urls_fini(&conf.initial_advertise_peer_urls);
}

static void test_each_record_is_a_member(void **state)
{
    static const struct lookup_case all[] = {
        {"plain", "http://127.0.0.2:1", "1=http://a:1,0=http://b:1,3=http://gone:1"},
        {"plain", "http://GONE.:1", "1=http://a:1,2=http://b:1,0=http://gone:1"},
        {"plain", NULL, "1=http://a:1,2=http://b:1,3=http://gone:1"},
        {"secure", "https://a:1", "0=https://a:1", "ca.pem", "blue"},
        {"other-half", "https://a:1", "0=https://a:1", "ca.pem"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        check(&all[i], true);
}

static void test_what_could_split_the_members_is_refused(void **state)
{
    static const struct lookup_case all[] = {
        {"none", "http://a:1", "error querying DNS SRV records for _etcd-server-ssl lookup"},
        {"plain", "http://a:2", "cannot find local etcd member \"0\" in SRV records"},
        {"plain", "https://a:1",
         "bootstrap at http://a:1 from DNS for etcd-server has scheme mismatch with expected peer "
         "https://a:1"},
        {"mixed", "https://a:1", "would be contacted without TLS", "ca.pem"},
        {"mixed", NULL, "would be contacted without TLS", "ca.pem"},
        {"twice", "http://a:1", "other members would count it twice"},
        {"zero", "http://a:1", "contains the invalid address"},
        {"many", "https://a:1", "more than 64 members"},
        {"half", "http://a:1", "i/o timeout; the member list cannot be determined"},
        {"other-half", "https://a:1", "i/o timeout; the member list cannot be determined"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        check(&all[i], false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_record_is_a_member),
        cmocka_unit_test(test_what_could_split_the_members_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
