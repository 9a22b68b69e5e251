/* gRPC's health service: what probes of a load balancer or of Kubernetes read. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Probes restart what does not serve, and with it the reads that need no leader. */
static void health_is_serving_without_a_leader_too(void **state)
{
    (void)state;
    static const char check[] = "/grpc.health.v1.Health/Check";
    static const char watch[] = "/grpc.health.v1.Health/Watch";
    for (unsigned members = 1; members <= 3; members += 2) {
        struct lab l;
        struct pb_health_check_response h;
        struct pb_health_check_request ask = {0};
        size_t at = 0;
        lab_open(&l, &(struct lab_options){.members = members});
        lab_response(&l, lab_call(&l, check, &wire_health_check_request, &ask),
                     &wire_health_check_response, &h);
        assert_int_equal(h.status, PB_SERVING_STATUS_SERVING);
        struct caller_reply *watching = lab_call(&l, watch, &wire_health_check_request, &ask);
        assert_true(slice_eq(caller_next(watching, &at), SLICE_LIT("\x08\1")));
        lab_run(&l);
        assert_null(caller_next(watching, &at).p);
        caller_cancel(&l.caller, watching);
        lab_close(&l);
    }
}

static void health_knows_no_other_service(void **state)
{
    (void)state;
    struct lab l;
    struct pb_health_check_request ask = {.service = SLICE_LIT("other")};
    size_t at = 0;
    lab_open(&l, NULL);
    caller_refused(lab_call(&l, "/grpc.health.v1.Health/Check", &wire_health_check_request, &ask),
                   GRPC_NOT_FOUND, "unknown service");
    struct caller_reply *watching =
        lab_call(&l, "/grpc.health.v1.Health/Watch", &wire_health_check_request, &ask);
    assert_true(slice_eq(caller_next(watching, &at), SLICE_LIT("\x08\3")));
    caller_cancel(&l.caller, watching);
    lab_close(&l);
}

static void health_lists_the_whole_server(void **state)
{
    (void)state;
    struct lab l;
    struct pb_health_list_response list;
    const struct pb_health_list_request ask = {0};
    lab_open(&l, NULL);
    lab_response(&l, lab_call(&l, "/grpc.health.v1.Health/List", &wire_health_list_request, &ask),
                 &wire_health_list_response, &list);
    assert_int_equal(list.statuses_n, 1);
    assert_int_equal(list.statuses[0].key.n, 0);
    assert_int_equal(list.statuses[0].value->status, PB_SERVING_STATUS_SERVING);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(health_is_serving_without_a_leader_too),
        cmocka_unit_test(health_knows_no_other_service),
        cmocka_unit_test(health_lists_the_whole_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
