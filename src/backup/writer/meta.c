/* Uploads a meta object whenever users, roles, leases or the v2 store have changed, and after
 * each base. Only moat serves them; a backup of a stock etcd has them as of each base. */
#include "backup/seal/stream.h"
#include "backup/writer/inner.h"
#include "backup/writer/meta_fetch.h"
#include "core/base/secret.h"

#define WRITER_META_MAX (24u << 20) /* bytes of a snapshot without keys */
/* Checks are this many times --every apart, within limits that keep the promise of one minute. */
#define CHECK_EVERY    6
#define CHECK_MS_MIN   1000
#define CHECK_MS_MAX   55000
#define UNSUPPORTED_MS 300000 /* the member may be upgraded */

static enum rc put(void *arg, struct backup_store *store, struct err *err)
{
    struct writer_meta *m = arg;
    char name[BACKUP_NAME_MAX];
    AUTO(buf_fini) struct buf sealed = {0};
    AUTO(buf_fini) struct buf object = {0};
    seal_bytes(m->keys, buf_slice(&m->snapshot), &sealed);
    secret_buf_fini(&m->snapshot); /* it has the password hashes */
    backup_object_sign(&m->header, buf_slice(&sealed), m->keys, &object);
    return backup_store_put(store, backup_name_text(&m->header.name, name), buf_slice(&object),
                            err);
}

static void begin_upload(struct writer *w, const struct meta_fetch_result *r)
{
    struct writer_meta *m = &w->meta;
    m->keys = &w->config->keys;
    (void)writer_clock_unique(w, m->header.name.time_ms);
    m->header = writer_logs_header(w, BACKUP_META);
    m->header.name.last = r->revision;
    m->snapshot = r->snapshot;
    memcpy(m->digest, r->digest, sizeof(m->digest));
    m->known = true; /* until the upload fails, or a timeline begins */
    lane_start(&m->lane, put, m);
}

static enum rc take_answer(struct writer *w, struct err *err)
{
    struct meta_fetch_result r = {0};
    struct err why = {0};
    enum rc rc = meta_fetch_next(w->meta.fetch, &r, &why);
    if (rc == RC_AGAIN)
        return rc;
    if (rc != RC_OK)
        err_set(err, rc, "cannot read users, roles and leases from %s: %s",
                w->session.link.endpoint, why.text);
    meta_fetch_free(w->meta.fetch);
    w->meta.fetch = NULL;
    if (rc == RC_OK && (r.cluster_id != w->timeline.cluster_id || r.revision < 1))
        rc = err_set(err, RC_CLOSED, "%s sent the users and roles of another cluster",
                     w->session.link.endpoint);
    if (rc != RC_OK || r.unchanged) {
        secret_buf_fini(&r.snapshot);
        return rc;
    }
    begin_upload(w, &r);
    return RC_AGAIN;
}

static enum rc take_result(struct writer_meta *m, struct err *err)
{
    enum rc rc = lane_poll(&m->lane, err);
    if (rc == RC_OK)
        m->stored = m->header.name;
    return rc;
}

/* A base counts from its start, because the writer may stop right after storing it. */
static void note_base(struct writer *w)
{
    struct writer_meta *m = &w->meta;
    if (w->bases.upload && !m->during_base)
        m->base_ms = w->now_ms;
    m->during_base = w->bases.upload != NULL;
}

/* A restore prefers a base to an older meta object, and the base may hold a state that no check has
 * seen. So the last object's digest counts only if that object is newer than every base. */
static const uint8_t *restored_digest(const struct writer *w)
{
    const struct writer_meta *m = &w->meta;
    int64_t time_ms = m->header.name.time_ms;
    return m->known && time_ms > m->base_ms && time_ms > w->bases.last.time_ms ? m->digest : NULL;
}

void writer_meta_step(struct writer *w)
{
    struct writer_meta *m = &w->meta;
    struct err err = {0};
    note_base(w);
    if (!m->fetch && !m->lane.busy && w->now_ns >= m->due_ns && w->bases.usable &&
        w->session.state == SESSION_FOLLOWING) {
        m->begun_ns = w->now_ns;
        m->due_ns = writer_after(
            w, writer_clamp(CHECK_EVERY * w->config->every_ms, CHECK_MS_MIN, CHECK_MS_MAX));
        m->fetch = meta_fetch_begin(w->session.link.client, restored_digest(w), WRITER_META_MAX);
    }
    enum rc rc = m->fetch ? take_answer(w, &err) : take_result(m, &err);
    if (rc == RC_AGAIN)
        return;
    bool succeeded = rc == RC_OK || rc == RC_UNSUPPORTED;
    /* A signal stops the writer after one attempt, but --once must not succeed without the data. */
    if (succeeded || !w->opt->once)
        m->checked_ns = m->begun_ns;
    if (rc == RC_UNSUPPORTED && w->phase == WRITER_RUNNING)
        m->due_ns = writer_after(w, UNSUPPORTED_MS);
    if (succeeded) {
        writer_succeed(w, WRITER_META);
        return;
    }
    m->known = false;
    m->due_ns = writer_fail(w, WRITER_META, &err);
}

void writer_meta_interrupt(struct writer *w)
{
    meta_fetch_free(w->meta.fetch);
    w->meta.fetch = NULL;
    w->meta.due_ns = 0;
}

void writer_meta_fini(struct writer *w)
{
    lane_close(&w->meta.lane);
    secret_buf_fini(&w->meta.snapshot);
}
