/* raft_request - the body of a Raft log entry: etcd's InternalRaftRequest, which wraps one request.
 *
 * The client's bytes are embedded unchanged, so a proposal needs no second encoding. Parsing an
 * entry returns those bytes as a slice, and they are decoded only when the entry is applied. The
 * header (field 100) is written before the request, which protobuf allows, so that the ID can be
 * read without skipping the request. Source: etcd's raft_internal.proto. */
#ifndef MOAT_WIRE_RAFT_REQUEST_H
#define MOAT_WIRE_RAFT_REQUEST_H

#include "wire/message.h"

/* The type of request in an entry, which is its field number in InternalRaftRequest. */
enum raft_request_field {
    RAFT_REQUEST_NONE = 0,
    RAFT_REQUEST_RANGE = 3,
    RAFT_REQUEST_PUT = 4,
    RAFT_REQUEST_DELETE_RANGE = 5,
    RAFT_REQUEST_TXN = 6,
    RAFT_REQUEST_COMPACTION = 7,
    RAFT_REQUEST_LEASE_GRANT = 8,
    RAFT_REQUEST_LEASE_REVOKE = 9,
    RAFT_REQUEST_ALARM = 10,
    RAFT_REQUEST_LEASE_CHECKPOINT = 11,
    RAFT_REQUEST_HEADER = 100,
    RAFT_REQUEST_AUTH_ENABLE = 1000,
    RAFT_REQUEST_AUTH_DISABLE = 1011,
    RAFT_REQUEST_AUTHENTICATE = 1012,
    RAFT_REQUEST_AUTH_STATUS = 1013,
    RAFT_REQUEST_AUTH_USER_ADD = 1100,
    RAFT_REQUEST_AUTH_USER_DELETE = 1101,
    RAFT_REQUEST_AUTH_USER_GET = 1102,
    RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD = 1103,
    RAFT_REQUEST_AUTH_USER_GRANT_ROLE = 1104,
    RAFT_REQUEST_AUTH_USER_REVOKE_ROLE = 1105,
    RAFT_REQUEST_AUTH_USER_LIST = 1106,
    RAFT_REQUEST_AUTH_ROLE_LIST = 1107,
    RAFT_REQUEST_AUTH_ROLE_ADD = 1200,
    RAFT_REQUEST_AUTH_ROLE_DELETE = 1201,
    RAFT_REQUEST_AUTH_ROLE_GET = 1202,
    RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION = 1203,
    RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION = 1204,
    RAFT_REQUEST_CLUSTER_VERSION_SET = 1300,
    RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET = 1301,
    RAFT_REQUEST_DOWNGRADE_INFO_SET = 1302,
    RAFT_REQUEST_DOWNGRADE_VERSION_TEST = 9900,
    /* Request types that only moat has. Their numbers are in a range that etcd does not use. */
    RAFT_REQUEST_LEASE_EXPIRE = 20000,    /* expires a batch of leases */
    RAFT_REQUEST_LEASE_REMAINING = 20001, /* records leases' remaining TTL as of a log index */
    RAFT_REQUEST_MEMBER_ADD = 20002,      /* adds a learner or a voting member */
    RAFT_REQUEST_MEMBER_UPDATE = 20003,   /* changes a member's peer URLs */
    RAFT_REQUEST_MEMBER_REMOVE = 20004,
    /* Removes all members except the proposer, for --force-new-cluster. */
    RAFT_REQUEST_MEMBER_ALONE = 20005,
    RAFT_REQUEST_MEMBER_BEGIN = 20006,   /* the initial members of a cluster */
    RAFT_REQUEST_MEMBER_PROMOTE = 20007, /* makes a learner a voting member */
    /* A write to the v2 store. The body is not protobuf (db/v2store/request.h). */
    RAFT_REQUEST_V2 = 20008,
    /* Raises the feature level. The body is not protobuf (db/state/level.h). */
    RAFT_REQUEST_LEVEL_RAISE = 20009,
    /* Renews auth tokens. The body is not protobuf (db/state/tokens.h). */
    RAFT_REQUEST_TOKEN_RENEW = 20010,
    RAFT_REQUEST_LIMITS_SET = 20011, /* replaces the limits document (db/state/limits.h) */
};

struct raft_request {
    uint64_t id;
    /* The user, and the auth revision under which the permission was checked. */
    struct slice username;
    uint64_t auth_revision;
    uint32_t field; /* enum raft_request_field, or a number unknown to this version */
    struct slice body;
};

/* To encode an entry, call raft_request_begin or raft_request_begin_as, then raft_request_embed
 * once. */
void raft_request_begin(struct buf *out, uint64_t id);
void raft_request_begin_as(struct buf *out, uint64_t id, struct slice username,
                           uint64_t auth_revision);
void raft_request_embed(struct buf *out, uint32_t field, struct slice request);

/* Parse an entry. out points into `in`. Returns RC_MALFORMED unless the entry has exactly one
 * request. */
MUST_USE enum rc raft_request_parse(struct slice in, struct raft_request *out);

#endif
