/* check - tests whether an endpoint is alive, without knowing its protocol. */
#ifndef MOAT_PROXY_TCP_CHECK_H
#define MOAT_PROXY_TCP_CHECK_H

#include "net/io/dial.h"

/* A check connects and half-closes. A running server then closes the connection or sends data,
 * while the kernel of a frozen server only accepts the connection. Some relays do not forward a
 * half-close, so a check can send an HTTP request instead, which a TLS server rejects and logs. */
struct tcp_check {
    void (*answered)(void *arg);
    void *arg;
    bool sends_request;
    struct layer layer;
    struct io_dial *dial;
    struct io_conn *conn;
};

/* Check the server at the other end of c on a new connection, unless a check is in progress. */
void tcp_check_begin(struct tcp_check *k, struct io_loop *loop, const struct io_conn *c);
/* Use the new connection c for a check, and return its layer. No check may be in progress. */
struct layer *tcp_check_attach(struct tcp_check *k, struct io_conn *c);
void tcp_check_cancel(struct tcp_check *k);

/* Enable TCP keepalive, which closes c if its peer has vanished. */
void tcp_check_keep_alive(const struct io_conn *c, int seconds);
/* Request a TCP keepalive probe on c. Returns false if the previous probe is unanswered. */
bool tcp_check_host(const struct io_conn *c);

#endif
