/* channel - one stream within a session (RFC 4254 5). It carries a layer just as a socket does
 * (core/env/layer.h): HTTP, TLS, another session, one end of a splice.
 *
 * The peer gets credit only for what the layer has been fed. So a layer that pauses costs one
 * window at most, and holds up no other channel. A window begins small and grows while the layer
 * keeps up, as far as the round trip asks for: a long way is filled, and a thousand idle channels
 * promise little.
 *
 * The layer's close says RC_END when the peer has ended its stream, RC_OK after finish, and
 * RC_CLOSED when the session is gone or the channel was cut; below->why may know more. What has
 * come is fed before that. A channel may be used until its layer is closed. */
#ifndef MOAT_SSH_PROTO_CHANNEL_H
#define MOAT_SSH_PROTO_CHANNEL_H

#include "core/text/address.h"
#include "ssh/proto/session.h"

#define SSH_CHANNELS_MAX      2048u
#define SSH_WINDOW_MIN        (128u << 10)
#define SSH_WINDOW_NEAR       (2u << 20)   /* what it grows to where the way is short, … */
#define SSH_WINDOW_PER_MS     (400u << 10) /* … and for each millisecond of a round trip, … */
#define SSH_WINDOW_MAX        (16u << 20)  /* … up to this */
#define SSH_WINDOWS_GROWN_MAX (64u << 20)  /* what all of a session may grow by, together */
#define SSH_DATA_MAX          (32u << 10)  /* bytes of a channel in one packet */

enum ssh_channel_kind {
    SSH_CHANNEL_SESSION,   /* for a program (RFC 4254 6) */
    SSH_CHANNEL_DIRECT,    /* connect there: direct-tcpip, direct-streamlocal */
    SSH_CHANNEL_FORWARDED, /* somebody has come there: forwarded-tcpip, forwarded-streamlocal */
};

struct ssh_open {
    enum ssh_channel_kind kind;
    struct address addr;
    struct address origin; /* as the opener claims; nothing where place is a path */
};

/* RFC 4254 5.1 */
enum ssh_refusal {
    SSH_REFUSAL_LOST, /* none: the session has ended */
    SSH_REFUSAL_PROHIBITED,
    SSH_REFUSAL_CONNECT_FAILED,
    SSH_REFUSAL_UNKNOWN_TYPE,
    SSH_REFUSAL_SHORTAGE,
};
const char *ssh_refusal_text(enum ssh_refusal refusal); /* "administratively prohibited" */

/* ---- Ours ---- */

struct ssh_opener {                                            /* one of the two is called, once */
    struct layer *(*opened)(void *arg, struct ssh_channel *c); /* NULL: hang up */
    void (*refused)(void *arg, enum ssh_refusal refusal, const char *text);
};

/* On a session that is ready. */
struct ssh_channel *ssh_channel_open(struct ssh_session *s, const struct ssh_open *open,
                                     const struct ssh_opener *opener, void *arg);
void ssh_channel_cancel(struct ssh_channel *c); /* before either call; then there is none */

/* ---- The peer's ---- */

/* One of the two must be called, even if the session has closed meanwhile: the channel waits for
 * that, and then closes the layer. */
void ssh_channel_accept(struct ssh_channel *c, struct layer *layer);
void ssh_channel_refuse(struct ssh_channel *c, enum ssh_refusal refusal, const char *text);

/* ---- Either, once it is open ---- */

size_t ssh_channel_backlog(const struct ssh_channel *c); /* bytes that its layer has not taken */

/* End it without waiting for the peer or the layer; what is under way is lost. why is static. */
void ssh_channel_abort(struct ssh_channel *c, const char *why);

/* What channels of programs have beside their stream. Each may be NULL. Such a channel stays
 * until the peer closes it or its layer finishes: an exit status may follow the end of the stream.
 */
struct ssh_program_ops {
    bool (*request)(void *arg, struct slice name, struct slice body); /* is it granted? */
    void (*answered)(void *arg, bool yes);                            /* to ours, in their order */
    void (*errors)(void *arg, struct slice bytes);                    /* its standard error */
};
void ssh_channel_set_program(struct ssh_channel *c, const struct ssh_program_ops *ops, void *arg);
/* RFC 4254 5.4: "exec", "exit-status" … It goes out ahead of what the layer has not emitted yet. */
void ssh_channel_request(struct ssh_channel *c, const char *name, struct slice body, bool answer);

#endif
