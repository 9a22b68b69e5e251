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

#define RUNS_FILE "runs"
#define RUNS_MAX  64u /* number of this member's most recent starts that are recorded */
/* maximum number of other members whose last seen state is recorded */
#define RUNS_SEEN_MAX 64u
/* value of last_index for the run (process start) that is still in progress */
#define RUN_IS_CURRENT UINT64_MAX

struct run {
    uint64_t nonce;
    uint64_t last_index;
};

struct run_list {
    uint64_t first; /* serial number of v[0]; a member's first start is number 1 */
    size_t n;
    struct run v[RUNS_MAX];
};

struct sighting {
    uint64_t member;
    uint64_t number; /* serial number of the member's start; 0 if the member was never seen */
    uint64_t nonce;
    uint64_t index;
};

struct runs_record {
    uint64_t member;
    /* ID of the member whose records proved that this member has lost data, or 0. The member's own
     * ID means that this data directory is a copy (clone.h). */
    uint64_t witness;
    struct run_list own;
    size_t seen_n;
    struct sighting seen[RUNS_SEEN_MAX];
};

struct runs {
    struct env *env;
    const char *dir;
    struct runs_record now; /* the caller changes this, then calls runs_save */
    /* The contents of the runs file on disk. They do not include this member's current start until
     * the first write has succeeded. */
    struct runs_record durable;
    void (*on_saved)(struct runs *r, enum rc rc);
    /* The fields below are private. */
    struct runs_record writing;
    struct job job;
    enum rc rc;
    bool busy;
    bool again;
};

/* Read the runs file in dir, which lists this member's earlier starts, and add the current start in
 * memory. last_index is the last index of the log. A file that belongs to another member is
 * ignored. Fails with RC_CORRUPT, RC_VERSION or RC_IO. */
MUST_USE enum rc runs_open(struct runs *r, struct env *env, const char *dir, uint64_t member,
                           uint64_t last_index, struct err *err);
/* Write r->now in the QUEUE_WAL worker, then call on_saved. Drain that queue before freeing r. */
void runs_save(struct runs *r);
/* Begin and save a new run without a restart. The run that ends keeps RUN_IS_CURRENT, because peers
 * record higher indexes for it until they learn of the new run. */
void runs_begin_another(struct runs *r);

struct sighting runs_sighting(const struct runs_record *record, uint64_t member);
/* Replace what was last seen of member s.member with s, or forget that member if s.number is 0. */
void runs_note(struct runs_record *record, struct sighting s);

/* Return true if a member's own list of its starts includes the start and log index at which
 * another member saw it (`seen`), or if that start is too old to be in the list. */
bool run_list_contains(const struct run_list *list, struct sighting seen);
void run_list_encode(const struct run_list *list, struct buf *out);
/* Decode the list of a member's starts. Sets r->failed if the input is malformed. */
void run_list_decode(struct rd *r, struct run_list *out);

void runs_record_encode(const struct runs_record *record, struct buf *out);
MUST_USE enum rc runs_record_decode(struct slice in, struct runs_record *out);

#endif
