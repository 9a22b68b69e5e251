#include "server/v3/invitee.h"

#include "server/v3/access.h"
#include "wire/mailbox.h"

#define USER_PREFIX "invite-" /* followed by the invitation's ID */
#define ID_LEN      8u

bool invitee_is_user(struct slice name)
{
    const struct slice prefix = SLICE_LIT(USER_PREFIX);
    if (name.n != prefix.n + ID_LEN || !slice_has_prefix(name, prefix))
        return false;
    for (size_t i = prefix.n; i < name.n; i++)
        if (name.p[i] == 0 || !strchr("0123456789abcdef", name.p[i]))
            return false;
    return true;
}

/* Return the token's user that has made the call, or an empty slice. The certificate decides, since
 * a write without a valid user is denied only after Raft has stored it. A trusted proxy passes on
 * the name in its client's certificate. */
static struct slice invitee_of(const struct rpc_call *call)
{
    if (invitee_is_user(call->holder))
        return call->holder;
    return invitee_is_user(call->name) ? call->name : (struct slice){0};
}

static bool is_message_key(struct rpc_call *call, struct slice key, const char *kind)
{
    const struct slice id = slice_skip(invitee_of(call), strlen(USER_PREFIX));
    return slice_is(key, arena_printf(&call->arena, MAILBOX_INVITE_PREFIX "%.*s/%s", (int)id.n,
                                      (const char *)id.p, kind));
}

/* With ignore_value, a small request would store a large value again. */
static bool may_put(struct rpc_call *call, const struct pb_put_request *put)
{
    return !put->lease && !put->ignore_value &&
           (is_message_key(call, put->key, "request") || is_message_key(call, put->key, "receipt"));
}

/* The user's role confines a delete to the mailbox. */
static bool may_run(struct rpc_call *call, const struct pb_txn_request *txn)
{
    for (size_t i = 0; i < txn->success_n; i++) {
        const struct pb_request_op *op = &txn->success[i];
        if (op->request_case != PB_OP_DELETE_RANGE &&
            !(op->request_case == PB_OP_PUT && may_put(call, op->request_put)))
            return false;
    }
    return txn->failure_n == 0;
}

static bool is_enrolment_write(struct rpc_call *call, struct slice message)
{
    struct pb_put_request put;
    struct pb_txn_request txn;
    if (message.n > INVITEE_WRITE_BYTES_MAX)
        return false;
    if (call_is_method(call, METHOD_PUT))
        return wire_decode(&wire_put_request, message, &call->arena, &put) == RC_OK &&
               may_put(call, &put);
    return call_is_method(call, METHOD_TXN) &&
           wire_decode(&wire_txn_request, message, &call->arena, &txn) == RC_OK &&
           may_run(call, &txn);
}

bool invitee_admit(struct api *a, struct rpc_call *call, struct slice message)
{
    if (!a->opt.has_invitations || invitee_of(call).n == 0 || call_is_method(call, METHOD_RANGE) ||
        call_is_method(call, METHOD_MEMBER_LIST) || call_is_method(call, METHOD_STATUS) ||
        call->method->spec->stateless)
        return true;
    if (!is_enrolment_write(call, message)) {
        rpc_fail_etcd(call, ETCD_PERMISSION_DENIED,
                      "an invitation token may only list the members and exchange the messages of "
                      "`moat join`; use the certificate that `moat join` has installed");
        return false;
    }
    /* Count a write when it arrives, so that concurrent writes cannot exceed the total. */
    struct user_load *u = user_load_of(&a->throttle.users, invitee_of(call));
    size_t bytes = message.n > INVITEE_WRITE_BYTES_MIN ? message.n : INVITEE_WRITE_BYTES_MIN;
    if (u->invitee_bytes + bytes > INVITEE_TOTAL_BYTES_MAX) {
        rpc_fail(call, GRPC_FAILED_PRECONDITION, "moat: the invitation token was used too often",
                 "create a new token with: moat invite");
        return false;
    }
    u->invitee_bytes += bytes;
    return true;
}
