/* interim - a Raft member that speaks the protocol of etcd's Raft library, until the takeover.
 *
 * It follows etcd whenever it can. It leads only if no etcd member does, and then hands the
 * leadership to the first etcd voter that has caught up. Messages may be lost and reordered, and
 * all but proposals may be duplicated. As in etcd, a configuration takes effect when its entry is
 * applied. The caller applies entries, and reads them from the WAL. Callbacks must not call back
 * into this module, except for interim_status and interim_match. */
#ifndef MOAT_SWITCH_RAFT_INTERIM_H
#define MOAT_SWITCH_RAFT_INTERIM_H

#include "switch/wal/wal.h"

/* A limit in bytes can be exceeded by the one message or entry that reaches it. */
#define INTERIM_FLIGHTS_MAX        128u        /* unacknowledged messages to one follower */
#define INTERIM_FLIGHT_BYTES_MAX   (4u << 20)  /* the data in those messages */
#define INTERIM_UNSYNCED_BYTES_MAX (64u << 20) /* entries that wait for the disk */
#define INTERIM_UNCOMMITTED_MAX    65536u      /* entries in the leader's log */
#define INTERIM_HELD_BYTES_MAX     (64u << 20) /* proposals that wait for a leader */
#define INTERIM_READS_MAX          1024u       /* unanswered requests for a read index */

struct interim;

struct interim_options {
    struct env *env;
    struct etcd_wal *wal; /* open for writing; its owner is this member */
    uint32_t election_ms;
    uint32_t heartbeat_ms;
    uint64_t applied; /* known to be committed, whatever the WAL's commit index says */
    const struct raftpb_conf_state *conf; /* as of `applied` */
    void *arg;
    void (*send)(void *arg, const struct raftpb_message *m);
    /* Return true if the member is connected and runs moat. */
    bool (*runs_moat)(void *arg, uint64_t id);
    /* Return true for the takeover entry. A leader whose log has one appends only empty entries,
     * and confirms no reads. Such an entry is never accepted as a proposal from a peer. */
    bool (*ends_log)(const struct raftpb_entry *e);
    /* The answer to interim_read. */
    void (*on_read)(void *arg, uint64_t number, uint64_t index);
    /* The leader has sent a snapshot that must replace the log. The module has stopped: store the
     * snapshot, and create a new module. */
    void (*on_snapshot)(void *arg, const struct raftpb_snapshot *snapshot);
    /* A peer's message proves that this member has lost data. The module has stopped. */
    void (*on_fatal)(void *arg, const char *sentence);
};

struct interim_status {
    uint64_t term;
    uint64_t leader; /* 0 if unknown */
    uint64_t commit; /* may be ahead of etcd_wal_durable_index */
    /* The fields below are zero unless this member leads. */
    uint64_t term_start; /* the index of its first entry as the leader */
    uint64_t transferee;
    bool changing; /* the log may have a configuration change that is not yet applied */
    bool ended;    /* the log has the takeover entry */
};

/* A sole voter begins its election in the first interim_flush. */
struct interim *interim_new(const struct interim_options *opt);
void interim_free(struct interim *r);

void interim_receive(struct interim *r, const struct raftpb_message *m);
/* Report a new connection to a member. Earlier messages may have been lost. */
void interim_connected(struct interim *r, uint64_t id);
/* Act on what has become durable, send what is due, and submit the WAL. Call this at the end of
 * each event loop iteration. It may advance the commit index, and call on_read. */
void interim_flush(struct interim *r);

/* Append an entry as the leader, or send it to the leader, at most once. It is held for a while if
 * there is no leader or the leadership is being transferred. It may be lost without notice. */
void interim_propose(struct interim *r, enum raftpb_entry_type type, struct slice data);
/* Append a normal entry now, and return its index. Returns 0 if this member does not lead, is
 * transferring the leadership, or has ended the log. */
uint64_t interim_append(struct interim *r, struct slice data);
/* Ask for a read index, as the leader or as a follower. The request may be lost, and may be
 * repeated with the same number. Numbers increase. An answer also holds for all lower numbers. */
void interim_read(struct interim *r, uint64_t number);
/* Report each applied entry. conf is the resulting configuration, or NULL if it is unchanged. */
void interim_applied(struct interim *r, uint64_t index, const struct raftpb_conf_state *conf);
/* See consensus_transfer. */
MUST_USE enum rc interim_transfer(struct interim *r, uint64_t to);

struct interim_status interim_status(const struct interim *r);
/* Return the highest index known to be replicated on a member, or 0 unless this member leads. */
uint64_t interim_match(const struct interim *r, uint64_t id);

#endif
