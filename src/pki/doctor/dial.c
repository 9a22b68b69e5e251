#include "pki/doctor/dial.h"

#include "core/base/mem.h"
#include "net/io/dial.h"

#include <stdio.h>
#include <stdlib.h>

#define CONNECT_MS 5000u /* timeout for connecting */
#define ANSWER_MS  5000u /* timeout for the server to accept or reject the client */

struct probe_dial {
    struct probe_options opt;
    struct io_dial *dial; /* NULL once the connection attempt has ended */
    struct layer *layer;  /* valid while the state is PROBE_CONNECTED */
    uint64_t deadline_ns;
};

static struct layer *on_connect(void *arg, struct io_conn *conn, struct slice peer)
{
    struct probe_dial *d = arg;
    (void)conn;
    (void)peer;
    d->dial = NULL;
    d->deadline_ns = blocking_deadline(ANSWER_MS);
    d->layer = probe_layer_new(&d->opt);
    return d->layer;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct probe_dial *d = arg;
    (void)rc;
    d->dial = NULL;
    *d->opt.out = (struct probe){.state = PROBE_UNREACHABLE};
    snprintf(d->opt.out->why, sizeof(d->opt.out->why), "%s", why);
}

struct probe_dial *probe_dial_begin(struct io_loop *loop, const struct fetch_endpoint *to,
                                    const struct probe_options *opt)
{
    struct probe_dial *d = mem_alloc(sizeof(*d));
    *d = (struct probe_dial){.opt = *opt, .deadline_ns = BLOCKING_FOREVER};
    d->dial = io_dial(loop, &(struct io_dial_options){.path = to->path,
                                                      .host = to->host,
                                                      .port = to->port,
                                                      .timeout_ms = CONNECT_MS,
                                                      .arg = d,
                                                      .on_connect = on_connect,
                                                      .on_fail = on_fail});
    return d;
}

bool probe_dial_is_over(const struct probe_dial *d)
{
    return !d->dial && d->opt.out->state != PROBE_CONNECTED;
}

void probe_dial_end(struct probe_dial *d)
{
    if (!d)
        return;
    if (d->dial) {
        io_dial_cancel(d->dial);
        on_fail(d, RC_TIMEOUT, "no answer");
    } else if (d->opt.out->state == PROBE_CONNECTED) {
        probe_layer_abandon(d->layer);
    }
    free(d);
}

void probe_server(struct blocking_loop *loop, const struct fetch_endpoint *to,
                  const struct probe_options *opt)
{
    struct probe_dial *d = probe_dial_begin(loop->io, to, opt);
    while (!probe_dial_is_over(d) && blocking_now_ns() < d->deadline_ns)
        blocking_loop_wait(loop, d->deadline_ns, -1);
    probe_dial_end(d);
}
