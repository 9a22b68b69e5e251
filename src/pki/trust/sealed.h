/* sealed - the copy of a CA directory that the cluster, its members' disks and its backups hold
 * (docs/internals/formats/authority.md).
 *
 * The secret files are encrypted to the recovery key. The newest CA for clients in the bundle signs
 * them together with the record's length and hash, so a member can verify a copy that it cannot
 * open. */
#ifndef MOAT_PKI_TRUST_SEALED_H
#define MOAT_PKI_TRUST_SEALED_H

#include "pki/trust/bundle.h"

#define SEALED_SEGMENT_BYTES (256u << 10)
#define SEALED_MEMBER_FILE   "fixtures/authority" /* in a member's data directory */
/* In the CA directory, while the cluster is not yet expected to have its sealed copy. */
#define SEALED_UNPUBLISHED_FILE "unpublished"
#define SEALED_CA_FILE          "sealed" /* in the CA directory: the last MAILBOX_SEALED that it signed */

#define SEALED_FILES 4
extern const char *const sealed_files[SEALED_FILES]; /* what is sealed besides ca/ID/key.pem */

struct sealed_head {  /* the signed fields of MAILBOX_SEALED */
    int64_t sequence; /* orders the copies of one bundle */
    bool by_hand;     /* no attendant is expected: none has ever run, or the CA has a passphrase */
    bool local_only;  /* policy.yaml forbids remote requests; --new-ca cannot decrypt that file */
    const char *bundle_hash;
    int64_t record_bytes;
    const char *record_hash;
    const char *files_hash;
    const char *files; /* encrypted */
};

struct sealed_copy { /* {0} is no copy */
    struct trust_bundle bundle;
    struct slice sealed; /* the value of MAILBOX_SEALED */
    struct slice record;
    struct sealed_head head;
};

/* Where the keys below MAILBOX_AUTHORITY_PREFIX are read from. `get` returns an empty value for a
 * missing key, and the value must stay valid until the next call. */
struct sealed_source {
    struct slice (*get)(const void *arg, const char *key);
    const void *arg;
};

/* Read a complete copy into the arena, and verify it against its own bundle. The caller must still
 * check that bundle. Returns RC_NOT_FOUND if there is no copy. err gives only the reason. */
MUST_USE enum rc sealed_fetch(struct sealed_source from, struct arena *arena,
                              struct sealed_copy *out, struct err *err);
/* Like sealed_fetch, for a file that sealed_save has written atomically. */
MUST_USE enum rc sealed_load(const char *path, struct arena *arena, struct sealed_copy *out,
                             struct err *err);
MUST_USE enum rc sealed_save(const char *path, const struct sealed_copy *c, struct err *err);

/* Return whether `next` replaces `old`, which may be {0}. The caller has checked next's bundle. */
bool sealed_is_newer(const struct sealed_copy *next, const struct sealed_copy *old);
/* Append the serial numbers that a record revokes, each followed by a space. */
void sealed_list_revoked(struct slice record, struct buf *out);

/* Check the key, decrypt the copy, and write its files into dir. The file `cluster` is written
 * last, and an interrupted call can be repeated. */
MUST_USE enum rc sealed_unpack(const struct sealed_copy *c, const struct recovery_key *key,
                               const char *dir, struct err *err);

/* ---- For the attendant ---- */

/* Create SEALED_UNPUBLISHED_FILE, which the next publication removes. */
MUST_USE enum rc sealed_mark_unpublished(const char *dir, struct err *err);

/* Parse c->sealed into c->head, and return whether it was signed for c->bundle. */
MUST_USE bool sealed_read_head(struct sealed_copy *c, struct arena *arena);
/* Append dir/name to the secret text `files`. If dir is NULL, the file counts as missing. */
MUST_USE enum rc sealed_add_file(const char *dir, const char *name, struct buf *files,
                                 struct err *err);
/* Like sealed_read_head, but c->sealed must also match c->record and the files. */
bool sealed_is_current(struct sealed_copy *c, struct slice files, struct arena *arena);
/* Set c->sealed. The caller has set the bundle, the record, and the head up to `local_only`. */
void sealed_sign(struct sealed_copy *c, struct slice files, const struct pki_key *ca_key,
                 struct arena *arena);

#endif
