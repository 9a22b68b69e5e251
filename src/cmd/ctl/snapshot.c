/* snapshot - the etcdctl command snapshot save, which downloads a member's data into one file. The
 * other snapshot commands work offline on such files. */
#include "etcd/client/snapshot.h"
#include "cmd/ctl/print.h"
#include "core/cli/progress.h"

#include <stdio.h>
#include <unistd.h>

static void show_progress(void *bar, uint64_t received, uint64_t remaining)
{
    progress_report(bar, received, received + remaining);
}

static int save(struct ctl *ctl, const char *path)
{
    struct progress bar;
    /* The download has a deadline only if --command-timeout was given explicitly. */
    bool limited = flag_changed(ctl->flags, "command-timeout");
    AUTO(client_snapshot_fini)
    struct client_snapshot s = {.calls = &ctl->calls,
                                .deadline_ns = limited ? ctl_deadline(ctl) : BLOCKING_FOREVER,
                                .progress = show_progress,
                                .arg = &bar};
    progress_begin(&bar, "Receiving the snapshot", NULL, 0);
    enum rc rc = client_snapshot_save(&s, path);
    progress_clear();
    if (s.call_failed)
        return ctl_call_failed(ctl, EXIT_INTERRUPTED,
                               s.started ? "could not write snapshot: %s" : NULL);
    if (rc != RC_OK)
        return cli_fail(EXIT_INTERRUPTED, "%.*s", (int)s.why.n, (const char *)s.why.p);
    if (!s.is_current)
        fputs("warning: the snapshot may lack recent writes, because the member has no leader, "
              "lags or is a learner; if possible, save a snapshot from the leader\n",
              stderr);
    if (client_snapshot_is_stdout(path))
        return EXIT_OK;
    printf("Snapshot saved at %s\n", path);
    if (s.version.n > 0)
        printf("Server version %.*s\n", (int)s.version.n, (const char *)s.version.p);
    return EXIT_OK;
}

int cmd_snapshot_save(struct ctl *ctl)
{
    if (ctl->args.n != 1)
        return cli_fail(EXIT_BAD_ARGS, "snapshot save expects one argument <filename>");
    if (client_snapshot_is_stdout(ctl->args.v[0]) && isatty(STDOUT_FILENO))
        return cli_fail(EXIT_BAD_ARGS, "cannot write a snapshot to a terminal: redirect standard "
                                       "output to a file, and run kubectl exec without -t");
    int code = ctl_setup(ctl);
    if (code != EXIT_OK)
        return code;
    const struct slice *endpoints = ctl->settings.endpoints;
    size_t n = ctl->settings.endpoints_n;
    /* Require exactly one endpoint, unless the endpoints come from the user's saved settings (the
     * client directory). Of several saved endpoints, the first that answers is used. */
    if (n != 1 && connect_origin(&ctl->choice, "endpoints") != CONNECT_DIRECTORY) {
        struct buf list = {0};
        for (size_t i = 0; i < n; i++)
            buf_printf(&list, "%s%.*s", i ? " " : "", (int)endpoints[i].n,
                       (const char *)endpoints[i].p);
        cli_fail(EXIT_INTERRUPTED,
                 "snapshot must be requested to one selected node, not multiple [%.*s]",
                 (int)list.n, (const char *)list.p);
        buf_fini(&list);
        return EXIT_INTERRUPTED;
    }
    ctl->calls.client = ctl_client(ctl, endpoints, n, &code);
    if (!ctl->calls.client)
        return code == EXIT_BAD_CONNECTION ? EXIT_INTERRUPTED : code;
    return save(ctl, ctl->args.v[0]);
}

int cmd_offline(struct ctl *ctl)
{
    ctl->offline = true;
    int code = ctl_setup(ctl);
    return code == EXIT_OK ? ctl->caller->offline(ctl->cli) : code;
}
