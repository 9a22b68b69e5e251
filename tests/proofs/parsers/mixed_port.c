/* The choice of a protocol by a connection's first byte, for all inputs and listener settings. */
#include "lib/slice.h"

/* These functions get no bytes from the peer. */
IGNORES(timer_stop, io_conn_replace_layer);

#include "daemon/listen/mixed_port.c"

static enum rc feed_next(struct layer *l, struct slice in)
{
    CHECK(is_slice(in));
    return RC_PROTOCOL;
}

static struct layer *serve_any(void *arg, const struct http_peer *peer)
{
    static const struct layer_ops ops = {.feed = feed_next};
    static struct layer next = {.ops = &ops};
    CHECK(can_read(peer, sizeof(*peer)));
    return any_bool() ? &next : NULL;
}

/* The real function creates the TLS layer, or refuses the connection. It gets no input bytes. */
struct layer *tls_config_accept(struct tls_config *s, const struct http_peer *peer,
                                listen_serve_fn *serve, void *arg)
{
    return serve_any(arg, peer);
}

void prove_first_byte(void)
{
    PLANTED("daemon/listen/mixed_port.c", "in.n == 0", "!in.p");
    struct env env;
    struct tls_config tls;
    struct undecided *u = mem_alloc(sizeof(*u));
    u->at.env = &env;
    u->at.tls = any_bool() ? &tls : NULL;
    u->at.serve = serve_any;
    u->at.diversion.serve = any_bool() ? serve_any : NULL;
    enum rc rc = on_feed(&u->layer, any_slice());
    REACH(rc == RC_PROTOCOL);
}
