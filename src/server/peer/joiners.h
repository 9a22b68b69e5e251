/* joiners - measures the progress of joining members, for /metrics (wire/catch_up.h). Private to
 * this folder.
 *
 * A snapshot is measured by its sender and by its receiver. The log is measured by the leader, and
 * by the joining member. A member that has received nothing is not reported. */
#ifndef MOAT_SERVER_PEER_JOINERS_H
#define MOAT_SERVER_PEER_JOINERS_H

#include "core/base/buf.h"
#include "db/state/members.h"

#define JOINERS_ATTEMPTS  2u     /* a later transfer must get further than all before it */
#define JOINERS_NAME_MAX  128u   /* longer names are cut */
#define JOINERS_SAMPLE_MS 250u   /* time between two measurements of the log */
#define JOINERS_STALL_MS  15000u /* a member without progress for this long has stalled */

struct joiner {
    uint64_t id; /* 0 if the slot is free */
    uint8_t name[JOINERS_NAME_MAX];
    size_t name_n;
    bool from_log;
    uint64_t received;
    uint64_t size;
    uint64_t log_bytes; /* the traffic from the leader to the member */
    uint64_t first;     /* `received` at began_ns */
    uint64_t began_ns;  /* 0 until the member has received something */
    uint64_t moved_ns;  /* time of the last progress */
    uint64_t attempts;  /* transfers of a snapshot that have begun */
    uint64_t furthest;  /* the most bytes of any transfer; UINT64_MAX after a whole snapshot */
    uint64_t index;     /* the member's last log index at the last measurement */
};

struct joiners {
    struct joiner v[MEMBERS_MAX];
    uint64_t leader_commit; /* from the leader's last message */
    uint64_t next_ns;
};

struct peers;

/* Return true if the member has not published its client URLs. */
bool joiners_is_joining(const struct peers *p, uint64_t id);
/* The next three functions ignore a member that is not joining. */
void joiners_note_name(struct peers *p, uint64_t id, struct slice name);
void joiners_note_attempt(struct peers *p, uint64_t id);
/* Report that the transfer of a snapshot to the member is alive, and how far it has come. */
void joiners_note_snapshot(struct peers *p, uint64_t id, uint64_t received, uint64_t size);
/* Call this in every iteration of the event loop. Raft's heartbeats keep the loop turning. */
void joiners_turn(struct peers *p);
void joiners_metrics(const struct peers *p, struct buf *out);

#endif
