/* lock - the etcdctl command lock, which holds a lock until it is interrupted or until a program
 * that it runs exits. */
#include "cmd/ctl/lock.h"

#include "cmd/ctl/print.h"
#include "core/base/mem.h"
#include "etcd/client/lock_waiter.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ELECTION_EXPIRED "elect: session expired"

static void keep_alive(void *session)
{
    (void)client_session_alive(session);
}

/* Run the program while holding the lock, then release the lock. */
static int run_locked(struct ctl *ctl, struct lock_waiter *c)
{
    struct err err = {0};
    int status = 0;
    char *more[] = {
        mem_printf("ETCD_LOCK_KEY=%.*s", (int)c->key.n, (const char *)c->key.p),
        mem_printf("ETCD_LOCK_REV=%" PRId64, c->won_at),
        NULL,
    };
    ctl->tick = keep_alive;
    ctl->tick_arg = c->session;
    enum rc rc = ctl_exec(ctl, ctl->args.v + 1, more, &status, &err);
    ctl->tick = NULL;
    free(more[0]);
    free(more[1]);
    bool left = lock_waiter_leave(c);
    if (rc != RC_OK)
        return cli_fail(status, "%s", err.text);
    return left ? EXIT_OK : ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

static int hold(struct ctl *ctl, struct lock_waiter *c, bool election)
{
    const struct pb_range_request request = {.key = c->key};
    struct pb_range_response r;
    int code = ctl_call_no_deadline(ctl, METHOD_RANGE, &request, &r);
    if (code == EXIT_OK && r.kvs_n == 0 && !election)
        code = cli_fail(EXIT_ERROR, "lock lost on init");
    if (code == EXIT_OK)
        code = print_reply(ctl, &print_range, &r);
    fflush(stdout);
    if (code != EXIT_OK)
        return code;
    if (lock_waiter_hold(c) == LOCK_EXPIRED)
        return cli_fail(EXIT_ERROR, election ? ELECTION_EXPIRED : "session expired");
    return lock_waiter_leave(c) ? EXIT_OK : ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

int ctl_campaign(struct ctl *ctl, bool election, int64_t ttl_s)
{
    struct lock_waiter c = {&ctl->calls, flag_duration_ms(ctl->flags, "command-timeout")};
    int code = EXIT_OK;
    if (!lock_waiter_open(&c, ctl_arg(ctl, 0), ttl_s))
        return ctl_call_failed(ctl, EXIT_ERROR, NULL);
    (void)ctl_catch_stop(ctl);
    switch (lock_waiter_enter(&c, election ? ctl_arg(ctl, 1) : SLICE_LIT(""))) {
    case LOCK_WON:
        code = !election && ctl->args.n > 1 ? run_locked(ctl, &c) : hold(ctl, &c, election);
        break;
    case LOCK_STOPPED:
        code = cli_fail(EXIT_ERROR, "context canceled");
        break;
    case LOCK_EXPIRED:
        code = cli_fail(EXIT_ERROR, "%s",
                        election ? ELECTION_EXPIRED : etcd_error_text(ETCD_LOCK_SESSION_EXPIRED));
        break;
    case LOCK_FAILED:
        code = ctl_call_failed(ctl, EXIT_ERROR, NULL);
        break;
    }
    lock_waiter_close(&c);
    return code;
}

int cmd_lock(struct ctl *ctl)
{
    if (ctl->args.n == 0)
        return cli_fail(EXIT_BAD_ARGS,
                        "lock takes a lock name argument and an optional command to execute");
    int code = ctl_connect(ctl);
    return code == EXIT_OK ? ctl_campaign(ctl, false, flag_int(ctl->flags, "ttl")) : code;
}
