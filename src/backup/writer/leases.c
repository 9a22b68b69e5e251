/* Looks up the TTL of each lease that a logged key uses, because a watch shows only the ID.
 *
 * A lookup can miss a lease that is revoked at once. Restore then gives that lease a default TTL,
 * so no failure here is an error. */
#include "backup/writer/inner.h"
#include "core/base/mem.h"

#include <stdlib.h>

#define RECENT_BITS 16u
/* Ask again after this long, because a client can reuse an ID with another TTL. */
#define RECENT_NS          (600ull * NS_PER_S)
#define WRITER_LEASES_WAIT 100000u /* leases that may wait for their lookup */

static struct writer_lease *slot_of(struct writer_leases *l, int64_t id)
{
    if (!l->recent)
        l->recent = mem_calloc(1u << RECENT_BITS, sizeof(*l->recent));
    /* Fibonacci hashing, because the IDs that a member grants differ only in their low bits. */
    return &l->recent[((uint64_t)id * UINT64_C(0x9e3779b97f4a7c15)) >> (64 - RECENT_BITS)];
}

void writer_leases_note(struct writer *w, int64_t id)
{
    struct writer_leases *l = &w->leases;
    struct writer_lease *slot = slot_of(l, id);
    if (slot->id == id && w->now_ns - slot->asked_ns < RECENT_NS)
        return;
    if (l->waiting.n >= WRITER_LEASES_WAIT * sizeof(id))
        return;
    *slot = (struct writer_lease){id, w->now_ns};
    buf_append(&l->waiting, &id, sizeof(id));
}

/* Returns false if the lookup is still in progress. */
static bool take_answer(struct writer *w, struct client_unary *call, int64_t id)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(client_status_fini) struct client_status status = {0};
    struct pb_lease_time_to_live_response response;
    enum rc rc = client_unary_next(call, &arena, &response, &status);
    if (rc == RC_AGAIN)
        return false;
    if (rc == RC_OK && response.granted_ttl > 0)
        backup_log_add_lease(&w->logs.builder, id, response.granted_ttl);
    else /* ask again when the lease is next used */
        *slot_of(&w->leases, id) = (struct writer_lease){0};
    client_unary_free(call);
    return true;
}

void writer_leases_step(struct writer *w)
{
    struct writer_leases *l = &w->leases;
    if (w->session.state != SESSION_FOLLOWING)
        return;
    for (size_t i = l->lookups_n; i-- > 0;)
        if (take_answer(w, l->lookups[i].call, l->lookups[i].id))
            l->lookups[i] = l->lookups[--l->lookups_n];
    /* The newest lease goes first, because an older one is more likely to have expired. */
    while (l->waiting.n > 0 && l->lookups_n < WRITER_LOOKUPS_MAX) {
        struct pb_lease_time_to_live_request request = {0};
        l->waiting.n -= sizeof(request.id);
        memcpy(&request.id, l->waiting.p + l->waiting.n, sizeof(request.id));
        l->lookups[l->lookups_n].id = request.id;
        l->lookups[l->lookups_n++].call =
            client_unary_begin(w->session.link.client,
                               &(struct client_request){METHOD_LEASE_TIME_TO_LIVE, &request,
                                                        blocking_deadline(w->opt->timeout_ms)});
        w->again = true; /* the next step sends it */
    }
}

bool writer_leases_busy(const struct writer *w)
{
    return w->session.state == SESSION_FOLLOWING && w->leases.lookups_n + w->leases.waiting.n > 0;
}

void writer_leases_interrupt(struct writer *w)
{
    struct writer_leases *l = &w->leases;
    for (size_t i = 0; i < l->lookups_n; i++) {
        client_unary_free(l->lookups[i].call);
        buf_append(&l->waiting, &l->lookups[i].id, sizeof(l->lookups[i].id));
    }
    l->lookups_n = 0;
}

void writer_leases_fini(struct writer *w)
{
    writer_leases_interrupt(w);
    buf_fini(&w->leases.waiting);
    free(w->leases.recent);
    w->leases.recent = NULL;
}
