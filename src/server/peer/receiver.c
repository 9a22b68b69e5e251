#include "server/peer/receiver.h"

#include "core/base/mem.h"
#include "core/base/wr.h"
#include "core/text/outbound.h"
#include "db/member/clone.h"
#include "db/member/conflict.h"
#include "db/member/level.h"
#include "db/member/vote_relay.h"
#include "server/peer/call_back.h"
#include "server/peer/newcomer.h"
#include "server/peer/receiver_inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static struct receiver *receiver_of(struct layer *l)
{
    return CONTAINER_OF(l, struct receiver, layer);
}

static void abandon_tickets(const struct receiver *i)
{
    if (i->from != 0 && !i->for_state && !i->over && peers_is_outbound(i->peers, i->from))
        call_back_abandon(i->peers->call_back, i->from);
}

static void end_connection(struct receiver *i)
{
    abandon_tickets(i);
    i->over = true;
    /* Do not free the input buffer during receiver_feed: the current message may point into it. */
    if (!i->feeding)
        frames_fini(&i->in);
    snapshot_recv_disconnected(i->peers->snapshot_recv, i);
    i->layer.below->finish(i->layer.below);
}

/* ---- Hello ---- */

static enum rc dial_stranger(struct peers *p, struct identity_claim *claim, struct slice urls,
                             struct err *why)
{
    if (!claim->called_back)
        peers_note_announced(p, claim->member, urls);
    claim->called_back = true;
    if (peers_is_connected(p, claim->member))
        return RC_OK;
    const char *trouble = peers_last_error(p, claim->member);
    return err_set(why, RC_AGAIN,
                   "%" PRIx64
                   " is not a known member, and could not be verified at its peer URL: %s",
                   claim->member, *trouble ? trouble : "no response");
}

/* Verify the peer's identity. If the peer has a certificate but is not a known member, also connect
 * back to its peer URLs, and wait until it answers there (identity.h). */
static enum rc admit(struct peers *p, struct identity_claim *claim, struct slice urls,
                     struct err *why)
{
    enum rc rc = identity_verify(p, claim, why);
    if (rc != RC_OK || !claim->certificate || !identity_is_stranger(p, claim->member))
        return rc;
    return outbound_in_list(urls) ? identity_verify_name(claim, urls, why)
                                  : dial_stranger(p, claim, urls, why);
}

/* Check that the connection comes from the server that answers at the member's peer URL, and not
 * from a copy of its machine. If nothing answers there, also dial the URLs in the hello, because
 * the member may have moved while this member was down. */
static bool confirm_instance(struct receiver *i, const struct peer_hello *h)
{
    if (outbound_in_list(h->urls) || peers_confirm_instance(i->peers, h->from, h->instance))
        return true;
    if (!peers_is_connected(i->peers, h->from) && identity_holds(i->peers, &i->claim))
        peers_note_announced(i->peers, h->from, h->urls);
    return false;
}

/* Decide whether to accept the hello. On refusal, `why` holds the reason. why->rc is RC_AGAIN if a
 * check is still pending. */
static enum peer_refusal check_hello(struct receiver *i, const struct peer_hello *h,
                                     struct err *why)
{
    struct peers *p = i->peers;
    const struct peers_options *opt = &p->opt;
    bool removed = member_has_left(opt->member, h->from);
    if (peer_version(h) == 0)
        err_set(why, RC_VERSION,
                "the connecting member supports peer protocol versions %u to %u, but the receiving "
                "member supports %u to %u: upgrade one release at a time",
                h->oldest, h->newest, PEER_VERSION_OLDEST, PEER_VERSION_NEWEST);
    else if (removed && h->cluster != opt->cluster && h->to == opt->self)
        err_set(why, RC_FOREIGN,
                "member %" PRIx64 " belongs to a cluster that lost its quorum; cluster %" PRIx64
                " was recovered without that member " REMOVAL_BY_RECOVERY,
                h->from, opt->cluster);
    else if (removed)
        err_set(why, RC_FOREIGN, "member %" PRIx64 " was removed from the cluster", h->from);
    else if (h->cluster != opt->cluster)
        err_set(why, RC_FOREIGN,
                PEER_OTHER_CLUSTER
                ": member %" PRIx64 " belongs to cluster %" PRIx64 ", member %" PRIx64
                " to cluster %" PRIx64 "; compare the --initial-cluster and "
                "--initial-cluster-token of their first starts, correct the flags of the wrong "
                "member, and restart it",
                h->from, h->cluster, opt->self, opt->cluster);
    else if (h->to != opt->self)
        err_set(
            why, RC_FOREIGN,
            "the connection is meant for member %" PRIx64 " but reached member %" PRIx64
            ": two members have the same address, or one lost its data and started with a new ID",
            h->to, opt->self);
    else if (h->from == opt->self)
        err_set(why, RC_FOREIGN,
                "the connecting peer claims member ID %" PRIx64
                ", which is the receiving member's own ID",
                h->from);
    else if (!confirm_instance(i, h))
        err_set(why, RC_NOT_FOUND,
                "this server has not answered at the peer URL of member %" PRIx64
                ": make that URL reachable, or run `moat leave` if this machine is a copy",
                h->from);
    if (removed)
        return PEER_REMOVED;
    return why->rc == RC_OK && admit(p, &i->claim, h->urls, why) == RC_OK &&
                   member_check_support(opt->member, h->from, h->level, why) == RC_OK
               ? newcomer_check(i, h, why)
               : PEER_REFUSED;
}

/* Close the member's older connection of the same kind (Raft messages or snapshot). */
static void replace(struct receiver *by)
{
    list_each (item, &by->peers->receivers) {
        struct receiver *i = CONTAINER_OF(item, struct receiver, link);
        if (i != by && i->from == by->from && i->for_state == by->for_state && !i->over)
            end_connection(i);
    }
}

static void remember_refusal(const struct receiver *i, uint64_t from, const char *why)
{
    struct peers *p = i->peers;
    struct peers_refusal *slot = &p->refusals[0];
    for (size_t k = 1; k < PEERS_REFUSALS_MAX && slot->id != from; k++)
        if (p->refusals[k].id == from || p->refusals[k].at_ns < slot->at_ns)
            slot = &p->refusals[k];
    *slot = (struct peers_refusal){.id = from, .at_ns = env_now_ns(p->env)};
    snprintf(slot->address, sizeof(slot->address), "%.*s", (int)i->address.n,
             (const char *)i->address.p);
    snprintf(slot->why, sizeof(slot->why), "%s", why);
}

/* A refused member tries again every second, so a repeated reason is not logged. Returns whether
 * a line was written. */
static bool log_refusal(struct receiver *i, uint64_t from, const char *why)
{
    struct peers *p = i->peers;
    if (strcmp(p->refusal, why) == 0)
        return false;
    snprintf(p->refusal, sizeof(p->refusal), "%s", why);
    log_warn(p->env->log, "peer.refused", "remote-peer-id", HEX64(from), "address",
             BYTES(i->address), "why", STR(why));
    return true;
}

/* Log etcd's messages for a hello that is meant for another cluster or another member. */
static void log_mismatch(const struct peers *p, const struct peer_hello *h)
{
    if (h->cluster != p->opt.cluster)
        log_warn(p->env->log, "request cluster ID mismatch", "local-member-id", HEX64(p->opt.self),
                 "local-member-cluster-id", HEX64(p->opt.cluster), "remote-peer-cluster-id",
                 HEX64(h->cluster));
    else if (h->to != p->opt.self && !member_has_left(p->opt.member, h->from))
        log_warn(p->env->log, "ignored streaming request; ID mismatch", "local-member-id",
                 HEX64(p->opt.self), "remote-peer-id-header", HEX64(h->to), "remote-peer-id-from",
                 HEX64(h->from), "cluster-id", HEX64(p->opt.cluster));
}

static void postpone(struct receiver *i, struct slice message)
{
    buf_append_slice(&i->hello, message);
    if (!i->postponed)
        env_after(i->peers->env, &i->deadline, RECEIVER_CHECK_MS * (uint64_t)NS_PER_MS);
    i->postponed = true;
}

/* The interim answers keep the outbound member waiting, beyond its timeout for a handshake. */
static void postpone_newcomer(struct receiver *i, struct slice message, const struct peer_answer *a)
{
    postpone(i, message);
    env_after(i->peers->env, &i->deadline, CLONE_CHECK_MS * (uint64_t)NS_PER_MS);
    if (i->out.n == 0)
        peer_answer_encode(a, &i->out);
    i->layer.below->wake(i->layer.below);
}

static enum rc take_hello(struct receiver *i, struct slice message, bool may_wait)
{
    struct peers *p = i->peers;
    struct peer_hello h;
    struct err why = {0};
    if (peer_hello_decode(message, &h) != RC_OK)
        return RC_MALFORMED;
    i->claim.member = h.from;
    struct peer_answer a = {.refusal = check_hello(i, &h, &why), .version = peer_version(&h)};
    if (why.rc == RC_AGAIN && may_wait) {
        postpone(i, message);
        return RC_OK;
    }
    if (a.refusal == PEER_POSTPONED) {
        postpone_newcomer(i, message, &a);
        return RC_OK;
    }
    const struct member_support own = member_support(p->opt.member, p->opt.self);
    a.why = slice_str(why.text);
    a.level = own.level;
    a.instance = p->opt.instance;
    a.founding_level = own.founding;
    /* Add random numbers from the Raft log to the answer. They prove to a removed member that the
     * answer comes from its own cluster, and it then stops at once.
     *
     * Add them only if the hello is addressed to this member's ID. This member may have been
     * replaced and still run at its old URL. It must not stop the members of the cluster that
     * replaced it. */
    if (h.to == p->opt.self)
        member_prove_history(p->opt.member, a.marks);
    peer_answer_encode(&a, &i->out);
    i->layer.below->wake(i->layer.below);
    /* Close without a warning in two cases. The hello may be only a probe during a switch from etcd
     * (probe.h). Or it comes from a server process that has not answered at its peer URL yet; if
     * that URL stays unreachable, the outgoing connection logs the failure. */
    if (h.newest == 0 || (h.instance && why.rc == RC_NOT_FOUND && !peers_is_connected(p, h.from))) {
        end_connection(i);
        return RC_OK;
    }
    if (a.refusal != PEER_ACCEPTED) {
        remember_refusal(i, h.from, why.text);
        if (log_refusal(i, h.from, why.text))
            log_mismatch(p, &h);
        if (h.cluster != p->opt.cluster && p->opt.on_foreign)
            p->opt.on_foreign(p->opt.arg, h.cluster, h.to, h.urls);
        end_connection(i);
        return RC_OK;
    }
    timer_stop(p->env->timers, &i->deadline);
    i->from = h.from;
    i->instance = h.instance;
    i->replied_ns = i->heard_ns = env_now_ns(p->env);
    i->for_state = h.for_state;
    replace(i);
    if (i->for_state)
        return RC_OK;
    joiners_note_name(p, h.from, h.name);
    peers_note_announced(p, h.from, h.urls);
    peers_note_hello(p, h.from, i->address, i->called_back);
    member_set_support(p->opt.member, h.from,
                       (struct member_support){a.version, h.level, h.founding_level});
    member_accepted(p->opt.member, h.from);
    return RC_OK;
}

static void resume_hello(struct receiver *i, bool may_wait)
{
    AUTO(buf_fini) struct buf hello = i->hello;
    i->hello = (struct buf){0};
    if (take_hello(i, buf_slice(&hello), may_wait) != RC_OK)
        end_connection(i);
}

/* ---- Handling messages ---- */

static enum rc answer_ping(struct receiver *i, struct slice message)
{
    if (message.n > PEER_HELLO_BYTES_MAX || i->out.n > RECEIVER_UNREAD_MAX)
        return RC_LIMIT;
    receiver_reply(i, message);
    return RC_OK;
}

/* Return true for the message kinds that only known members may send. A leader or candidate does
 * not need these kinds to bring a lagging member up to date (docs/internals/formats/peer.md). */
static bool is_for_members(struct slice message)
{
    enum { READ = 10, FORWARD = 64, ASK = 66, HASH = 68, HASHED = 69, RENEW = 72, LOAD_TEST = 75 };
    static const uint8_t kinds[] = {READ,          FORWARD,      ASK,
                                    HASH,          HASHED,       CLONE_MESSAGE_CHALLENGE,
                                    RELAY_MESSAGE, TRANSFER_ASK, TRANSFER_KEEP};
    return message.n > 0 && (memchr(kinds, message.p[0], sizeof(kinds)) ||
                             (message.p[0] >= RENEW && message.p[0] <= LOAD_TEST));
}

/* Return true if an unknown member may send this message. Raft's messages are normally accepted,
 * because the sender may be a new leader. A single-member cluster needs no other leader, so it is
 * stricter with a sender that has a certificate. It then accepts only LINEAGE, the message with
 * which members compare their histories. */
static bool is_open_to_strangers(const struct receiver *i, struct slice message)
{
    enum { LINEAGE = 70 };
    if (i->claim.certificate && identity_is_alone(i->peers))
        return message.n > 0 && message.p[0] == LINEAGE;
    return !is_for_members(message);
}

/* Return true if the connection may stay open under the current membership. No reason is sent when
 * it is closed; the peer gets the reason when it reconnects. */
static bool may_stay(struct receiver *i)
{
    return !member_has_left(i->peers->opt.member, i->from) && identity_holds(i->peers, &i->claim);
}

static void note_leader(struct receiver *i, struct slice message)
{
    enum { APPEND = 1, COMMIT_INDEX_AT = 25 };
    struct peers *p = i->peers;
    if (message.n == 0 || message.p[0] != APPEND ||
        i->from != consensus_leader(member_consensus(p->opt.member)))
        return;
    p->led_ns = env_now_ns(p->env);
    if (message.n >= COMMIT_INDEX_AT + sizeof(uint64_t))
        p->joiners.leader_commit = load_u64(message.p + COMMIT_INDEX_AT);
}

static enum rc take(struct receiver *i, struct slice message)
{
    struct err err = {0};
    if (i->from == 0) /* a peer must send nothing else until its hello is answered */
        return i->postponed ? RC_MALFORMED : take_hello(i, message, true);
    /* Repeat the outstanding requests to the peer (member_accepted) when its first message arrives.
     * That message shows that the peer has read the answer to its hello; until then, the peer
     * discards its responses to this member. Do this before member_receive, because member_accepted
     * also clears what the peer has reported about its history. */
    if (!i->has_message && !i->for_state)
        member_accepted(i->peers->opt.member, i->from);
    i->has_message = true;
    if (message.n > 0 && message.p[0] == PEER_PING)
        return answer_ping(i, message);
    if (identity_is_stranger(i->peers, i->from)) {
        if (!may_stay(i))
            end_connection(i);
        if (i->over || !is_open_to_strangers(i, message))
            return RC_OK;
    }
    if (i->for_state)
        return snapshot_recv_message(i->peers->snapshot_recv, i, i->from, message);
    if (message.n > 0 && message.p[0] == TRANSFER_ASK)
        return snapshot_send_requested(i->peers, i->from, message);
    if (message.n > 0 && message.p[0] == TRANSFER_KEEP)
        return snapshot_send_keep_log(i->peers, i->from, message);
    enum rc rc = member_receive(i->peers->opt.member, i->from, message, &err);
    if (rc != RC_OK)
        log_error(i->peers->env->log, "peer.not_understood", "remote-peer-id", HEX64(i->from),
                  "why", STR(err.text));
    else
        note_leader(i, message);
    return rc;
}

static size_t stranger_bytes(const struct receiver *i)
{
    bool counts = !i->over && i->from != 0 && identity_is_stranger(i->peers, i->from);
    return counts ? i->in.part.n + i->out.n : 0;
}

/* Limit the total memory that connections from unknown members use, because anyone can make up any
 * number of IDs. When the limit is exceeded, keep the connection that is sending and close others.
 * A connection that stalls in the middle of a message then cannot lock out a real leader. */
static void limit_strangers(struct receiver *sending)
{
    size_t bytes = stranger_bytes(sending);
    if (bytes == 0)
        return;
    list_each (item, &sending->peers->receivers) {
        struct receiver *i = CONTAINER_OF(item, struct receiver, link);
        size_t held = i == sending ? 0 : stranger_bytes(i);
        if (held == 0 || bytes + held <= RECEIVER_STRANGERS_BYTES_MAX) {
            bytes += held;
            continue;
        }
        log_refusal(i, i->from,
                    "closing the connection: too much memory is used by incomplete messages from "
                    "peers that are not known members");
        end_connection(i);
        buf_fini(&i->out);
    }
}

/* Treat partly received data as a sign of life, and tell the peer so. On a slow link, pings and
 * heartbeats are delayed behind large messages. */
static void report_progress(struct receiver *i, size_t bytes)
{
    static const uint8_t empty_echo = PEER_PING;
    struct peers *p = i->peers;
    struct slice part = frames_part(&i->in);
    if (env_now_ns(p->env) - i->replied_ns >= RECEIVER_PROGRESS_MS * (uint64_t)NS_PER_MS &&
        i->out.n == 0)
        receiver_reply(i, slice_of(&empty_echo, 1));
    if (i->for_state || !i->has_message)
        return;
    if (part.n == 0 || !identity_is_stranger(p, i->from) ||
        (may_stay(i) && is_open_to_strangers(i, part)))
        member_receiving(p->opt.member, i->from, bytes, part);
}

static enum rc receiver_feed(struct layer *l, struct slice in)
{
    struct receiver *i = receiver_of(l);
    struct slice message;
    size_t bytes = in.n;
    i->heard_ns = env_now_ns(i->peers->env);
    if (i->from != 0)
        peer_stats_of(&i->peers->peer_stats_table, i->from)->received += in.n;
    enum rc rc = RC_OK;
    i->feeding = true;
    while (!i->over) {
        i->in.max = i->from == 0 ? PEER_HELLO_BYTES_MAX : RECEIVER_MESSAGE_MAX;
        rc = frames_next(&i->in, &in, &message);
        if (rc == RC_OK)
            rc = take(i, message);
        if (rc != RC_OK)
            break;
    }
    if (rc == RC_AGAIN && i->from != 0)
        report_progress(i, bytes);
    i->feeding = false;
    /* Free the buffer now. The connection is ending, but may stay open until the peer reads the
     * last answer. */
    if (rc != RC_AGAIN)
        frames_fini(&i->in);
    limit_strangers(i);
    return rc == RC_AGAIN ? RC_OK : rc;
}

static enum rc receiver_emit(struct layer *l, struct buf *out, size_t max)
{
    struct receiver *i = receiver_of(l);
    (void)max;
    buf_append_slice(out, buf_slice(&i->out));
    buf_fini(&i->out);
    return RC_OK;
}

static bool receiver_pending(const struct layer *l)
{
    const struct receiver *i = (const void *)((const char *)l - offsetof(struct receiver, layer));
    return i->out.n > 0;
}

static void receiver_closed(struct layer *l, enum rc why)
{
    struct receiver *i = receiver_of(l);
    if (why != RC_END && i->from != 0 && !i->over)
        peer_stats_of(&i->peers->peer_stats_table, i->from)->receive_failures++;
    abandon_tickets(i);
    timer_stop(i->peers->env->timers, &i->deadline);
    snapshot_recv_disconnected(i->peers->snapshot_recv, i);
    list_remove(&i->link);
    frames_fini(&i->in);
    buf_fini(&i->out);
    buf_fini(&i->hello);
    free(i);
}

static void on_deadline(struct timer *t)
{
    struct receiver *i = CONTAINER_OF(t, struct receiver, deadline);
    if (i->hello.n > 0 && !i->over)
        resume_hello(i, false);
    else
        end_connection(i);
}

struct layer *receiver_new(struct peers *p, struct slice address, struct x509_st *certificate,
                           bool called_back)
{
    static const struct layer_ops ops = {receiver_feed, receiver_emit, receiver_pending,
                                         receiver_closed, NULL};
    struct receiver *i = mem_zalloc(sizeof(*i));
    *i = (struct receiver){.layer.ops = &ops,
                           .peers = p,
                           .address = address,
                           .claim.certificate = certificate,
                           .called_back = called_back};
    i->deadline.fire = on_deadline;
    env_after(p->env, &i->deadline, PEER_SILENT_MS * (uint64_t)NS_PER_MS);
    list_add_tail(&p->receivers, &i->link);
    return &i->layer;
}

void receivers_review(struct peers *p)
{
    list_each (item, &p->receivers) {
        struct receiver *i = CONTAINER_OF(item, struct receiver, link);
        if (!i->over && i->hello.n > 0)
            resume_hello(i, true);
        else if (!i->over && i->from != 0 && !may_stay(i))
            end_connection(i);
    }
}

void receivers_close(struct peers *p)
{
    list_each (item, &p->receivers) {
        struct receiver *i = CONTAINER_OF(item, struct receiver, link);
        if (!i->over)
            end_connection(i);
    }
}
