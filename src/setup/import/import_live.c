#include "setup/import/import_live.h"

#include "core/base/mem.h"
#include "core/cli/progress.h"
#include "core/os/process.h"
#include "db/snapshot/follow.h"
#include "etcd/client/snapshot.h"
#include "etcd/client/watch.h"
#include "net/io/loop.h"
#include "setup/connect/connection.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TICK_NS      UINT64_C(1000000000)
#define REPORT_TICKS 10 /* seconds between progress lines if stderr is not a terminal */
#define LEASES_MAX   1000000u

struct live {
    const struct import_live_options *opt;
    const struct conf *conf;
    struct connection remote;
    struct follow *follow;
    struct client_watch *watch;
    struct timer tick;
    unsigned ticks;
    struct progress progress;
    size_t leases; /* number of leases copied at the end */
    int signals;   /* signalfd for the stop signals */
    enum rc rc;    /* first error from on_tick */
    struct err *err;
};

/* ---- The snapshot ---- */

static void show_progress(void *arg, uint64_t received, uint64_t remaining)
{
    progress_report(arg, received, received + remaining);
}

static enum rc receive(struct live *v, int fd)
{
    AUTO(client_snapshot_fini)
    struct client_snapshot s = {.calls = &v->remote.calls,
                                .deadline_ns = BLOCKING_FOREVER,
                                .progress = show_progress,
                                .arg = &v->progress};
    progress_begin(&v->progress, "Receiving the snapshot", NULL, 0);
    enum rc rc = RC_AGAIN;
    for (size_t left = client_endpoint_count(v->remote.calls.client); rc == RC_AGAIN && left > 0;
         left--) {
        s.skips_learner = left > 1;
        rc = client_snapshot_receive(&s, fd);
    }
    if (s.call_failed)
        return connect_explain(&v->remote, rc, v->err);
    return rc == RC_OK ? RC_OK : err_set(v->err, rc, "cannot save the snapshot: %s", rc_text(rc));
}

/* Download and restore a snapshot. The temporary file is created next to the future data directory
 * and unlinked immediately, so it never remains after a failure. */
static enum rc copy_snapshot(struct live *v, struct import_result *out)
{
    AUTO(mem_free_at) char *path = mem_printf("%s.snapshot.part", v->conf->data_dir);
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set(v->err, rc_of_errno(errno), "cannot write %s: %s", path,
                       rc_text(rc_of_errno(errno)));
    unlink(path);
    AUTO(mem_free_at) char *nameless = mem_printf("/proc/self/fd/%d", fd);
    AUTO(buf_fini) struct buf warnings = {0};
    const struct restore_options restore = {
        .path = nameless,
        .warnings = &warnings,
        .import = {.progress = progress_report, .arg = &v->progress}};
    enum rc rc = receive(v, fd);
    progress_begin(&v->progress, "Importing", NULL, 0);
    if (rc == RC_OK)
        rc = restore_snapshot(v->conf, &restore, out, v->err);
    close(fd);
    progress_clear();
    if (rc == RC_OK && warnings.n > 0)
        fwrite(warnings.p, 1, warnings.n, stderr);
    return rc;
}

/* ---- Following the source's changes ---- */

static void report(struct live *v)
{
    AUTO(buf_fini) struct buf line = {0};
    int64_t revision = follow_revision(v->follow);
    int64_t source = client_watch_server_revision(v->watch);
    int64_t behind = source > revision ? source - revision : 0;
    buf_printf(&line, "revision %" PRId64 ", ", revision);
    if (v->remote.calls.lost.rc != RC_OK)
        buf_printf(&line, "source unreachable: %s", v->remote.calls.lost.text);
    else
        buf_printf(&line, "%" PRId64 " behind", behind);
    v->progress.shown_ns = 0; /* the ticks set the pace, because following can last for days */
    progress_show(&v->progress, buf_slice(&line));
}

static void on_tick(struct timer *t)
{
    struct live *v = CONTAINER_OF(t, struct live, tick);
    if (v->rc == RC_OK)
        v->rc = follow_flush(v->follow, v->err);
    client_watch_request_progress(v->watch);
    if (v->progress.terminal || v->ticks++ % REPORT_TICKS == 0)
        report(v);
    timer_start(v->remote.loop.timers, t, blocking_now_ns() + TICK_NS);
}

static enum rc take_events(struct live *v, const struct pb_watch_response *r)
{
    v->remote.calls.lost = (struct err){0};
    if (r->canceled || r->compact_revision != 0) {
        struct buf why = {0};
        client_watch_reason(r, &why);
        err_set(v->err, RC_CORRUPT, "%s: %.*s; import again into an empty data directory",
                v->opt->from, (int)why.n, why.n ? (const char *)why.p : "");
        buf_fini(&why);
        return RC_CORRUPT;
    }
    return follow_apply(v->follow, r->events, r->events_n, v->err);
}

/* Apply the source's changes up to `revision`. If `revision` is 0, continue until a stop signal
 * arrives. */
static enum rc follow_until(struct live *v, int64_t revision)
{
    enum rc rc = RC_OK;
    while (rc == RC_OK && (revision == 0 || follow_revision(v->follow) < revision)) {
        struct arena arena = {0};
        struct pb_watch_response r;
        rc = client_watch_await(v->watch, v->signals, &arena, &r);
        if (rc == RC_CANCELED && revision == 0)
            return RC_OK;
        if (rc == RC_OK)
            rc = take_events(v, &r);
        else if (rc == RC_CANCELED)
            err_set(v->err, rc, "%s: the import was stopped at revision %" PRId64 " of %" PRId64,
                    v->opt->from, follow_revision(v->follow), revision);
        else
            err_set(v->err, rc, "%s: the watch on the source server ended unexpectedly",
                    v->opt->from);
        arena_fini(&arena);
        rc = rc == RC_OK ? v->rc : rc;
    }
    return rc;
}

/* ---- Finishing the import ---- */

static enum rc one_lease(struct live *v, int64_t id, struct pb_lease *out)
{
    const struct pb_lease_time_to_live_request ask = {.id = id};
    struct pb_lease_time_to_live_response r;
    struct arena arena = {0};
    enum rc rc = calls_run_in(&v->remote.calls, METHOD_LEASE_TIME_TO_LIVE, &ask, &arena, &r);
    arena_fini(&arena);
    if (rc != RC_OK)
        return connect_explain(&v->remote, rc, v->err);
    *out = (struct pb_lease){.id = r.ttl > 0 ? id : 0, .ttl = r.granted_ttl};
    /* The reported TTL is rounded down. Add a second, so that the lease does not expire early. */
    if (r.ttl < r.granted_ttl)
        out->remaining_ttl = r.ttl + 1;
    return RC_OK;
}

/* Copy the leases with separate requests, because watches do not report them. */
static enum rc copy_leases(struct live *v)
{
    const struct pb_lease_leases_request ask = {0};
    struct pb_lease_leases_response r;
    struct arena arena = {0};
    struct pb_lease *leases = NULL;
    size_t n = 0;
    enum rc rc = calls_run_in(&v->remote.calls, METHOD_LEASE_LEASES, &ask, &arena, &r);
    rc = connect_explain(&v->remote, rc, v->err);
    if (rc == RC_OK && r.leases_n > LEASES_MAX)
        rc = err_set(v->err, RC_LIMIT, "%s has more than %u leases", v->opt->from, LEASES_MAX);
    if (rc == RC_OK)
        leases = mem_calloc(r.leases_n + 1, sizeof(*leases));
    for (size_t i = 0; rc == RC_OK && i < r.leases_n; i++) {
        rc = one_lease(v, r.leases[i].id, &leases[n]);
        n += rc == RC_OK && leases[n].id != 0;
    }
    if (rc == RC_OK)
        rc = follow_leases(v->follow, leases, n, v->err);
    v->leases = n;
    free(leases);
    arena_fini(&arena);
    return rc;
}

static enum rc replicate_changes(struct live *v)
{
    const struct client_watch_options watch = {.key = SLICE_LIT("\0"),
                                               .range_end = SLICE_LIT("\0"),
                                               .revision = follow_revision(v->follow) + 1,
                                               .progress_notify = true};
    v->watch = client_watch_new(v->remote.calls.client, &watch);
    v->tick.fire = on_tick;
    timer_start(v->remote.loop.timers, &v->tick, blocking_now_ns() + TICK_NS);
    v->remote.loop.stop_fd = v->signals;
    enum rc rc = v->opt->until_caught_up ? RC_OK : follow_until(v, 0);
    /* Consume the first stop signal, so that only a second one cancels the remaining requests. */
    (void)process_take_stop(v->signals);
    /* Before finishing, copy all changes up to the source's current revision. */
    struct pb_response_header last = {0};
    if (rc == RC_OK) {
        rc = calls_get_header(&v->remote.calls, (struct slice){0}, &last);
        rc = connect_explain(&v->remote, rc, v->err);
    }
    if (rc == RC_OK)
        rc = follow_until(v, last.revision);
    if (rc == RC_OK)
        rc = follow_flush(v->follow, v->err);
    if (rc == RC_OK)
        rc = copy_leases(v);
    timer_stop(v->remote.loop.timers, &v->tick);
    client_watch_free(v->watch);
    progress_clear();
    return rc;
}

static enum rc follow_stored(struct live *v, struct import_result *out)
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    struct storage *storage = NULL;
    enum rc rc = io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, v->err);
    if (rc == RC_OK)
        rc = restore_storage(v->conf, io_loop_env(loop), &storage, v->err);
    if (rc == RC_OK)
        rc = follow_open(io_loop_env(loop), storage, &v->follow, v->err);
    if (rc == RC_OK)
        rc = replicate_changes(v);
    if (v->follow) {
        out->revision = follow_revision(v->follow);
        out->leases = v->leases;
    }
    if (rc == RC_OK && storage_sync(storage) != RC_OK)
        rc = err_set(v->err, RC_IO, "cannot sync the imported data to disk");
    follow_close(v->follow);
    storage_close(storage);
    io_loop_free(loop);
    return rc;
}

enum rc import_live(const struct conf *conf, const struct import_live_options *opt,
                    struct import_result *out, struct err *err)
{
    struct live v = {.opt = opt, .conf = conf, .signals = -1, .err = err};
    v.remote.on_lost = import_report_lost;
    enum rc rc = connect_open_urls(&v.remote, opt->from, &opt->who, err);
    if (rc == RC_OK)
        rc = copy_snapshot(&v, out);
    if (rc == RC_OK) {
        v.signals = process_catch_stop();
        rc = v.signals >= 0
                 ? follow_stored(&v, out)
                 : err_set(err, RC_NO_FDS, "cannot set up signal handling: signalfd failed");
    }
    if (rc == RC_OK)
        import_print_data_dir(conf);
    if (v.signals >= 0)
        close(v.signals);
    connect_close(&v.remote);
    return rc;
}

void import_report_lost(const char *why)
{
    progress_clear();
    fprintf(stderr, "moat: %s; trying again every second\n", why);
}

void import_print_data_dir(const struct conf *conf)
{
    AUTO(mem_free_at) char *path = realpath(conf->data_dir, NULL);
    fprintf(stderr, "data directory: %s\n", path ? path : conf->data_dir);
}
