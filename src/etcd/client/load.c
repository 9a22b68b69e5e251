#include "etcd/client/load.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rng.h"
#include "core/os/process.h"

#include <math.h>
#include <stdlib.h>

/* One client connection, with at most one put in flight. */
struct worker {
    struct client *client;
    struct client_call *call;
    uint64_t start_ns;
};

struct load {
    struct client_status status;
    const struct load_options *opt;
    struct load_result *out;
    struct worker *workers;
    struct rng rng;
    uint8_t *key; /* buffer for a key: opt->prefix, followed by opt->key_len bytes */
    uint8_t *value;
    uint64_t start_ns;
    size_t started;
    size_t running;
    size_t room; /* capacity of out->latencies */
    size_t next; /* index of the worker that is offered the next put first */
};

void load_result_fini(struct load_result *r)
{
    free(r->latencies);
    buf_fini(&r->error);
    *r = (struct load_result){0};
}

double load_rate(const struct load_result *r)
{
    return r->seconds > 0 ? (double)r->n / r->seconds : 0;
}

double load_slowest(const struct load_result *r)
{
    double slowest = 0;
    for (size_t i = 0; i < r->n; i++)
        slowest = r->latencies[i] > slowest ? r->latencies[i] : slowest;
    return slowest;
}

double load_deviation(const struct load_result *r)
{
    double sum = 0;
    double squares = 0;
    for (size_t i = 0; i < r->n; i++)
        sum += r->latencies[i];
    double mean = r->n ? sum / (double)r->n : 0;
    for (size_t i = 0; i < r->n; i++)
        squares += (r->latencies[i] - mean) * (r->latencies[i] - mean);
    return r->n ? sqrt(squares / (double)r->n) : 0;
}

static void note_error(struct load *l, const struct client_status *status)
{
    if (l->out->errors++ == 0)
        client_status_print(status, &l->out->error);
}

static void note_success(struct load *l, uint64_t ns)
{
    struct load_result *r = l->out;
    if (r->n == l->room) {
        l->room = l->room ? 2 * l->room : 1024;
        r->latencies = mem_realloc(r->latencies, l->room * sizeof(*r->latencies));
    }
    r->latencies[r->n++] = (double)ns / (double)NS_PER_S;
}

static void start_put(struct load *l, struct worker *w)
{
    const struct load_options *opt = l->opt;
    for (size_t i = 0; i < opt->key_len && i < 8; i++)
        l->key[opt->prefix.n + i] = (uint8_t)rng_u64(&l->rng);
    const struct pb_put_request put = {.key = slice_of(l->key, opt->prefix.n + opt->key_len),
                                       .value = slice_of(l->value, opt->value_len)};
    w->start_ns = blocking_now_ns();
    w->call = client_start(w->client, &(struct client_request){METHOD_PUT, &put, BLOCKING_FOREVER},
                           &l->status);
    l->started++;
    if (w->call)
        l->running++;
    else
        note_error(l, &l->status);
}

/* Record the result of the worker's put, if the call has ended. */
static void finish_put(struct load *l, struct worker *w)
{
    struct buf message = {0};
    enum rc rc;
    while ((rc = client_call_next(w->call, &message)) == RC_OK)
        ;
    buf_fini(&message);
    if (rc == RC_AGAIN)
        return;
    const struct client_status *status = client_call_status(w->call);
    if (status->code == GRPC_OK)
        note_success(l, blocking_now_ns() - w->start_ns);
    else
        note_error(l, status);
    client_call_free(w->call);
    w->call = NULL;
    l->running--;
}

/* Return how many puts in total are allowed to have started by the time `now`, given the limits on
 * count, rate and duration. */
static size_t allowance(const struct load *l, uint64_t now)
{
    const struct load_options *opt = l->opt;
    uint64_t passed = now - l->start_ns;
    bool over = l->out->stopped || (opt->time_s && passed >= opt->time_s * NS_PER_S);
    if (over)
        return l->started;
    size_t n = opt->puts ? opt->puts : SIZE_MAX;
    if (opt->rate) {
        double due = (double)passed / (double)NS_PER_S * (double)opt->rate;
        n = due + 1 < (double)n ? (size_t)due + 1 : n;
    }
    return n;
}

static bool is_over(const struct load *l, uint64_t now)
{
    const struct load_options *opt = l->opt;
    bool no_more = l->out->stopped || (opt->puts && l->started >= opt->puts) ||
                   (opt->time_s && now - l->start_ns >= opt->time_s * NS_PER_S);
    return no_more && l->running == 0;
}

static void drive(struct load *l, load_progress_fn *progress, void *arg)
{
    must(l->opt->clients > 0);
    uint64_t now;
    while (!is_over(l, now = blocking_now_ns())) {
        size_t may = allowance(l, now);
        for (size_t i = 0; i < l->opt->clients; i++) {
            struct worker *w = &l->workers[(l->next + i) % l->opt->clients];
            if (w->call)
                finish_put(l, w);
            if (!w->call && l->started < may)
                start_put(l, w);
        }
        l->next = l->started % l->opt->clients; /* spread the puts over all connections */
        progress(arg, l->opt->time_s ? (now - l->start_ns) / NS_PER_S : l->out->n);
        /* With a rate limit, wake up often, because the next put may be due before any response
         * arrives. */
        uint64_t until = l->opt->rate ? now + NS_PER_S / 1000 : now + NS_PER_S / 10;
        struct blocking_loop *loop = client_loop_of(l->workers[0].client);
        if (blocking_loop_wait(loop, until, loop->stop_fd))
            l->out->stopped |= process_take_stop(loop->stop_fd);
    }
}

void load_run(struct client *const *clients, const struct load_options *opt,
              load_progress_fn *progress, void *arg, struct load_result *out)
{
    struct load l = {.opt = opt, .out = out};
    *out = (struct load_result){0};
    l.workers = mem_calloc(opt->clients, sizeof(*l.workers));
    l.key = mem_zalloc(opt->prefix.n + opt->key_len);
    l.value = mem_zalloc(opt->value_len);
    memcpy(l.key, opt->prefix.p, opt->prefix.n);
    rng_seed(&l.rng, blocking_now_ns());
    for (size_t i = 0; i < opt->clients; i++)
        l.workers[i].client = clients[i];
    l.start_ns = blocking_now_ns();
    drive(&l, progress, arg);
    out->seconds = (double)(blocking_now_ns() - l.start_ns) / (double)NS_PER_S;
    client_status_fini(&l.status);
    free(l.workers);
    free(l.key);
    free(l.value);
}
