/* elect - the etcdctl command elect, which campaigns in an election or observes its leader. */
#include "cmd/ctl/lock.h"
#include "cmd/ctl/print.h"
#include "etcd/client/watch.h"

#include <stdio.h>

#define SESSION_TTL_S 60 /* the default session TTL of etcd's concurrency package */

static int show(const struct ctl *ctl, struct pb_response_header *header, struct pb_key_value *kv)
{
    const struct pb_range_response r = {.header = header, .kvs = kv, .kvs_n = 1};
    int code = print_reply(ctl, &print_range, &r);
    fflush(stdout);
    return code;
}

/* ---- elect --listen ---- */

struct observer {
    struct ctl *ctl;
    struct slice prefix;
};

/* Why a watch ended: the leader changed (NEXT), a signal stopped the command (STOPPED), or the
 * watch failed (LOST). */
enum observed { OBSERVED_NEXT, OBSERVED_STOPPED, OBSERVED_LOST };

/* Print each new value of the leader's key until the key is deleted. */
static enum observed watch_leader_key(struct observer *o, struct slice key, int64_t revision,
                                      int *code)
{
    const struct client_watch_options opt = {.key = key, .revision = revision};
    struct client_watch *w = client_watch_new(o->ctl->calls.client, &opt);
    enum observed end = OBSERVED_LOST;
    bool deleted = false;
    while (!deleted && *code == EXIT_OK) {
        struct arena arena = {0};
        struct pb_watch_response r;
        enum rc rc = client_watch_await(w, o->ctl->loop.stop_fd, &arena, &r);
        for (size_t i = 0; rc == RC_OK && i < r.events_n && !deleted; i++) {
            deleted = r.events[i].type == PB_EVENT_TYPE_DELETE;
            if (!deleted && *code == EXIT_OK)
                *code = show(o->ctl, r.header, r.events[i].kv);
        }
        bool lost = rc == RC_END || (rc == RC_OK && r.canceled);
        arena_fini(&arena);
        if (rc == RC_CANCELED)
            end = OBSERVED_STOPPED;
        if (rc == RC_CANCELED || lost)
            break;
    }
    client_watch_free(w);
    return deleted ? OBSERVED_NEXT : end;
}

/* Wait until a key is created under the prefix. The election has no leader until then. */
static enum observed await_leader(struct observer *o, int64_t revision)
{
    const struct client_watch_options opt = {
        .key = o->prefix,
        .range_end = calls_prefix_end(&o->ctl->arena, o->prefix),
        .revision = revision,
    };
    struct client_watch *w = client_watch_new(o->ctl->calls.client, &opt);
    enum observed end = OBSERVED_LOST;
    for (;;) {
        struct arena arena = {0};
        struct pb_watch_response r;
        enum rc rc = client_watch_await(w, o->ctl->loop.stop_fd, &arena, &r);
        bool put = false;
        for (size_t i = 0; rc == RC_OK && i < r.events_n; i++)
            put |= r.events[i].type == PB_EVENT_TYPE_PUT;
        bool lost = rc == RC_END || (rc == RC_OK && r.canceled);
        arena_fini(&arena);
        if (put)
            end = OBSERVED_NEXT;
        else if (rc == RC_CANCELED)
            end = OBSERVED_STOPPED;
        if (put || rc == RC_CANCELED || lost)
            break;
    }
    client_watch_free(w);
    return end;
}

static int observe(struct ctl *ctl)
{
    struct observer o = {.ctl = ctl};
    struct buf prefix = {0};
    enum observed end = OBSERVED_NEXT;
    int code = EXIT_OK;
    buf_append_slice(&prefix, ctl_arg(ctl, 0));
    buf_append_u8(&prefix, '/');
    o.prefix = buf_slice(&prefix);
    (void)ctl_catch_stop(ctl);
    while (end == OBSERVED_NEXT && code == EXIT_OK) {
        const struct pb_range_request first = {
            .key = o.prefix,
            .range_end = calls_prefix_end(&ctl->arena, o.prefix),
            .limit = 1,
            .sort_order = PB_SORT_ORDER_ASCEND,
            .sort_target = PB_SORT_TARGET_CREATE,
        };
        struct pb_range_response r;
        code = ctl_call_no_deadline(ctl, METHOD_RANGE, &first, &r);
        int64_t revision = code == EXIT_OK && r.header ? r.header->revision : 0;
        if (code == EXIT_OK && r.kvs_n == 0) {
            end = await_leader(&o, revision);
        } else if (code == EXIT_OK) {
            code = show(ctl, r.header, &r.kvs[0]);
            end = watch_leader_key(&o, r.kvs[0].key, revision + 1, &code);
        }
    }
    buf_fini(&prefix);
    if (code == EXIT_OK && end == OBSERVED_LOST)
        return cli_fail(EXIT_ERROR, "elect: observer lost");
    return code;
}

int cmd_elect(struct ctl *ctl)
{
    bool listen = flag_bool(ctl->flags, "listen");
    if (ctl->args.n != 1 && ctl->args.n != 2)
        return cli_fail(EXIT_BAD_ARGS, "elect takes one election name argument and an optional "
                                       "proposal argument");
    if (ctl->args.n == 1 && !listen)
        return cli_fail(EXIT_BAD_ARGS, "no proposal argument but -l not set");
    if (ctl->args.n == 2 && listen)
        return cli_fail(EXIT_BAD_ARGS, "proposal given but -l is set");
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    return listen ? observe(ctl) : ctl_campaign(ctl, true, SESSION_TTL_S);
}
