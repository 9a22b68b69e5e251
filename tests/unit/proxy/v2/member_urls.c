/* Lists of members and the proxy's file are read as etcd writes them; a part of one is refused. */
#include "proxy/v2/member_urls.h"

#include <stdio.h>
#include <stdlib.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char members[] =
    "[{\"id\":1,\"peerURLs\":[\"http://b:1\",\"nonsense\"],\"clientURLs\":[\"https://b:2\"]},"
    "{\"peerURLs\":[\"http://c:1\"],\"isLearner\":true,\"clientURLs\":[\"http://c:2\"]},"
    "{\"peerURLs\":[\"http://a:1\",\"http://b:1\"],\"isLearner\":false,\"clientURLs\":null}]";
static const char file[] = "{\"PeerURLs\":[\"http://a:1\",\"http://b:1\",\"http://c:1\"]}";

static void test_all_are_peers_and_started_voters_are_endpoints(void **state)
{
    AUTO(member_urls_fini) struct member_urls found = {0};
    AUTO(buf_fini) struct buf text = {0};
    (void)state;
    assert_int_equal(member_urls_read_members(slice_str(members), &found, NULL), RC_OK);
    assert_int_equal(found.clients.n, 1);
    assert_string_equal(found.clients.v[0], "https://b:2");
    assert_true(found.incomplete);
    member_urls_write_file(&found.peers, &text);
    assert_true(slice_eq(buf_slice(&text), slice_str(file)));
}

static void test_no_url_of_an_outbound_member_is_used(void **state)
{
    const struct slice list =
        SLICE_LIT("[{\"clientURLs\":[\"https://b.moat.invalid:2\",\"https://192.168.1.10:2\"],"
                  "\"peerURLs\":[\"https://b.moat.invalid:1\"]},"
                  "{\"peerURLs\":[\"https://a:1\"],\"clientURLs\":[\"https://a:2\"]}]");
    AUTO(member_urls_fini) struct member_urls found = {0};
    (void)state;
    assert_int_equal(member_urls_read_members(list, &found, NULL), RC_OK);
    assert_true(found.peers.n == 1 && found.clients.n == 1 && !found.incomplete);
    assert_string_equal(found.clients.v[0], "https://a:2");
}

static void test_a_text_that_is_cut_or_goes_on_is_refused(void **state)
{
    struct member_urls found = {0};
    (void)state;
    for (size_t n = 0; n < strlen(members); n++)
        assert_int_equal(member_urls_read_members(slice_of(members, n), &found, NULL),
                         RC_MALFORMED);
    for (size_t n = 0; n < strlen(file); n++)
        assert_int_equal(member_urls_read_file(slice_of(file, n), &found.peers, NULL),
                         RC_MALFORMED);
    assert_int_equal(member_urls_read_file(slice_of(file, sizeof(file)), &found.peers, NULL),
                     RC_MALFORMED);
    assert_int_equal(found.peers.n + found.clients.n, 0);
}

static void test_urls_beyond_the_limit_are_left_out(void **state)
{
    AUTO(url_set_fini) struct url_set urls = {0};
    char url[URL_SET_URL_BYTES_MAX + 2];
    (void)state;
    for (unsigned i = 0; i < 2 * URL_SET_MAX; i++) {
        snprintf(url, sizeof(url), "http://a:%u", i);
        assert_true(url_set_add(&urls, slice_str(url)));
    }
    assert_int_equal(urls.n, URL_SET_MAX);
    memset(url + 7, 'a', sizeof(url) - 7);
    assert_false(url_set_add(&urls, slice_of(url, URL_SET_URL_BYTES_MAX + 1)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_are_peers_and_started_voters_are_endpoints),
        cmocka_unit_test(test_no_url_of_an_outbound_member_is_used),
        cmocka_unit_test(test_a_text_that_is_cut_or_goes_on_is_refused),
        cmocka_unit_test(test_urls_beyond_the_limit_are_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
