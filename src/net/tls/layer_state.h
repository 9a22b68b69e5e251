/* layer_state - the state of one TLS connection. Private to layer.c and established.c. */
#ifndef MOAT_NET_TLS_LAYER_STATE_H
#define MOAT_NET_TLS_LAYER_STATE_H

#include "net/tls/inner.h"
#include "net/tls/layer.h"

#include <stdatomic.h>

struct tls_layer {
    struct layer layer;
    struct layer_below below; /* of the layer above */
    struct layer *above;      /* NULL: the handshake is not complete, or has failed */
    struct tls_layer_options opt;
    SSL *ssl;                    /* NULL: a server's, whose client has not yet spoken */
    struct handshake *handshake; /* NULL: not begun, or over */
    struct verdict verdict;      /* on the other end's certificate, once the handshake is over */
    struct slice in;             /* while it is fed */
    struct buf out;              /* encrypted, to be emitted */
    struct list in_tls;          /* tls->layers */
    struct timer deadline;       /* of a server's handshake, and later of following or draining */
    struct job step;             /* a handshake step that runs on a worker */
    bool on_worker;              /* the worker owns the fields from ssl to out */
    atomic_bool gone;            /* the connection ended meanwhile: the step need not be taken */
    struct buf held;             /* input given to the worker */
    struct buf early;            /* input that arrives while the worker runs */
    uint64_t left_ns;            /* of the deadline: what a worker takes is not the client's time */
    enum rc failed;              /* what the layer below could not be told within feed */
    unsigned key_updates;        /* of the peer, since its last data */
    bool reported;               /* one of opt's functions was called */
    bool in_over;                /* nothing is fed any more */
    bool ending;                 /* send close_notify after the remaining output */
    bool out_over;               /* close_notify was sent, or cannot be sent */
    bool heard_end;              /* the peer's close_notify has arrived */
    bool cut;                    /* the connection ended without close_notify */
};

#endif
