/* A route may take a body, and answer late and in parts. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define FORM "application/x-www-form-urlencoded"

static struct caller_reply *ask(struct lab *l, const char *method, const char *path,
                                const char *type, const char *body)
{
    return caller_send(&l->caller, &(struct caller_request){.method = method,
                                                            .path = path,
                                                            .content_type = type,
                                                            .body = slice_str(body),
                                                            .no_body = !body[0]});
}

static void expect(const struct caller_reply *r, unsigned status, const char *body)
{
    assert_true(r->ended);
    assert_int_equal(r->status, status);
    if (!slice_eq(buf_slice(&r->body), slice_str(body)))
        fail_msg("%.*s", (int)r->body.n, (const char *)r->body.p);
}

static void a_form_is_read_from_body_and_query(void **state)
{
    struct lab l;
    (void)state;
    lab_open(&l, 0, 1u << 30, 0);
    expect(ask(&l, "PUT", "/keys/a%20b", FORM, "value=x+y"), 201, "PUT /keys/a b = x y (9 bytes)");
    expect(ask(&l, "PUT", "/keys/a?value=q", "text/plain", "value=b"), 201,
           "PUT /keys/a = q (7 bytes)");
    expect(ask(&l, "GET", "/keys/?value=q", "", ""), 201, "GET /keys/ = q (0 bytes)");
    lab_close(&l);
}

static void what_it_does_not_take_is_refused(void **state)
{
    struct lab l;
    char large[200] = {0};
    (void)state;
    memset(large, 'x', sizeof(large) - 1);
    lab_open(&l, 0, 1u << 30, 0);
    expect(ask(&l, "PUT", "/keys/a", FORM, large), 413, "Request Entity Too Large\n");
    struct caller_reply *r = ask(&l, "DELETE", "/keys/a", "", "");
    expect(r, 405, "Method Not Allowed\n");
    *buf_extend(&r->headers, 1) = 0;
    assert_non_null(strstr((const char *)r->headers.p, "allow: GET, PUT\n"));
    assert_int_equal(ask(&l, "GET", "/keys", "", "")->status, 404);
    lab_close(&l);
}

static void an_answer_may_come_late(void **state)
{
    struct lab l;
    (void)state;
    lab_open(&l, 0, 1u << 30, 0);
    struct caller_reply *r = ask(&l, "GET", "/keys/a?wait=true", "", "");
    assert_false(r->ended);
    struct rpc_http_reply reply = {0};
    buf_append_str(&reply.body, "changed");
    rpc_http_answer(l.http, &reply);
    caller_pump(&l.caller);
    expect(r, 200, "changed");
    lab_close(&l);
}

static void an_answer_may_come_in_parts(void **state)
{
    struct lab l;
    (void)state;
    lab_open(&l, 0, 1u << 30, 0);
    struct caller_reply *r = ask(&l, "GET", "/keys/a?wait=true", "", "");
    struct rpc_http_reply reply = {.status = 206, .content_type = "text/plain"};
    buf_append_str(&reply.body, "one ");
    rpc_http_begin(l.http, &reply);
    caller_pump(&l.caller);
    assert_int_equal(r->status, 206);
    assert_true(slice_eq(buf_slice(&r->body), SLICE_LIT("one ")));
    assert_int_equal(rpc_http_queued(l.http), 0);
    rpc_http_send(l.http, SLICE_LIT("two "));
    assert_int_equal(rpc_http_queued(l.http), 4);
    rpc_http_send(l.http, SLICE_LIT("three"));
    rpc_http_end(l.http);
    caller_pump(&l.caller);
    expect(r, 206, "one two three");
    lab_close(&l);
}

static void a_route_is_told_who_did_not_wait(void **state)
{
    struct lab l;
    (void)state;
    lab_open(&l, 0, 1u << 30, 0);
    struct caller_reply *r = ask(&l, "GET", "/keys/a?wait=true", "", "");
    assert_non_null(l.http);
    caller_cancel(&l.caller, r);
    assert_null(l.http);
    (void)ask(&l, "GET", "/keys/a?wait=true", "", "");
    rpc_http_begin(l.http, &(struct rpc_http_reply){0});
    lab_close(&l); /* its connection ends */
    assert_null(l.http);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_form_is_read_from_body_and_query),
        cmocka_unit_test(what_it_does_not_take_is_refused),
        cmocka_unit_test(an_answer_may_come_late),
        cmocka_unit_test(an_answer_may_come_in_parts),
        cmocka_unit_test(a_route_is_told_who_did_not_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
