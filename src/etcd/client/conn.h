/* conn - one HTTP/2 connection to a server, and the gRPC calls on it.
 *
 * The connection runs on the event loop of a server or of a blocking command (net/io/blocking.h).
 * After the `changed` callback, the code that created the connection polls the state of the
 * connection and its calls.
 *
 * A call is a stream of messages in both directions; a unary call has one message each way.
 * Received messages are buffered until client_call_next takes them. Only then is the flow control
 * window replenished, so a caller that does not read slows the server down. When the connection
 * closes, all its calls end with UNAVAILABLE. If the response is not gRPC, for example a proxy's
 * error page, the call's status describes that response.
 *
 * If calls are open and nothing is received for keepalive_ms, a ping is sent. The connection is
 * closed if the ping is not answered within keepalive_timeout_ms (gRPC keepalive). */
#ifndef MOAT_ETCD_CLIENT_CONN_H
#define MOAT_ETCD_CLIENT_CONN_H

#include "etcd/client/status.h"
#include "net/fetch/endpoint.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

/* Flow control window: how many unread bytes a server may send on each call. */
#define CLIENT_WINDOW      (4u << 20)
#define CLIENT_HEADERS_MAX 16 /* maximum number of caller-supplied headers per call */
/* Maximum size of a response's headers, and of its trailers, which carry the status message.
 * Anything beyond it is dropped. */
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
    size_t recv_max; /* maximum size of a received message */
    unsigned turn;   /* number of the connection attempt, which client_call_turn returns */
    struct tls *tls; /* used if the endpoint has TLS */
    bool reload;     /* reread the TLS files before connecting */
    /* Called when the state of the connection or of a call changes. NULL if the code that created
     * the connection blocks on the event loop instead. */
    void (*changed)(void *arg);
    void *arg;
    bool direct; /* as in io_dial_options */
};

/* Begin connecting to the endpoint. */
struct client_conn *client_conn_new(struct io_loop *loop, const struct fetch_endpoint *to,
                                    const struct client_conn_options *opt);
/* Release the connection; no new calls may be made on it. Calls in progress continue and still
 * trigger `changed`. The connection is freed when the last one ends. Accepts NULL. */
void client_conn_free(struct client_conn *c);

/* Return RC_OK if the connection is ready for calls, or RC_AGAIN if it is still connecting. Any
 * other result means that it has failed, and err has the reason. The connection is not ready until
 * the peer has sent its HTTP/2 preface (RFC 9113 3.4), because the peer may be a tunnel or proxy
 * with no server behind it. */
enum rc client_conn_state(const struct client_conn *c, struct err *err);

/* Describe what a connection in state RC_AGAIN is waiting for, such as "no answer", for use in an
 * error message. */
const char *client_conn_missing(const struct client_conn *c);

/* Return the server's limit on concurrent calls. Further calls wait until earlier ones end. */
size_t client_conn_calls_max(const struct client_conn *c);

/* Begin a call on a connection that is ready. path has the form "/package.Service/Method". path and
 * headers are copied. */
struct client_call *client_call_new(struct client_conn *c, const char *path,
                                    const struct client_header *headers, size_t headers_n);
/* Send a plain HTTP GET on the connection. When the call has ended, client_call_unread returns the
 * body, up to CLIENT_WINDOW bytes. The call's gRPC status is meaningless. */
struct client_call *client_call_get(struct client_conn *c, const char *path);
/* Return the bytes that have been received but not read yet. */
struct slice client_call_unread(const struct client_call *call);
/* Register a callback that runs before the connection's `changed` callback whenever this call's
 * state changes, so that code with many calls need not poll them all. The callback must not use the
 * connection. */
void client_call_notify(struct client_call *call, void (*changed)(void *arg), void *arg);
void client_call_send(struct client_call *call, struct slice message);
/* Half-close the call: no more messages will be sent. */
void client_call_finish(struct client_call *call);

/* Replace the contents of out with the next received message. Returns RC_AGAIN if there is none
 * yet, or RC_END if the call has ended (see client_call_status). */
MUST_USE enum rc client_call_next(struct client_call *call, struct buf *out);
/* End the call with this status, and drop its unread messages. `changed` is not called. */
void client_call_abort(struct client_call *call, enum grpc_code code, const char *why);
bool client_call_is_over(const struct client_call *call);
/* Return true if a message has been received on the call. */
bool client_call_is_served(const struct client_call *call);
/* Return the number of the connection attempt (client_conn_options.turn) on which the call was
 * made. */
unsigned client_call_turn(const struct client_call *call);
/* Return true if the server has certainly not processed the call, so that it is safe to retry (RFC
 * 9113 8.7). */
bool client_call_is_unprocessed(const struct client_call *call);
const struct client_status *client_call_status(const struct client_call *call);
/* Free the call, canceling it if it has not ended. Accepts NULL. */
void client_call_free(struct client_call *call);

#endif
