/* session - one SSH-2 connection (RFC 4251), either end of it, as a layer (core/env/layer.h).
 *
 * It does no I/O and knows no policy. What must be decided, or signed, it asks of its owner, who
 * answers within the call or at any time later. It is made by ssh/proto/client.h or
 * ssh/proto/server.h, and carries channels (ssh/proto/channel.h) and global requests
 * (ssh/proto/request.h).
 *
 * A session may be used until its `closed` returns, but within that for no new channel or request.
 * No function here calls back at once, so all
 * of them are safe within callbacks. Texts of the peer's are passed on with control characters
 * escaped. Whatever a callback is given, it borrows for the call. */
#ifndef MOAT_SSH_PROTO_SESSION_H
#define MOAT_SSH_PROTO_SESSION_H

#include "core/env/env.h"
#include "core/env/layer.h"
#include "core/env/transit.h"

#define SSH_REKEY_BYTES (1ull << 30) /* in either direction; RFC 4253 9 */
#define SSH_REKEY_S     3600u
#define SSH_UNREAD_MAX  (1u << 20) /* bytes of answers that a peer may leave unread */
#define SSH_TEXT_MAX    900u /* bytes of a sentence to or from the peer, with the terminating zero */

#define SSH_UNKNOWN_MAX     16u   /* messages of unknown types before the login */
#define SSH_CHECKPOINTS_MAX 1024u /* unanswered probes between the data that we send */
#define SSH_CHECKPOINTS_FEW 8u    /* the same, for peers other than OpenSSH, dropbear and moat */
#define SSH_RESOLVING_S     120u  /* a peer may be silent for so long while it resolves a name */
#define SSH_BACKLOG_S       900u  /* the same while its key exchange waits behind our data */

/* RFC 4253 11.1 */
enum ssh_reason {
    SSH_REASON_NOT_ALLOWED = 1,
    SSH_REASON_PROTOCOL = 2,
    SSH_REASON_KEY_EXCHANGE = 3,
    SSH_REASON_MAC = 5,
    SSH_REASON_HOST_KEY = 9,
    SSH_REASON_LOST = 10,
    SSH_REASON_APPLICATION = 11,
    SSH_REASON_TOO_MANY = 12,
    SSH_REASON_NO_MORE_KEYS = 14,
};

struct ssh_session;
struct ssh_channel;
struct ssh_open;
struct ssh_request;

struct ssh_session_ops {
    /* The user has logged in: from now on there may be channels and requests. */
    void (*ready)(void *arg);
    /* The last call; all channels and requests have been told before. RC_CANCELED: the owner ended
     * it; RC_END: the peer did, with a reason; RC_CLOSED: the connection is gone; RC_TIMEOUT;
     * RC_PERMISSION: no key was taken; RC_UNSUPPORTED: no algorithms in common; RC_PROTOCOL;
     * RC_LIMIT. */
    void (*closed)(void *arg, enum rc rc, const char *why);
    /* The peer wants a channel: ssh_channel_accept or ssh_channel_refuse. NULL: all are refused. */
    void (*channel)(void *arg, struct ssh_channel *c, const struct ssh_open *open);
    /* The peer asks for something: ssh_request_answer, also if the peer wants to hear none. The
     * next request comes only after that. NULL: all are refused. */
    void (*request)(void *arg, const struct ssh_request *request);
    /* A line of a banner, or a debug message. show: it is meant for the user. May be NULL. */
    void (*notice)(void *arg, const char *line, bool show);
    /* The state of the connection below. May be NULL. */
    struct transit (*transit)(void *arg);
};

/* Lists of names with commas between, best first (ssh/proto/algorithms.h); NULL: our defaults. */
struct ssh_offer {
    const char *kex;
    const char *host_keys;
    const char *ciphers;
    const char *macs;
};

struct ssh_session_options { /* copied, with their texts */
    struct env *env;         /* its clock and timers */
    const struct ssh_session_ops *ops;
    void *arg;
    struct ssh_offer offer;
    uint32_t login_ms;     /* until it is ready; 0: any time */
    uint32_t channels_max; /* the peer's are refused beyond it; 0: SSH_CHANNELS_MAX */
};

/* What a session has agreed on, and done. Names are "" until they are known. */
struct ssh_facts {
    const char *version; /* the peer's: "SSH-2.0-OpenSSH_9.2p1" */
    const char *kex;
    const char *host_key; /* the algorithm */
    const char *cipher;   /* of what we send */
    struct slice id;      /* RFC 4253 7.2 */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t exchanges; /* of keys */
    uint32_t channels;  /* now */
};

/* Channels and requests alone, with neither keys nor login: for a stream that is secure already.
 * Both ends are alike. It is ready when the other end has shown to be one, too. */
struct ssh_session *ssh_session_bare(const struct ssh_session_options *opt);

/* To be put on a connection, or on a channel of another session. Its close frees the session;
 * that is not to be called from within a callback of this session. */
struct layer *ssh_session_layer(struct ssh_session *s);

const struct ssh_facts *ssh_session_facts(const struct ssh_session *s);

/* Exchange keys after so many bytes or seconds; 0: the defaults above. */
void ssh_session_rekey_after(struct ssh_session *s, uint64_t bytes, uint32_t seconds);
/* Once it is ready, probe a peer that was silent for so long; and end when it has let so many such
 * intervals pass without a sign of life (0: never); alive.c says what counts as one. interval_ms 0:
 * no probes, which is how it begins. */
void ssh_session_keep_alive(struct ssh_session *s, uint32_t interval_ms, uint32_t count_max);

/* The place in the outgoing stream of a message that is sent now. */
struct ssh_mark {
    int64_t position;
    int64_t delivered; /* how far the transport had got at the last look */
};
struct ssh_mark ssh_session_mark(const struct ssh_session *s);
/* True if data ahead of the mark was delivered since the last call: the message is only delayed,
 * and whoever waits for its answer should wait on. */
bool ssh_session_mark_advanced(const struct ssh_session *s, struct ssh_mark *mark);
/* The state of this session as the transport of another session. */
struct transit ssh_session_transit(const struct ssh_session *s);
/* Send a message that the peer ignores, so that the transport notices a broken link. */
void ssh_session_send_ignore(struct ssh_session *s);

/* A sentence for the peer's user: a banner while it logs in to us, else a debug message, which
 * OpenSSH shows with -v. */
void ssh_session_notify(struct ssh_session *s, const char *text);

/* Tell the peer why, and end; `closed` follows in this turn of the loop or the next, whether or not
 * the peer reads. May be repeated. Before keys are exchanged OpenSSH shows the text, too. */
void ssh_session_end(struct ssh_session *s, enum ssh_reason reason, const char *text);

#endif
