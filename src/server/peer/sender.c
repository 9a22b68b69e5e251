/* The sender's state machine (backoff, connecting, handshake, active) and its protocol layer.
 * sender_dial.c chooses the address, sender_handshake.c accepts or rejects a new connection,
 * sender_liveness.c decides whether the peer is alive, and sender_retry.c logs and delays.
 *
 * Failure modes. The sender never gives up; only sender_close ends it.
 *
 * Connection refused. The sender tries the member's next URL after a pause that doubles from 50 ms
 * to 1 s, plus a random time of up to the same length. The log gets peer.unreachable at the fourth
 * failure, and again when the reason changes. If the peer has no connection to this member either,
 * Raft learns that it is unreachable, and if it was the leader, an election starts at once.
 *
 * No answer while connecting. The name lookup and TCP have 5 s together. TLS and the answer to the
 * hello have another 5 s. If the URL has a host name, each attempt first tries for 500 ms the
 * address from which the peer last connected, because DNS may be down or outdated.
 *
 * Refusal by the peer. The peer may reject the certificate, the cluster ID, the member ID or the
 * protocol version. This member in turn rejects a server with the wrong identity, a feature level
 * that is too low, or another protocol. The sender records the reason, and tries again with the
 * same pauses. The answer that this member was removed goes to removal.c, which may stop the
 * server.
 *
 * Silent peer. The sender sends one ping per second, and any complete message from the peer counts
 * as contact. It closes the connection when a ping is due and there was no contact for 5 s, which
 * is 5 to 6 s after the last contact. The connection also ends if the socket accepts no bytes for
 * 5 s. Raft's election timeout, 1 s by default, runs independently of both.
 *
 * Slow link. Pings and heartbeats share one ordered stream with the entries, and are sent between
 * batches of about 64 KiB, or after one larger entry. While bytes arrive, the receiver replies
 * every 2 s, and a partly delivered message counts as contact for Raft (member_receiving). A
 * snapshot uses a second connection, and renewals of leases use the reverse direction.
 *
 * Slow disk. Votes wait until they are on disk. Pings and other messages do not.
 *
 * Full queue. The queue is in db/raft/progress.c, and drops nothing while the connection is up.
 * Entries wait there as ranges of the log, and at most 32,768 entries or 16 MiB are sent without an
 * acknowledgement. Other messages are copied, without a limit other than the timeouts above.
 *
 * Lost connection. Everything that is queued is dropped, and so is every message until the next
 * handshake ends. If a ping had been answered, the first three attempts are only 5 ms apart. After
 * the handshake, Raft sends the missing entries again, unanswered requests to the leader are
 * repeated, and the leader is asked which forwarded writes were lost. A snapshot resumes. */
#include "server/peer/sender.h"

#include "core/base/mem.h"
#include "db/member/clone.h"
#include "net/tls/layer.h"
#include "server/peer/receiver.h"
#include "server/peer/sender_inner.h"

#include <stdlib.h>

static void sender_free(struct sender *o)
{
    timer_stop(o->peers->env->timers, &o->timer);
    conf_urls_fini(&o->urls);
    frames_fini(&o->in);
    free(o);
}

/* ---- Handling failures ---- */

static void count_disconnect(struct sender *o)
{
    struct peer_stats *peer_stats = peer_stats_of(&o->peers->peer_stats_table, o->id);
    if (o->state == SENDER_ACTIVE)
        member_connected(o->peers->opt.member, o->id, false);
    else if (!receivers_include(o->peers, o->id))
        member_unreachable(o->peers->opt.member, o->id);
    peer_stats->lost += peer_stats->connected;
    peer_stats->send_failures++;
    peer_stats->connected = false;
}

static void back_off(struct sender *o, const char *why)
{
    /* `guessing` means that the failed attempt dialed the peer's last known IP address. Clear it if
     * the state is still SENDER_BACKOFF, because nothing was dialed this time. */
    o->guessing = o->guessing && o->state != SENDER_BACKOFF;
    if (!o->snapshot_send && (o->state == SENDER_ACTIVE || !lan_is_between_sites(o->peers, o->id)))
        count_disconnect(o);
    buf_fini(&o->out);
    o->state = SENDER_BACKOFF;
    o->rtt_ns = 0;
    o->next += !o->guessing;
    if (o->gone) {
        sender_free(o);
        return;
    }
    sender_retry_later(o, why);
}

/* ---- Sending and receiving ---- */

static struct sender *sender_of(struct layer *l)
{
    return CONTAINER_OF(l, struct sender, layer);
}

static bool has_parts(const struct sender *o)
{
    return !o->gone && o->state == SENDER_ACTIVE && snapshot_send_has_output(o->snapshot_send);
}

static void emit_state(struct sender *o, struct buf *out)
{
    buf_append_slice(out, buf_slice(&o->out));
    buf_clear(&o->out);
    if (has_parts(o))
        snapshot_send_emit(o->snapshot_send, out);
}

static enum rc sender_emit(struct layer *l, struct buf *out, size_t max)
{
    struct sender *o = sender_of(l);
    size_t before = out->n;
    if (o->trust != TRUST_GRANTED)
        return RC_OK;
    if (!o->hello_sent)
        peers_append_hello(o->peers, o->id, o->snapshot_send, out);
    else if (o->snapshot_send)
        emit_state(o, out);
    else if (o->state == SENDER_ACTIVE)
        member_emit(o->peers->opt.member, o->id, out, max);
    o->hello_sent = true;
    peer_stats_of(&o->peers->peer_stats_table, o->id)->sent += out->n - before;
    return RC_OK;
}

static bool sender_pending(const struct layer *l)
{
    const struct sender *o = (const void *)((const char *)l - offsetof(struct sender, layer));
    if (o->trust != TRUST_GRANTED)
        return false;
    if (o->snapshot_send)
        return !o->hello_sent || o->out.n > 0 || has_parts(o);
    return !o->hello_sent ||
           (o->state == SENDER_ACTIVE && member_has_output(o->peers->opt.member, o->id));
}

static void become_active(struct sender *o)
{
    struct peers *p = o->peers;
    o->state = SENDER_ACTIVE;
    o->guessing = false;
    sender_report_lan(o, LAN_VERIFIED);
    sender_retry_reset(o);
    sender_liveness_start(o);
    if (o->snapshot_send) {
        snapshot_send_connected(o->snapshot_send);
        return;
    }
    /* Use etcd's log message, which start scripts treat as proof that the cluster still accepts
     * this member. */
    log_info(p->env->log, "established TCP streaming connection with remote peer",
             "local-member-id", HEX64(p->opt.self), "remote-peer-id", HEX64(o->id));
    peer_stats_of(&p->peer_stats_table, o->id)->connected = true;
    member_connected(p->opt.member, o->id, true);
    snapshot_recv_reconnected(p->snapshot_recv, o->id);
    /* An unknown member's incoming connection waits until this outgoing connection works. Check the
     * incoming connections again now. */
    if (identity_is_stranger(p, o->id))
        peers_review(p);
}

/* Handle a message that the peer sends back on this connection. Lease renewals and their answers
 * use this direction, so that they do not wait behind log entries. */
static enum rc take_reverse_message(struct sender *o, struct slice message)
{
    enum { ANSWER = 67, RENEW = 72 };
    struct peers *p = o->peers;
    struct err err = {0};
    unsigned kind = message.n > 0 ? message.p[0] : PEER_PING;
    if (kind == TICKET_REQUEST)
        return sender_call_back(o, message);
    bool is_request = kind == RENEW || kind == CLONE_MESSAGE_CHALLENGE;
    if (kind != ANSWER && (!is_request || identity_is_stranger(p, o->id)))
        return RC_OK;
    enum rc rc = member_receive(p->opt.member, o->id, message, &err);
    if (rc != RC_OK)
        log_error(p->env->log, "peer.not_understood", "remote-peer-id", HEX64(o->id), "why",
                  STR(err.text));
    return rc;
}

static enum rc take_message(struct sender *o, struct slice message)
{
    if (o->state == SENDER_HANDSHAKE) {
        enum rc rc = sender_take_answer(o, message);
        if (rc == RC_OK)
            become_active(o);
        return rc == RC_AGAIN ? RC_OK : rc;
    }
    if (sender_liveness_receive(o, message))
        return RC_OK;
    return o->snapshot_send ? snapshot_send_receive(o->snapshot_send, message)
                            : take_reverse_message(o, message);
}

static enum rc sender_feed(struct layer *l, struct slice in)
{
    struct sender *o = sender_of(l);
    struct slice message;
    enum rc rc;
    if (o->trust != TRUST_GRANTED)
        return RC_CLOSED;
    o->in.max = PEER_HELLO_BYTES_MAX;
    while ((rc = frames_next(&o->in, &in, &message)) == RC_OK) {
        if (o->gone)
            return RC_OK;
        rc = take_message(o, message);
        if (rc != RC_OK)
            return rc;
    }
    if (rc == RC_AGAIN)
        return RC_OK;
    sender_log_failure(o, "the server at the peer URL is not moat (it may be etcd or a proxy)");
    return rc;
}

static void sender_closed(struct layer *l, enum rc why)
{
    struct sender *o = sender_of(l);
    char text[ERR_TEXT_MAX + 64];
    sender_explain_close(o, why, text, sizeof(text));
    frames_fini(&o->in);
    tls_certificate_drop(o->claim.certificate);
    o->claim.certificate = NULL;
    back_off(o, text);
}

/* ---- Connecting ---- */

static struct layer *begin_handshake(struct sender *o, const struct x509_st *certificate)
{
    static const struct layer_ops ops = {sender_feed, sender_emit, sender_pending, sender_closed,
                                         NULL};
    o->layer = (struct layer){.ops = &ops};
    o->state = SENDER_HANDSHAKE;
    o->hello_sent = false;
    o->trust = TRUST_PENDING;
    o->claim = (struct identity_claim){
        .member = o->id, .certificate = tls_certificate_keep(certificate), .dialled = true};
    sender_check_identity(o);
    return &o->layer;
}

static struct layer *on_secure(void *arg, const struct tls_peer *peer)
{
    if (peer->certificate)
        sender_report_lan(arg, LAN_VERIFIED);
    return begin_handshake(arg, peer->certificate);
}

/* A stranger may answer at the private address of a learner that has never started, so the quick
 * attempts are skipped. The learner's hello ends the pause. */
static void on_insecure(void *arg, const struct tls_failure *failure)
{
    struct sender *o = arg;
    if (sender_is_for_new_learner(o))
        o->backoff.last_ms = SENDER_BACKOFF_MS_MAX;
    sender_report_lan(arg, LAN_STRANGER);
    back_off(arg, failure->why);
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice address)
{
    struct sender *o = arg;
    const struct conf_url *url = sender_url(o);
    if (c) /* c is NULL for SSH, where the remote host resolves the name */
        sender_log_address(o, url, address);
    if (c && !o->snapshot_send)
        io_conn_limit_unsent(c, SENDER_UNSENT_MAX);
    o->dial = NULL;
    sender_start_timer(o, SENDER_DIAL_MS);
    if (!conf_url_is_tls(url))
        o->bottom = begin_handshake(o, NULL);
    else
        o->bottom = tls_layer_new(
            &(struct tls_layer_options){.tls = o->peers->opt.tls,
                                        .host = conf_url_is_socket(url) ? "" : url->host,
                                        .arg = o,
                                        .on_ready = on_secure,
                                        .on_fail = on_insecure});
    return o->bottom;
}

static void on_no_connection(void *arg, enum rc rc, const char *why)
{
    struct sender *o = arg;
    o->dial = NULL;
    if (rc == RC_FOREIGN || rc == RC_NOT_FOUND) /* the host key is wrong, or is not known */
        sender_report_lan(o, rc == RC_FOREIGN ? LAN_STRANGER : LAN_NOT_TRIED);
    back_off(o, why);
}

static void try_next(struct sender *o)
{
    if (o->urls.n == 0)
        return; /* sender_set_urls starts the next attempt */
    const char *unusable = sender_choose_url(o);
    if (unusable)
        back_off(o, unusable);
    else
        sender_dial(
            o, (struct io_dial_options){.on_connect = on_connect, .on_fail = on_no_connection});
}

static void ping(struct sender *o)
{
    AUTO(buf_fini) struct buf message = {0};
    if (sender_liveness_check(o, &message))
        sender_send(o, buf_slice(&message));
}

static void on_timer(struct timer *t)
{
    struct sender *o = CONTAINER_OF(t, struct sender, timer);
    if (o->state == SENDER_BACKOFF) {
        try_next(o);
    } else if (o->state == SENDER_ACTIVE) {
        ping(o);
    } else {
        sender_log_failure(
            o, o->state == SENDER_HANDSHAKE && o->trust == TRUST_PENDING
                   ? "timed out waiting for the file of pinned member keys (--peer-identity=tofu)"
                   : "the peer does not respond");
        sender_hang_up(o);
    }
}

/* ---- Public functions ---- */

struct sender *sender_new(struct peers *p, uint64_t id, const char *urls)
{
    struct sender *o = mem_zalloc(sizeof(*o));
    *o = (struct sender){.peers = p, .id = id, .created_ns = env_now_ns(p->env)};
    o->timer.fire = on_timer;
    sender_set_urls(o, urls);
    return o;
}

struct sender *sender_new_for_snapshot(struct peers *p, uint64_t id, const char *urls,
                                       struct snapshot_send *s)
{
    struct sender *o = sender_new(p, id, urls);
    o->snapshot_send = s;
    return o;
}

void sender_close(struct sender *o)
{
    o->gone = true;
    sender_stop_dialling(o);
    if (o->state == SENDER_BACKOFF)
        sender_free(o);
    else
        sender_hang_up(o);
}

void sender_wake(struct sender *o)
{
    if (o->state == SENDER_ACTIVE)
        o->layer.below->wake(o->layer.below);
}

void sender_send(struct sender *o, struct slice message)
{
    if (!o->snapshot_send) {
        member_send(o->peers->opt.member, o->id, message);
    } else if (o->state == SENDER_ACTIVE) {
        size_t begun = frame_begin(&o->out);
        buf_append_slice(&o->out, message);
        frame_end(&o->out, begun);
        sender_wake(o);
    }
}

uint64_t sender_id(const struct sender *o)
{
    return o->id;
}

bool sender_is_up(const struct sender *o)
{
    return o->state == SENDER_ACTIVE && o->trust == TRUST_GRANTED;
}

uint64_t sender_rtt_ns(const struct sender *o)
{
    return o->rtt_ns;
}

const char *sender_last_error(const struct sender *o)
{
    return o->last_error;
}
