#include "backup/restore/history.h"

#include "backup/seal/stream.h"
#include "backup/store/prefetch.h"

#include <inttypes.h>
#include <stdlib.h>

struct pass {
    struct backup_reader *reader;
    struct backup_history *h;
    int64_t began; /* the revision before the first, for the progress */
    /* The log at hand. */
    char name[BACKUP_NAME_MAX];
    struct backup_header header;
    struct buf object;
    struct buf records;
    struct buf revisions; /* struct backup_revision: those that are wanted */
};

static enum rc other_history(const struct pass *p, struct err *err)
{
    return err_set(err, RC_CORRUPT,
                   "%s belongs to another history: it does not continue revision %" PRId64, p->name,
                   p->h->at.revision);
}

/* Without the digest key, the running digest is known only at the ends of a log. */
static enum rc parse_log(struct pass *p, struct err *err)
{
    const struct backup_history *h = p->h;
    const struct backup_keys *keys = p->reader->keys;
    struct backup_log_reader log;
    struct backup_revision revision;
    struct err why = {0};
    bool continues = !h->chained || p->header.name.first <= h->at.revision ||
                     memcmp(p->header.log.before, h->at.digest, BACKUP_DIGEST_LEN) == 0;
    enum rc rc;
    buf_clear(&p->revisions);
    backup_log_reader_init(&log, &p->header, buf_slice(&p->records),
                           keys->can_sign ? keys->digest_key : NULL);
    while ((rc = backup_log_next(&log, &revision, &why)) == RC_OK) {
        int64_t at = revision.at.revision;
        if (at == h->at.revision && h->chained && keys->can_sign)
            continues = memcmp(revision.at.digest, h->at.digest, BACKUP_DIGEST_LEN) == 0;
        if (at == p->header.name.last)
            revision.at = p->header.at;
        if (at > h->at.revision && at <= h->last)
            buf_append(&p->revisions, &revision, sizeof(revision));
    }
    backup_log_reader_fini(&log);
    if (rc != RC_END)
        return err_set(err, rc, "%s", why.text);
    return continues ? RC_OK : other_history(p, err);
}

/* Returns RC_CORRUPT if the log must be rejected. */
static enum rc open_log(struct pass *p, struct backup_prefetch *prefetch, struct err *err)
{
    struct slice body;
    struct err why = {0};
    enum rc rc = backup_prefetch_next(prefetch, &p->object, &why);
    if (rc != RC_OK)
        return err_set(err, rc == RC_NOT_FOUND || rc == RC_LIMIT ? RC_CORRUPT : rc, "%s", why.text);
    rc =
        backup_object_open(p->name, buf_slice(&p->object), p->reader->keys, &p->header, &body, err);
    if (rc != RC_OK)
        return rc;
    buf_clear(&p->records);
    rc = unseal_bytes(p->reader->keys, body, BACKUP_LOG_RECORDS_MAX, &p->records, &why);
    return rc == RC_OK ? parse_log(p, err) : backup_reader_explain(p->name, rc, &why, err);
}

static enum rc deliver_log(struct pass *p, struct err *err)
{
    struct backup_history *h = p->h;
    struct backup_revision *revisions = (struct backup_revision *)(void *)p->revisions.p;
    struct slice rest = buf_slice(&p->records);
    int64_t id;
    int64_t ttl_s;
    enum rc rc = RC_OK;
    while (h->lease && backup_log_next_lease(&rest, &id, &ttl_s))
        h->lease(h->arg, id, ttl_s);
    for (size_t i = 0; i < p->revisions.n / sizeof(*revisions) && rc == RC_OK; i++) {
        h->at = revisions[i].at;
        rc = h->revision(h->arg, &revisions[i], err);
    }
    h->chained = p->reader->keys->can_sign || h->at.revision == p->header.name.last;
    backup_reader_report(p->reader, "Reading the log", "revisions",
                         (uint64_t)(h->at.revision - p->began), (uint64_t)(h->last - p->began));
    return rc;
}

/* Read the logs up to the first that is damaged, and reject that one. */
static enum rc read_logs(struct pass *p, struct backup_entry *const *logs, size_t n,
                         struct err *err)
{
    struct backup_catalog *catalog = p->reader->catalog;
    struct backup_prefetch *prefetch = NULL;
    enum rc rc = backup_prefetch_new(p->reader->store, &prefetch, err);
    for (size_t i = 0; i < n && rc == RC_OK; i++)
        backup_prefetch_add(prefetch, backup_catalog_name_text(catalog, logs[i], p->name),
                            logs[i]->size, BACKUP_OBJECT_MAX);
    for (size_t i = 0; i < n && rc == RC_OK; i++) {
        struct err why = {0};
        backup_catalog_name_text(catalog, logs[i], p->name);
        rc = open_log(p, prefetch, &why);
        if (rc == RC_CORRUPT) {
            backup_catalog_reject(catalog, logs[i], why.text);
            rc = RC_OK;
            break;
        }
        rc = rc == RC_OK ? deliver_log(p, err) : err_set(err, rc, "%s", why.text);
    }
    backup_prefetch_free(prefetch);
    return rc;
}

enum rc backup_history_read(struct backup_reader *r, struct backup_history *h, struct err *err)
{
    struct pass p = {.reader = r, .h = h, .began = h->at.revision};
    enum rc rc = RC_OK;
    while (rc == RC_OK && h->at.revision < h->last) {
        struct backup_entry **logs = NULL;
        size_t n = 0;
        if (backup_plan_logs(h->timeline, h->at.revision + 1, h->last, &logs, &n) > h->at.revision)
            rc = read_logs(&p, logs, n, err);
        else
            rc = err_set(err, RC_NOT_FOUND, "no intact log of timeline %s has revision %" PRId64,
                         h->timeline->id, h->at.revision + 1);
        free(logs);
    }
    buf_fini(&p.object);
    buf_fini(&p.records);
    buf_fini(&p.revisions);
    return rc == RC_END ? RC_OK : rc;
}
