/* The state and functions that the files of this folder share.
 *
 * Time is counted in ticks of one heartbeat interval. A stalled event loop misses ticks, and so
 * does not mistake its own pause for the silence of its peers. */
#ifndef MOAT_SWITCH_RAFT_INNER_H
#define MOAT_SWITCH_RAFT_INNER_H

#include "core/base/backoff.h"
#include "core/base/compare.h"
#include "core/base/list.h"
#include "switch/raft/interim.h"

#define BATCH_ENTRIES 256u         /* a message is full with this many entries */
#define BATCH_BYTES   (512u << 10) /* or with this much data */
#define SILENT_TICKS  3u           /* after these, a member has probably stopped */

enum interim_role { FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER };

/* What the leader of the current term knows about a member. */
struct progress {
    uint64_t match;
    uint64_t next;
    uint64_t sent_commit;
    uint64_t heard_at;    /* the tick of the last response */
    uint64_t advanced_at; /* the tick at which match last grew, or a probe was sent */
    uint64_t read_round;  /* the last round that the member has confirmed */
    bool probing;         /* no entries are sent until the member accepts next - 1 */
    bool too_far_behind;
    struct flight {
        uint64_t last_index;
        size_t bytes;
    } flights[INTERIM_FLIGHTS_MAX]; /* the unacknowledged messages, oldest first */
    size_t flight_n;
    size_t flight_bytes;
};

struct interim_peer {
    uint64_t id;
    bool voter;
    bool granted;          /* its vote in the current campaign */
    uint64_t hand_over_at; /* the first tick at which it may be offered the leadership */
    struct backoff hand_over_delay;
    struct progress progress;
};

struct interim {
    struct interim_options opt;
    struct etcd_wal *wal;
    uint64_t id;
    bool stopped;
    struct timer timer;
    uint64_t now;
    uint64_t election_ticks;
    struct interim_peer *peers; /* the configuration, which normally includes this member */
    size_t peer_n;

    enum interim_role role;
    struct raftpb_hard_state hard;
    uint64_t leader;
    uint64_t applied;
    uint64_t earlier_commit;  /* the commit index to report until the term is durable */
    uint64_t last_change;     /* the index of the log's last configuration change, or 0 */
    uint64_t previous_change; /* of the change before it, which is always committed */
    uint64_t end_index;       /* of the takeover entry, or 0 */

    struct {
        uint64_t since; /* the tick of the last leader's message, granted vote or campaign */
        uint64_t jitter;
        uint64_t last_leader;
        bool hurry;  /* campaign at the next tick */
        bool forced; /* the leader has asked for this campaign */
        bool requests_due;
        bool grant_due;
    } election;

    struct following {
        uint64_t matched; /* the log equals the leader's up to this index */
        uint64_t acknowledged;
        bool answer_due;
    } following;

    struct leading {
        uint64_t term_start;
        uint64_t recent_index; /* the last index at the last tick */
        uint64_t transferee;
        uint64_t transfer_until;
        uint64_t read_round; /* the context of heartbeats */
        size_t read_n;
    } leading;

    /* The reads that the leader has yet to confirm, oldest first. */
    struct queued_read {
        uint64_t from;
        uint64_t context;
        uint64_t round;
    } queued_reads[INTERIM_READS_MAX];

    /* This member's own reads. */
    struct {
        uint64_t wanted;
        uint64_t answered;
        bool due;
        uint64_t first_context;
        uint64_t attempts;
        uint64_t settled;                    /* attempts that were answered or given up */
        uint64_t numbers[INTERIM_READS_MAX]; /* a ring, indexed by attempt */
    } reads;

    struct list held; /* proposals that have not entered any log, oldest first */
    size_t held_bytes;
};

/* state.c */
struct interim_peer *interim_peer(const struct interim *r, uint64_t id); /* NULL if unknown */
bool interim_is_voter(const struct interim *r, uint64_t id);
/* Return the highest value that a quorum of the voters has reached. */
uint64_t interim_quorum(const struct interim *r, uint64_t (*value)(const struct interim_peer *p));
/* Fill in the sender and, where the type needs one and m has none, the term. */
void interim_send(struct interim *r, uint64_t to, struct raftpb_message m);
void interim_set_role(struct interim *r, enum interim_role role);
void interim_set_vote(struct interim *r, uint64_t term, uint64_t vote);
void interim_commit(struct interim *r, uint64_t index);
uint64_t interim_reported_commit(const struct interim *r);
/* Record that e is now the last entry of the log. */
void interim_note_entry(struct interim *r, const struct raftpb_entry *e);
/* Return the highest index, at most `index`, whose term is unknown or at most `term`. */
uint64_t interim_skip_later_terms(const struct interim *r, uint64_t index, uint64_t term);

/* election.c */
bool interim_election_is_disruptive(const struct interim *r, const struct raftpb_message *m);
void interim_election_request(struct interim *r, const struct raftpb_message *m);
void interim_election_response(struct interim *r, const struct raftpb_message *m);
void interim_election_force(struct interim *r, uint64_t from);
void interim_election_tick(struct interim *r);
void interim_election_flush(struct interim *r);

/* follower.c */
void interim_follower_receive(struct interim *r, const struct raftpb_message *m);
void interim_follower_flush(struct interim *r);

/* leader.c */
void interim_leader_begin(struct interim *r);
uint64_t interim_leader_append(struct interim *r, enum raftpb_entry_type type, struct slice data);
void interim_leader_heartbeat(struct interim *r, const struct interim_peer *p);
void interim_leader_probe(struct interim *r, struct interim_peer *p);
void interim_leader_response(struct interim *r, struct interim_peer *p,
                             const struct raftpb_message *m);
void interim_leader_tick(struct interim *r);
void interim_leader_flush(struct interim *r);

/* transfer.c */
/* Begin or continue a transfer to a member that has just responded. */
void interim_transfer_consider(struct interim *r, struct interim_peer *p);
void interim_transfer_received(struct interim *r, uint64_t from);

/* proposals.c */
void interim_proposals_expire(struct interim *r, uint64_t now);
void interim_proposals_flush(struct interim *r);

/* reads.c */
void interim_reads_init(struct interim *r);
void interim_reads_receive(struct interim *r, const struct raftpb_message *m);
void interim_reads_tick(struct interim *r);
void interim_reads_flush(struct interim *r);

#endif
