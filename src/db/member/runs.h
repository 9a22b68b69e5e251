/* runs - the evidence by which members find out that one of them has lost data.
 *
 * A member cannot see that its own directory is empty or an older copy, but the others can. Each
 * start of a member is a run, with a serial number and a random nonce. A member lists its own runs,
 * each with the index at which its log ended. It also records a sighting of every other member: the
 * last run that it has met, and an index that was committed and on that member's disk. A member
 * whose list does not contain what another member has seen has lost data.
 *
 * All of this is in one file beside the log (docs/internals/formats/runs.md). The file is written
 * by a worker and may fail to be written. That only delays detection, because a run is announced to
 * others only once it is durable. */
#ifndef MOAT_DB_MEMBER_RUNS_H
#define MOAT_DB_MEMBER_RUNS_H

#include "core/base/buf.h"
#include "core/base/rd.h"
#include "core/env/env.h"

#define RUNS_FILE      "runs"
#define RUNS_MAX       64u        /* own runs that are kept */
#define RUNS_SEEN_MAX  64u        /* other members */
#define RUN_IS_CURRENT UINT64_MAX /* as its last index */

struct run {
    uint64_t nonce;
    uint64_t last_index;
};

struct run_list {
    uint64_t first; /* the number of v[0]; the first run of a member is 1 */
    size_t n;
    struct run v[RUNS_MAX];
};

struct sighting {
    uint64_t member;
    uint64_t number; /* of the run; 0: the member was never seen */
    uint64_t nonce;
    uint64_t index;
};

struct runs_record {
    uint64_t member;
    uint64_t witness; /* the member that has proved that this one lost data; 0: none */
    struct run_list own;
    size_t seen_n;
    struct sighting seen[RUNS_SEEN_MAX];
};

struct runs {
    struct env *env;
    const char *dir;
    struct runs_record now;     /* the owner changes it, then calls runs_save */
    struct runs_record durable; /* lacks the current run until the first write has succeeded */
    void (*on_saved)(struct runs *r, enum rc rc);
    /* The rest is private. */
    struct runs_record writing;
    struct job job;
    enum rc rc;
    bool busy;
    bool again;
};

/* Read the file in dir, and begin a new run in memory. last_index is where the log ends. A file of
 * another member counts as none. RC_CORRUPT, RC_VERSION, RC_IO. */
MUST_USE enum rc runs_open(struct runs *r, struct env *env, const char *dir, uint64_t member,
                           uint64_t last_index, struct err *err);
/* Write r->now on QUEUE_WAL, then call on_saved. Drain that queue before r is freed. */
void runs_save(struct runs *r);

struct sighting runs_sighting(const struct runs_record *record, uint64_t member);
/* Replace the sighting of s.member; number 0 removes it. */
void runs_note(struct runs_record *record, struct sighting s);

/* Does the list contain all that was seen? True also for a run that is too old to be listed. */
bool run_list_contains(const struct run_list *list, struct sighting seen);
void run_list_encode(const struct run_list *list, struct buf *out);
void run_list_decode(struct rd *r, struct run_list *out); /* sets r->failed if it is malformed */

void runs_record_encode(const struct runs_record *record, struct buf *out);
MUST_USE enum rc runs_record_decode(struct slice in, struct runs_record *out);

#endif
