/* conn_private - a connection's inside, for those who make connections and for the loop. */
#ifndef MOAT_NET_IO_CONN_PRIVATE_H
#define MOAT_NET_IO_CONN_PRIVATE_H

#include "core/base/list.h"
#include "core/base/timers.h"
#include "net/io/conn.h"
#include "net/io/conn_limit.h"
#include "net/io/loop_private.h"
#include "net/io/share_private.h"

/* CONNECTING → OPEN: the other end has answered. There is no layer before.
 * → FINISHING: nothing is fed any more, emit goes on until it gives none.
 * → LINGERING: the layer is gone, our end is shut, input is discarded. → CLOSED: no descriptor;
 * the memory goes when libuv lets go of the handle. */
enum conn_state {
    CONN_CONNECTING,
    CONN_OPEN,
    CONN_FINISHING,
    CONN_LINGERING,
    CONN_CLOSED,
    CONN_STATE_COUNT
};

/* The state of the sending half of a connection. */
enum conn_output {
    CONN_OUTPUT_OPEN,
    CONN_OUTPUT_DRAINING, /* the layer has asked for a half-close, which follows its remaining data
                           */
    CONN_OUTPUT_CLOSED,   /* the half-close has been sent */
};

struct conn_owner {
    /* Told once, when the connection has become CLOSED. */
    void (*gone)(struct conn_owner *owner, struct io_conn *c);
    /* NULL: it is connected already. Else told once: it is now, or errnum says why not. */
    void (*connected)(struct conn_owner *owner, struct io_conn *c, int errnum);
};

struct io_conn {
    uv_poll_t poll;
    struct layer_below below;
    struct layer *layer; /* NULL from LINGERING on */
    struct io_loop *loop;
    struct conn_owner *owner;         /* NULL: nobody is to be told */
    struct conn_limit_source *source; /* the owner's, … */
    struct conn_limit_silent silent;  /* … and this, until the peer speaks */
    struct list in_conns;
    struct list in_dirty;     /* in the loop's list, or in the share's */
    struct io_share *share;   /* NULL: its work never waits */
    struct share_event event; /* queued in the share, with the next two from libuv */
    int event_status, event_mask;
    struct timer timer; /* LINGERING: its end; before: a stalled send, or a pause of pace */
    uint64_t progress_ns;
    uint64_t stall_ns; /* 0: for ever */
    struct buf unsent; /* what the kernel did not take; emit waits until it is empty */
    size_t unsent_at;  /* bytes of it sent since */
    size_t emit_max;
    uint64_t pace;              /* bytes a second; 0: any number */
    uint64_t even_ns;           /* then pace allows for all that was sent */
    struct io_conn *twin;       /* to which bulk is poured (net/io/splice_kernel.h); NULL: none */
    const struct io_pipe *pipe; /* … through this */
    size_t last_read;           /* bytes */
    int fd;
    int interest; /* libuv's events that we wait for */
    enum conn_state state;
    enum rc why;    /* FINISHING: for the layer's close */
    enum rc broken; /* nothing can be sent any more; what has come is still being fed */
    bool cut;
    bool paused;
    bool peer_ended; /* seen while paused: the kernel would tell again and again */
    bool emit_failed;
    bool in_ended; /* the peer's end was read, and our layer goes on */
    enum conn_output output;
    char peer[IO_PEER_TEXT_MAX];
};

/* Takes over fd (non-blocking; connected, or about to be). The connection has no layer yet and is
 * idle. NULL when the kernel cannot watch one more descriptor; fd is then still the caller's. */
struct io_conn *conn_new(struct io_loop *loop, int fd, const struct io_sockaddr *peer,
                         struct conn_owner *owner);
/* Put the stack on it and begin. */
void conn_start(struct io_conn *c, struct layer *layer, uint32_t write_stall_ms);
/* At once, from outside feed and emit. */
void conn_close(struct io_conn *c, enum rc why);
/* Close a connection that is still CONNECTING, without a call to its owner. With a share, the
 * descriptor is closed by a flush. */
void conn_abandon(struct io_conn *c);
/* Send what the layer has; by the loop, at the end of a turn. */
void conn_flush(struct io_conn *c);
/* In the place of a read (net/io/splice_kernel.h). False: nothing was done. */
bool conn_splice(struct io_conn *c);
/* No pacing on the way to a peer on this host. */
void conn_unpace(int fd, const struct io_sockaddr *peer);

#endif
