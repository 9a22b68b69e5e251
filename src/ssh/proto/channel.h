/* channel - one byte stream within an SSH session (RFC 4254 5). A channel carries a protocol layer
 * (core/env/layer.h) just as a socket does: HTTP, TLS, another session, or one end of a splice.
 *
 * The peer's window is extended only for data that the layer has consumed. A paused layer therefore
 * buffers at most one window and does not block other channels. A window starts small and, while
 * the layer keeps up, grows to suit the round-trip time. This fills a high-latency link, while a
 * thousand idle channels commit little memory.
 *
 * The layer is closed with RC_END if the peer ended the stream, with RC_OK after the layer called
 * finish, and with RC_CLOSED if the session was lost or the channel was aborted; below->why may
 * give details. Data already received is delivered first. The channel is valid until its layer is
 * closed. */
#ifndef MOAT_SSH_PROTO_CHANNEL_H
#define MOAT_SSH_PROTO_CHANNEL_H

#include "core/text/address.h"
#include "ssh/proto/session.h"

#define SSH_CHANNELS_MAX 2048u
#define SSH_WINDOW_MIN   (128u << 10)
/* size up to which a channel window grows on a low-latency link */
#define SSH_WINDOW_NEAR (2u << 20)
/* on a high-latency link, a channel window may grow to this size per millisecond of round-trip
 * time */
#define SSH_WINDOW_PER_MS (400u << 10)
#define SSH_WINDOW_MAX    (16u << 20) /* largest window on any link */
/* size up to which a channel window grows for an OpenSSH peer that does not fill it (flow.c) */
#define SSH_WINDOW_OPENSSH (4u << 20)
/* maximum total growth of all channel windows of one session */
#define SSH_WINDOWS_GROWN_MAX (64u << 20)
#define SSH_DATA_MAX          (32u << 10) /* maximum channel data per packet */

enum ssh_channel_kind {
    SSH_CHANNEL_SESSION,   /* a command or shell (RFC 4254 6) */
    SSH_CHANNEL_DIRECT,    /* local forward: direct-tcpip, direct-streamlocal */
    SSH_CHANNEL_FORWARDED, /* remote forward: forwarded-tcpip, forwarded-streamlocal */
};

struct ssh_open {
    enum ssh_channel_kind kind;
    struct address addr;
    /* the originator's address as the opener reports it; empty for Unix sockets */
    struct address origin;
};

/* Reason codes for a failed channel open (RFC 4254 5.1). */
enum ssh_refusal {
    SSH_REFUSAL_LOST, /* not a protocol code: the session has ended */
    SSH_REFUSAL_PROHIBITED,
    SSH_REFUSAL_CONNECT_FAILED,
    SSH_REFUSAL_UNKNOWN_TYPE,
    SSH_REFUSAL_SHORTAGE,
};
/* Return the text for a reason code, such as "administratively prohibited". */
const char *ssh_refusal_text(enum ssh_refusal refusal);

/* ---- Channels that this side opens ---- */

struct ssh_opener { /* Exactly one of the two callbacks is called, once. */
    /* Returns the protocol layer to run on the channel, or NULL to close the channel. */
    struct layer *(*opened)(void *arg, struct ssh_channel *c);
    void (*refused)(void *arg, enum ssh_refusal refusal, const char *text);
};

/* Ask the peer to open a channel. The session must be ready (logged in). */
struct ssh_channel *ssh_channel_open(struct ssh_session *s, const struct ssh_open *open,
                                     const struct ssh_opener *opener, void *arg);
/* Cancel a pending open, so that neither opener callback is called. */
void ssh_channel_cancel(struct ssh_channel *c);

/* ---- Channels that the peer opens ---- */

/* Accept or refuse a channel that the peer requested. The application must call one of the two
 * functions even if the session has closed in the meantime; the protocol layer of an accepted
 * channel is then closed too. */
void ssh_channel_accept(struct ssh_channel *c, struct layer *layer);
void ssh_channel_refuse(struct ssh_channel *c, enum ssh_refusal refusal, const char *text);

/* ---- Any open channel ---- */

/* Return the number of received bytes that the protocol layer has not consumed yet. */
size_t ssh_channel_backlog(const struct ssh_channel *c);

/* Close the channel without waiting for the peer or the protocol layer. Data in flight is lost.
 * `why` must be a static string. */
void ssh_channel_abort(struct ssh_channel *c, const char *why);
/* Abort the channel if its layer has finished, and none of the remaining data can be sent for this
 * long. By default, the channel waits for as long as the session lasts. */
void ssh_channel_limit_drain(struct ssh_channel *c, uint32_t ms);

/* Extra callbacks for a "session" channel, which runs a command. Each may be NULL. Such a channel
 * stays open until the peer closes it or its protocol layer finishes, because an exit status may
 * arrive after EOF. */
struct ssh_program_ops {
    /* Handles a channel request from the peer. Returns true to grant it. */
    bool (*request)(void *arg, struct slice name, struct slice body);
    /* Receives the replies to our channel requests, in order. */
    void (*answered)(void *arg, bool yes);
    void (*errors)(void *arg, struct slice bytes); /* Receives the command's standard error. */
};
void ssh_channel_set_program(struct ssh_channel *c, const struct ssh_program_ops *ops, void *arg);
/* Send a channel request such as "exec" or "exit-status" (RFC 4254 5.4). The request is sent ahead
 * of any data that the protocol layer has not emitted yet. */
void ssh_channel_request(struct ssh_channel *c, const char *name, struct slice body, bool answer);

#endif
