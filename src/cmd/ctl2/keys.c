/* keys - the v2 etcdctl commands get and ls, and the commands that change a key or a directory. */
#include "cmd/ctl2/inner.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define READ_STEP (64u << 10)

static int read_value(struct ctl2 *c, struct slice *out)
{
    AUTO(buf_fini) struct buf value = {0};
    ssize_t got;
    do {
        buf_reserve(&value, READ_STEP);
        got = read(STDIN_FILENO, value.p + value.n, READ_STEP);
        value.n += got > 0 ? (size_t)got : 0;
    } while ((got > 0 && value.n <= CTL2_VALUE_MAX) || (got < 0 && errno == EINTR));
    if (value.n > CTL2_VALUE_MAX)
        return ctl2_print_error(EXIT2_ERROR,
                                "Error:  the value on standard input is larger than %u bytes",
                                CTL2_VALUE_MAX);
    if (got < 0 || value.n == 0)
        return ctl2_print_error(EXIT2_ERROR, "Error:  value required");
    *out = arena_copy(&c->arena, buf_slice(&value));
    return EXIT2_OK;
}

/* Connect, fill in `op` from the arguments, and execute it. On failure, *out is unchanged. */
static int run_key_op(struct ctl2 *c, struct client_v2_op *op, struct client_v2_event *out)
{
    bool sets = op->verb == CLIENT_V2_SET || op->verb == CLIENT_V2_IN_ORDER;
    int code = ctl2_connect(c, true);
    if (code != EXIT2_OK)
        return code;
    if (c->args_n > 0)
        op->key = slice_str(c->args[0]);
    else if (!op->key.p)
        return ctl2_print_error(EXIT2_ERROR, "Error:  key required");
    if (sets && flag_int(c->flags, "ttl") > 0)
        op->ttl_s = (uint64_t)flag_int(c->flags, "ttl");
    if (sets && !op->dir && c->args_n > 1)
        op->value = slice_str(c->args[1]);
    else if (sets && !op->dir)
        code = read_value(c, &op->value);
    if (code != EXIT2_OK)
        return code;
    op->deadline_ns = ctl2_asking(c).deadline_ns;
    if (client_v2_keys(c->client, op, &c->arena, out, &c->failure) == RC_OK)
        return EXIT2_OK;
    /* If a delete or a create-only write fails, report a single error instead of a list of errors
     * per endpoint. This matches etcdctl, which sends these requests to only one endpoint. */
    if (c->failure.tried == 1 &&
        (op->verb == CLIENT_V2_DELETE || op->exists == CLIENT_V2_IF_MISSING)) {
        const struct client_v2_failure was = c->failure;
        client_v2_fail(&c->failure, RC_CLOSED, "%s", was.last.text);
        c->failure.unsure = was.unsure;
    }
    return ctl2_error(c, EXIT2_SERVER_ERROR);
}

/* Execute a write or a delete and print the result. The simple format prints nothing for a
 * directory. */
static int run_change(struct ctl2 *c, struct client_v2_op op)
{
    struct client_v2_event e = {0};
    int code = run_key_op(c, &op, &e);
    if (!e.node)
        return code;
    bool dir = op.verb == CLIENT_V2_DELETE ? e.node->dir : op.dir;
    if (!dir || !ctl2_is_simple(c))
        ctl2_print_event(c, &e);
    return EXIT2_OK;
}

int ctl2_set(struct ctl2 *c)
{
    return run_change(
        c, (struct client_v2_op){.verb = CLIENT_V2_SET,
                                 .prev_value = slice_str(flag_string(c->flags, "swap-with-value")),
                                 .prev_index = (uint64_t)flag_int(c->flags, "swap-with-index")});
}

int ctl2_mk(struct ctl2 *c)
{
    if (flag_bool(c->flags, "in-order"))
        return run_change(c, (struct client_v2_op){CLIENT_V2_IN_ORDER});
    return run_change(c, (struct client_v2_op){CLIENT_V2_SET, .exists = CLIENT_V2_IF_MISSING});
}

int ctl2_update(struct ctl2 *c)
{
    return run_change(c, (struct client_v2_op){CLIENT_V2_SET, .exists = CLIENT_V2_IF_THERE});
}

int ctl2_setdir(struct ctl2 *c)
{
    return run_change(c, (struct client_v2_op){CLIENT_V2_SET, .dir = true});
}

int ctl2_mkdir(struct ctl2 *c)
{
    return run_change(
        c, (struct client_v2_op){CLIENT_V2_SET, .dir = true, .exists = CLIENT_V2_IF_MISSING});
}

int ctl2_updatedir(struct ctl2 *c)
{
    return run_change(
        c, (struct client_v2_op){CLIENT_V2_SET, .dir = true, .exists = CLIENT_V2_IF_THERE});
}

int ctl2_rm(struct ctl2 *c)
{
    return run_change(
        c, (struct client_v2_op){.verb = CLIENT_V2_DELETE,
                                 .dir = flag_bool(c->flags, "dir"),
                                 .recursive = flag_bool(c->flags, "recursive"),
                                 .prev_value = slice_str(flag_string(c->flags, "with-value")),
                                 .prev_index = (uint64_t)flag_int(c->flags, "with-index")});
}

int ctl2_rmdir(struct ctl2 *c)
{
    return run_change(c, (struct client_v2_op){CLIENT_V2_DELETE, .dir = true});
}

static struct client_v2_op read_op(const struct ctl2 *c)
{
    return (struct client_v2_op){.verb = CLIENT_V2_GET,
                                 .sorted = flag_bool(c->flags, "sort"),
                                 .quorum = flag_bool(c->flags, "quorum")};
}

int ctl2_get(struct ctl2 *c)
{
    struct client_v2_op op = read_op(c);
    struct client_v2_event e = {0};
    int code = run_key_op(c, &op, &e);
    if (!e.node)
        return code;
    if (e.node->dir)
        return ctl2_print_error(EXIT2_ERROR, "%s: is a directory", (const char *)e.node->key.p);
    ctl2_print_event(c, &e);
    return EXIT2_OK;
}

/* NOLINTNEXTLINE(misc-no-recursion): the depth is at most CLIENT_V2_DEPTH_MAX */
static void list(const struct client_v2_node *dir, bool slash)
{
    for (size_t i = 0; i < dir->nodes_n; i++) {
        const struct client_v2_node *n = &dir->nodes[i];
        fwrite(n->key.p, 1, n->key.n, stdout);
        puts(n->dir && slash ? "/" : "");
        list(n, slash);
    }
}

int ctl2_ls(struct ctl2 *c)
{
    struct client_v2_op op = read_op(c);
    struct client_v2_event e = {0};
    op.key = SLICE_LIT("/");
    op.recursive = flag_bool(c->flags, "recursive");
    int code = run_key_op(c, &op, &e);
    if (!e.node)
        return code;
    if (!ctl2_is_simple(c))
        ctl2_print_event(c, &e);
    else if (e.node->dir)
        list(e.node, flag_bool(c->flags, "p"));
    else
        ctl2_print_line(e.node->key);
    return EXIT2_OK;
}
