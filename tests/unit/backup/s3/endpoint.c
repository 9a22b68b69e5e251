/* Addresses of servers and proxies. Nothing here makes a connection. */
#include "backup/s3/endpoint.h"

#include "core/base/mem.h"

#include "home.h"

static struct s3_endpoint parsed(const char *text)
{
    struct s3_endpoint e;
    assert_int_equal(s3_endpoint_parse(slice_str(text), &e, NULL), RC_OK);
    return e;
}

static void an_endpoint_is_normalized(void **state)
{
    static const char *const rows[][3] = {
        {"S3.Example.org", "https://s3.example.org", ""},
        {"'https://h:443/'\r\n", "https://h", ""},
        {"HTTP://h:443/storage/v1/", "http://h:443", "/storage/v1"},
        {"http://[::1]:9000", "http://[::1]:9000", ""},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct s3_endpoint e = parsed(rows[i][0]);
        AUTO(mem_free_at) char *origin = s3_endpoint_origin(&e);
        assert_string_equal(origin, rows[i][1]);
        assert_string_equal(e.path, rows[i][2]);
    }
}

static void a_malformed_endpoint_is_rejected(void **state)
{
    static const char *const texts[] = {"",    "s3://b", "http://", "h:0",  "h:65536",   "h:x",
                                        "a b", "h/?x=y", "[h]:1",   "[::1", "h\r\nx: y", "u:p@h"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_int_equal(s3_endpoint_parse(slice_str(texts[i]), &(struct s3_endpoint){0}, NULL),
                         RC_INVALID);
}

static void only_hosts_of_s3_at_aws_move_to_another_region(void **state)
{
    static const char *const rows[][2] = {
        {"s3.amazonaws.com", "s3.eu-west-2.amazonaws.com"},
        {"s3.us-east-1.amazonaws.com", "s3.eu-west-2.amazonaws.com"},
        {"s3-us-gov-west-1.amazonaws.com", "s3-eu-west-2.amazonaws.com"},
        {"s3-fips.dualstack.us-east-1.amazonaws.com", "s3-fips.dualstack.eu-west-2.amazonaws.com"},
        {"s3.us-east-1.example.org", NULL},
        {"s3.us-east-1.amazonaws.com.example.org", NULL},
        {"ec2-1.us-west-1.compute.amazonaws.com", NULL},
        {"s3-1.us-west-1.elb.amazonaws.com", NULL},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct s3_endpoint e = parsed(rows[i][0]);
        assert_int_equal(s3_endpoint_is_aws(&e), rows[i][1] != NULL);
        s3_endpoint_move(&e, "eu-west-2");
        assert_string_equal(e.host, rows[i][rows[i][1] != NULL]);
    }
}

static void a_bucket_goes_into_the_host_only_if_a_certificate_can_cover_it(void **state)
{
    struct s3_endpoint e = parsed("https://s3.example.org");
    struct s3_endpoint ip = parsed("http://127.0.0.1");
    (void)state;
    assert_false(s3_endpoint_add_bucket(&ip, "acme"));
    assert_false(s3_endpoint_add_bucket(&e, "a.b"));
    assert_false(s3_endpoint_add_bucket(&e, "Old_Name"));
    assert_true(s3_endpoint_add_bucket(&e, "acme"));
    assert_string_equal(e.host, "acme.s3.example.org");
}

static bool is_proxied(const char *url)
{
    struct s3_endpoint e = parsed(url);
    AUTO(s3_proxy_fini) struct s3_proxy proxy;
    assert_int_equal(s3_proxy_find(&e, &proxy, NULL), RC_OK);
    return proxy.url;
}

static void no_proxy_matches_domains_ports_and_networks(void **state)
{
    (void)state;
    setenv("https_proxy", "proxy.test:3128", 1);
    setenv("NO_PROXY", ".a.test, B.test:9000,192.0.2.0/25,2001:db8::1", 1);
    static const char *const direct[] = {"a.test",      "x.a.test",      "b.test:9000",
                                         "192.0.2.127", "[2001:db8::1]", "localhost",
                                         "127.0.0.2",   "[::1]",         "http://c.test"};
    static const char *const proxied[] = {"xa.test", "b.test", "192.0.2.128", "c.test"};
    for (size_t i = 0; i < ARRAY_LEN(direct); i++)
        assert_false(is_proxied(direct[i]));
    for (size_t i = 0; i < ARRAY_LEN(proxied); i++)
        assert_true(is_proxied(proxied[i]));
    setenv("NO_PROXY", "*", 1);
    assert_false(is_proxied("c.test"));
}

static void a_malformed_proxy_is_reported_without_its_password(void **state)
{
    static const char *const texts[] = {"socks5://u:hunter2@p.test:1", "http://u:1/hunter2@p.test"};
    struct s3_endpoint e = parsed("s3.test");
    struct s3_proxy proxy;
    struct err err = {0};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        setenv("HTTPS_PROXY", texts[i], 1);
        assert_int_equal(s3_proxy_find(&e, &proxy, &err), RC_INVALID);
        home_expect_message(&err, "HTTPS_PROXY must have the form");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_endpoint_is_normalized),
        cmocka_unit_test(a_malformed_endpoint_is_rejected),
        cmocka_unit_test(only_hosts_of_s3_at_aws_move_to_another_region),
        cmocka_unit_test(a_bucket_goes_into_the_host_only_if_a_certificate_can_cover_it),
        HOME_TEST(no_proxy_matches_domains_ports_and_networks),
        HOME_TEST(a_malformed_proxy_is_reported_without_its_password),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
