/* inner - what the files of a session share.
 *
 *     session.c    the layer: bytes in and out, which message belongs in which phase, the end
 *     exchange.c   keys, at the beginning and again
 *     alive.c      probes, and other signs that the peer is alive
 *     client.c, server.c   the host's proof and the user's login: a `struct ssh_role` each
 *     request.c, channel.c, flow.c   the connection protocol
 *     send.c       below them all: messages on their way out, and failing
 *
 * Who takes a message returns RC_MALFORMED if it cannot be read and RC_PROTOCOL if it has no place
 * now; session.c has the words for both. */
#ifndef MOAT_SSH_PROTO_INNER_H
#define MOAT_SSH_PROTO_INNER_H

#include "core/base/list.h"
#include "ssh/proto/channel.h"
#include "ssh/proto/kex.h"
#include "ssh/proto/wire.h"

#define SSH_PRODUCT     "SSH-2.0-moat_"
#define SSH_VERSION     SSH_PRODUCT MOAT_VERSION
#define SSH_VERSION_MAX 255u /* bytes of such a line; RFC 4253 4.2 */

/* OpenSSH's PROTOCOL 3.1: a login whose signature also covers the host's key. */
#define HOSTBOUND_EXTENSION "publickey-hostbound@openssh.com"
#define HOSTBOUND_METHOD    "publickey-hostbound-v00@openssh.com"

/* RFC 4250 4.1, RFC 8308 */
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
    PHASE_VERSION,  /* the peer's first line is awaited */
    PHASE_KEYS,     /* the first exchange */
    PHASE_SERVICE,  /* RFC 4253 10 */
    PHASE_LOGIN,    /* RFC 4252 */
    PHASE_ADMITTED, /* the owner is yet to hear of it */
    PHASE_READY,
    PHASE_ENDING, /* likewise */
    PHASE_CLOSED, /* only the layer is left */
    PHASE_COUNT
};

/* What a client and a server do differently. Each is a struct that begins with its session. */
struct ssh_role {
    bool is_server;
    /* The hash of an exchange is known. A server is to sign it: exchange_prove. A client has found
     * the signature of this key good: exchange_trust. */
    void (*hashed)(struct ssh_session *s, struct slice host_key, struct slice hash);
    struct slice (*host_key)(struct ssh_session *s, const char *algorithm); /* a server's */
    enum rc (*handle_message)(struct ssh_session *s, unsigned type,
                              struct rd *r); /* until the login */
    void (*fini)(struct ssh_session *s);
};

struct ssh_alive {
    uint32_t interval_ms;
    uint32_t count_max;
    uint32_t probes;      /* since the last sign of life */
    struct ssh_mark mark; /* of the first of these probes */
    uint64_t heard_ns;    /* the last sign of life */
    uint64_t spoke_ns;    /* when bytes were last emitted */
    uint64_t polled_ns;   /* when the transport was last asked */
    uint64_t moving_ns;   /* when data was last seen to be slowly on its way */

    /* Probes of a silent peer since the login; checkpoints are not counted. */
    uint64_t probes_sent;
    uint64_t probes_answered;

    /* Positions in the data of all channels together. */
    uint64_t sent;
    uint64_t checked;       /* of the last checkpoint */
    uint64_t confirmed;     /* of the last checkpoint that was answered */
    struct buf checkpoints; /* a uint64_t for each one that is unanswered, oldest first */

    uint64_t period_ns; /* when the current interval began */
    uint64_t recent[2]; /* bytes confirmed in the current interval, and in the one before */
    /* What was confirmed since the last time that no checkpoint was open. */
    uint64_t run_bytes;
    uint64_t run_from_ns;
    uint64_t run_until_ns;
};

struct ssh_session {
    struct layer layer;
    const struct ssh_role *role; /* NULL: it is bare */
    struct env *env;
    const struct ssh_session_ops *ops;
    void *arg;
    enum ssh_phase phase;
    struct ssh_facts facts;
    struct timer soon; /* for what a caller must not be called back for */

    struct ssh_share *share; /* NULL: none */
    struct list in_share;    /* while it waits for a slice */
    uint64_t begun_ns;       /* of the work that is charged next */

    struct ssh_packets in;
    struct buf version; /* the peer's, with a zero behind it once it is whole */
    bool asking;        /* the owner's answer is awaited, … */
    struct buf early;   /* … and this has come meanwhile */

    struct ssh_packets out;
    struct buf sealed; /* goes out first */
    struct buf queued; /* payloads as strings, sealed when they go out … */
    bool muted;        /* … which is not between our KEXINIT and NEWKEYS */

    struct ssh_exchange *exchange; /* NULL: none is under way */
    struct buf offer;              /* our lists of kex, host keys, ciphers and MACs, as strings */
    uint8_t id[SSH_HASH_LEN];
    struct buf proof;  /* of a client: the host's signature of the id */
    bool strict;       /* OpenSSH's PROTOCOL 1.10 */
    uint64_t keyed_in; /* facts.bytes_in at the last exchange */
    uint64_t keyed_out;
    uint64_t rekey_bytes;
    uint32_t rekey_s;
    struct timer rekey;
    uint64_t rtt_ns; /* as the first exchange has shown it */

    struct timer alive_timer; /* the end of the time to log in; then the next probe */
    struct ssh_alive alive;
    uint32_t unknown; /* messages of unknown types before the login */

    struct list asked;   /* our requests that have no answer yet */
    struct buf requests; /* the peer's, as strings, that wait for their turn */
    bool answering;      /* the owner has one, … */
    bool answer_wanted;  /* … and the peer wants to hear of it */

    struct ssh_channel **channels; /* by our numbers; NULL: free */
    uint32_t channel_slots;
    uint32_t channels_max;
    struct list sending; /* channels that may have something to send, in turn */
    uint32_t grown;      /* bytes, of all windows */

    enum rc rc; /* from PHASE_ENDING on */
    char *why;
    enum ssh_reason disconnect_reason; /* 0: none is left to say */
};

enum ssh_channel_state {
    CHANNEL_OPENING,    /* we have asked */
    CHANNEL_OVER_LIMIT, /* we have not, for there are too many: its opener is yet to hear so */
    CHANNEL_OFFERED,    /* the peer has asked, and the owner has not answered */
    CHANNEL_OPEN,
    CHANNEL_CLOSING, /* the layer is gone; the peer's close is awaited */
    CHANNEL_STATE_COUNT
};

struct ssh_channel {
    struct layer_below below;
    struct layer *layer;
    struct ssh_session *session; /* NULL: it has closed while the channel was offered */
    struct env *env;
    enum ssh_channel_state state;
    struct timer soon;
    uint32_t number;
    uint32_t peer_number;
    const struct ssh_opener *opener; /* NULL: canceled */
    uint64_t resolving_ns;  /* when we asked for it by a name that the peer must resolve; else 0 */
    uint64_t probes_before; /* alive.probes_sent at that time */
    const struct ssh_program_ops *program;
    void *arg; /* of the one, then of the other */

    uint32_t local_window_max;
    uint32_t local_window; /* what the peer may still send */
    struct buf backlog;    /* has come while the layer paused; … */
    size_t backlog_at;     /* … so much of it was fed since */
    bool paused;
    bool eof_in;
    bool eof_told;
    bool close_received;

    struct list in_sending;
    uint32_t remote_window;
    uint32_t remote_max_packet;
    struct buf unsent; /* emitted beyond what there was room for */
    bool ending;       /* EOF follows what there is to emit, … */
    bool finishing;    /* … and then the close; nothing is fed any more */
    bool emit_failed;
    bool eof_out;
    bool close_sent;
    enum rc why; /* for the layer's close */
};

/* session.c: size is that of the role's struct. */
struct ssh_session *session_new(const struct ssh_session_options *opt, const struct ssh_role *role,
                                size_t size);

/* send.c. Each letter of a form is a field: b a byte, u a uint32_t, t a text and s a slice as
 * strings, r a slice as it is. */
void ssh_pack(struct buf *out, const char *form, ...);
void ssh_send(struct ssh_session *s, enum ssh_message type, const char *form, ...);
void ssh_flush(struct ssh_session *s, struct buf *out); /* all that may go now */
void ssh_wake(struct ssh_session *s);
void ssh_set_phase(struct ssh_session *s, enum ssh_phase next);
void ssh_resume(struct ssh_session *s); /* the owner has answered */
/* The first failure counts. reason 0: the peer is not told. Returns rc. */
enum rc ssh_fail(struct ssh_session *s, enum rc rc, enum ssh_reason reason, const char *fmt, ...)
    PRINTF(4, 5);
/* A text of the peer's, fit to be shown. Returns out. */
const char *ssh_escape_text(struct slice text, char out[SSH_TEXT_MAX]);
struct slice ssh_truncate_text(const char *text); /* one of ours, within SSH_TEXT_MAX */

static inline bool ssh_is_over(const struct ssh_session *s)
{
    return s->phase >= PHASE_ENDING;
}

/* exchange.c */
void exchange_init(struct ssh_session *s, const struct ssh_offer *offer); /* and begin the first */
void exchange_fini(struct ssh_session *s);
void exchange_if_due(struct ssh_session *s);
enum rc exchange_handle(struct ssh_session *s, struct slice payload);
void exchange_prove(struct ssh_session *s, struct slice signature);
void exchange_trust(struct ssh_session *s);
bool exchange_is_joined(const struct ssh_session *s); /* the peer has sent its KEXINIT */
bool exchange_wants(const struct ssh_session *s, unsigned type);

/* alive.c */
void alive_on_timer(struct ssh_session *s); /* the timer `watch` has fired after the login */
void alive_heard(struct ssh_session *s);    /* bytes have come, and are about to be read */
void alive_opening(struct ssh_channel *c, const struct ssh_open *open);
size_t alive_room(const struct ssh_session *s);   /* bytes of data that the next packet may have */
void alive_sent(struct ssh_session *s, size_t n); /* a packet with n of them */

/* request.c */
enum rc requests_handle(struct ssh_session *s, unsigned type, struct rd *r);
void requests_serve(struct ssh_session *s);
void requests_end(struct ssh_session *s);

/* channel.c */
enum rc channels_handle(struct ssh_session *s, unsigned type, struct rd *r);
void channels_end(struct ssh_session *s);

/* flow.c: of channels that are open */
void flow_begin(struct ssh_channel *c, struct layer *layer);
void flow_receive(struct ssh_channel *c, struct slice bytes); /* they are within its credit */
bool flow_feed(struct ssh_channel *c, bool all); /* the backlog, then EOF; is there none left? */
void flow_close(struct ssh_channel *c, enum rc why); /* send nothing more but the close */
void flows_emit(struct ssh_session *s, struct buf *out, size_t until);

/* ---- share.c ---- */

/* May it take the next message now? If not, its timer `soon` fires when it may. */
bool share_allows(struct ssh_session *s);
void share_charge(struct ssh_session *s); /* the time since share_allows */

#endif
