/* raftpb - the protobuf messages of etcd's Raft library (raftpb/raft.proto).
 *
 * Decoded slices borrow from the input. Decoders skip unknown fields, and return RC_MALFORMED or
 * RC_LIMIT for input that they cannot represent. Encoders append to `out`. */
#ifndef MOAT_SWITCH_RAFTPB_RAFTPB_H
#define MOAT_SWITCH_RAFTPB_RAFTPB_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/rc.h"

#define RAFTPB_MEMBERS_MAX 64u
#define RAFTPB_ENTRIES_MAX 262144u /* in one message; etcd sends 1 MiB of entries at a time */

enum raftpb_entry_type {
    RAFTPB_ENTRY_NORMAL,
    RAFTPB_ENTRY_CONF_CHANGE,
    RAFTPB_ENTRY_CONF_CHANGE_V2 /* etcd never proposes it */
};

struct raftpb_entry {
    uint64_t term;
    uint64_t index;
    enum raftpb_entry_type type;
    struct slice data;
};

struct raftpb_hard_state {
    uint64_t term;
    uint64_t vote;
    uint64_t commit;
};

/* etcd does not use joint consensus, so a joint configuration is malformed. */
struct raftpb_conf_state {
    uint64_t voters[RAFTPB_MEMBERS_MAX];
    size_t voter_n;
    uint64_t learners[RAFTPB_MEMBERS_MAX];
    size_t learner_n;
};

struct raftpb_snapshot {
    uint64_t index;
    uint64_t term;
    struct raftpb_conf_state conf;
    struct slice data; /* the v2 store, as JSON */
};

enum raftpb_change_type {
    RAFTPB_ADD_NODE,
    RAFTPB_REMOVE_NODE,
    RAFTPB_UPDATE_NODE,
    RAFTPB_ADD_LEARNER
};

struct raftpb_conf_change {
    uint64_t id; /* the request ID */
    enum raftpb_change_type type;
    uint64_t node_id;
    struct slice context; /* the member, as JSON */
};

/* The types that members send to each other. The missing numbers are internal to etcd. */
enum raftpb_message_type {
    RAFTPB_PROP = 2,
    RAFTPB_APP = 3,
    RAFTPB_APP_RESP = 4,
    RAFTPB_VOTE = 5,
    RAFTPB_VOTE_RESP = 6,
    RAFTPB_SNAP = 7,
    RAFTPB_HEARTBEAT = 8,
    RAFTPB_HEARTBEAT_RESP = 9,
    RAFTPB_TRANSFER_LEADER = 13,
    RAFTPB_TIMEOUT_NOW = 14,
    RAFTPB_READ_INDEX = 15,
    RAFTPB_READ_INDEX_RESP = 16,
    RAFTPB_PRE_VOTE = 17,
    RAFTPB_PRE_VOTE_RESP = 18
};

struct raftpb_message {
    uint32_t type; /* enum raftpb_message_type, or an unknown number */
    uint64_t to;
    uint64_t from;
    uint64_t term;
    uint64_t log_term;
    uint64_t index;
    const struct raftpb_entry *entries;
    size_t entry_n;
    uint64_t commit;
    const struct raftpb_snapshot *snapshot; /* set if and only if the type is RAFTPB_SNAP */
    bool reject;
    uint64_t reject_hint;
    struct slice context;
};

void raftpb_entry_encode(const struct raftpb_entry *e, struct buf *out);
MUST_USE enum rc raftpb_entry_decode(struct slice in, struct raftpb_entry *out);
void raftpb_hard_state_encode(const struct raftpb_hard_state *h, struct buf *out);
MUST_USE enum rc raftpb_hard_state_decode(struct slice in, struct raftpb_hard_state *out);
void raftpb_conf_state_encode(const struct raftpb_conf_state *c, struct buf *out);
MUST_USE enum rc raftpb_conf_state_decode(struct slice in, struct raftpb_conf_state *out);
void raftpb_snapshot_encode(const struct raftpb_snapshot *s, struct buf *out);
MUST_USE enum rc raftpb_snapshot_decode(struct slice in, struct raftpb_snapshot *out);
void raftpb_conf_change_encode(const struct raftpb_conf_change *c, struct buf *out);
MUST_USE enum rc raftpb_conf_change_decode(struct slice in, struct raftpb_conf_change *out);
void raftpb_message_encode(const struct raftpb_message *m, struct buf *out);
/* The list of entries and the snapshot are allocated in the arena. */
MUST_USE enum rc raftpb_message_decode(struct slice in, struct arena *arena,
                                       struct raftpb_message *out);

#endif
