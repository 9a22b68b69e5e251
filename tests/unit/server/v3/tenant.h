/* tenant - a member with limits, on which alice may read and write the keys below public/. */
#ifndef MOAT_TESTS_API_TENANT_H
#define MOAT_TESTS_API_TENANT_H

#include "server/v3/inner.h"
#include "users.h"

#include <stdio.h>

#define PUBLIC   .key = SLICE_INIT("public/"), .range_end = SLICE_INIT("public0")
#define TOO_MANY "etcdserver: too many requests"

static inline struct caller_reply *tenant_call(struct lab *l, enum wire_method_id id,
                                               const void *request)
{
    return lab_call(l, wire_methods[id].path, wire_methods[id].request, request);
}

/* Put n keys below public/e/. n is a multiple of 100. */
static inline void tenant_fill(struct lab *l, size_t n, size_t value_bytes, int64_t lease)
{
    static const uint8_t value[10000];
    char keys[100][32];
    struct pb_put_request puts[100];
    struct pb_request_op ops[100];
    for (size_t i = 0; i < n; i++) {
        size_t k = i % 100;
        snprintf(keys[k], sizeof(keys[k]), "public/e/%zu", i);
        puts[k] = (struct pb_put_request){
            .key = slice_str(keys[k]), .value = {value, value_bytes}, .lease = lease};
        ops[k] = (struct pb_request_op){.request_case = PB_OP_PUT, .request_put = &puts[k]};
        if (k == 99)
            caller_message(tenant_call(l, METHOD_TXN,
                                       &(struct pb_txn_request){.success = ops, .success_n = 100}));
    }
}

/* Further calls are alice's. The client reads only the first 8 kB of each response. */
static inline struct user_load *tenant_open(struct lab *l, uint64_t reads, enum pb_limit_mode mode)
{
    struct pb_permission perm = {.perm_type = PB_PERMISSION_TYPE_READWRITE, PUBLIC};
    struct pb_limit limit = {.kind = PB_LIMIT_KIND_READS, .value = reads};
    struct pb_limits_document document = {
        .defaults = &limit, .defaults_n = 1, .mode = (int32_t)mode};
    lab_open(l, &(struct lab_options){.request_bytes = 1u << 20, .stream_window = 8000});
    nghttp2_submit_window_update(l->caller.session, 0, 0, 1 << 28); /* of the connection */
    caller_message(tenant_call(l, METHOD_LEVEL_RAISE, &(struct pb_level_raise_request){4}));
    users_enable_auth(l);
    users_log_in(l, "root", "root-pw");
    users_ok(l, "RoleGrantPermission", role_grant_permission, .name = SLICE_LIT("reader"),
             .perm = &perm);
    caller_message(
        tenant_call(l, METHOD_LIMITS_SET,
                    &(struct pb_limits_set_request){&document, limits_version(l->state)}));
    users_log_in(l, "alice", "alice-pw");
    return user_load_of(&l->api->throttle.users, SLICE_LIT("alice"));
}

#endif
