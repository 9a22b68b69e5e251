/* inner - declarations shared by the files that implement an SSH session.
 *
 * session.c: the layer, message dispatch by phase, and shutdown
 * exchange.c: key exchange and rekeying
 * alive.c: keepalive probes
 * nagle.c: avoids the delays of a peer that uses Nagle's algorithm
 * client.c, server.c: host and user authentication, each as a `struct ssh_role`
 * request.c, channel.c, flow.c: the connection protocol
 * send.c: sending messages and failing the session, used by all the others
 *
 * A message handler returns RC_MALFORMED if it cannot parse the message, and RC_PROTOCOL if the
 * message is not allowed in the current state. session.c supplies the error text for both. */
#ifndef MOAT_SSH_PROTO_INNER_H
#define MOAT_SSH_PROTO_INNER_H

#include "core/base/list.h"
#include "ssh/proto/channel.h"
#include "ssh/proto/kex.h"
#include "ssh/proto/wire.h"

#define SSH_PRODUCT     "SSH-2.0-moat_"
#define SSH_VERSION     SSH_PRODUCT MOAT_VERSION
#define SSH_VERSION_MAX 255u /* maximum length of a version line (RFC 4253 4.2) */

/* Host-bound authentication: the login signature also covers the host key (OpenSSH's PROTOCOL
 * 3.1). */
#define HOSTBOUND_EXTENSION "publickey-hostbound@openssh.com"
#define HOSTBOUND_METHOD    "publickey-hostbound-v00@openssh.com"

/* SSH message numbers (RFC 4250 4.1, RFC 8308). */
enum ssh_message {
    MSG_DISCONNECT = 1,
    MSG_IGNORE,
    MSG_UNIMPLEMENTED,
    MSG_DEBUG,
    MSG_SERVICE_REQUEST,
    MSG_SERVICE_ACCEPT,
    MSG_EXT_INFO,
    MSG_KEXINIT = 20,
    MSG_NEWKEYS,
    MSG_KEX_SHARE = 30,
    MSG_KEX_REPLY,
    MSG_USERAUTH_REQUEST = 50,
    MSG_USERAUTH_FAILURE,
    MSG_USERAUTH_SUCCESS,
    MSG_USERAUTH_BANNER,
    MSG_USERAUTH_PK_OK = 60,
    MSG_GLOBAL_REQUEST = 80,
    MSG_REQUEST_SUCCESS,
    MSG_REQUEST_FAILURE,
    MSG_CHANNEL_OPEN = 90,
    MSG_CHANNEL_OPEN_CONFIRMATION,
    MSG_CHANNEL_OPEN_FAILURE,
    MSG_CHANNEL_WINDOW_ADJUST,
    MSG_CHANNEL_DATA,
    MSG_CHANNEL_EXTENDED_DATA,
    MSG_CHANNEL_EOF,
    MSG_CHANNEL_CLOSE,
    MSG_CHANNEL_REQUEST,
    MSG_CHANNEL_SUCCESS,
    MSG_CHANNEL_FAILURE,
};

enum ssh_phase {
    PHASE_VERSION,  /* waiting for the peer's version line */
    PHASE_KEYS,     /* the first key exchange */
    PHASE_SERVICE,  /* the service request (RFC 4253 10) */
    PHASE_LOGIN,    /* user authentication (RFC 4252) */
    PHASE_ADMITTED, /* logged in; `ready` has not been called yet */
    PHASE_READY,
    PHASE_ENDING, /* ended; `closed` has not been called yet */
    PHASE_CLOSED, /* `closed` was called; only the protocol layer remains */
    PHASE_COUNT
};

/* The operations that differ between client and server. The struct of each role has a struct
 * ssh_session as its first member. */
struct ssh_role {
    bool is_server;
    /* Called when the exchange hash is known. A server signs the hash and calls exchange_prove. A
     * client has already verified the signature of `host_key`, and calls exchange_trust to
     * continue. */
    void (*hashed)(struct ssh_session *s, struct slice host_key, struct slice hash);
    /* Server only: returns the host key blob for this algorithm. */
    struct slice (*host_key)(struct ssh_session *s, const char *algorithm);
    /* Handles the messages that precede the login. */
    enum rc (*handle_message)(struct ssh_session *s, unsigned type, struct rd *r);
    void (*fini)(struct ssh_session *s);
};

struct ssh_alive {
    uint32_t interval_ms;
    uint32_t count_max;
    uint32_t probes; /* keepalive probes sent since the peer last showed that it is alive */
    /* position in the outgoing stream of the first probe counted in `probes` */
    struct ssh_mark mark;
    uint64_t heard_ns;  /* time of the last sign of life */
    uint64_t spoke_ns;  /* when this side last sent bytes */
    uint64_t polled_ns; /* when the underlying connection's delivery state was last polled */
    uint64_t moving_ns; /* when outgoing data was last seen advancing over a slow link */

    /* Number of keepalive probes sent to a silent peer since the login. Checkpoints (probes
     * interleaved with channel data to track its delivery) are not counted. */
    uint64_t probes_sent;
    uint64_t probes_answered;

    /* Byte offsets in the combined outgoing data of all channels. */
    uint64_t sent;
    uint64_t checked; /* offset in the outgoing data at which the last checkpoint probe was sent */
    /* offset in the outgoing data of the last checkpoint probe that the peer answered */
    uint64_t confirmed;
    struct buf checkpoints; /* a uint64_t for each unanswered checkpoint probe, oldest first */

    uint64_t period_ns; /* when the current keepalive interval began */
    /* bytes whose delivery the peer confirmed in the current and the previous keepalive interval */
    uint64_t recent[2];
    /* For estimating the link's speed: the bytes whose delivery the peer has confirmed since all
     * checkpoint probes were last answered, and the start and end of that period. */
    uint64_t run_bytes;
    uint64_t run_from_ns;
    uint64_t run_until_ns;
};

struct ssh_nagle {
    struct timer ack_timer;
    struct timer fill_timer;
    uint64_t filled;     /* value of alive.sent when filler was last sent */
    unsigned unanswered; /* filler probes that have no reply yet */
    unsigned ticks;      /* fill_timer ticks since a channel last used up its window */
    bool ack_due;        /* nothing was sent since bytes last arrived */
    bool had_data;       /* the last message that arrived was channel data */
};

struct ssh_session {
    struct layer layer;
    const struct ssh_role *role; /* NULL for a bare session (no keys and no login) */
    struct env *env;
    const struct ssh_session_ops *ops;
    void *arg;
    enum ssh_phase phase;
    struct ssh_facts facts;
    struct timer soon; /* zero-delay timer, so that callbacks never run inside an API call */

    struct ssh_share *share; /* the time budget that this session uses; may be NULL */
    struct list in_share;    /* link in a queue of `share` while waiting for a time slice */
    uint64_t turns;          /* number of packets or packet parts that `share` has allowed */
    uint64_t begun_ns;       /* start of the work that is next charged to the time budget `share` */

    struct ssh_packets in;
    struct buf version; /* the peer's version line, NUL-terminated once complete */
    bool asking;        /* the session is waiting for the application to answer a callback */
    struct buf early;   /* input received while `asking` was set */

    struct ssh_packets out;
    struct buf sealed; /* encrypted packets, sent before `queued` */
    struct buf queued; /* payloads as SSH strings, encrypted when they are sent */
    bool muted;        /* the messages in `queued` are held back between our KEXINIT and NEWKEYS */

    struct ssh_exchange *exchange; /* the key exchange in progress, or NULL */
    struct buf offer;              /* our kex, host key, cipher and MAC lists, as SSH strings */
    uint8_t id[SSH_HASH_LEN];
    struct buf proof;  /* client only: the host's signature of the session ID */
    bool strict;       /* strict key exchange is in use (OpenSSH's PROTOCOL 1.10) */
    uint64_t keyed_in; /* facts.bytes_in at the last key exchange */
    uint64_t keyed_out;
    uint64_t rekey_bytes;
    uint32_t rekey_s;
    struct timer rekey;
    /* The shortest round-trip time so far. The key exchange's round trip alone would be too long,
     * because it includes the peer's computation; windows would then grow too large, which slows
     * sshd down. */
    uint64_t rtt_ns;

    struct timer alive_timer; /* the login timeout; after the login, the next keepalive probe */
    struct ssh_alive alive;
    struct ssh_nagle nagle;
    uint32_t unknown; /* number of messages of unknown type received before the login */

    struct list asked;   /* our global requests that have no reply yet */
    struct buf requests; /* the peer's queued global requests, as SSH strings */
    bool answering;      /* the application is handling a global request */
    bool answer_wanted;  /* the peer wants a reply to the global request being handled */

    struct ssh_channel **channels; /* indexed by local channel number; NULL marks a free slot */
    uint32_t channel_slots;
    uint32_t channels_max;
    struct list sending; /* channels that may have data to send, served round-robin */
    uint32_t grown;      /* total bytes by which all channel windows have grown */

    enum rc rc; /* why the session ended; valid from PHASE_ENDING on */
    char *why;
    /* reason for the pending disconnect message; 0 if there is none */
    enum ssh_reason disconnect_reason;
};

enum ssh_channel_state {
    CHANNEL_OPENING, /* we sent an open request and are waiting for the reply */
    /* the open request was not sent because of the channel limit; `refused` is called soon */
    CHANNEL_OVER_LIMIT,
    CHANNEL_OFFERED, /* the peer sent an open request, and the application has not answered yet */
    CHANNEL_OPEN,
    CHANNEL_CLOSING, /* the protocol layer is closed; waiting for the peer's close message */
    CHANNEL_STATE_COUNT
};

/* State of the direction from the protocol layer to the peer, which OpenSSH calls the channel's
 * input. */
enum ssh_input_state {
    INPUT_OPEN,
    /* the protocol layer has ended its stream; EOF is sent after its remaining data */
    INPUT_WAIT_DRAIN,
    INPUT_CLOSED, /* EOF was sent */
};

/* State of the direction from the peer to the protocol layer, which OpenSSH calls the channel's
 * output. */
enum ssh_output_state {
    OUTPUT_OPEN,
    /* EOF was received; the protocol layer is notified after it has read the buffered data */
    OUTPUT_WAIT_DRAIN,
    OUTPUT_CLOSED, /* the protocol layer was notified of EOF */
};

struct ssh_channel {
    struct layer_below below;
    struct layer *layer;
    /* NULL if the session closed before the application answered the open request */
    struct ssh_session *session;
    struct env *env;
    enum ssh_channel_state state;
    struct timer soon;
    uint32_t number;
    uint32_t peer_number;
    const struct ssh_opener *opener; /* NULL if the open was canceled */
    /* when we requested the open, if the peer must resolve a host name for it; otherwise 0 */
    uint64_t resolving_ns;
    uint64_t probes_before; /* value of alive.probes_sent when the open was requested */
    const struct ssh_program_ops *program;
    void *arg; /* argument for the `opener` callbacks, later for the `program` callbacks */

    /* From the peer to the protocol layer. */
    enum ssh_output_state output_state;
    uint32_t local_window;     /* bytes that the peer may still send */
    uint32_t local_window_max; /* current size of the window, which grows */
    struct buf backlog;        /* data received while the protocol layer was paused */
    size_t backlog_at;         /* bytes of `backlog` already delivered to the protocol layer */
    bool paused;
    /* The time that an OpenSSH peer needs to send one whole window decides how far the window may
     * grow. See limit_for_openssh in flow.c. */
    uint32_t openssh_limit;
    uint32_t timed_size; /* size of the window that is being timed */
    uint32_t timed_left; /* bytes of that window that have not arrived; 0 if none is being timed */
    uint64_t timed_ns;   /* when that window was granted */

    /* From the protocol layer to the peer. */
    enum ssh_input_state input_state;
    uint32_t remote_window; /* bytes that we may still send */
    uint32_t remote_max_packet;
    struct list in_sending;
    struct buf unsent; /* data that the protocol layer emitted beyond the window or packet size */
    bool emit_failed;

    /* Closing. Either side may send its close message in any input or output state. */
    bool finishing;    /* the channel closes after our EOF; received data is discarded */
    uint32_t drain_ms; /* see ssh_channel_limit_drain; 0 means no limit */
    struct timer drain_timer;
    bool close_sent;
    bool close_received;
    enum rc why; /* the result that is passed to the protocol layer's close */
};

/* session.c: allocate a session. `size` is the size of the role's struct. */
struct ssh_session *session_new(const struct ssh_session_options *opt, const struct ssh_role *role,
                                size_t size);

/* send.c: encode and send messages. Each letter of `form` encodes one argument: b a byte, u a
 * uint32_t, t a C string as an SSH string, s a slice as an SSH string, r a slice as raw bytes. */
void ssh_pack(struct buf *out, const char *form, ...);
void ssh_send(struct ssh_session *s, enum ssh_message type, const char *form, ...);
/* Append all packets that may be sent now. */
void ssh_flush(struct ssh_session *s, struct buf *out);
void ssh_wake(struct ssh_session *s);
void ssh_set_phase(struct ssh_session *s, enum ssh_phase next);
/* Resume reading input after the application has answered a callback. */
void ssh_resume(struct ssh_session *s);
/* End the session with an error, and return rc. Only the first failure is recorded. If `reason` is
 * 0, no disconnect message is sent. */
enum rc ssh_fail(struct ssh_session *s, enum rc rc, enum ssh_reason reason, const char *fmt, ...)
    PRINTF(4, 5);
/* Escape a text received from the peer so that it is safe to display. Returns out. */
const char *ssh_escape_text(struct slice text, char out[SSH_TEXT_MAX]);
/* Truncate an outgoing text to fit SSH_TEXT_MAX. */
struct slice ssh_truncate_text(const char *text);

static inline bool ssh_is_over(const struct ssh_session *s)
{
    return s->phase >= PHASE_ENDING;
}

static inline bool ssh_peer_is_moat(const struct ssh_session *s)
{
    return !s->role || slice_has_prefix(slice_str(s->facts.version), SLICE_LIT(SSH_PRODUCT));
}

static inline bool ssh_peer_is_openssh(const struct ssh_session *s)
{
    return slice_has_prefix(slice_str(s->facts.version), SLICE_LIT("SSH-2.0-OpenSSH_"));
}

/* exchange.c */
/* Store the algorithm lists and start the first key exchange. */
void exchange_init(struct ssh_session *s, const struct ssh_offer *offer);
void exchange_fini(struct ssh_session *s);
void exchange_if_due(struct ssh_session *s);
enum rc exchange_handle(struct ssh_session *s, struct slice payload);
void exchange_prove(struct ssh_session *s, struct slice signature);
void exchange_trust(struct ssh_session *s);
/* Return true if the peer has sent its KEXINIT for the current exchange. */
bool exchange_is_joined(const struct ssh_session *s);
bool exchange_wants(const struct ssh_session *s, unsigned type);

/* alive.c */
void alive_on_timer(struct ssh_session *s); /* Called when `alive_timer` fires after the login. */
void alive_heard(struct ssh_session *s);    /* Called when bytes arrive, before they are parsed. */
void alive_opening(struct ssh_channel *c, const struct ssh_open *open);
/* Return how many bytes of channel data the next packet may carry. */
size_t alive_room(const struct ssh_session *s);
/* Record that a packet with n bytes of channel data was sent. */
void alive_sent(struct ssh_session *s, size_t n);

/* nagle.c */
void nagle_init(struct ssh_session *s);
void nagle_fini(struct ssh_session *s);
void nagle_received(struct ssh_session *s); /* Called after the bytes of a read were handled. */
void nagle_blocked(struct ssh_session *s);  /* Called when a channel has used up its window. */

/* request.c */
enum rc requests_handle(struct ssh_session *s, unsigned type, struct rd *r);
void requests_serve(struct ssh_session *s);
void requests_end(struct ssh_session *s);

/* channel.c */
enum rc channels_handle(struct ssh_session *s, unsigned type, struct rd *r);
void channels_end(struct ssh_session *s);

/* flow.c: data transfer on open channels */
void flow_begin(struct ssh_channel *c, struct layer *layer);
/* Deliver or buffer received data. The caller has checked the window. */
void flow_receive(struct ssh_channel *c, struct slice bytes);
/* Deliver the buffered data and then EOF to the channel's protocol layer. With `all`, deliver even
 * if the layer is paused. Returns true if no buffered data is left. */
bool flow_feed(struct ssh_channel *c, bool all);
/* Send the channel's close message; nothing more is sent on the channel afterwards. */
void flow_close(struct ssh_channel *c, enum rc why);
void flows_emit(struct ssh_session *s, struct buf *out, size_t until);

/* ---- share.c ---- */

/* Return true if the session's time budget allows processing its next message now. Otherwise the
 * session's `soon` timer fires when the session gets a time slice. */
bool share_allows(struct ssh_session *s);
/* Charge the time since share_allows to the session's time budget. */
void share_charge(struct ssh_session *s);

#endif
