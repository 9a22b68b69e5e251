/* Who stands for election leads while its lease lives, and who listens is shown each leader's word.
 */
#include "lab.h"

static struct pb_key_value leader = {
    .key = SLICE_INIT("e/1f"), .value = SLICE_INIT("one"), .create_revision = 12};

/* Nobody is older, and the lease has ended when it is to be kept alive. */
static void serve_candidate(struct peer_call *call, const struct peer_request *request)
{
    const struct pb_lease_grant_response lease = {.header = &lab_header, .id = 31, .ttl = 1};
    const struct pb_lease_keep_alive_response ended = {.header = &lab_header, .id = 31};
    const struct pb_txn_response put = {.header = &lab_header, .succeeded = true};
    struct arena arena = {0};
    struct pb_range_request get = {0};
    if (strstr(request->path, "LeaseGrant")) {
        peer_reply(call, &wire_lease_grant_response, &lease);
    } else if (strstr(request->path, "KeepAlive")) {
        peer_reply(call, &wire_lease_keep_alive_response, &ended);
        return;
    } else if (strstr(request->path, "KV/Range") &&
               wire_decode(&wire_range_request, request->message, &arena, &get) == RC_OK) {
        const struct pb_range_response range = {
            .header = &lab_header, .kvs = &leader, .kvs_n = slice_eq(get.key, leader.key)};
        peer_reply(call, &wire_range_response, &range);
        arena_fini(&arena);
    } else {
        peer_reply(call, &wire_txn_response, &put);
    }
    peer_end(call, GRPC_OK, "");
}

static void test_who_wins_leads_until_its_lease_ends(void **state)
{
    (void)state;
    static const struct lab_case cases[] = {
        {{"elect", "e", "one"}, 1, "e/1f\none\n", "Error: elect: session expired\n"},
        {{"elect", "e"}, 128, NULL, "no proposal argument but -l not set"},
        {{"elect", "e", "p", "-l"}, 128, NULL, "proposal given but -l is set"},
    };
    lab_run(serve_candidate, cases, ARRAY_LEN(cases));
}

static void serve_observer(struct peer_call *call, const struct peer_request *request)
{
    struct pb_key_value next = {.key = leader.key, .value = SLICE_INIT("two")};
    struct pb_event event = {.type = PB_EVENT_TYPE_PUT, .kv = &next};
    const struct pb_watch_response told = {.header = &lab_header, .events = &event, .events_n = 1};
    const struct pb_watch_response over = {.header = &lab_header, .canceled = true};
    const struct pb_range_response range = {.header = &lab_header, .kvs = &leader, .kvs_n = 1};
    if (strstr(request->path, "Watch")) {
        peer_reply(call, &wire_watch_response, &told);
        peer_reply(call, &wire_watch_response, &over);
        return;
    }
    peer_reply(call, &wire_range_response, &range);
    peer_end(call, GRPC_OK, "");
}

static void test_who_listens_is_shown_each_value(void **state)
{
    (void)state;
    static const struct lab_case cases[] = {
        {{"elect", "-l", "e"}, 1, "e/1f\none\ne/1f\ntwo\n", "Error: elect: observer lost\n"},
    };
    lab_run(serve_observer, cases, ARRAY_LEN(cases));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_wins_leads_until_its_lease_ends),
        cmocka_unit_test(test_who_listens_is_shown_each_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
