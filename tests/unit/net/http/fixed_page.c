/* A fixed page answers each request by its path, and skips the request body. */
#include "net/http/fixed_page.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static unsigned write_page(void *arg, struct slice path, struct buf *body)
{
    buf_printf(body, "%s %.*s", (const char *)arg, (int)path.n, (const char *)path.p);
    return slice_eq(path, SLICE_LIT("/a?b")) ? 200 : 404;
}

static void each_request_gets_its_page(void **state)
{
    static struct lab lab;
    struct fixed_page page;
    char word[] = "page";
    (void)state;
    lab_open(&lab, NULL, UINT64_MAX);
    fixed_page_init(&page, "text/x-test", write_page, word);
    struct layer_below *below = lab.layer->below;
    lab.layer->ops->close(lab.layer, RC_OK);
    lab.layer = http_conn_new(&(struct http_options){.env = &lab.env, .handler = &page.handler});
    lab.layer->below = below;
    const char *got =
        lab_talk(&lab, "POST /a?b HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nxyz");
    assert_non_null(strstr(got, "HTTP/1.1 200"));
    assert_non_null(strstr(got, "text/x-test\r\n"));
    assert_non_null(strstr(got, "\r\n\r\npage /a?b"));
    got = lab_talk(&lab, "GET /c HTTP/1.1\r\nHost: h\r\n\r\n");
    assert_non_null(strstr(got, "HTTP/1.1 404"));
    assert_non_null(strstr(got, "\r\n\r\npage /c"));
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_request_gets_its_page)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
