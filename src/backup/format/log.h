/* log - the records in a log object's body, before sealing, and the digests of revisions.
 *
 * A log holds whole, consecutive revisions. The digests cover the events but not the arrival times
 * or the leases' TTLs, so two writers that follow one history compute the same digests. */
#ifndef MOAT_BACKUP_FORMAT_LOG_H
#define MOAT_BACKUP_FORMAT_LOG_H

#include "backup/format/object.h"

#define BACKUP_LOG_RECORDS_MAX (1u << 30) /* bytes of one object's records; readers reject more */

struct backup_event {
    bool deleted; /* if set, only `key` is stored */
    struct slice key;
    struct slice value;
    int64_t create_revision;
    int64_t version;
    int64_t lease;
};

/* ---- Writing ---- */

/* Turns a stream of events into the records of one log object after another. */
struct backup_log_builder {
    /* The records that the caller has not taken yet. The caller may pass them to a sealing stream
     * and clear the buffer after any call, so that a large revision needs little memory. */
    struct buf records;
    struct backup_position at; /* after the last revision that has ended */
    bool in_revision;          /* revision at.revision + 1 has begun but not ended */
    /* The current object. */
    int64_t first;    /* its first revision; 0 if it has none yet */
    int64_t first_ms; /* arrival of its first revision */
    int64_t last_ms;  /* arrival of its last revision */
    uint64_t size;    /* bytes of its records, including those that the caller has taken */
    /* Private. */
    uint8_t before[BACKUP_DIGEST_LEN];
    struct digest_key *key;
    struct digest *hash;
};

/* Continue a history after the position `after`. To compute only the events digest of revision R,
 * pass a position whose revision is R - 1. */
void backup_log_builder_init(struct backup_log_builder *b,
                             const uint8_t digest_key[BACKUP_DIGEST_LEN],
                             const struct backup_position *after);
void backup_log_builder_fini(struct backup_log_builder *b);

/* Begin revision b->at.revision + 1. The caller must check that the cluster skipped no revision. If
 * the clock went back, the previous revision's arrival time is used. */
void backup_log_begin_revision(struct backup_log_builder *b, int64_t arrival_ms);
void backup_log_add_event(struct backup_log_builder *b, const struct backup_event *e);
void backup_log_end_revision(struct backup_log_builder *b); /* needs at least one event */
/* Record a lease's granted TTL. Allowed at any time, also after the revisions that use it. */
void backup_log_add_lease(struct backup_log_builder *b, int64_t id, int64_t ttl_s);

/* End the current object, which must have a revision and none in progress. Sets h->name (except the
 * timeline and the run), h->at, h->log.before and h->log.first_ms. The caller must take the
 * remaining records before it adds to the next object. */
void backup_log_end_object(struct backup_log_builder *b, struct backup_header *h);

/* ---- Reading ---- */

struct backup_revision {
    struct backup_position at; /* the digests are zero if the reader has no key */
    int64_t arrival_ms;
    size_t events_n;
    struct slice records; /* for backup_revision_next_event */
};

struct backup_log_reader {
    struct slice rest;
    struct backup_position at; /* after the last revision that was returned */
    /* Private. */
    const struct backup_header *header;
    struct digest_key *key;
    struct digest *hash;
};

/* Read the unsealed body of a verified log object. The header and the records must outlive the
 * reader. If digest_key is NULL, no digests are computed or checked. */
void backup_log_reader_init(struct backup_log_reader *r, const struct backup_header *h,
                            struct slice records, const uint8_t *digest_key);
void backup_log_reader_fini(struct backup_log_reader *r);

/* Return the next revision, whose records are all well-formed, or RC_END after the last. Returns
 * RC_CORRUPT if the records are malformed, or do not match the header's revisions or digest. */
MUST_USE enum rc backup_log_next(struct backup_log_reader *r, struct backup_revision *out,
                                 struct err *err);
/* Take the next event from revision->records. Returns false after the last. */
MUST_USE bool backup_revision_next_event(struct backup_revision *revision,
                                         struct backup_event *out);
/* Take the next lease from *records, which starts as an object's whole unsealed body. Returns false
 * after the last. */
MUST_USE bool backup_log_next_lease(struct slice *records, int64_t *id, int64_t *ttl_s);

#endif
