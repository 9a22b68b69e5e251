/* runs - the records with which members detect that one of them has lost data.
 *
 * A member cannot tell that its own data directory is empty or outdated, but the other members can.
 * Each start of a member is a "run", with a serial number and a random nonce. A member lists its
 * own runs, each with the last index of its log. It also records a "sighting" of every other
 * member: that member's last known run, and an index that was committed and on that member's disk.
 * A member has lost data if its list of runs does not contain another member's sighting of it.
 *
 * The records are in one file next to the WAL (docs/internals/formats/runs.md), which a worker
 * writes. A failed write only delays detection, because a run is announced only after it is
 * durable. */
#ifndef MOAT_DB_MEMBER_RUNS_H
#define MOAT_DB_MEMBER_RUNS_H

#include "core/base/buf.h"
#include "core/base/rd.h"
#include "core/env/env.h"

#define RUNS_FILE      "runs"
#define RUNS_MAX       64u        /* number of this member's runs that are kept */
#define RUNS_SEEN_MAX  64u        /* number of sightings of other members */
#define RUN_IS_CURRENT UINT64_MAX /* last_index of the current run */

struct run {
    uint64_t nonce;
    uint64_t last_index;
};

struct run_list {
    uint64_t first; /* serial number of v[0]; a member's first run is 1 */
    size_t n;
    struct run v[RUNS_MAX];
};

struct sighting {
    uint64_t member;
    uint64_t number; /* serial number of the run; 0 if the member was never seen */
    uint64_t nonce;
    uint64_t index;
};

struct runs_record {
    uint64_t member;
    /* The member that proved that this member lost data, or 0. */
    uint64_t witness;
    struct run_list own;
    size_t seen_n;
    struct sighting seen[RUNS_SEEN_MAX];
};

struct runs {
    struct env *env;
    const char *dir;
    struct runs_record now; /* the caller changes this, then calls runs_save */
    /* The record on disk. It lacks the current run until the first write has succeeded. */
    struct runs_record durable;
    void (*on_saved)(struct runs *r, enum rc rc);
    /* The fields below are private. */
    struct runs_record writing;
    struct job job;
    enum rc rc;
    bool busy;
    bool again;
};

/* Read the runs file in dir and start a new run in memory. last_index is the last index of the log.
 * A file that belongs to another member is ignored. Fails with RC_CORRUPT, RC_VERSION or RC_IO. */
MUST_USE enum rc runs_open(struct runs *r, struct env *env, const char *dir, uint64_t member,
                           uint64_t last_index, struct err *err);
/* Write r->now in the QUEUE_WAL worker, then call on_saved. Drain that queue before freeing r. */
void runs_save(struct runs *r);

struct sighting runs_sighting(const struct runs_record *record, uint64_t member);
/* Replace the sighting of s.member, or remove it if s.number is 0. */
void runs_note(struct runs_record *record, struct sighting s);

/* Return true if the list of runs covers the sighting, or if the sighted run is too old to be in
 * the list. */
bool run_list_contains(const struct run_list *list, struct sighting seen);
void run_list_encode(const struct run_list *list, struct buf *out);
/* Decode a list of runs. Sets r->failed if the input is malformed. */
void run_list_decode(struct rd *r, struct run_list *out);

void runs_record_encode(const struct runs_record *record, struct buf *out);
MUST_USE enum rc runs_record_decode(struct slice in, struct runs_record *out);

#endif
