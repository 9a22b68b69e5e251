#include "server/peer/newcomer.h"

#include "core/text/outbound.h"
#include "db/member/clone.h"
#include "server/peer/receiver_inner.h"
#include "server/peer/sender_inner.h"

#include <inttypes.h>

/* ---- The member that receives the hello ---- */

/* A call-back or a LAN link may still lead to the member's previous server. */
static void leave_other_instance(struct peers *p, const struct peer_hello *h)
{
    for (size_t i = 0; i < p->n; i++) {
        struct sender *o = p->senders[i];
        if (o->id == h->from && o->state == SENDER_ACTIVE && o->instance != h->instance)
            sender_reconnect(o);
    }
}

static enum peer_refusal check_snapshot(const struct receiver *first, const struct peer_hello *h,
                                        struct err *why)
{
    if (!first || first->instance == h->instance)
        return PEER_ACCEPTED;
    err_set(why, RC_FOREIGN,
            "the snapshot does not come from the server that is connected as member %" PRIx64,
            h->from);
    return PEER_REFUSED;
}

enum peer_refusal newcomer_check(struct receiver *i, const struct peer_hello *h, struct err *why)
{
    struct peers *p = i->peers;
    if (!outbound_in_list(h->urls))
        return PEER_ACCEPTED;
    const struct receiver *first = receivers_find(p, h->from);
    if (h->for_state)
        return check_snapshot(first, h, why);
    if (i->arrived_ns == 0)
        i->arrived_ns = env_now_ns(p->env);
    const struct clone_hello hello = {h->from, h->instance, h->starting, i->arrived_ns};
    enum clone_verdict verdict =
        clone_check(p->opt.member, &hello,
                    first ? &(struct clone_connection){first->instance, first->heard_ns} : NULL);
    if (verdict == CLONE_POSTPONED)
        return PEER_POSTPONED;
    if (verdict == CLONE_ACCEPTED) {
        leave_other_instance(p, h);
        return PEER_ACCEPTED;
    }
    err_set(why, RC_FOREIGN,
            "another server is already connected as member %" PRIx64
            ", so the connecting machine is a copy; its server stops and will not start again",
            h->from);
    return PEER_COPY;
}

/* ---- The outbound member ---- */

/* The pause after a failed attempt is longer than the time for which a starting server waits. */
static void dial_all(struct peers *p)
{
    for (size_t i = 0; i < p->n; i++) {
        uint64_t id = p->senders[i]->id;
        if (lan_is_between_sites(p, id))
            clone_note_unreachable(p->opt.member, id);
        else
            sender_hurry(p->senders[i]);
    }
}

void newcomer_note_answer(struct peers *p, uint64_t from, enum peer_refusal answer)
{
    struct member *m = p->opt.member;
    if (answer == PEER_COPY && p->is_outbound && !identity_is_stranger(p, from))
        (void)clone_note_verdict(m, from, CLONE_IS_COPY);
    if (answer != PEER_ACCEPTED && answer != PEER_POSTPONED)
        return;
    if (clone_note_verdict(m, from, answer == PEER_ACCEPTED ? CLONE_ACCEPTED : CLONE_POSTPONED))
        dial_all(p);
}
