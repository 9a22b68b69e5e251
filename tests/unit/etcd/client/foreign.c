/* Who answers and is no gRPC server is told by what it says. */
#include "etcd/client/foreign.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void reads(unsigned http, const char *type, const char *page, enum grpc_code code,
                  const char *wanted)
{
    AUTO(client_status_fini) struct client_status s = {0};
    foreign_status(&s, http, slice_str(type), slice_str(page));
    buf_append_u8(&s.text, 0);
    assert_int_equal(s.code, code);
    assert_int_equal(s.http, http);
    assert_string_equal((const char *)s.text.p, wanted);
}

static void it_has_the_code_of_grpcs_mapping(void **state)
{
    (void)state;
#define HEAD "unexpected HTTP status code received from server: "
    reads(502, "text/html", "", GRPC_UNAVAILABLE,
          HEAD "502 (Bad Gateway); transport: received unexpected content-type \"text/html\"");
    reads(418, "", "", GRPC_UNKNOWN, HEAD "418; malformed header: missing HTTP content-type");
    reads(401, "application/grpc", "", GRPC_UNAUTHENTICATED, HEAD "401 (Unauthorized)");
}

static void a_page_is_told_in_words(void **state)
{
    (void)state;
#define TYPE HEAD "503 (Service Unavailable); transport: received unexpected content-type \"t\""
    reads(503, "t", "<html>\r\n<Style>a > b {}</STYLE><h1>Not\n\tnow</h1>  <p class=x>please<br/>",
          GRPC_UNAVAILABLE, TYPE ": Not now please");
    reads(503, "t", "<script>if (a < b) {", GRPC_UNAVAILABLE, TYPE);
    reads(503, "t", "one\x1b[31m<", GRPC_UNAVAILABLE, TYPE ": one [31m");
    char page[1000];
    memset(page, 'x', sizeof(page) - 1);
    page[sizeof(page) - 1] = 0;
    AUTO(client_status_fini) struct client_status s = {0};
    foreign_status(&s, 503, SLICE_LIT("t"), slice_str(page));
    assert_true(s.text.n < 400);
    assert_memory_equal(s.text.p + s.text.n - 4, "x...", 4);
}

static void only_grpc_is_grpc(void **state)
{
    (void)state;
    assert_true(foreign_is_grpc(200, SLICE_LIT("application/grpc")));
    assert_true(foreign_is_grpc(200, SLICE_LIT("application/grpc+proto")));
    assert_true(foreign_is_grpc(200, SLICE_LIT("application/grpc;charset=utf-8")));
    assert_false(foreign_is_grpc(200, SLICE_LIT("application/grpc-web")));
    assert_false(foreign_is_grpc(200, SLICE_LIT("")));
    assert_false(foreign_is_grpc(503, SLICE_LIT("application/grpc")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_has_the_code_of_grpcs_mapping),
        cmocka_unit_test(a_page_is_told_in_words),
        cmocka_unit_test(only_grpc_is_grpc),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
