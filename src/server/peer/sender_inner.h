/* sender_inner - the state that the sender's source files share. Among these files, only sender.c
 * calls modules that call back into the sender, so the other files are not part of any call
 * cycle. */
#ifndef MOAT_SERVER_PEER_SENDER_INNER_H
#define MOAT_SERVER_PEER_SENDER_INNER_H

#include "core/text/url.h"
#include "net/io/address.h"
#include "net/io/dial.h"
#include "server/peer/identity.h"
#include "server/peer/inner.h"

enum sender_state { SENDER_BACKOFF, SENDER_CONNECTING, SENDER_HANDSHAKE, SENDER_ACTIVE };

/* The result of the server's identity check. No data is sent or accepted before TRUST_GRANTED. */
enum sender_trust { TRUST_PENDING, TRUST_GRANTED, TRUST_DENIED };

struct sender {
    struct layer layer; /* in use during SENDER_HANDSHAKE and SENDER_ACTIVE */
    struct peers *peers;
    uint64_t id;
    struct snapshot_send
        /* the snapshot that this connection carries, invalid once `gone` is set; NULL for Raft
         * messages */
        *snapshot_send;
    struct buf out; /* queued control messages of a snapshot connection */
    struct conf_urls urls;
    size_t next; /* selects the URL to try, modulo urls.n */
    enum sender_state state;
    bool gone; /* sender_close was called; free the sender when the connection has ended */
    bool hello_sent;
    /* the last attempt dialed the peer's source address instead of its URL, and has not
     * succeeded */
    bool guessing;
    /* the address that the last attempt has dialed instead of the URL's host, or "" */
    char via[PEER_SOURCE_MAX + 1];
    enum sender_trust trust;
    struct identity_claim claim; /* owns a reference to claim.certificate */
    struct io_dial *dial;
    struct layer *bottom; /* the connection's lowest layer: TLS, or else `layer` */
    struct frames in;
    struct timer timer; /* fires for the next attempt, the handshake timeout or the next ping */
    struct backoff backoff;
    unsigned quick_retries; /* attempts left before the backoff applies */
    uint64_t heard_ns;
    uint64_t rtt_ns;
    uint64_t instance;       /* the server instance in the last answer to a hello */
    uint64_t hello_instance; /* the server instance in the member's last own hello */
    bool has_sent_hello;
    uint64_t created_ns;
    char address[IO_PEER_TEXT_MAX]; /* the address that the URL's host name last resolved to */
    char last_error[ERR_TEXT_MAX];
    bool logged;       /* a failure was logged since the last successful connection */
    bool explained;    /* last_error describes the current attempt or connection */
    unsigned failures; /* number of failures since the last successful connection */
    uint64_t attempts; /* of an outbound member since then; `failures` omits repeated reasons */
};

static inline void sender_start_timer(struct sender *o, uint64_t ms)
{
    env_after(o->peers->env, &o->timer, ms * NS_PER_MS);
}

static inline const struct conf_url *sender_url(const struct sender *o)
{
    return &o->urls.v[o->next % o->urls.n];
}

static inline void sender_hang_up(struct sender *o)
{
    o->bottom->below->finish(o->bottom->below);
}

/* ---- sender_dial.c ---- */

/* Skip the URLs that may not be used. Returns NULL, or the reason why no URL can be dialed. */
const char *sender_choose_url(struct sender *o);
/* Begin to connect, unless the member is at another site. Only on_connect and on_fail of
 * `callbacks` are used; their argument is o. */
void sender_dial(struct sender *o, struct io_dial_options callbacks);
/* Report the result of an attempt, if it went to an outbound member's LAN address. */
void sender_report_lan(struct sender *o, enum lan_result result);
/* Handle the member's request for a call-back. */
MUST_USE enum rc sender_call_back(struct sender *o, struct slice request);
void sender_stop_dialling(struct sender *o);
void sender_log_address(struct sender *o, const struct conf_url *url, struct slice address);

/* ---- sender_handshake.c ---- */

/* Set o->trust from the server's certificate, and close the connection if the check fails. */
void sender_check_identity(struct sender *o);
/* Repeat the identity check after the member list or the pinned keys have changed. */
void sender_review_identity(struct sender *o);
/* Handle the answer to the hello. Returns RC_OK if both members accept the connection, and RC_AGAIN
 * if another answer follows. */
MUST_USE enum rc sender_take_answer(struct sender *o, struct slice message);

/* ---- sender_liveness.c ---- */

void sender_liveness_start(struct sender *o); /* Call when the connection becomes active. */
/* Record a message from the peer as a sign of life. Returns true if it needs no further handling.
 */
bool sender_liveness_receive(struct sender *o, struct slice message);
/* Call when the timer of an active connection expires. Appends a ping for the caller to send and
 * returns true, or closes the connection to a silent peer and returns false. */
bool sender_liveness_check(struct sender *o, struct buf *ping);

/* ---- sender_retry.c ---- */

/* Record why the current attempt or connection has failed, and log the reason if it is new. */
void sender_log_failure(struct sender *o, const char *why);
void sender_retry_later(struct sender *o, const char *why); /* Starts the retry timer. */
bool sender_is_for_new_learner(const struct sender *o);     /* one that has never started */
void sender_retry_reset(struct sender *o); /* Call when the connection becomes active. */
void sender_explain_close(const struct sender *o, enum rc why, char *text, size_t cap);

#endif
