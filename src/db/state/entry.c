#include "db/state/entry.h"

#include "db/state/auth_inner.h"
#include "db/state/limits_document.h"
#include "db/state/tokens.h"
#include "db/v2store/request.h"
#include "wire/kv_codec.h"

static const struct kind {
    uint32_t field;
    unsigned since; /* the lowest cluster feature level that allows this entry */
    const struct wire_message *message; /* NULL if the body is not protobuf */
} kinds[] = {
    {RAFT_REQUEST_PUT, 1, &wire_put_request},
    {RAFT_REQUEST_DELETE_RANGE, 1, &wire_delete_range_request},
    {RAFT_REQUEST_TXN, 1, &wire_txn_request},
    {RAFT_REQUEST_COMPACTION, 1, &wire_compaction_request},
    {RAFT_REQUEST_LEASE_GRANT, 1, &wire_lease_grant_request},
    {RAFT_REQUEST_LEASE_REVOKE, 1, &wire_lease_revoke_request},
    {RAFT_REQUEST_LEASE_EXPIRE, 1, &wire_lease_expire_request},
    {RAFT_REQUEST_LEASE_REMAINING, 1, &wire_lease_remaining_request},
    {RAFT_REQUEST_ALARM, 1, &wire_alarm_request},
    {RAFT_REQUEST_DOWNGRADE_INFO_SET, 1, &wire_downgrade_info_set_request},
    {RAFT_REQUEST_MEMBER_ADD, 1, &wire_member_change_request},
    {RAFT_REQUEST_MEMBER_UPDATE, 1, &wire_member_change_request},
    {RAFT_REQUEST_MEMBER_REMOVE, 1, &wire_member_change_request},
    {RAFT_REQUEST_MEMBER_ALONE, 1, &wire_member_change_request},
    {RAFT_REQUEST_MEMBER_BEGIN, 2, &wire_member_begin_request},
    {RAFT_REQUEST_MEMBER_PROMOTE, 2, &wire_member_change_request},
    {RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET, 2, &wire_cluster_member_attr_set_request},
    {RAFT_REQUEST_V2, 3, NULL},
    {RAFT_REQUEST_TOKEN_RENEW, LEVEL_4, NULL},
    {RAFT_REQUEST_LIMITS_SET, LEVEL_4, &wire_limits_set_request},
    /* This entry is allowed at every feature level. check_raise checks the new level, which is in
     * the entry's body. */
    {RAFT_REQUEST_LEVEL_RAISE, LEVEL_BASE, NULL},
    /* As in etcd, this entry changes nothing. Tests use it to verify the feature level check. */
    {RAFT_REQUEST_DOWNGRADE_VERSION_TEST, LEVEL_NEWEST, NULL},
};

static struct kind kind_of(uint32_t field)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (kinds[i].field == field)
            return kinds[i];
    return (struct kind){field, 1, auth_message(field)};
}

static bool txn_is_whole(const struct pb_txn_request *r);

static bool ops_are_whole(const struct pb_request_op *ops, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (ops[i].request_case == 0 ||
            (ops[i].request_case == PB_OP_TXN && !txn_is_whole(ops[i].request_txn)))
            return false;
    return true;
}

static bool txn_is_whole(const struct pb_txn_request *r)
{
    return ops_are_whole(r->success, r->success_n) && ops_are_whole(r->failure, r->failure_n);
}

static bool limits_are_whole(struct slice body)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_limits_set_request set;
    return limits_document_parse(body, &arena, &set) == RC_OK;
}

/* Validate a decoded request further, for example that its required fields are present. */
static bool is_whole(const struct raft_request *r, const void *message)
{
    const struct pb_member_change_request *change = message;
    struct pb_put_request put;
    if (r->field == RAFT_REQUEST_PUT)
        return codec_put_request_parse(r->body, &put) == RC_OK;
    if (r->field == RAFT_REQUEST_TXN)
        return txn_is_whole(message);
    if (r->field == RAFT_REQUEST_LIMITS_SET)
        return limits_are_whole(r->body);
    if (r->field == RAFT_REQUEST_MEMBER_ALONE)
        return change->self;
    if ((r->field >= RAFT_REQUEST_MEMBER_ADD && r->field <= RAFT_REQUEST_MEMBER_REMOVE) ||
        r->field == RAFT_REQUEST_MEMBER_PROMOTE)
        return change->self && change->member;
    return true;
}

static enum rc check_v2(struct slice body, struct err *err)
{
    struct v2_request request;
    enum rc rc = v2_request_decode(body, &request);
    return rc == RC_OK ? rc : err_set(err, rc, "contains a malformed v2 request");
}

static enum rc check_raise(struct slice body, unsigned level, struct err *err)
{
    struct level_raise raise;
    if (level_raise_decode(body, &raise) != RC_OK)
        return err_set(err, RC_MALFORMED,
                       "contains a malformed request to raise the feature level");
    if (raise.level > level)
        return err_set(err, RC_VERSION,
                       "raises the feature level to %u, but this member supports only level %u",
                       raise.level, level);
    return RC_OK;
}

enum rc entry_check(struct slice body, unsigned level, struct err *err)
{
    struct raft_request r;
    struct arena arena = {0};
    if (raft_request_parse(body, &r) != RC_OK)
        return err_set(err, RC_MALFORMED, "contains no request");
    const struct kind kind = kind_of(r.field);
    if (kind.since > level)
        return err_set(
            err, RC_VERSION,
            "has a type (%u) that needs feature level %u, but this member supports only level %u",
            r.field, kind.since, level);
    if (r.field == RAFT_REQUEST_V2)
        return check_v2(r.body, err);
    if (r.field == RAFT_REQUEST_LEVEL_RAISE)
        return check_raise(r.body, level, err);
    if (r.field == RAFT_REQUEST_TOKEN_RENEW)
        return tokens_renewal_is_valid(r.body)
                   ? RC_OK
                   : err_set(err, RC_MALFORMED, "contains a malformed token renewal");
    if (r.field == RAFT_REQUEST_DOWNGRADE_VERSION_TEST)
        return RC_OK;
    if (!kind.message)
        return err_set(err, RC_VERSION, "has a type (%u) that this moat does not know", r.field);
    void *message = arena_alloc(&arena, wire_size(kind.message));
    enum rc rc = wire_decode(kind.message, r.body, &arena, message);
    if (rc == RC_OK && !is_whole(&r, message))
        rc = RC_MALFORMED;
    arena_fini(&arena);
    return rc == RC_OK ? rc
                       : err_set(err, rc, "contains a malformed %s: %s", wire_name(kind.message),
                                 rc_text(rc));
}

bool entry_changes_only_data(struct slice body)
{
    struct raft_request r;
    struct v2_request v2;
    if (raft_request_parse(body, &r) != RC_OK)
        return false;
    switch (r.field) {
    case RAFT_REQUEST_PUT:
    case RAFT_REQUEST_DELETE_RANGE:
    case RAFT_REQUEST_TXN:
    case RAFT_REQUEST_COMPACTION:
    case RAFT_REQUEST_LEASE_GRANT:
    case RAFT_REQUEST_LEASE_REVOKE:
    case RAFT_REQUEST_LEASE_EXPIRE:
    case RAFT_REQUEST_LEASE_REMAINING:
    case RAFT_REQUEST_ALARM:
    case RAFT_REQUEST_AUTHENTICATE:
    case RAFT_REQUEST_TOKEN_RENEW:
        return true;
    case RAFT_REQUEST_V2:
        return v2_request_decode(r.body, &v2) == RC_OK && v2.root == V2_KEYS;
    default:
        return false;
    }
}

const struct wire_message *entry_message(uint32_t field)
{
    return kind_of(field).message;
}

unsigned entry_level(uint32_t field)
{
    return kind_of(field).since;
}

unsigned entry_raises_to(struct slice body)
{
    struct raft_request r;
    struct level_raise raise;
    bool raises = raft_request_parse(body, &r) == RC_OK && r.field == RAFT_REQUEST_LEVEL_RAISE &&
                  level_raise_decode(r.body, &raise) == RC_OK;
    return raises ? raise.level : 0;
}
