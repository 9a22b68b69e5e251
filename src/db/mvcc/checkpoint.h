/* checkpoint - saves the key index to a file and loads it again, so that startup need not read
 * every stored value (docs/internals/formats/index.md).
 *
 * A checkpoint has each key's revisions up to the checkpoint's revision, and each key's lease. It
 * is encoded in steps, between which the key space may change. It is therefore valid for a database
 * only under two conditions.
 *
 * First, the database must have everything that was applied before the last step. The caller
 * ensures this (db/state/checkpointer.h). Second, the database must not be compacted beyond the
 * checkpoint's revision, because a compaction may have removed the only trace of a later delete.
 * checkpoint_load checks this. */
#ifndef MOAT_DB_MVCC_CHECKPOINT_H
#define MOAT_DB_MVCC_CHECKPOINT_H

#include "db/mvcc/kv.h"

#define CHECKPOINT_HEADER_LEN 48

struct checkpoint_header {
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t id; /* random, and different for each checkpoint */
    int64_t revision;
};

struct checkpoint_encoder {
    /* Set these two fields before checkpoint_begin. lease_of returns 0 for a key without lease. */
    int64_t (*lease_of)(void *arg, struct slice key);
    void *arg;

    struct buf out; /* the next bytes of the file; the caller clears it after checkpoint_seal */
    int64_t revision;
    uint32_t crc;         /* CRC of the file up to the open block */
    size_t block;         /* offset of the open block in `out` */
    bool block_open;      /* `out` ends with a block that is not sealed */
    struct buf next;      /* the next step begins at this key */
    struct buf key;       /* the key that was encoded last */
    struct revision last; /* the revision that was encoded last */
    bool partial;         /* the last step ended within the revisions of `key` */
};

/* Begin a checkpoint. The header's revision must be the current one. */
void checkpoint_begin(struct checkpoint_encoder *e, const struct checkpoint_header *h);
/* Append about `revisions` more revisions to e->out, stopping early when e->out reaches `bytes`.
 * Returns true if the checkpoint is complete. No transaction may be open. */
bool checkpoint_step(struct checkpoint_encoder *e, const struct kv *kv, size_t revisions,
                     size_t bytes);
/* Complete the block in e->out, so that e->out can be written. checkpoint_step must have been
 * called since the last call. */
void checkpoint_seal(struct checkpoint_encoder *e);
void checkpoint_encoder_fini(struct checkpoint_encoder *e);

/* Read the header. Returns RC_VERSION for another format version, and RC_CORRUPT for damage. */
MUST_USE enum rc checkpoint_read_header(struct file *f, struct checkpoint_header *out);
/* Like kv_restore, but load the checkpoint and read only the newer revisions from storage. Stores
 * their size in *newer_bytes. Blocks. Returns RC_INVALID if the checkpoint's revision is not
 * between marks->compacted and marks->revision. After any failure, kv is empty again and kv_restore
 * may be called. */
MUST_USE enum rc checkpoint_load(struct kv *kv, struct file *f, const struct kv_marks *marks,
                                 uint64_t *newer_bytes);

#endif
