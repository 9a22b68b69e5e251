/* mirror - the etcdctl command make-mirror, which copies keys to another cluster and then
 * replicates their changes. */
#include "etcd/client/mirror.h"
#include "cmd/ctl/print.h"

#include <inttypes.h>
#include <stdio.h>

#define REPORT_MS 30000u

struct mirroring {
    struct mirror *mirror;
    struct timer report;
    struct blocking_loop *loop;
};

static void on_report(struct timer *t)
{
    struct mirroring *m = CONTAINER_OF(t, struct mirroring, report);
    printf("%" PRId64 "\n", m->mirror->total);
    fflush(stdout);
    timer_start(m->loop->timers, t, blocking_deadline(REPORT_MS));
}

static int resolve_destination(struct ctl *ctl, struct mirror *m)
{
    struct slice endpoint = ctl_arg(ctl, 0);
    struct connect_settings who = {
        .endpoints = &endpoint,
        .endpoints_n = 1,
        .user = slice_str(flag_string(ctl->flags, "dest-user")),
        .password = slice_str(flag_string(ctl->flags, "dest-password")),
        .tls = {.cacert = flag_string(ctl->flags, "dest-cacert"),
                .cert = flag_string(ctl->flags, "dest-cert"),
                .key = flag_string(ctl->flags, "dest-key")},
        .keepalive_ms = ctl->settings.keepalive_ms,
        .keepalive_timeout_ms = ctl->settings.keepalive_timeout_ms,
    };
    who.secure = !flag_bool(ctl->flags, "dest-insecure-transport") || *who.tls.cacert ||
                 *who.tls.cert || *who.tls.key;
    /* The saved settings may reach the source cluster through SSH servers, which forward only to
     * that cluster's members. In that case connect to the destination directly, unless it is one of
     * the source's endpoints. */
    who.direct = ctl->settings.ssh.refresh &&
                 !endpoints_contain(ctl->settings.endpoints, ctl->settings.endpoints_n, endpoint);
    int code = ctl_split_user(ctl, "Destination Password: ", &who);
    if (code != EXIT_OK)
        return code;
    m->destination = ctl_client_as(ctl, &who, &code);
    return code;
}

int cmd_make_mirror(struct ctl *ctl)
{
    struct mirror m = {.source = &ctl->calls};
    struct mirroring running = {.mirror = &m, .loop = &ctl->loop, .report.fire = on_report};
    if (ctl->args.n != 1)
        return cli_fail(EXIT_BAD_ARGS, "make-mirror takes one destination argument");
    bool no_prefix = flag_bool(ctl->flags, "no-dest-prefix");
    m.prefix = slice_str(flag_string(ctl->flags, "prefix"));
    m.dest_prefix = slice_str(flag_string(ctl->flags, "dest-prefix"));
    m.ops_max = (size_t)flag_uint(ctl->flags, "max-txn-ops");
    m.ops_max = m.ops_max ? m.ops_max : 1;
    int code = ctl_connect(ctl);
    if (code == EXIT_OK)
        code = resolve_destination(ctl, &m);
    if (code == EXIT_OK && no_prefix && m.dest_prefix.n > 0)
        code = cli_fail(EXIT_BAD_ARGS, "`--dest-prefix` and `--no-dest-prefix` cannot be set at "
                                       "the same time, choose one");
    if (!no_prefix && m.dest_prefix.n == 0)
        m.dest_prefix = m.prefix;
    int64_t revision = flag_int(ctl->flags, "rev") - 1;
    timer_start(ctl->loop.timers, &running.report, blocking_deadline(REPORT_MS));
    if (code == EXIT_OK && mirror_run(&m, revision) == RC_END)
        code = cli_fail(EXIT_ERROR, "%.*s", (int)m.ended.n, (const char *)m.ended.p);
    else if (code == EXIT_OK)
        code = ctl_call_failed(ctl, EXIT_ERROR, NULL);
    timer_stop(ctl->loop.timers, &running.report);
    client_free(m.destination);
    return code;
}
