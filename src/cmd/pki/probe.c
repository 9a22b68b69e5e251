#include "cmd/pki/probe.h"

#include "net/io/dial.h"

#include <stdio.h>

#define CONNECT_MS 5000u /* timeout for connecting */
#define ANSWER_MS  5000u /* timeout for the server to accept or reject the client */

struct attempt {
    uint64_t deadline_ns;
    struct probe_options opt;
};

static struct layer *on_connect(void *arg, struct io_conn *conn, struct slice peer)
{
    struct attempt *v = arg;
    (void)conn;
    (void)peer;
    v->deadline_ns = blocking_deadline(ANSWER_MS);
    return probe_layer_new(&v->opt);
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    const struct attempt *v = arg;
    (void)rc;
    *v->opt.out = (struct probe){.state = PROBE_UNREACHABLE};
    snprintf(v->opt.out->why, sizeof(v->opt.out->why), "%s", why);
}

static bool has_ended(const struct probe *p)
{
    return p->state == PROBE_CLOSED || p->state == PROBE_UNREACHABLE;
}

void probe_server(struct blocking_loop *loop, const struct fetch_endpoint *to,
                  const struct probe_options *opt)
{
    struct attempt v = {BLOCKING_FOREVER /* CONNECT_MS ends it before */, *opt};
    struct probe *out = opt->out;
    io_dial(loop->io, &(struct io_dial_options){.path = to->path,
                                                .host = to->host,
                                                .port = to->port,
                                                .timeout_ms = CONNECT_MS,
                                                .arg = &v,
                                                .on_connect = on_connect,
                                                .on_fail = on_fail});
    while (!has_ended(out) && blocking_now_ns() < v.deadline_ns)
        blocking_loop_wait(loop, v.deadline_ns, -1);
    if (!has_ended(out))
        out->state = PROBE_TIMED_OUT;
}
