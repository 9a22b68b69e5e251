/* changes - reports audited changes to one observer, which keeps the audit log.
 *
 * Changes of keys, leases and compactions are reported if their user is audited
 * (db/state/limits.h). Changes of users, roles, members, alarms, the feature level and the limits
 * document are always reported. A request that fails or changes nothing is not reported. The
 * reports depend only on replicated state, so every member and every replay makes the same ones.
 * They never contain a value, a password, a password hash or a token.
 *
 * The observer takes part in each database batch: the batch is committed only after the observer
 * has made its entries durable. After a crash, the WAL therefore still has every entry that the
 * observer lacks. */
#ifndef MOAT_DB_STATE_CHANGES_H
#define MOAT_DB_STATE_CHANGES_H

#include "db/state/state.h"

#define META_AUDIT        "audit" /* the observer's row in TABLE_META */
#define CHANGES_ROW_BYTES 128u

/* One change. docs/internals/formats/server-audit.md lists the operations and their fields. */
struct state_change {
    struct slice op;
    struct slice key;
    struct slice range_end;
    struct slice name; /* a user or member that was changed, or the owner of an expired lease */
    struct slice role;
    struct slice detail;
    uint64_t lease;
    uint64_t member;
    uint64_t count; /* number of keys deleted by a range delete or the end of a lease */
    uint64_t size;  /* size of the new value, if has_size is set */
    bool has_size;
    bool dir; /* the key is a v2 directory */
};

/* The state of the database before the first entry of the WAL is applied. */
struct changes_start {
    struct storage *storage; /* may be read and committed to during the call */
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t index; /* the last applied entry */
    int64_t revision;
    bool restored;  /* see state_restored */
    bool installed; /* see state_restored */
    bool repaired;  /* the database replaces a damaged one that had the same history */
};

/* All callbacks but `persist` run on the event loop. Slices are valid only during the call. */
struct changes_observer {
    /* A failure aborts the start of the member. */
    enum rc (*start)(struct changes_observer *o, const struct changes_start *at, struct err *err);
    /* Called for each change that the entry being applied makes. `user` is empty if the entry has
     * none. A large entry reports its changes over several event loop iterations, so batches may be
     * sealed and persisted in between; they must not include these changes. */
    void (*changed)(struct changes_observer *o, struct slice user, const struct state_change *c);
    /* An entry that reported changes is finished. If `valid` is false, the database failed in the
     * middle of the entry, and its changes must be discarded. */
    void (*applied)(struct changes_observer *o, uint64_t index, int64_t revision, bool valid);
    /* Called when a database batch has been built. The batch contains all finished entries. */
    void (*seal)(struct changes_observer *o);
    /* Called on QUEUE_STORE before the batch that ends with entry `index` is committed. Make the
     * changes durable, and fill in the row that is stored with the batch. To stop the member
     * without committing, set `failure` and return false. */
    bool (*persist)(struct changes_observer *o, uint64_t index, uint8_t row[CHANGES_ROW_BYTES]);
    /* Called with true before an entry is applied that is not yet in the WAL, and with false when
     * the WAL has caught up. In between, the observer may write only the changes that `release` has
     * covered. May be NULL. */
    void (*hold)(struct changes_observer *o, bool held);
    /* Called when the entries of the sealed batch are durable in the WAL, just before the batch is
     * submitted to QUEUE_STORE. May be NULL. */
    void (*release)(struct changes_observer *o);
    struct err failure;
};

/* Set the observer and call its `start`. Call this after state_restore, before any entry is
 * applied. */
MUST_USE enum rc changes_observe(struct state *s, struct changes_observer *o,
                                 const struct state_restored *restored, bool repaired,
                                 struct err *err);
/* Return true if the changes of at least one user are audited. */
bool changes_audit_anybody(const struct state *s);
/* Return the observer's message if the observer has stopped the state machine, or else NULL. */
const char *changes_failure(const struct state *s);

/* ---- Private to this folder. These functions do nothing without an observer. ---- */

struct lease;
struct raft_request;
struct v2_request;

struct changes {
    struct changes_observer *observer;
    bool audited;      /* the user of the entry that is being applied is audited */
    bool reported;     /* the entry has reported a change */
    uint64_t settings; /* summarize_settings before the entry, to detect no-op requests */
    bool failed;       /* `persist` has failed; written on QUEUE_STORE */
    uint8_t row[CHANGES_ROW_BYTES];
};

void changes_begin_entry(struct state *s, const struct raft_request *r);
/* `error` is the entry's outcome. */
void changes_end_entry(struct state *s, const struct raft_request *r, enum etcd_error error);
void changes_put(struct state *s, struct slice key, size_t size, int64_t lease);
void changes_delete(struct state *s, const struct pb_delete_range_request *r, int64_t deleted);
/* If changes_audits_lease returns true, call changes_end_lease, and then changes_leased_key for
 * each key. */
bool changes_audits_lease(const struct state *s, const struct lease *l, bool expired);
void changes_end_lease(struct state *s, const struct lease *l, bool expired);
void changes_leased_key(struct state *s, const struct lease *l, bool expired, struct slice key);
/* Call before the v2 request is applied, and changes_v2 after it. */
void changes_watch_v2(struct state *s, struct v2_request *r);
void changes_v2(struct state *s, const struct v2_request *r, const struct v2_outcome *outcome);
/* Add the observer's row to the batch that is being built. */
void changes_seal(struct state *s);
void changes_hold(struct state *s, bool held);
void changes_release(struct state *s);
/* Call on QUEUE_STORE. Returns false if the batch must not be committed. */
bool changes_persist(struct state *s);

#endif
