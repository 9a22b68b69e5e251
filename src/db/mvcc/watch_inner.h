/* watch_inner - declarations shared by watch.c and watch_unsynced.c. Private to this folder. */
#ifndef MOAT_DB_MVCC_WATCH_INNER_H
#define MOAT_DB_MVCC_WATCH_INNER_H

#include "db/mvcc/load.h"
#include "db/mvcc/watch.h"

/* Convert a write buffer entry to a change. */
struct change change_of(const struct write_buffer_entry *e);
/* Return true if a watcher with the WATCH_* flags in `kind` skips this change. */
bool change_is_filtered(const struct change *c, unsigned kind);
/* Append the encoded event for a change to out. Returns RC_CORRUPT if the previous KeyValue cannot
 * be read, and RC_AGAIN if it is not in memory and may_block is false. */
MUST_USE enum rc event_append(struct kv *kv, const struct change *c, unsigned kind, bool may_block,
                              struct buf *out);
/* Add the previous KeyValue to the load, if the event has one. */
void event_note_previous(struct kv *kv, const struct change *c, unsigned kind, struct kv_load *l);

/* ---- watch.c ---- */

void watches_fini(struct watches *w); /* All listeners and watchers must have been removed. */
/* Notify listeners and watchers of a finished transaction, whose changes are the last `changes`
 * entries of the write buffer. */
void watches_notify(struct kv *kv, size_t changes);

/* Return true if a deferred delete may affect a listener's keys. */
bool listeners_may_hear(const struct kv *kv, const struct index_deferred *d);
/* Call this when a deferred delete takes effect. Watchers that it may affect become unsynced. */
void watches_hold(struct kv *kv, const struct index_deferred *d);
/* Call this when the last tombstone of a deferred delete is written. Unsynced watchers are then
 * served again. */
void watches_release(struct kv *kv, struct revision last);

void watcher_deliver(struct watcher *w, int64_t revision, struct blob *encoded);

/* ---- watch_unsynced.c ---- */

void watches_init(struct watches *w, const struct env *env);

/* Add the watcher to the unsynced or the paused list, according to `state`. It later receives the
 * events from w->at onwards. */
void unsynced_add(struct watcher *w, enum watcher_state state);
/* Add a synced watcher to the unsynced list, and mark it as postponed. */
void unsynced_postpone(struct watcher *w);
void unsynced_remove(struct watcher *w);
/* Continue to serve the unsynced watchers, if there are any. */
void unsynced_resume(struct kv *kv);

#endif
