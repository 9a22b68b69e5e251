#include "server/run/installing.h"

#include "core/env/metrics.h"
#include "core/text/json_write.h"
#include "server/run/reconciling.h"

/* ---- HTTP responses ---- */

/* Write only the moat_database_* metrics. The other metrics may require authentication, which is
 * impossible while the database is damaged. */
static void write_damage_metrics(const struct metrics *m, struct buf *out)
{
    AUTO(buf_fini) struct buf all = {0};
    metrics_write(m, &all);
    buf_append_u8(&all, 0);
    char *rest = (char *)all.p;
    for (const char *line; (line = strsep(&rest, "\n"));)
        if (strstr(line, "moat_database_"))
            buf_printf(out, "%s\n", line);
}

static unsigned write_page(void *arg, struct slice path, struct buf *body)
{
    const struct installing *i = arg;
    const struct metrics *m = io_loop_env(i->loop)->metrics;
    const char *reason = m->db_damaged ? REPAIRING_REASON : INSTALLING_REASON;
    if (i->reconciling && reconciling_waits(i->reconciling))
        reason = i->reconciling->reconciler.reason.text;
    bool lives = slice_has_prefix(path, SLICE_LIT("/livez"));
    if (m->db_damaged && slice_has_prefix(path, SLICE_LIT("/metrics"))) {
        write_damage_metrics(m, body);
        return 200;
    }
    if (slice_has_prefix(path, SLICE_LIT("/health")))
        JSON_WRITE(body, JSON_PROTO, "health", STR("false"), "reason", STR(reason));
    else
        buf_append_str(body, lives ? "ok" : reason);
    buf_append_u8(body, '\n');
    return lives ? 200 : 503;
}

void installing_init(struct installing *i, struct io_loop *loop)
{
    *i = (struct installing){.loop = loop};
    fixed_page_init(&i->page, "text/plain; charset=utf-8", write_page, i);
}

/* ---- Event loop ---- */

struct call {
    struct job job;
    enum rc (*fn)(void *arg, struct err *err);
    void *arg;
    struct err *err;
    enum rc rc;
    bool done;
};

static void call_run(struct job *job)
{
    struct call *c = CONTAINER_OF(job, struct call, job);
    c->rc = c->fn(c->arg, c->err);
}

static void call_done(struct job *job)
{
    CONTAINER_OF(job, struct call, job)->done = true;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

enum rc installing_await(struct installing *i, enum rc (*fn)(void *arg, struct err *err), void *arg,
                         struct err *err)
{
    struct call c = {.job = {.run = call_run, .done = call_done}, .fn = fn, .arg = arg, .err = err};
    worker_submit(io_loop_env(i->loop)->workers, QUEUE_STORE, &c.job);
    /* A signal can stop the event loop early. Keep waiting, because the worker still runs. */
    while (!c.done)
        io_loop_run_until(i->loop, UINT32_MAX, is_set, &c.done);
    return c.rc;
}

void installing_yield(void *installing)
{
    struct installing *i = installing;
    struct env *env = io_loop_env(i->loop);
    bool never = false;
    if (env_now_ns(env) < i->next_ns)
        return;
    io_loop_run_until(i->loop, 1, is_set, &never);
    i->next_ns = env_now_ns(env) + INSTALLING_YIELD_MS * (uint64_t)NS_PER_MS;
}
