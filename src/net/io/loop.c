#include "net/io/loop.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/recycle.h"
#include "core/base/secret.h"
#include "core/os/clock.h"
#include "core/os/disk.h"
#include "core/os/random.h"
#include "net/io/child.h"
#include "net/io/conn_private.h"
#include "net/io/dial.h"
#include "net/io/loop_private.h"
#include "net/io/resolve.h"
#include "net/io/std_streams.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

/* Freed memory blocks are normally cached for reuse (core/base/recycle.h). Disable that under
 * AddressSanitizer, which detects a use after free only in blocks that were really freed. */
#ifdef __SANITIZE_ADDRESS__
#    define RECYCLES false
#elif defined(__has_feature)
#    define RECYCLES (!__has_feature(address_sanitizer))
#else
#    define RECYCLES true
#endif

static const int loop_signals[LOOP_SIGNALS] = {SIGINT, SIGTERM, SIGQUIT, SIGHUP};

static void turn_end(struct io_loop *loop);

static void on_turn_end(uv_prepare_t *h)
{
    turn_end(h->data);
}

static void on_no_wait(uv_idle_t *h)
{
    (void)h; /* an active idle handle keeps libuv from blocking */
}

/* Only mark the timers as due here. They run later, after pending input has been read. The order
 * matters when the process was blocked for a while, for example by a slow log entry or a suspended
 * machine. If the timers ran first, timeouts would close connections whose peers had sent data in
 * time. */
static void on_alarm(uv_timer_t *h)
{
    struct io_loop *loop = h->data;
    loop->due = true;
}

void loop_run_due(struct io_loop *loop)
{
    if (!loop->due)
        return;
    loop->due = false;
    loop->alarm_ns = TIMERS_NEVER;
    timers_run(&loop->timers, env_now_ns(&loop->env));
}

static void on_waited(uv_check_t *h)
{
    loop_run_due(h->data);
}

static void on_completion(uv_async_t *h)
{
    struct io_loop *loop = h->data;
    if (loop->workers)
        io_workers_complete(loop->workers);
    if (loop->resolver)
        resolver_complete(loop->resolver);
}

static void notify_completion(void *arg)
{
    struct io_loop *loop = arg;
    must(uv_async_send(&loop->completion) == 0);
}

/*~ 10. The responses are sent, with one send for each connection that has output. If a connection
 * gets more output during this step, that output waits for the next loop iteration. A busy
 * connection therefore cannot block the loop. */
static void flush_dirty(struct io_loop *loop)
{
    struct list round;
    list_init(&round);
    if (list_empty(&loop->dirty))
        return;
    list_add_tail(&loop->dirty, &round); /* move all entries from loop->dirty to round */
    list_remove(&loop->dirty);
    for (struct list *item; (item = list_pop(&round));) {
        struct io_conn *c = CONTAINER_OF(item, struct io_conn, in_dirty);
        if (c->share)
            share_flush(c);
        else
            conn_flush(c);
    }
}

static void set_alarm(struct io_loop *loop)
{
    uint64_t next = timers_next(&loop->timers);
    if (next == loop->alarm_ns)
        return;
    loop->alarm_ns = next;
    if (next == TIMERS_NEVER) {
        uv_timer_stop(&loop->alarm);
        return;
    }
    uint64_t now = env_now_ns(&loop->env);
    /* Round up: waking before the timer is due would waste loop iterations. */
    uint64_t ms = next > now ? (next - now + NS_PER_MS - 1) / NS_PER_MS : 0;
    uv_timer_start(&loop->alarm, on_alarm, ms, 0);
}

static void turn_end(struct io_loop *loop)
{
    loop->stats.turns++;
    loop->again = false;
    if (loop->on_turn)
        loop->on_turn(loop->on_turn_arg);
    flush_dirty(loop);
    shares_serve(loop);
    if (!loop->due)
        set_alarm(loop);
    if (loop->again || loop->due || !list_empty(&loop->dirty) || !list_empty(&loop->busy_shares))
        uv_idle_start(&loop->no_wait, on_no_wait);
    else
        uv_idle_stop(&loop->no_wait);
}

static void init_env(struct io_loop *loop, struct log *log)
{
    uint64_t seed;
    os_random(&seed, sizeof(seed));
    rng_seed(&loop->rng, seed);
    os_clock_init(&loop->clock);
    os_disk_init(&loop->disk);
    loop->env = (struct env){
        .clock = &loop->clock,
        .timers = &loop->timers,
        .rng = &loop->rng,
        .disk = &loop->disk,
        .workers = loop->workers ? io_workers_env(loop->workers) : NULL,
        .log = log,
    };
}

static enum rc no_descriptors(struct err *err, int uv_error)
{
    enum rc rc = rc_of_errno(-uv_error);
    return err_set(
        err, rc,
        "cannot start the event loop: %s; raise the open file limit (ulimit -n, LimitNOFILE=)",
        uv_strerror(uv_error));
}

enum rc io_loop_new(const struct io_loop_options *opt, struct io_loop **out, struct err *err)
{
    unsigned pool = opt->pool_threads ? opt->pool_threads : IO_POOL_THREADS_DEFAULT;
    if (pool > IO_POOL_THREADS_MAX)
        return err_set(err, RC_LIMIT, "%u worker threads are too many; choose 1 to %u", pool,
                       IO_POOL_THREADS_MAX);
    struct io_loop *loop = mem_zalloc(sizeof(*loop));
    int r = uv_loop_init(&loop->uv);
    if (r < 0) {
        free(loop);
        return no_descriptors(err, r);
    }
    r = uv_async_init(&loop->uv, &loop->completion, on_completion);
    bool begun = r == 0;
    if (begun && opt->command)
        r = loop_wait_begin(loop);
    enum rc rc = r < 0 ? no_descriptors(err, r) : RC_OK;
    if (rc == RC_OK && !opt->command)
        rc = io_workers_new(pool, notify_completion, loop, &loop->workers, err);
    if (rc != RC_OK) {
        if (begun)
            uv_close((uv_handle_t *)&loop->completion, NULL);
        uv_run(&loop->uv, UV_RUN_DEFAULT);
        must(uv_loop_close(&loop->uv) == 0);
        free(loop);
        return rc;
    }
    must(uv_prepare_init(&loop->uv, &loop->turn_end) == 0);
    must(uv_check_init(&loop->uv, &loop->after_wait) == 0);
    must(uv_idle_init(&loop->uv, &loop->no_wait) == 0);
    must(uv_timer_init(&loop->uv, &loop->alarm) == 0);
    loop->completion.data = loop->turn_end.data = loop->no_wait.data = loop->alarm.data = loop;
    loop->after_wait.data = loop;
    must(uv_prepare_start(&loop->turn_end, on_turn_end) == 0);
    must(uv_check_start(&loop->after_wait, on_waited) == 0);
    loop->alarm_ns = TIMERS_NEVER;
    list_init(&loop->conns);
    list_init(&loop->dials);
    list_init(&loop->children);
    list_init(&loop->dirty);
    list_init(&loop->busy_shares);
    /* The kernel often copies from the start of a page. With malloc's offset of 16 bytes, that is
     * the slow case that core/base/buf.c describes. */
    loop->in = aligned_alloc((size_t)sysconf(_SC_PAGESIZE), IO_BULK_READ_MAX);
    must(loop->in);
    /* Allocate the buffer at its full size. Growing it would leave unwiped copies of sent data in
     * memory. */
    buf_reserve(&loop->out.own, (size_t)2 * IO_EMIT_MAX);
    init_env(loop, opt->log);
    trim_init(&loop->trim, &loop->env, &loop->stats.recvs);
    /* A disconnected peer (SIGPIPE) or the file size limit (SIGXFSZ) must cause an error return,
     * not kill the process. SIGUSR1 and SIGUSR2 are ignored as in Go programs. */
    static const int ignored[] = {SIGPIPE, SIGXFSZ, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < ARRAY_LEN(ignored) && !opt->command; i++)
        (void)signal(ignored[i], SIG_IGN);
    *out = loop;
    return RC_OK;
}

static void close_handles(struct io_loop *loop)
{
    uv_close((uv_handle_t *)&loop->turn_end, NULL);
    uv_close((uv_handle_t *)&loop->after_wait, NULL);
    uv_close((uv_handle_t *)&loop->no_wait, NULL);
    uv_close((uv_handle_t *)&loop->alarm, NULL);
    uv_close((uv_handle_t *)&loop->completion, NULL);
    for (unsigned i = 0; i < loop->signal_count; i++)
        uv_close((uv_handle_t *)&loop->signals[i], NULL);
}

void io_loop_close_conns(struct io_loop *loop)
{
    stdio_close(loop);
    dials_close(loop);
    while (!list_empty(&loop->conns)) {
        conn_close(CONTAINER_OF(loop->conns.next, struct io_conn, in_conns), RC_CLOSED);
        dials_close(loop); /* a close callback may have started a new dial */
    }
}

void io_loop_free(struct io_loop *loop)
{
    if (!loop)
        return;
    must(loop->listen_count == 0);
    io_loop_close_conns(loop);
    children_close(loop);
    io_dial_set_outbound_route(loop, NULL);
    if (loop->route)
        loop->route->free(loop->route);
    if (loop->resolver)
        resolver_end(loop->resolver);
    if (!loop->workers)
        loop_wait_end(loop);
    io_workers_free(loop->workers);
    close_handles(loop);
    while (uv_loop_alive(&loop->uv)) /* repeat if a callback has called uv_stop */
        uv_run(&loop->uv, UV_RUN_DEFAULT);
    must(uv_loop_close(&loop->uv) == 0);
    trim_fini(&loop->trim);
    timers_fini(&loop->timers);
    secret_buf_fini(&loop->out.own);         /* may contain a password */
    secret_wipe(loop->in, IO_BULK_READ_MAX); /* may contain a token */
    free(loop->in);
    free(loop);
}

void io_loop_run(struct io_loop *loop)
{
    struct recycle_cache cache = {0};
    struct recycle_cache *outer = recycle_use(RECYCLES ? &cache : NULL);
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    loop->stop_asked = false;
    turn_end(loop);
    /* If turn_end called io_loop_stop again, libuv's stop flag is set and would end the next run at
     * once. This call of uv_run only clears the flag. */
    if (loop->stop_asked)
        uv_run(&loop->uv, UV_RUN_NOWAIT);
    recycle_use(outer);
    recycle_cache_fini(&cache);
}

void io_loop_stop(struct io_loop *loop)
{
    loop->stop_asked = true;
    uv_stop(&loop->uv);
}

static void on_drain_end(struct timer *t)
{
    (void)t; /* nothing to do: io_loop_run_until checks whether this timer has expired */
}

static bool has_layers(const struct io_loop *loop)
{
    list_each (item, &loop->conns)
        if (CONTAINER_OF(item, struct io_conn, in_conns)->layer)
            return true;
    return loop->stdio;
}

static bool is_drained(void *arg)
{
    return !has_layers(arg);
}

void io_loop_drain(struct io_loop *loop, uint32_t ms)
{
    if (loop->route)
        loop->route->drain(loop->route);
    io_loop_run_until(loop, ms, is_drained, loop);
}

void io_loop_run_until(struct io_loop *loop, uint32_t ms, bool (*done)(void *arg), void *arg)
{
    struct timer end = {.fire = on_drain_end};
    env_after(&loop->env, &end, (uint64_t)ms * NS_PER_MS);
    while (timer_active(&end) && !loop->stop_asked && !done(arg))
        uv_run(&loop->uv, UV_RUN_ONCE);
    timer_stop(&loop->timers, &end);
    loop->stop_asked = false;
}

void io_loop_on_turn(struct io_loop *loop, void (*fn)(void *arg), void *arg)
{
    loop->on_turn = fn;
    loop->on_turn_arg = arg;
}

static void on_signal(uv_signal_t *h, int signum)
{
    struct io_loop *loop = h->data;
    loop->on_signal(loop->on_signal_arg, signum);
}

/* Return true for SIGHUP if it is ignored, as under nohup(1). The signal must then stay ignored. */
static bool is_ignored(int signum)
{
    struct sigaction now;
    return signum == SIGHUP && sigaction(signum, NULL, &now) == 0 && now.sa_handler == SIG_IGN;
}

enum rc io_loop_on_signal(struct io_loop *loop, void (*fn)(void *arg, int signum), void *arg,
                          struct err *err)
{
    must(fn && loop->signal_count == 0);
    loop->on_signal = fn;
    loop->on_signal_arg = arg;
    for (unsigned i = 0; i < LOOP_SIGNALS; i++) {
        if (is_ignored(loop_signals[i]))
            continue;
        uv_signal_t *h = &loop->signals[loop->signal_count];
        int r = uv_signal_init(&loop->uv, h);
        if (r == 0) {
            loop->signal_count++;
            h->data = loop;
            r = uv_signal_start(h, on_signal, loop_signals[i]);
        }
        if (r < 0)
            return no_descriptors(err, r);
    }
    return RC_OK;
}

void io_loop_again(struct io_loop *loop)
{
    loop->again = true;
}

struct env *io_loop_env(struct io_loop *loop)
{
    return &loop->env;
}

const struct io_stats *io_loop_stats(const struct io_loop *loop)
{
    return &loop->stats;
}
