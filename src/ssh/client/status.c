/* The server and the client of a tunnel's status socket. The request is one letter that selects the
 * output format. The STRICT marker may follow it; older tunnels ignore that marker. The response is
 * one letter that says whether the tunnel is healthy, followed by the report. */
#include "ssh/client/status.h"

#include "core/base/mem.h"
#include "net/io/dial.h"
#include "ssh/client/inner.h"
#include "ssh/proto/request.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOOK_NS (5ull * NS_PER_MS) /* interval between checks for probe replies */
#define ASKERS  16u
#define FOLDERS 3u
/* The control sockets of the packaged moat-tunnel@NAME services, and of root's `moat join`. */
#define SERVICE_SOCKETS "/run/moat-tunnel/*/control"

enum { AS_TEXT = 't', AS_JSON = 'j', AS_PROBLEMS = 'p', STRICT = 's', WELL = '+', UNWELL = '-' };

/* Return one of the three possible directories for status sockets: `runtime`/moat (number 0,
 * preferred), /run/user/UID/moat (1) or /tmp/moat-UID (2). Return NULL if it is missing, belongs to
 * another user, or is writable by others. The caller frees the result. A status query searches all
 * three, because a service and a shell often have different environments. */
static char *folder_of(uid_t uid, const char *runtime, unsigned number, bool make)
{
    AUTO(mem_free_at) char *usual = mem_printf("/run/user/%u", uid);
    struct stat st;
    if (number == 0 && (!runtime || runtime[0] != '/' || strcmp(runtime, usual) == 0))
        return NULL;
    char *path = number < 2 ? mem_printf("%s/moat", number == 0 ? runtime : usual)
                            : mem_printf("/tmp/moat-%u", uid);
    if (make)
        (void)mkdir(path, S_IRWXU);
    if (lstat(path, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == uid &&
        !(st.st_mode & (S_IWGRP | S_IWOTH)))
        return path;
    free(path);
    return NULL;
}

static char *folder_at(unsigned number, bool make)
{
    const char *runtime = getenv("XDG_RUNTIME_DIR"); /* NOLINT(concurrency-mt-unsafe): no setenv */
    return folder_of(geteuid(), runtime, number, make);
}

/* The server or client end of a connection to the status socket. */
struct talk {
    struct layer layer;
    struct buf unsent;
    struct buf heard;
    struct tunnel *tunnel; /* server end: the tunnel to report on */
    struct timer look;
    uint64_t until_ns;
    struct err outcome; /* client end: the result of the query */
    bool is_stale;
};

static struct talk *talk_of(struct layer *l)
{
    return CONTAINER_OF(l, struct talk, layer);
}

static enum rc talk_emit(struct layer *l, struct buf *out, size_t max)
{
    (void)max;
    buf_append_slice(out, buf_slice(&talk_of(l)->unsent));
    buf_fini(&talk_of(l)->unsent);
    return RC_OK;
}

static bool talk_pending(const struct layer *l)
{
    return ((const struct talk *)(const void *)l)->unsent.n > 0;
}

/* ---- Server end ---- */

static void on_probed(void *arg, enum rc rc, struct slice body)
{
    struct server_conn *u = arg;
    (void)rc;
    (void)body;
    u->round_trip_ns = env_now_ns(u->tunnel->env) - u->probed_ns;
    u->probed_ns = 0;
}

/* Return true if every connected host has answered a probe since the status request. Send a probe
 * to each host that still needs one. */
static bool probe(struct tunnel *t)
{
    bool all = true;
    for (struct server_conn *u = t->servers; u < t->servers + t->opt.n_hosts; u++) {
        if (!server_conn_session(u) || u->round_trip_ns > 0)
            continue;
        all = false;
        if (u->probed_ns > 0)
            continue;
        u->probed_ns = env_now_ns(t->env);
        ssh_request_send(server_conn_session(u), &(struct ssh_request){SSH_REQUEST_PROBE},
                         on_probed, u);
    }
    return all;
}

static void on_poll(struct timer *timer)
{
    struct talk *k = CONTAINER_OF(timer, struct talk, look);
    struct tunnel *t = k->tunnel;
    if (!probe(t) && env_now_ns(t->env) < k->until_ns) {
        env_after(t->env, timer, LOOK_NS);
        return;
    }
    bool strict = k->heard.n > 1 && k->heard.p[1] == STRICT;
    buf_append_u8(&k->unsent, report_is_healthy(t, strict) ? WELL : UNWELL);
    if (k->heard.p[0] == AS_JSON)
        report_as_json(t, &k->unsent);
    else
        report_as_text(t, k->heard.p[0] == AS_PROBLEMS, &k->unsent);
    k->layer.below->finish(k->layer.below);
}

static enum rc take_question(struct layer *l, struct slice in)
{
    struct talk *k = talk_of(l);
    if (k->heard.n > 0)
        return RC_OK;
    buf_append_slice(&k->heard, in);
    for (size_t i = 0; i < k->tunnel->opt.n_hosts; i++) {
        struct server_conn *u = &k->tunnel->servers[i];
        u->round_trip_ns = 0;
        u->asked_at_byte =
            server_conn_session(u) ? ssh_session_facts(server_conn_session(u))->bytes_in : 0;
    }
    k->until_ns = env_now_ns(k->tunnel->env) + (uint64_t)TUNNEL_PROBE_MS * NS_PER_MS;
    on_poll(&k->look);
    return RC_OK;
}

static void forget_asker(struct layer *l, enum rc why)
{
    (void)why;
    timer_stop(talk_of(l)->tunnel->env->timers, &talk_of(l)->look);
    buf_fini(&talk_of(l)->unsent);
    buf_fini(&talk_of(l)->heard);
    free(talk_of(l));
}

static struct layer *on_asker(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct layer_ops ops = {take_question, talk_emit, talk_pending, forget_asker};
    struct talk *k = mem_alloc(sizeof(*k));
    (void)c;
    (void)peer;
    *k = (struct talk){.layer.ops = &ops, .tunnel = arg, .look.fire = on_poll};
    return &k->layer;
}

enum rc status_listen(struct tunnel *t, struct err *err)
{
    struct io_listener_options opt = {
        .address.kind = IO_ADDRESS_UNIX,
        .limits = {.connections = ASKERS, .write_stall_ms = TUNNEL_STATUS_MS},
        .mode = S_IRUSR | S_IWUSR,
        .arg = t,
        .on_accept = on_asker};
    AUTO(mem_free_at) char *path = t->opt.control ? mem_strdup(t->opt.control) : NULL;
    for (unsigned i = 0; !path && i < FOLDERS; i++) {
        AUTO(mem_free_at) char *folder = folder_at(i, true);
        path = folder ? mem_printf("%s/tunnel-%d.sock", folder, getpid()) : NULL;
    }
    if (!path)
        return err_set(err, RC_PERMISSION,
                       "/tmp/moat-%u must be a directory that only this user can access",
                       geteuid());
    if (!memccpy(opt.address.path, path, '\0', IO_PATH_MAX))
        return err_set(err, RC_LIMIT, "%s is longer than %d bytes", path, IO_PATH_MAX - 1);
    enum rc rc = io_listener_bind(t->loop, &opt, &t->control, err);
    return rc == RC_OK ? io_listener_begin(t->control, err) : rc;
}

/* ---- Client end ---- */

static enum rc take_answer(struct layer *l, struct slice in)
{
    buf_append_slice(&talk_of(l)->heard, in);
    return talk_of(l)->heard.n > TUNNEL_STATUS_MAX ? RC_LIMIT : RC_OK;
}

static void on_hung_up(struct layer *l, enum rc why)
{
    const struct buf *heard = &talk_of(l)->heard;
    bool is_report = heard->n > 0 && (heard->p[0] == WELL || heard->p[0] == UNWELL);
    (void)err_set(&talk_of(l)->outcome, why == RC_END && is_report ? RC_END : RC_PROTOCOL,
                  "no status report was received from the tunnel");
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    (void)c;
    (void)peer;
    return &((struct talk *)arg)->layer;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct talk *k = arg;
    k->is_stale = strcmp(why, strerrordesc_np(ECONNREFUSED)) == 0;
    (void)err_set(&k->outcome, rc, "%s", why);
}

/* Request a tunnel's report. k->outcome.rc is RC_END if a report was received. */
static void query_tunnel(const char *path, uint8_t form, bool strict, struct talk *k)
{
    static const struct layer_ops ops = {take_answer, talk_emit, talk_pending, on_hung_up};
    struct io_loop *loop;
    *k = (struct talk){.layer.ops = &ops};
    if (io_loop_new(&(struct io_loop_options){.command = true}, &loop, &k->outcome) != RC_OK)
        return;
    buf_append(&k->unsent, (uint8_t[]){form, STRICT}, strict ? 2 : 1);
    io_dial(loop, &(struct io_dial_options){
                      .path = path, .arg = k, .on_connect = on_connect, .on_fail = on_fail});
    k->until_ns = env_now_ns(io_loop_env(loop)) + (uint64_t)TUNNEL_STATUS_MS * NS_PER_MS;
    while (k->outcome.rc == RC_OK && env_now_ns(io_loop_env(loop)) < k->until_ns)
        (void)io_loop_wait(loop, k->until_ns, -1);
    io_loop_free(loop);
    buf_fini(&k->unsent);
}

static void find_sockets(struct buf *paths)
{
    AUTO(sshconf_files_fini) struct sshconf_files disk = {0};
    for (unsigned i = 0; i < FOLDERS; i++) {
        AUTO(mem_free_at) char *folder = folder_at(i, false);
        AUTO(mem_free_at) char *pattern = folder ? mem_printf("%s/tunnel-*.sock", folder) : NULL;
        if (pattern)
            sshconf_files_glob(&disk, pattern, paths);
    }
    if (geteuid() == 0)
        sshconf_files_glob(&disk, SERVICE_SOCKETS, paths);
}

enum rc tunnel_status(const char *control, bool json, bool strict, struct buf *out, bool *well,
                      struct err *err)
{
    AUTO(buf_fini) struct buf paths = {0};
    enum rc rc = RC_OK;
    size_t reports = 0;
    if (control)
        buf_append(&paths, control, strlen(control) + 1);
    else
        find_sockets(&paths);
    *well = true;
    buf_append_str(out, json ? "[" : "");
    for (size_t at = 0; at < paths.n; at += strlen((const char *)paths.p + at) + 1) {
        const char *path = (const char *)paths.p + at;
        struct talk k;
        query_tunnel(path, json ? AS_JSON : AS_TEXT, strict, &k);
        if (k.outcome.rc == RC_END && k.heard.p) {
            buf_append_str(out, reports++ == 0 ? "" : json ? "," : "\n");
            buf_append_slice(out, slice_skip(buf_slice(&k.heard), 1));
            *well &= k.heard.p[0] == WELL;
        } else if (k.is_stale && !control) { /* a killed tunnel left this socket file behind */
            (void)unlink(path);
        } else {
            rc = err_set(err, k.outcome.rc, "cannot get the status of a tunnel at %s: %s", path,
                         k.outcome.text);
        }
        buf_fini(&k.heard);
    }
    buf_append_str(out, json ? "]\n" : "");
    if (rc == RC_OK && reports == 0)
        return err_set(err, RC_NOT_FOUND,
                       "this user has no running tunnel; if the tunnel was started with --control, "
                       "pass the same --control here");
    return rc;
}

char *tunnel_status_socket(pid_t pid, uid_t uid, const char *runtime)
{
    for (unsigned i = 0; i < FOLDERS; i++) {
        AUTO(mem_free_at) char *folder = folder_of(uid, runtime, i, false);
        char *path = folder ? mem_printf("%s/tunnel-%d.sock", folder, pid) : NULL;
        if (path && access(path, F_OK) == 0)
            return path;
        free(path);
    }
    AUTO(mem_free_at) char *joined = mem_printf("/run/moat-tunnel/%d/control", pid);
    return access(joined, F_OK) == 0 ? mem_strdup(joined) : NULL;
}

void tunnel_status_problems(const char *control, struct buf *out)
{
    struct talk k;
    query_tunnel(control, AS_PROBLEMS, true, &k);
    if (k.outcome.rc != RC_END || !k.heard.p)
        buf_printf(out, "cannot get the tunnel's status: %s", k.outcome.text);
    else if (k.heard.p[0] == UNWELL)
        buf_append_slice(out, slice_skip(buf_slice(&k.heard), 1));
    buf_fini(&k.heard);
}
