/* The layer sends the CONNECT request, checks the proxy's response, and then forwards all bytes. */
#include "net/stream/proxy_connect.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct lab {
    struct layer above;
    struct buf received; /* what the layer above was fed, or the reason for the failure */
};

static enum rc above_feed(struct layer *l, struct slice in)
{
    buf_append_slice(&CONTAINER_OF(l, struct lab, above)->received, in);
    return RC_OK;
}

static void above_close(struct layer *l, enum rc why)
{
    (void)l;
    (void)why;
}

static void wake(struct layer_below *b)
{
    (void)b;
}

static struct layer *on_opened(void *arg)
{
    return &((struct lab *)arg)->above;
}

static void on_failed(void *arg, enum rc rc, const char *why)
{
    assert_int_not_equal(rc, RC_OK);
    buf_printf(&((struct lab *)arg)->received, "failed: %s", why);
}

static struct layer *open_layer(bool https, struct lab *lab)
{
    const struct proxy_connect_callbacks callbacks = {lab, on_opened, on_failed};
    struct proxy_connect_url proxy;
    if (https)
        return proxy_connect_new_https("a:1", SLICE_LIT("Basic dTpw"), callbacks);
    assert_int_equal(proxy_connect_parse("http://u:p@proxy", &proxy, NULL), RC_OK);
    return proxy_connect_new(&proxy, &(struct address){"a", 1}, callbacks);
}

/* Feed the response one byte at a time. */
static void expect(bool https, struct slice response, const char *want)
{
    static const struct layer_ops ops = {above_feed, .close = above_close};
    AUTO(buf_fini) struct buf request = {0};
    struct lab lab = {.above.ops = &ops};
    struct layer_below below = {wake};
    struct layer *l = open_layer(https, &lab);
    l->below = &below;
    assert_int_equal(l->ops->emit(l, &request, 1024), RC_OK);
    assert_true(slice_is(buf_slice(&request), "CONNECT a:1 HTTP/1.1\r\nHost: a:1\r\n"
                                              "Proxy-Authorization: Basic dTpw\r\n\r\n"));
    while (response.n > 0 && l->ops->feed(l, slice_of(response.p, 1)) == RC_OK)
        response = slice_skip(response, 1);
    l->ops->close(l, RC_END);
    buf_append_u8(&lab.received, 0);
    assert_string_equal((const char *)lab.received.p, want);
    buf_fini(&lab.received);
}

static void test_bytes_after_the_response_are_forwarded(void **state)
{
    (void)state;
    for (int https = 0; https < 2; https++) {
        expect(https, SLICE_LIT("HTTP/1.1 200 OK\r\nA: b\r\n\r\nhello"), "hello");
        expect(https, SLICE_LIT("HTTP/1.0 200 OK\n\nhello"), "hello");
    }
}

static void test_only_ssh_connections_skip_an_interim_response(void **state)
{
    const struct slice response =
        SLICE_LIT("HTTP/1.1 100 Wait\r\n\r\nHTTP/1.1 200 OK\r\n\r\nhello");
    (void)state;
    expect(false, response, "hello");
    expect(true, response, "failed: the proxy rejected the request: 100 Wait");
}

static void test_bad_responses_fail(void **state)
{
    (void)state;
    expect(false, SLICE_LIT("HTTP/1.1 403 No\r\n\r\n"), "failed: 403 No");
    for (int https = 0; https < 2; https++) {
        expect(https, SLICE_LIT("SSH-2.0-x\r\n\r\n"), "failed: the proxy's response is not HTTP");
        expect(https, SLICE_LIT("HTTP/1.1 200 OK\r\n"), "failed: the proxy closed the connection");
    }
}

static void test_control_characters_of_a_status_line_are_not_shown(void **state)
{
    const struct slice response = SLICE_LIT("HTTP/1.1 403 No\033[2J\a\r\n\r\n");
    (void)state;
    expect(false, response, "failed: 403 No");
    expect(true, response, "failed: the proxy rejected the request: 403 No");
    expect(true, SLICE_LIT("HTTP/1.1 \033[2J\r\n\r\n"), "failed: the proxy's response is not HTTP");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bytes_after_the_response_are_forwarded),
        cmocka_unit_test(test_only_ssh_connections_skip_an_interim_response),
        cmocka_unit_test(test_bad_responses_fail),
        cmocka_unit_test(test_control_characters_of_a_status_line_are_not_shown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
