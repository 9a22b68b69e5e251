/* watchers - simulated clients that watch a server, and checks on the events that they receive.
 *
 * For its keys, a client must receive every change since the watch began (reliable), exactly once
 * (unique), in revision order (ordered), with all events of a revision together (atomic), and with
 * the previous value if it asked for it. After a crash, the watch continues where it stopped
 * (resumable). Once the client is notified of a revision, no earlier event is missing
 * (bookmarkable). Events are reported as lost if and only if compaction removed them. These
 * properties are from etcd's document "KV API guarantees".
 *
 * Batches of events are recorded on arrival, and checked once the model has reached their
 * revisions. */
#ifndef MOAT_SIM_LIB_WATCHERS_H
#define MOAT_SIM_LIB_WATCHERS_H

#include "db/mvcc/watch.h"
#include "sim/lib/model.h"

#define WATCHERS_MAX 7u

struct sim_watcher {
    struct watcher watcher;
    struct watchers *all;
    const char *key;
    const char *range_end;
    unsigned kind;
    unsigned takes; /* batches that the client accepts before it pauses */
    bool wanted;    /* the client has agreed to accept the next batch */
    bool keeps_up;  /* it was synced, and has refused no events since */
    int64_t compacted_when_asked;
    int64_t next;        /* the client has received all events before this revision */
    struct list batches; /* batches not yet checked */
};

struct watchers {
    const struct model *model;
    struct kv *kv; /* NULL while the server is down */
    struct sim_watcher v[WATCHERS_MAX];
    const char *wrong; /* the first error found */
    uint64_t batches;  /* number of batches checked */
    uint64_t lost;     /* watches that ended because of a compaction */
};

void watchers_init(struct watchers *w, const struct model *model);
/* Resume every client's watch after the server has started. */
void watchers_begin(struct watchers *w, struct kv *kv);
/* Call when the server goes down. Calling it again is harmless. */
void watchers_end(struct watchers *w);
/* Make a random client start a watch, read more events, or cancel its watch. */
void watchers_step(struct watchers *w, struct rng *rng);
/* Check the recorded batches. Returns NULL, or a description of the violation. */
const char *watchers_check(struct watchers *w);

#endif
