/* sender_retry - explains and logs the sender's failures, and decides when to try again. */
#include "server/peer/sender_inner.h"

#include "db/state/members.h"

#include <stdio.h>

#define FAILURES_BEFORE_LOG 4u

/* A repeated reason is logged only once. The first few failures are not logged, because members
 * rarely start at the same time. */
void sender_log_failure(struct sender *o, const char *why)
{
    if (o->guessing)
        return;
    bool same = strcmp(o->last_error, why) == 0;
    o->explained = true;
    removal_note_failure(o->peers, o->id, why);
    if (!same)
        snprintf(o->last_error, sizeof(o->last_error), "%s", why);
    if ((o->logged && same) || ++o->failures < FAILURES_BEFORE_LOG)
        return;
    o->logged = true;
    log_warn(o->peers->env->log, "peer.unreachable", "remote-peer-id", HEX64(o->id), "url",
             STR(o->urls.n > 0 ? sender_url(o)->text : ""), "why", STR(why));
}

/* The address of such a member may be a private one of another site, and a stranger's here. */
bool sender_is_for_new_learner(const struct sender *o)
{
    const struct pb_member *m =
        members_find(state_members(member_state(o->peers->opt.member)), o->id);
    return m && m->is_learner && m->client_urls_n == 0;
}

void sender_retry_later(struct sender *o, const char *why)
{
    if (o->guessing) {
        sender_start_timer(o, peers_is_outbound(o->peers, o->id) ? SENDER_BACKOFF_MS_MAX : 0);
        return;
    }
    if (o->quick_retries > 0) {
        o->quick_retries--;
        snprintf(o->last_error, sizeof(o->last_error), "%s", why);
        sender_start_timer(o, SENDER_QUICK_RETRY_MS);
        return;
    }
    sender_log_failure(o, why);
    bool is_quick = o->peers->is_outbound && !sender_is_for_new_learner(o) &&
                    o->attempts++ < SENDER_OUTBOUND_FAILURES;
    uint64_t ms = backoff_next(&o->backoff, SENDER_BACKOFF_MS_MIN,
                               is_quick ? SENDER_OUTBOUND_MS_MAX : SENDER_BACKOFF_MS_MAX);
    sender_start_timer(o, ms + rng_below(o->peers->env->rng, ms));
}

void sender_retry_reset(struct sender *o)
{
    backoff_reset(&o->backoff);
    if (o->logged)
        log_info(o->peers->env->log, "peer.connected", "remote-peer-id", HEX64(o->id), "url",
                 STR(sender_url(o)->text));
    o->logged = false;
    o->failures = 0;
    o->attempts = 0;
    o->last_error[0] = '\0';
}

/* Describe why the connection was closed. A peer that refuses a connection before reading the hello
 * sends no reason, so the text refers to the peer's log. */
void sender_explain_close(const struct sender *o, enum rc why, char *text, size_t cap)
{
    const char *known = o->layer.below->why;
    if (o->explained)
        snprintf(text, cap, "%s", o->last_error);
    else if (o->state == SENDER_HANDSHAKE && known && conf_url_is_tls(sender_url(o)))
        /* With TLS 1.3, a client learns that its certificate was rejected only after the TLS
         * handshake. */
        snprintf(
            text, cap,
            "the peer rejected this member's certificate (see the peer's log for the reason): %s",
            known);
    else if (o->state == SENDER_HANDSHAKE && !known)
        snprintf(text, cap, "the peer rejected the connection; see the peer's log for the reason");
    else
        snprintf(text, cap, "the connection was closed: %s", known ? known : rc_text(why));
}
