#include "etcd/discovery/registry.h"

#include "core/base/backoff.h"
#include "etcd/conf/peers.h"

#include <inttypes.h>
#include <stdio.h>

struct meeting {
    struct registry *registry;
    struct log *log;
    const struct registrant *self; /* this member's entry, or NULL for a proxy */
    bool entered;                  /* this process has tried to register */
    size_t logged;                 /* number of entries that have been logged */
    bool waiting;                  /* the "waiting for more" message has been logged */
    struct backoff backoff;
};

static void log_entries(struct meeting *m, const struct registrants *registrants, size_t found)
{
    for (size_t i = m->logged; i < found; i++) {
        const struct registrant *e = &registrants->v[i];
        if (m->self && slice_eq(e->id, m->self->id))
            log_info(m->log, "found self from discovery server", "self", BYTES(e->id),
                     "of-an-earlier-start", BOOL(!m->entered));
        else
            log_info(m->log, "found peer from discovery server", "peer", BYTES(e->id), "member",
                     BYTES(e->value));
    }
    m->waiting &= m->logged == found;
    m->logged = found;
}

static enum rc enter(struct meeting *m, struct err *err)
{
    bool again = m->entered;
    m->entered = true;
    enum rc rc = m->registry->ops->enter(m->registry, m->self, err);
    /* Pause after a repeated registration, to avoid a busy loop if the service keeps losing the
     * entry. */
    uint64_t ms = backoff_peek(&m->backoff, REGISTRY_RETRY_MS, REGISTRY_RETRY_MS_MAX);
    return rc == RC_OK && again ? search_sleep(m->registry->search, ms) : rc;
}

static enum rc await_others(struct meeting *m, uint64_t index, const struct registrants_view *view,
                            struct err *err)
{
    struct registry *r = m->registry;
    if (!m->waiting)
        log_info(m->log, "found peers from discovery server; waiting for more", "found-peers",
                 U64(view->found), "needed-peers", U64(view->size - view->found));
    m->waiting = true;
    enum rc rc = r->ops->wait(r, index, blocking_deadline(REGISTRY_WAIT_MS), err);
    if (rc == RC_OK)
        backoff_reset(&m->backoff);
    return rc == RC_OK ? search_sleep(r->search, REGISTRY_READ_INTERVAL_MS) : rc;
}

/* All members have registered, so write the member list to out.
 *
 * A member that restarts after losing its data also gets here, because its old entry still exists.
 * Normally the other members reject such a member (server/run/join.h). A single-member cluster has
 * no other members, so this function returns the error. */
static enum rc conclude(const struct meeting *m, const struct registrants *registrants, size_t size,
                        struct buf *out, struct err *err)
{
    if (m->self && !m->entered && size == 1 && m->registry->once)
        return err_set(
            err, RC_INVALID,
            "discovery: found duplicate id: this member has already registered with the token, but "
            "%s has no data: mount its volume, or create a new token to start an empty cluster",
            m->registry->search->conf->data_dir);
    log_info(m->log, "found all needed peers from discovery server", "found-peers", U64(size));
    registrants_write(registrants, size, out);
    return RC_END;
}

/* Read the entries, and then register, wait or finish. Returns RC_END when out holds the member
 * list. */
static enum rc take_turn(struct meeting *m, struct buf *out, struct err *err)
{
    struct registrants registrants = {0};
    struct registrants_view view = {0};
    enum rc rc = m->registry->ops->read(m->registry, &registrants, err);
    registrants.tls_only = m->self && conf_peers_need_certificates(m->registry->search->conf);
    if (rc == RC_OK)
        rc = registrants_decide(&registrants, m->self, &view, err);
    if (rc == RC_OK) {
        log_entries(m, &registrants, view.found);
        rc = view.verdict == REGISTRANTS_REGISTER ? enter(m, err)
             : view.verdict == REGISTRANTS_WAIT   ? await_others(m, registrants.index, &view, err)
                                                  : conclude(m, &registrants, view.size, out, err);
    }
    arena_fini(&registrants.arena);
    return rc;
}

static enum rc back_off(struct meeting *m, const struct err *why)
{
    uint64_t ms = backoff_next(&m->backoff, REGISTRY_RETRY_MS, REGISTRY_RETRY_MS_MAX);
    log_warn(m->log, "retry connecting to discovery service", "url", STR(m->registry->address),
             "reason", STR(why->text), "backoff", NS(ms * NS_PER_MS));
    return search_sleep(m->registry->search, ms);
}

enum rc registry_await_members(struct registry *r, struct buf *out, struct err *err)
{
    const struct search *s = r->search;
    char id[17];
    snprintf(id, sizeof(id), "%" PRIx64, s->self);
    const struct registrant self = {slice_str(id), slice_str(s->conf->initial_cluster)};
    struct meeting m = {.registry = r, .log = s->log, .self = s->joins ? &self : NULL};
    log_info(s->log, "discovery.begins", "url", STR(r->address));
    for (;;) {
        struct err why = {0};
        enum rc rc = take_turn(&m, out, &why);
        if (rc == RC_AGAIN)
            rc = back_off(&m, &why);
        if (rc == RC_END || rc == RC_CANCELED)
            return rc == RC_END ? RC_OK : rc;
        if (rc != RC_OK)
            return err_set(err, rc, "%s", why.text);
    }
}
