/* Gives moat's transactions the same outcome on every etcd release, whatever precedes them.
 *
 * Releases differ in which operations they authorize, validate and count as new data
 * (doubt.c). An affected transaction is therefore nested in another one, the envelope:
 *
 * - etcd validates the revisions of nested ranges on every member.
 * - The envelope's unused branch has one operation, which every release authorizes. It is a put if
 *   the transaction has one, so that every release obeys a NOSPACE alarm.
 * - The proposer authorizes the client, and a second header, which overrides the client's, names
 *   root and the auth revision of that decision. The entry fails if the revision has changed.
 *
 * etcd writes only one header, so its clients cannot produce an envelope. */
#include "db/state/check.h"
#include "switch/entries/inner.h"
#include "wire/field.h"

#define OUTDATED_REVISION 1 /* adding the user root has already increased the auth revision */

static bool has_affected_op(const struct pb_request_op *ops, size_t n, struct state *s)
{
    bool auth = auth_is_enabled(state_auth(s));
    for (size_t i = 0; i < n; i++) {
        const struct pb_put_request *put = ops[i].request_put;
        bool affected_before_37 = (ops[i].request_range && ops[i].request_range->revision != 0) ||
                                  (auth && put && (put->lease != 0 || put->prev_kv));
        if (ops[i].request_txn || (affected_before_37 && state_etcd_version(s) < 7))
            return true;
    }
    return false;
}

bool envelope_is_needed(struct state *s, const struct raft_request *r,
                        const struct pb_txn_request *txn)
{
    /* With a future auth revision, a request survives the loss of the permission for its ranges. */
    if (state_etcd_version(s) < 7 && r->auth_revision > auth_revision(state_auth(s)))
        return true;
    return has_affected_op(txn->success, txn->success_n, s) ||
           has_affected_op(txn->failure, txn->failure_n, s);
}

struct slice envelope_wrap(struct state *s, const struct raft_request *r,
                           struct pb_txn_request *txn, struct arena *arena)
{
    AUTO(buf_fini) struct buf out = {0};
    struct pb_put_request put = {.key = SLICE_LIT("unused")};
    struct pb_delete_range_request removal = {.key = put.key};
    struct pb_request_op content = {.request_case = PB_OP_TXN, .request_txn = txn};
    struct pb_request_op unused = {.request_case = txn_cost(txn) ? PB_OP_PUT : PB_OP_DELETE_RANGE,
                                   .request_put = &put,
                                   .request_delete_range = &removal};
    const struct pb_txn_request envelope = {
        .success = &content, .success_n = 1, .failure = &unused, .failure_n = 1};
    struct raft_request root = {r->id, SLICE_LIT("root"), OUTDATED_REVISION, RAFT_REQUEST_TXN};
    if (auth_is_enabled(state_auth(s)) && request_is_authorized(s, r))
        root.auth_revision = auth_revision(state_auth(s));
    raft_request_begin_as(&out, r->id, r->username, r->auth_revision);
    buf_append_slice(&out, request_encode(&root, &envelope, arena));
    return arena_copy(arena, buf_slice(&out));
}

static bool take_field(struct slice *in, uint32_t number, struct slice *value)
{
    struct scan_field f = {0};
    bool found = scan_next(in, &f) == RC_OK && f.tag == TAG_BYTES(number);
    *value = f.bytes;
    return found;
}

bool envelope_unwrap(struct state *s, struct slice data, struct raft_request *r,
                     struct arena *arena)
{
    enum { TXN_SUCCESS = 2 };
    struct slice first;
    struct slice second;
    struct slice op;
    struct slice txn;
    struct slice body = r->body;
    struct pb_request_header header;
    if (r->field != RAFT_REQUEST_TXN || !take_field(&data, RAFT_REQUEST_HEADER, &first) ||
        !take_field(&data, RAFT_REQUEST_HEADER, &second) || !take_field(&body, TXN_SUCCESS, &op) ||
        !take_field(&op, PB_OP_TXN, &txn) ||
        wire_decode(&wire_request_header, first, arena, &header) != RC_OK)
        return false;
    const struct raft_request client = {r->id, header.username, header.auth_revision, r->field,
                                        txn};
    if (entry_check(request_encode(&client, NULL, arena), LEVEL_BASE, &(struct err){0}) != RC_OK)
        return false;
    /* etcd may apply an outdated envelope during an alarm, so doubt.c must decide. */
    if (may_skip_auth(s) && r->auth_revision < auth_revision(state_auth(s)) &&
        auth_is_enabled(state_auth(s)))
        return false;
    r->body = txn;
    /* The audit log and the error should name the client, unless that changes the outcome. */
    if (request_is_authorized(s, &client) == request_is_authorized(s, r))
        *r = client;
    return true;
}
