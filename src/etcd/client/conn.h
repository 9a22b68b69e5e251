/* conn - one HTTP/2 connection to a server, and the gRPC calls on it.
 *
 * It lives on an event loop: a server's, or that of a command, which waits (net/io/blocking.h). The
 * only callback is `changed`; then ask connections and calls for their state.
 *
 * A call is a stream with messages in both directions; a unary call has one in each. Received
 * messages wait in the call until client_call_next takes them. Only then is the window returned, so
 * a caller that does not read slows down the server. When a connection ends, all its calls end with
 * UNAVAILABLE.
 *
 * If something else than gRPC answers a call, such as a proxy, the call's status says what it was.
 *
 * While calls are open and nothing arrives for keepalive_ms, a ping is sent; no answer within
 * keepalive_timeout_ms ends the connection (grpc's keepalive). */
#ifndef MOAT_ETCD_CLIENT_CONN_H
#define MOAT_ETCD_CLIENT_CONN_H

#include "etcd/client/status.h"
#include "net/fetch/endpoint.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

/* Bytes that a server may send in each call before they are read. */
#define CLIENT_WINDOW      (4u << 20)
#define CLIENT_HEADERS_MAX 16 /* in a call, set by the caller */
/* Bytes of an answer's headers, and of what follows it: a status message, say. More is left out. */
#define CLIENT_HEADER_LIST_MAX (128u << 10)

struct client_conn;
struct client_call;

struct client_header {
    const char *name;
    struct slice value;
};

struct client_conn_options {
    uint64_t keepalive_ms;
    uint64_t keepalive_timeout_ms;
    size_t recv_max; /* bytes of one message */
    unsigned turn;   /* for client_call_turn */
    struct tls *tls; /* for an endpoint that has TLS */
    bool reload;     /* read its files again first */
    /* The state of the connection or of a call has changed. NULL: the owner waits on the loop
     * instead. */
    void (*changed)(void *arg);
    void *arg;
};

/* Begin to connect. */
struct client_conn *client_conn_new(struct io_loop *loop, const struct fetch_endpoint *to,
                                    const struct client_conn_options *opt);
/* Make no more calls on it. Calls in progress go on and are still reported by `changed`; the
 * connection is freed with the last one. NULL is fine. */
void client_conn_free(struct client_conn *c);

/* RC_OK: connected, and able to take calls; RC_AGAIN: not yet; else how it ended, with a sentence
 * in err. A peer that accepts the connection but sends no HTTP/2 preface (RFC 9113 3.4) does not
 * count as connected: it may be a tunnel or a proxy without a server. */
enum rc client_conn_state(const struct client_conn *c, struct err *err);

/* What is missing while the state is RC_AGAIN, for an error text: "no answer", for example. */
const char *client_conn_missing(const struct client_conn *c);

/* How many calls the server takes at once; further ones wait for the end of these. */
size_t client_conn_calls_max(const struct client_conn *c);

/* Begin a call. path and headers are copied; path is "/package.Service/Method". The connection must
 * be connected. */
struct client_call *client_call_new(struct client_conn *c, const char *path,
                                    const struct client_header *headers, size_t headers_n);
/* Ask for a page on the same connection. When the call is over, client_call_unread has the body, of
 * at most CLIENT_WINDOW bytes; its status means nothing. */
struct client_call *client_call_get(struct client_conn *c, const char *path);
struct slice client_call_unread(const struct client_call *call); /* what has come, and waits */
/* Call it before `changed` whenever this call has news, for an owner of many. It may use nothing of
 * the connection. */
void client_call_notify(struct client_call *call, void (*news)(void *arg), void *arg);
void client_call_send(struct client_call *call, struct slice message);
void client_call_finish(struct client_call *call); /* no more messages from us */

/* Move the next message to out, which is cleared first. RC_AGAIN: none yet; RC_END: the call is
 * over, see its status. */
MUST_USE enum rc client_call_next(struct client_call *call, struct buf *out);
bool client_call_is_over(const struct client_call *call);
bool client_call_is_served(const struct client_call *call); /* a message has come */
unsigned client_call_turn(const struct client_call *call);  /* `turn` of its connection's options */
/* Has the server surely not processed the call? Then it may be repeated (RFC 9113 8.7). */
bool client_call_is_unseen(const struct client_call *call);
const struct client_status *client_call_status(const struct client_call *call);
void client_call_free(struct client_call *call); /* cancels it if it is not over; NULL is fine */

#endif
