/* layer_state - the state of one TLS connection. Private to layer.c and established.c. */
#ifndef MOAT_NET_TLS_LAYER_STATE_H
#define MOAT_NET_TLS_LAYER_STATE_H

#include "net/tls/inner.h"
#include "net/tls/layer.h"

#include <stdatomic.h>

struct tls_layer {
    struct layer layer;
    struct layer_below below; /* the interface that this layer offers to `above` */
    struct layer *above;      /* NULL until the handshake has succeeded */
    struct tls_layer_options opt;
    SSL *ssl;                    /* on a server, NULL until the client sends data */
    struct handshake *handshake; /* NULL before and after the handshake */
    /* result of verifying the peer's certificate; set after the handshake */
    struct verdict verdict;
    struct slice in;       /* encrypted input that is being processed */
    struct buf out;        /* encrypted output that has not been emitted yet */
    struct list in_tls;    /* entry in tls->layers */
    struct timer deadline; /* a server's handshake timeout; later, the timer of established.c */
    struct job step;       /* a handshake step that runs on a worker */
    bool on_worker;        /* a worker is running `step`, and owns the fields from `ssl` to `out` */
    atomic_bool gone;      /* the connection has closed, so the worker can skip the step */
    struct buf held;       /* input given to the worker */
    struct buf early;      /* input that arrives while the worker runs */
    uint64_t left_ns;     /* time left of the handshake timeout, which pauses while a worker runs */
    enum rc failed;       /* an error that occurred outside feed; reported on close */
    unsigned key_updates; /* key updates from the peer since its last data */
    bool reported;        /* on_ready or on_fail has been called */
    bool in_over;         /* further input is ignored */
    bool ending;          /* send close_notify after the remaining output */
    bool out_over;        /* close_notify was sent, or cannot be sent */
    bool heard_end;       /* the peer's close_notify has arrived */
    bool cut;             /* the connection ended without close_notify */
};

#endif
