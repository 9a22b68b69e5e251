#include "proxy/tcp/check.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>

static enum rc on_data(struct layer *l, struct slice in)
{
    (void)l;
    (void)in;
    return RC_END;
}

static enum rc emit(struct layer *l, struct buf *out, size_t max)
{
    (void)l;
    (void)out;
    (void)max;
    return RC_OK;
}

static bool pending(const struct layer *l)
{
    (void)l;
    return false;
}

static void on_close(struct layer *l, enum rc why)
{
    struct tcp_check *k = CONTAINER_OF(l, struct tcp_check, layer);
    k->conn = NULL;
    if (why != RC_CANCELED && why != RC_TIMEOUT)
        k->answered(k->arg);
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    (void)peer;
    return tcp_check_attach(arg, c);
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct tcp_check *k = arg;
    k->dial = NULL;
    /* Do not declare the endpoint dead after these two errors; treat them as an answer:
     * - This process has run out of file descriptors, which says nothing about the endpoint.
     * - The connection was refused. A draining load balancer does that while it still serves its
     *   existing connections. */
    if (rc == RC_NO_FDS || strcmp(why, strerrordesc_np(ECONNREFUSED)) == 0)
        k->answered(k->arg);
}

void tcp_check_begin(struct tcp_check *k, struct io_loop *loop, const struct io_conn *c)
{
    /* use the IP address, as a DNS lookup could fail */
    const struct io_sockaddr at = io_conn_remote(c);
    char host[IO_HOST_MAX];
    char port[8];
    if (k->dial || k->conn || at.any.sa_family == AF_UNSPEC)
        return;
    io_sockaddr_host(&at, host);
    snprintf(port, sizeof(port), "%u", io_sockaddr_port(&at));
    const struct io_dial_options opt = {
        .host = host, .port = port, .arg = k, .on_connect = on_connect, .on_fail = on_fail};
    k->dial = io_dial(loop, &opt);
}

struct layer *tcp_check_attach(struct tcp_check *k, struct io_conn *c)
{
    static const struct layer_ops ops = {on_data, emit, pending, on_close, NULL};
    static const char request[] = "GET /version HTTP/1.0\r\n\r\n";
    *k = (struct tcp_check){k->answered, k->arg, k->sends_request, .layer.ops = &ops, .conn = c};
    if (k->sends_request)
        (void)send(io_conn_fd(c), request, sizeof(request) - 1, MSG_NOSIGNAL);
    else
        (void)shutdown(io_conn_fd(c), SHUT_WR);
    return &k->layer;
}

void tcp_check_cancel(struct tcp_check *k)
{
    if (k->dial)
        io_dial_cancel(k->dial);
    k->dial = NULL;
    if (k->conn)
        io_conn_abort(k->conn);
}

void tcp_check_keep_alive(const struct io_conn *c, int seconds)
{
    const int one = 1;
    (void)setsockopt(io_conn_fd(c), SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    (void)setsockopt(io_conn_fd(c), IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
    (void)setsockopt(io_conn_fd(c), IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
}

/* Trigger a keepalive probe by setting TCP_KEEPIDLE, which restarts the keepalive timer.
 * TCP_KEEPINTVL keeps its long value, so that the kernel does not close the connection after a
 * short outage. */
bool tcp_check_host(const struct io_conn *c)
{
    const int seconds = 1;
    struct tcp_info info;
    socklen_t len = sizeof(info);
    return getsockopt(io_conn_fd(c), IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
           info.tcpi_probes == 0 && info.tcpi_retransmits == 0 &&
           setsockopt(io_conn_fd(c), IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds)) == 0;
}
