/* sender_handshake - decides whether the sender may use a new connection: verifies the server's
 * identity, and handles its answer to the hello. */
#include "server/peer/sender_inner.h"

#include "db/member/conflict.h"
#include "db/member/level.h"
#include "server/peer/newcomer.h"

#include <stdio.h>

void sender_check_identity(struct sender *o)
{
    struct err why = {0};
    enum rc rc = identity_verify(o->peers, &o->claim, &why);
    if (rc == RC_OK) {
        o->trust = TRUST_GRANTED;
    } else if (rc != RC_AGAIN || o->trust == TRUST_GRANTED) {
        o->trust = TRUST_DENIED;
        sender_log_failure(o, why.text);
        sender_hang_up(o);
    }
}

void sender_review_identity(struct sender *o)
{
    if (!o->claim.certificate || o->claim.bound || o->trust == TRUST_DENIED)
        return;
    sender_check_identity(o);
    if (o->trust == TRUST_GRANTED)
        o->layer.below->wake(o->layer.below);
}

/* Check the protocol version and feature level of a peer that has accepted the hello. An outdated
 * member accepts the connection because it does not know the cluster's feature level, so this side
 * must reject it. */
static enum rc take_welcome(struct sender *o, const struct peer_answer *a)
{
    struct member *m = o->peers->opt.member;
    struct err why = {0};
    member_set_support(m, o->id, (struct member_support){a->version, a->level, a->founding_level});
    if (a->version < PEER_VERSION_OLDEST || a->version > PEER_VERSION_NEWEST)
        err_set(&why, RC_VERSION,
                "the member chose peer protocol version %u, which was not offered", a->version);
    if (why.rc != RC_OK || member_check_support(m, o->id, a->level, &why) != RC_OK) {
        sender_log_failure(o, why.text);
        return RC_CLOSED;
    }
    return RC_OK;
}

enum rc sender_take_answer(struct sender *o, struct slice message)
{
    struct peer_answer a;
    char why[ERR_TEXT_MAX];
    if (peer_answer_decode(message, &a) != RC_OK)
        return RC_MALFORMED;
    if (!o->snapshot_send)
        newcomer_note_answer(o->peers, o->id, a.refusal);
    if (a.refusal == PEER_POSTPONED) {
        sender_start_timer(o, SENDER_DIAL_MS);
        return RC_AGAIN;
    }
    o->instance = a.instance;
    if (a.refusal == PEER_ACCEPTED)
        return take_welcome(o, &a);
    /* Do not act on the refusal if this attempt dialed the peer's last known IP address. Another
     * server may have that address now. */
    if (o->guessing)
        return RC_CLOSED;
    snprintf(why, sizeof(why), "the peer rejected this member: %.*s", (int)a.why.n,
             (const char *)a.why.p);
    /* Log etcd's message for a cluster ID mismatch. Some start scripts delete the data directory
     * when they see it, so only the rejected member logs it, never the member that rejects. */
    if (slice_has_prefix(a.why, SLICE_LIT(PEER_OTHER_CLUSTER)) && strcmp(o->last_error, why) != 0)
        log_warn(o->peers->env->log,
                 "request sent was ignored by remote peer due to cluster ID mismatch",
                 "remote-peer-id", HEX64(o->id), "local-member-id", HEX64(o->peers->opt.self),
                 "local-member-cluster-id", HEX64(o->peers->opt.cluster), "error",
                 STR(PEER_OTHER_CLUSTER));
    sender_log_failure(o, why);
    if (a.refusal == PEER_REMOVED && member_shares_history(o->peers->opt.member, a.marks))
        removal_proved(o->peers, o->id);
    else if (a.refusal == PEER_REMOVED)
        removal_reported(o->peers, o->id, o->claim.certificate, why);
    return RC_CLOSED;
}

uint64_t sender_instance(const struct sender *o)
{
    return o->instance;
}
