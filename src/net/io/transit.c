#include "net/io/transit.h"

#include "net/io/conn_private.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

struct transit io_conn_transit(const struct io_conn *c)
{
    struct transit t = {.unacked = c->unsent.n > 0 ? c->unsent.n - c->unsent_at : 0};
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);
    int queued = 0;
    if (ioctl(c->fd, SIOCOUTQ, &queued) == 0 && queued > 0)
        t.unacked += (uint64_t)queued;
    if (getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0) {
        t.rtt_ns = info.tcpi_rtt * 1000ull;
        t.failing = info.tcpi_retransmits > 1 || info.tcpi_probes > 1;
    }
    return t;
}

void io_conn_acknowledge(const struct io_conn *c)
{
    /* With an even, nonzero value, Linux sends the pending ACK now and then delays ACKs again. */
    const int once = 2;
    (void)setsockopt(c->fd, IPPROTO_TCP, TCP_QUICKACK, &once, sizeof(once));
}
