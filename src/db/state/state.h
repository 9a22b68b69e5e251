/* state - the replicated state machine.
 *
 * Only committed entries (etcd's InternalRaftRequest, wire/raft_request.h) change keys, leases,
 * the v2 store, users, roles, alarms and members, and they do so deterministically. Changes go to
 * storage in batches. One transaction has the changes, the applied index with its term, the
 * configuration and the revision, always as of the end of an entry (docs/internals/architecture.md,
 * Storage).
 *
 * Before an entry is proposed, its request and the quota are checked (db/state/check.h). Conditions
 * that earlier entries may have changed are checked again in state_apply. */
#ifndef MOAT_DB_STATE_STATE_H
#define MOAT_DB_STATE_STATE_H

#include "db/mvcc/kv.h"
#include "db/mvcc/range.h"
#include "db/state/auth.h"
#include "db/v2store/error.h"

#define STATE_FLUSH_MS      100u        /* the longest time that a change waits for its batch */
#define STATE_FLUSH_OPS     20000u      /* … or until this many wait (ITS#9155), … */
#define STATE_FLUSH_BYTES   (16u << 20) /* … or this many bytes */
#define STATE_UNFLUSHED_MAX (64u << 20) /* bytes; above: nothing is proposed */
#define STATE_RETRY_MS      1000u       /* after storage had no room */
#define STATE_SHRINK_MS     10u         /* of giving free pages back, before others may write */
/* Free pages are kept up to this size, plus half of what is in use. */
#define STATE_FREE_BYTES (64u << 20)
/* Size of a nested answer, beyond which it counts once for each level. */
#define STATE_COPY_FREE        (64u << 10)
#define STATE_REPLY_BYTES_MAX  (128u << 20) /* of pairs in the answer to a transaction or delete */
#define STATE_KEYS_AT_ONCE     2000u        /* deleted in a turn: one or two milliseconds */
#define STATE_DELETES_FREE     50000u       /* keys that a request may always delete */
#define STATE_TOMBSTONE_BYTES  96u          /* as a key of 60 bytes leaves it */
#define STATE_COMPACTION_BYTES (4u << 20)   /* what storage needs to sweep */
/* Bytes that etcd counts for each pair in addition to key and value. */
#define STATE_QUOTA_OVERHEAD 256u
/* Of the v2 history while the alarm NOSPACE stands, so that deletes give room back. */
#define STATE_V2_HISTORY_TIGHT (64u << 10)

struct leases;
struct lessor;
struct state;
struct v2_store;

struct state_options {
    struct env *env;
    struct storage *storage; /* stays the caller's */
    uint64_t cluster_id;
    uint64_t member_id;
    int64_t quota_bytes;   /* <= 0: none */
    bool verify;           /* judge every stored value when loading */
    uint64_t token_ttl_ns; /* of simple tokens; 0: there are none */
    size_t keys_at_once;   /* keys deleted in one go, without serving others in between; 0: all */
    void *arg;
    /* Returns the committed configuration, which is stored with the next batch
     * (consensus_configuration). */
    void (*configuration)(void *arg, uint64_t *index, struct buf *out);
    /* A batch is in storage, or had no room. Entries up to safe_index are safe even from a power
     * loss: the log may be trimmed. */
    void (*on_flushed)(void *arg, uint64_t safe_index);
    /* Storage had no room (RC_NO_SPACE: retried until there is), has room again (RC_OK), or failed
     * for good (anything else). */
    void (*on_storage)(void *arg, enum rc rc);
};

/* What storage had. */
struct state_restored {
    uint64_t index; /* the last entry applied; 0: none */
    uint64_t term;
    uint64_t conf_index;
    struct buf conf;
    bool restored;  /* there is state although index is 0: it comes from a snapshot */
    bool installed; /* it has come from the leader: the log may be behind it */
};

struct state *state_new(const struct state_options *opt);
void state_free(struct state *s);

/* Load everything from storage. Call it once, first. The caller frees out->conf. */
MUST_USE enum rc state_restore(struct state *s, struct state_restored *out, struct err *err);

/* The outcome of a request. The caller sets the first four fields. */
struct state_reply {
    uint64_t raft_term; /* for the response's header */
    size_t room;        /* bytes of pairs that the answer may hold; 0: STATE_REPLY_BYTES_MAX */
    bool skip_body;     /* nobody needs the body: skip reads that only serve the answer */
    bool disk_full;     /* this member's disk is full: a list of alarms shows it */
    bool too_large; /* the request was carried out, but its answer is incomplete for lack of room */
    enum etcd_error error;
    struct auth_denial denial; /* to ETCD_PERMISSION_DENIED; borrows from the entry or request */
    struct buf body;           /* the encoded response message, when error is ETCD_OK */
    int64_t sweep;        /* not 0: answer only when this revision is swept (state_swept, physical
                             compaction) */
    struct v2_outcome v2; /* of a write of the v2 store, whose body is JSON */
};

/* Apply the entry of that index; body is empty for entries without a request (barriers,
 * configurations). reply may be NULL. False: the entry is not complete, since it deletes more than
 * keys_at_once keys, or is one of v2 after as much work as that. Then call it again with the same
 * arguments once per turn until it is; meanwhile state and reply are as before the entry. */
bool state_apply(struct state *s, uint64_t index, uint64_t term, struct slice body,
                 struct state_reply *reply);
/* Is an entry being applied that is not complete yet? */
bool state_is_applying(const struct state *s);

/* A read-only transaction, evaluated now. */
void state_read_txn(struct state *s, const struct pb_txn_request *r, struct state_reply *reply);

/* Answer a request of the Auth service that changes nothing. Permission was checked before. */
void state_read_auth(struct state *s, uint32_t field, struct slice request,
                     struct state_reply *reply);

/* Would a request that adds this many bytes exceed the quota? Flushed, unflushed and new bytes
 * count. */
bool state_over_quota(const struct state *s, size_t new_bytes);
/* Is there room to delete this many keys? A delete takes room, too, and only a compaction gives
 * back what the keys took: so enough is kept for that. Up to STATE_DELETES_FREE may always be
 * deleted. */
bool state_can_delete(const struct state *s, uint64_t keys);
/* Bytes that were applied and are not in storage yet. */
size_t state_unflushed_bytes(const struct state *s);
/* Does so much wait for storage that nothing should be proposed now? */
bool state_congested(const struct state *s);
bool state_swept(const struct state *s, int64_t revision);
/* Does storage durably say that there are v2 data, if there are any? Until then a program that does
 * not know them would open it, and skip their entries in the log; so none may be acknowledged. */
bool state_v2_is_declared(const struct state *s);

/* Call once per turn of the loop: sweeps a slice, and starts a flush when one is due. True: call it
 * again soon. */
bool state_turn(struct state *s);

/* The log needs space: make on_flushed name the last applied entry soon, so that everything up to
 * it can be trimmed. */
void state_request_sync(struct state *s);
/* Give unused pages back to the disk, in steps. When it is done, on_flushed is called and
 * state_is_shrinking is false. */
void state_shrink(struct state *s);
bool state_is_shrinking(const struct state *s);
/* Is storage short of space? The log may share its disk, and should free what it can. */
bool state_is_tight(const struct state *s);

/* Flush the rest, and make it safe from power loss. Blocks; call it before state_free at a clean
 * stop. */
MUST_USE enum rc state_sync(struct state *s);

struct kv *state_kv(struct state *s);
struct leases *state_leases(struct state *s);
struct lessor *state_lessor(struct state *s);
struct v2_store *
state_v2(struct state *s); /* to read, and to wait: db/v2store/store.h, db/v2store/wait.h */
uint64_t state_applied(const struct state *s);
uint64_t state_flushed(const struct state *s); /* the last entry that storage has */
/* The header of a response made now. */
struct pb_response_header state_header(const struct state *s, uint64_t raft_term);

/* A digest of everything replicated, to compare members (simulation, tests). */
uint64_t state_hash(struct state *s);

#endif
