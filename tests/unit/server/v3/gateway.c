/* Every path of the gateway leads to its method, and an answer is as its message says. */
#include "lab.h"
#include "server/v3/inner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct caller_reply *post(struct lab *l, const char *path, const char *body)
{
    struct caller_reply *r = caller_send(
        &l->caller, &(struct caller_request){
                        .path = path, .content_type = "application/json", .body = slice_str(body)});
    lab_run(l);
    *buf_extend(&r->body, 1) = 0;
    return r;
}

static void answers(struct lab *l, const char *path, const char *body, const char *want)
{
    struct caller_reply *r = post(l, path, body);
    assert_int_equal(r->status, 200);
    const char *behind = strstr((const char *)r->body.p, "\"raft_term\":\"");
    assert_non_null(behind);
    behind += strlen("\"raft_term\":\"");
    assert_string_equal(behind + strcspn(behind, "\"") + 2, want);
}

static void keys_are_written_and_read(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    answers(&l, "/v3/kv/put", "{\"key\":\"YQ==\",\"value\":\"Yg==\"}", "}");
    answers(&l, "/v3beta/kv/range", "{\"key\":\"YQ==\"}",
            ",\"kvs\":[{\"key\":\"YQ==\",\"create_revision\":\"2\",\"mod_revision\":\"2\","
            "\"version\":\"1\",\"value\":\"Yg==\"}],\"count\":\"1\"}");
    answers(&l, "/v3/kv/deleterange", "{\"key\":\"YQ==\"}", ",\"deleted\":\"1\"}");
    answers(&l, "/v3/kv/txn", "{\"success\":[{\"request_range\":{\"key\":\"YQ==\"}}]}",
            ",\"succeeded\":true,\"responses\":[{\"response_range\":{\"header\":{"
            "\"revision\":\"3\"}}}]}");
    struct caller_reply *r = post(&l, "/v3/kv/put", "{}");
    assert_int_equal(r->status, 400);
    assert_string_equal((const char *)r->body.p,
                        "{\"error\":\"etcdserver: key is not provided\",\"message\":"
                        "\"etcdserver: key is not provided\",\"code\":3}");
    lab_close(&l);
}

static void every_path_leads_somewhere(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        for (size_t k = 0; k < WIRE_JSON_PATHS_MAX && wire_methods[i].json[k]; k++) {
            char path[64];
            snprintf(path, sizeof(path), "/v3/%s", wire_methods[i].json[k]);
            struct caller_reply *r = caller_send(
                &l.caller, &(struct caller_request){
                               .method = "GET", .path = path, .content_type = "", .no_body = true});
            assert_int_equal(r->status, 501);
        }
    }
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_written_and_read),
        cmocka_unit_test(every_path_leads_somewhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
