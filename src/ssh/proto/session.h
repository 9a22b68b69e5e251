/* session - the client or server side of one SSH-2 connection (RFC 4251), as a protocol layer
 * (core/env/layer.h).
 *
 * A session does no I/O and has no policy. It asks the application for decisions and signatures
 * through callbacks, and the application may answer within the callback or later. Create a session
 * with ssh/proto/client.h or ssh/proto/server.h. It carries channels (ssh/proto/channel.h) and
 * global requests (ssh/proto/request.h).
 *
 * A session is valid until its `closed` callback returns, but that callback must not start a
 * channel or request. No function here invokes a callback synchronously, so all are safe to call
 * from callbacks. Control characters in the peer's texts are escaped. Callback arguments are valid
 * only during the call. */
#ifndef MOAT_SSH_PROTO_SESSION_H
#define MOAT_SSH_PROTO_SESSION_H

#include "core/env/env.h"
#include "core/env/layer.h"
#include "core/env/transit.h"

/* rekey after this many bytes in either direction (RFC 4253 9) */
#define SSH_REKEY_BYTES (1ull << 30)
#define SSH_REKEY_S     3600u
/* maximum bytes of replies that are queued for a peer that is not reading */
#define SSH_UNREAD_MAX (1u << 20)
#define SSH_TEXT_MAX   900u /* maximum size of a text to or from the peer, including the NUL */

#define SSH_UNKNOWN_MAX 16u /* limit on messages of unknown type before the login */
/* maximum number of unanswered checkpoints: probes sent between our data packets to track their
 * delivery */
#define SSH_CHECKPOINTS_MAX 1024u
/* maximum number of unanswered checkpoint probes if the peer is not OpenSSH, dropbear or moat */
#define SSH_CHECKPOINTS_FEW 8u
#define SSH_RESOLVING_S     120u /* how long a peer may be silent while it resolves a host name */
/* how long a peer may be silent during a key exchange that is queued behind our outgoing data */
#define SSH_BACKLOG_S 900u

/* Reason codes of the disconnect message (RFC 4253 11.1). */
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
    /* Called when the user has logged in. Channels and requests may be used from now on. */
    void (*ready)(void *arg);
    /* The last callback; all channels and requests have already been notified. rc is one of:
     * RC_CANCELED: the owner ended the session.
     * RC_END: the peer sent a disconnect message.
     * RC_CLOSED: the connection was lost.
     * RC_PERMISSION: no key was accepted.
     * RC_UNSUPPORTED: the two sides have no algorithm in common.
     * RC_TIMEOUT, RC_PROTOCOL or RC_LIMIT. */
    void (*closed)(void *arg, enum rc rc, const char *why);
    /* Called when the peer asks to open a channel. Answer with ssh_channel_accept or
     * ssh_channel_refuse. If this is NULL, all channels are refused. */
    void (*channel)(void *arg, struct ssh_channel *c, const struct ssh_open *open);
    /* Called for each global request from the peer. Answer with ssh_request_answer, even if the
     * peer wants no reply; the next request is delivered only after that. If this is NULL, all
     * requests are refused. */
    void (*request)(void *arg, const struct ssh_request *request);
    /* Receives a banner line or a debug message. `show` is true if the text should be shown to the
     * user. May be NULL. */
    void (*notice)(void *arg, const char *line, bool show);
    /* Returns the delivery state of the underlying connection. May be NULL. */
    struct transit (*transit)(void *arg);
    /* Makes the underlying connection acknowledge the received bytes now. May be NULL. */
    void (*acknowledge)(void *arg);
};

/* The algorithms to offer, as comma-separated lists in order of preference
 * (ssh/proto/algorithms.h). NULL selects moat's defaults. */
struct ssh_offer {
    const char *kex;
    const char *host_keys;
    const char *ciphers;
    const char *macs;
};

struct ssh_session_options { /* The session copies these, including the strings. */
    struct env *env;         /* provides the clock and timers */
    const struct ssh_session_ops *ops;
    void *arg;
    struct ssh_offer offer;
    uint32_t login_ms;     /* time limit for the login; 0 means no limit */
    uint32_t channels_max; /* limit on open channels; 0 means SSH_CHANNELS_MAX */
};

/* A session's negotiated algorithms and statistics. Each name is "" until it is known. */
struct ssh_facts {
    const char *version; /* the peer's version, such as "SSH-2.0-OpenSSH_9.2p1" */
    const char *kex;
    const char *host_key; /* the host key algorithm */
    const char *cipher;   /* the cipher for outgoing packets */
    struct slice id;      /* the session ID (RFC 4253 7.2) */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t exchanges; /* number of key exchanges */
    uint32_t channels;  /* current number of channels */
};

/* Create a bare session: channels and requests without encryption or login, for a stream that is
 * already secure. Both sides behave the same. The session is ready once the peer has identified
 * itself as a bare session too. */
struct ssh_session *ssh_session_bare(const struct ssh_session_options *opt);

/* Return the protocol layer to attach to a connection, or to a channel of another session. Closing
 * the layer frees the session, so do not close it from one of this session's callbacks. */
struct layer *ssh_session_layer(struct ssh_session *s);

const struct ssh_facts *ssh_session_facts(const struct ssh_session *s);

/* Rekey after this many bytes or seconds. 0 selects SSH_REKEY_BYTES or SSH_REKEY_S. */
void ssh_session_rekey_after(struct ssh_session *s, uint64_t bytes, uint32_t seconds);
/* After the login, probe a peer that has been silent for interval_ms, and end the session after
 * count_max such intervals without a sign of life (see alive.c). If count_max is 0, the session is
 * never ended. If interval_ms is 0 (the default), no probes are sent. */
void ssh_session_keep_alive(struct ssh_session *s, uint32_t interval_ms, uint32_t count_max);

/* The position of a message in the outgoing byte stream, used to track its delivery. */
struct ssh_mark {
    int64_t position;
    /* how much of the stream the underlying connection had delivered at the last check */
    int64_t delivered;
};
struct ssh_mark ssh_session_mark(const struct ssh_session *s);
/* Return true if data sent before the marked message was delivered since the last call. The marked
 * message is then only delayed, and the caller should keep waiting for its reply. */
bool ssh_session_mark_advanced(const struct ssh_session *s, struct ssh_mark *mark);
/* Return this session's delivery state, for another session that runs on one of its channels. */
struct transit ssh_session_transit(const struct ssh_session *s);
/* Send a message that the peer ignores, so that the transport notices a broken link. */
void ssh_session_send_ignore(struct ssh_session *s);

/* Send a text to the peer's user. It is sent as a banner while a client is logging in, and
 * otherwise as a debug message, which OpenSSH shows with -v. */
void ssh_session_notify(struct ssh_session *s, const char *text);

/* Send a disconnect message and end the session. `closed` is called in this loop iteration or the
 * next, whether or not the peer reads the message. Repeated calls are harmless. OpenSSH shows the
 * text even before the first key exchange. */
void ssh_session_end(struct ssh_session *s, enum ssh_reason reason, const char *text);

#endif
