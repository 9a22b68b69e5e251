/* watch_inner - shared by watch.c and watch_behind.c; for the files of this folder only. */
#ifndef MOAT_DB_MVCC_WATCH_INNER_H
#define MOAT_DB_MVCC_WATCH_INNER_H

#include "db/mvcc/watch.h"

/* The change that a ring entry stands for. */
struct change change_of(const struct ring_entry *e);
/* Does a watcher of this kind skip the change? */
bool change_is_filtered(const struct change *c, unsigned kind);
/* Append the event. RC_CORRUPT when the pair before cannot be read. */
MUST_USE enum rc event_append(struct kv *kv, const struct change *c, unsigned kind,
                              struct buf *out);

/* ---- watch.c ---- */

void watches_fini(struct watches *w); /* no listener or watcher may be left */
/* A transaction has ended; its changes are the last ones in the ring. */
void watches_notify(struct kv *kv, size_t changes);

void watcher_give(struct watcher *w, int64_t revision, struct blob *encoded);

/* ---- watch_behind.c ---- */

void watches_init(struct watches *w, const struct env *env);

/* Serve the watcher from w->at on: in its turn if it is behind, after watcher_go_on if it is
 * stopped. */
void behind_add(struct watcher *w, enum watcher_state state);
void behind_remove(struct watcher *w);

#endif
