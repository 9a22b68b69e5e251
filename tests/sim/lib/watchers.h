/* watchers - clients that watch a simulated server, and checks of what each of them receives.
 *
 * Of the keys it watches, a client must receive every change since it began (reliable), each once
 * (unique), in order of revisions (ordered), those of one revision together (atomic), with the
 * previous pair if it asked for that. After a crash it continues where it was (resumable). Once it
 * was told a revision, nothing up to there is missing (bookmarkable). Events that compaction has
 * removed, and only those, are reported as lost. The list is from etcd's document "KV API
 * guarantees".
 *
 * Batches are recorded when they arrive, and checked once the model has reached their revisions. */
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
    unsigned takes;      /* how many batches it takes before it pauses */
    int64_t next;        /* it has received everything before this revision */
    struct list batches; /* not checked yet */
};

struct watchers {
    const struct model *model;
    struct kv *kv; /* NULL: the server is down */
    struct sim_watcher v[WATCHERS_MAX];
    const char *wrong; /* the first error found */
    uint64_t batches;  /* judged */
    uint64_t lost;     /* watches that ended because of a compaction */
};

void watchers_init(struct watchers *w, const struct model *model);
/* The server is up: every client continues where it was. */
void watchers_begin(struct watchers *w, struct kv *kv);
void watchers_end(struct watchers *w); /* the server goes down; may be repeated */
/* Let some client begin to watch, read on, or leave. */
void watchers_step(struct watchers *w, struct rng *rng);
/* Check the recorded batches. Returns NULL, or what is wrong. */
const char *watchers_check(struct watchers *w);

#endif
