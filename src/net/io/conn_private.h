/* conn_private - the internals of a connection, for the listener, the dialer and the loop. */
#ifndef MOAT_NET_IO_CONN_PRIVATE_H
#define MOAT_NET_IO_CONN_PRIVATE_H

#include "core/base/list.h"
#include "core/base/timers.h"
#include "net/io/conn.h"
#include "net/io/conn_limit.h"
#include "net/io/loop_private.h"
#include "net/io/share_private.h"

/* The states of a connection, in order:
 * CONNECTING: the peer has not accepted yet, and there is no layer.
 * OPEN: data flows in both directions.
 * FINISHING: nothing more is fed, and the remaining output is emitted.
 * LINGERING: the layer and the sending half are closed, and input is discarded.
 * CLOSED: the descriptor is closed; the memory is freed when libuv releases the handle. */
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
    CONN_OUTPUT_DRAINING, /* the socket will be half-closed after the remaining data is sent */
    CONN_OUTPUT_CLOSED,   /* the half-close has been sent */
};

struct conn_owner {
    /* Called once, when the connection enters CONN_CLOSED. */
    void (*gone)(struct conn_owner *owner, struct io_conn *c);
    /* Called once when connecting has succeeded, or has failed with errnum. NULL for a socket that
     * is already connected. */
    void (*connected)(struct conn_owner *owner, struct io_conn *c, int errnum);
};

struct io_conn {
    uv_poll_t poll;
    struct layer_below below;
    struct layer *layer; /* the bottom protocol layer; NULL in CONN_LINGERING and CONN_CLOSED */
    struct io_loop *loop;
    struct conn_owner *owner;         /* may be NULL */
    struct conn_limit_source *source; /* set by the listener, for its connection limits */
    /* on the lists of silent connections until the peer sends its first byte */
    struct conn_limit_silent silent;
    struct list in_conns;
    struct list in_dirty;   /* entry in a list of connections that have output to flush */
    struct io_share *share; /* time budget (net/io/share.h); NULL if work is never deferred */
    /* A socket event that was deferred because the time budget was used up. event_status and
     * event_mask hold libuv's arguments for that event. */
    struct share_event event;
    int event_status, event_mask;
    struct timer timer; /* the write timeout, or the time limit of CONN_LINGERING */
    uint64_t progress_ns;
    uint64_t stall_ns; /* write timeout; 0 means none */
    /* bytes that the kernel did not accept; they are sent before any new output */
    struct buf unsent;
    size_t unsent_at; /* bytes of `unsent` that have been sent */
    size_t emit_max;
    struct io_conn *twin;       /* the connection to which splice(2) forwards input, or NULL */
    const struct io_pipe *pipe; /* the pipe used to splice to `twin` */
    size_t last_read;           /* size of the last read, in bytes */
    int fd;
    int interest; /* the libuv events being polled */
    enum conn_state state;
    enum rc why;    /* in CONN_FINISHING, the result code to close the protocol layer with */
    enum rc broken; /* a pending socket error; input that has already arrived is delivered first */
    uint32_t bulk_read; /* see io_conn_read_in_bulk; 0 for ordinary reads */
    bool cut;
    bool paused;
    /* The peer hung up while reading was paused. Polling for the hang-up has stopped, because it
     * would be reported again and again. */
    bool peer_ended;
    bool emit_failed;
    bool in_ended; /* the peer has half-closed, and this side is still sending */
    enum conn_output output;
    char peer[IO_PEER_TEXT_MAX];
};

/* Create an idle connection without a protocol layer. Takes ownership of fd, which must be
 * non-blocking and connected or connecting. Returns NULL if fd cannot be polled; the caller then
 * still owns fd. */
struct io_conn *conn_new(struct io_loop *loop, int fd, const struct io_sockaddr *peer,
                         struct conn_owner *owner);
/* Attach the bottom protocol layer and start polling the socket. */
void conn_start(struct io_conn *c, struct layer *layer, uint32_t write_stall_ms);
/* Close the connection at once. Must not be called from a protocol layer's feed or emit
 * function. */
void conn_close(struct io_conn *c, enum rc why);
/* Close a connection that is still CONNECTING, without calling its struct conn_owner callbacks. If
 * the connection has a time budget (net/io/share.h), a later flush closes the descriptor. */
void conn_abandon(struct io_conn *c);
/* Send the connection's pending output. The event loop calls this at the end of an iteration. */
void conn_flush(struct io_conn *c);
/* Try to forward input with splice(2) instead of reading it (net/io/splice_kernel.h). Returns false
 * if nothing was done. */
bool conn_splice(struct io_conn *c);
/* On a loopback connection, select a TCP congestion control algorithm that does not delay packets
 * to pace them. */
void conn_unpace(int fd, const struct io_sockaddr *peer);

#endif
