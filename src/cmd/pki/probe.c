#include "cmd/pki/probe.h"

#include "net/io/dial.h"

#include <stdio.h>

#define CONNECT_MS 5000u /* time for a connection … */
#define ANSWER_MS  5000u /* … and after it for the server to show what it makes of us */

struct probe_server {
    uint64_t deadline_ns;
    struct probe_options opt;
};

static struct layer *on_connect(void *arg, struct io_conn *conn, struct slice peer)
{
    struct probe_server *v = arg;
    (void)conn;
    (void)peer;
    v->deadline_ns = blocking_deadline(ANSWER_MS);
    return probe_layer_new(&v->opt);
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    const struct probe_server *v = arg;
    (void)rc;
    *v->opt.out = (struct probe){.tried = true, .lost = true};
    snprintf(v->opt.out->why, sizeof(v->opt.out->why), "%s", why);
}

void probe_server(struct blocking_loop *loop, const struct fetch_endpoint *to,
                  const struct probe_options *opt)
{
    struct probe_server v = {BLOCKING_FOREVER /* CONNECT_MS ends it before */, *opt};
    struct probe *out = opt->out;
    io_dial(loop->io, &(struct io_dial_options){.path = to->path,
                                                .host = to->host,
                                                .port = to->port,
                                                .timeout_ms = CONNECT_MS,
                                                .arg = &v,
                                                .on_connect = on_connect,
                                                .on_fail = on_fail});
    while (!out->over && !out->lost && blocking_now_ns() < v.deadline_ns)
        blocking_loop_wait(loop, v.deadline_ns, -1);
    out->silent = !out->over && !out->lost;
}
