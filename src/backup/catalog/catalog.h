/* catalog - the objects of a backup, sorted into timelines, and what is known about each.
 *
 * The catalog starts from one listing, and assumes that each object is what its name says. An
 * object that fails verification is rejected, and from then on plans and summaries avoid it. The
 * catalog needs about 40 bytes for each object.
 *
 * All calls block, and use the store's handle, so one thread at a time may use the two together.
 * Besides the codes that it names, a function that reads objects can return any of the store's
 * errors, and RC_VERSION. Pointers into a catalog are valid until it is freed. */
#ifndef MOAT_BACKUP_CATALOG_CATALOG_H
#define MOAT_BACKUP_CATALOG_CATALOG_H

#include "backup/format/manifest.h"
#include "backup/store/store.h"

#define BACKUP_CATALOG_OBJECTS_MAX   20000000u
#define BACKUP_CATALOG_TIMELINES_MAX 10000u
#define BACKUP_CATALOG_PROBLEMS_MAX  20u /* problems whose messages are kept */

enum backup_state {
    BACKUP_LISTED,   /* only the name and the size are known */
    BACKUP_SIGNED,   /* a manifest is verified, and its parts have the right sizes */
    BACKUP_VERIFIED, /* all bytes are verified */
    BACKUP_REJECTED, /* damaged, forged, unreadable or gone; for a manifest, also if a part is */
};

struct backup_entry {
    /* A log's first revision, a part's number, or the first revision that a base can restore (0
     * until its manifest has been read). */
    int64_t first;
    int64_t last;
    int64_t time_ms;
    uint32_t run;
    uint32_t size;     /* UINT32_MAX if the object is larger */
    uint16_t timeline; /* private */
    uint8_t kind;      /* enum backup_kind */
    uint8_t state;     /* enum backup_state */
};

/* Sorted as their names are, which is by revision (for logs, the first) and then by time. */
struct backup_entries {
    struct backup_entry *v;
    size_t n;
    size_t cap;
};

struct backup_timeline {
    char id[BACKUP_TIMELINE_MAX];
    struct backup_entries objects[BACKUP_TIMELINE_KINDS]; /* by enum backup_kind */
    /* Private: the newest mark, which is read at once because the writer soon deletes it. */
    struct backup_header mark;
    /* Private: meta objects that a verified header names, but that the listing does not have. */
    struct backup_entries unlisted_metas;
    /* Set by backup_catalog_drop_pruned: the logs before this revision have been pruned; or 0. */
    int64_t kept_from;
};

struct backup_catalog_options {
    struct backup_store *store;     /* must outlive the catalog */
    const struct backup_keys *keys; /* must outlive the catalog; can_verify must be set */
    /* Optional. Called after each object that was listed or read, with the totals so far. */
    void (*progress)(void *arg, uint64_t listed, uint64_t read, uint64_t read_bytes);
    void *arg;
    /* The losses that the operator has accepted: all before this time, and gaps from compaction. */
    int64_t accept_before_ms;
    bool accept_compacted;
};

/* Callers may read the fields, but not change them. */
struct backup_catalog {
    struct backup_catalog_options opt;
    struct backup_timeline *timelines; /* in the order of their IDs */
    size_t timelines_n;
    struct backup_entries drills;
    bool has_marker;  /* the listing has an object with the marker's name */
    uint64_t objects; /* listed objects, including foreign ones */
    uint64_t bytes;
    uint64_t foreign; /* objects whose names are not part of the format */
    uint64_t read;    /* objects that were read */
    uint64_t read_bytes;
    /* Rejected objects. Each message names the object and the cause; callers show them as warnings.
     * An object that was deleted after the listing is rejected too, but counts as vanished. */
    uint64_t vanished;
    uint64_t problems_n;
    char *problems[BACKUP_CATALOG_PROBLEMS_MAX]; /* the first ones; the rest are NULL */
    const struct backup_entry *problem_entries[BACKUP_CATALOG_PROBLEMS_MAX]; /* private */
};

/* List the store. An empty store gives an empty catalog. The marker is not verified. */
MUST_USE enum rc backup_catalog_load(const struct backup_catalog_options *opt,
                                     struct backup_catalog **out, struct err *err);
void backup_catalog_free(struct backup_catalog *c); /* accepts NULL */

struct backup_timeline *backup_catalog_timeline(const struct backup_catalog *c, const char *id);
struct backup_name backup_catalog_name(const struct backup_catalog *c,
                                       const struct backup_entry *e);
/* Write the object's name, and return out. */
const char *backup_catalog_name_text(const struct backup_catalog *c, const struct backup_entry *e,
                                     char out[BACKUP_NAME_MAX]);

/* Read and verify a signed object. The contents of `bytes` are replaced, and *body points into it;
 * body may be NULL. If the object is missing or damaged, it is rejected and the result is
 * RC_CORRUPT. */
MUST_USE enum rc backup_catalog_read(struct backup_catalog *c, struct backup_entry *e,
                                     struct buf *bytes, struct backup_header *header,
                                     struct slice *body, struct err *err);
/* Like backup_catalog_read, for a manifest. It also rejects the base if the listing lacks a part or
 * has one of the wrong size. */
MUST_USE enum rc backup_catalog_read_manifest(struct backup_catalog *c, struct backup_entry *e,
                                              struct backup_manifest *out, struct err *err);

/* Reject an object that the caller has found to be missing or damaged, so that the next plan avoids
 * it. For a bad part, reject the base's manifest. `why` names the object and the cause. */
void backup_catalog_reject(struct backup_catalog *c, struct backup_entry *e, const char *why);

/* If the store no longer has the object e, list the store again to see whether a prune has run
 * since the first listing. The objects that the prune deletes are then rejected as vanished, and
 * their problems are withdrawn, except for the first `reported` ones. *pruned says whether e is
 * among those objects. */
MUST_USE enum rc backup_catalog_drop_pruned(struct backup_catalog *c, const struct backup_entry *e,
                                            uint64_t reported, bool *pruned, struct err *err);

#endif
