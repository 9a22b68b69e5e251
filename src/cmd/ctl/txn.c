/* txn - the etcdctl command txn, which reads a transaction from standard input and runs it. */
#include "cmd/ctl/print.h"
#include "cmd/ctl/words.h"
#include "core/base/mem.h"
#include "core/base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Parser state for one part of the transaction: the comparisons, the success requests or the
 * failure requests. */
struct part {
    struct ctl *ctl;
    const char *prompt;
    int (*add)(struct part *p, struct slice line);
    const char *written; /* syntax hint that is printed after an error */
    bool may_end;        /* end of input may replace the empty line that ends this part */
    struct pb_compare *compares;
    struct pb_request_op *ops;
    size_t n;
    /* Cause of a parse error, printed after etcdctl's own error message, which gives no cause. */
    struct err why;
};

/* Read the next line and trim white space. An empty line ends the current list of comparisons or
 * requests. If p->may_end is set, end of input counts as an empty line, because editors remove
 * trailing empty lines. On a terminal, end of input always cancels the transaction. */
static int read_line(struct part *p, struct slice *out)
{
    struct buf line = {0};
    struct err err = {0};
    enum rc rc = input_line(&p->ctl->input, false, SIZE_MAX, &line, &err);
    *out = arena_copy(&p->ctl->arena, text_trim_space(buf_slice(&line)));
    buf_fini(&line);
    if (rc == RC_OK || (rc == RC_END && p->may_end && !isatty(STDIN_FILENO)))
        return EXIT_OK;
    if (rc != RC_END)
        return cli_fail(EXIT_INVALID_INPUT, "%s", err.text);
    return cli_fail(EXIT_INVALID_INPUT, "EOF");
}

static int add_compare(struct part *p, struct slice line)
{
    struct err err = {0};
    p->compares = mem_realloc(p->compares, (p->n + 1) * sizeof(*p->compares));
    if (words_compare(line, &p->ctl->arena, &p->compares[p->n], &err) != RC_OK)
        return cli_fail(EXIT_INVALID_INPUT, "%s", err.text);
    p->n++;
    return EXIT_OK;
}

/* Build the request for one get, put or del command, whose options and arguments are in `sub`. */
static int build(struct ctl *sub, struct pb_request_op *op)
{
    struct arena *arena = &sub->arena;
    if (sub->command->run == cmd_get) {
        op->request_range = arena_zalloc(arena, sizeof(*op->request_range));
        op->request_case = PB_OP_RANGE;
        return ctl_get_request(sub, op->request_range);
    }
    if (sub->command->run == cmd_put) {
        op->request_put = arena_zalloc(arena, sizeof(*op->request_put));
        op->request_case = PB_OP_PUT;
        /* stdin holds the transaction, so put cannot read a value from it. */
        if (sub->args.n == 1 && !flag_bool(sub->flags, "ignore-value"))
            return cli_fail(EXIT_BAD_ARGS, "put command needs 1 argument and input from stdin or 2 "
                                           "arguments");
        return ctl_put_request(sub, op->request_put);
    }
    op->request_delete_range = arena_zalloc(arena, sizeof(*op->request_delete_range));
    op->request_case = PB_OP_DELETE_RANGE;
    return ctl_del_request(sub, op->request_delete_range);
}

/* Parse a get, put or del line. Global options are not accepted here. If etcdctl also rejects the
 * line, the reason is stored in `why`. If only moat rejects the line, the reason is stored in
 * `err`. */
static enum rc parse_request(struct ctl *sub, struct words *words, struct err *why, struct err *err)
{
    const char *name = words->v[0];
    if (words->odd.rc != RC_OK)
        return err_set(err, words->odd.rc, "%s", words->odd.text);
    for (size_t i = 0; *name && i < ctl_commands_n && !sub->command; i++) {
        const struct ctl_command *c = &ctl_commands[i];
        if ((c->run == cmd_get || c->run == cmd_put || c->run == cmd_del) &&
            strncmp(c->is.path, name, strlen(name)) == 0)
            sub->command = c;
    }
    if (!sub->command)
        return RC_NOT_FOUND;
    flag_values_add(sub->flags, sub->command->is.flags, sub->command->is.flags_n);
    enum rc rc = flag_values_parse(sub->flags, words->n - 1, words->v + 1, &sub->args, why);
    /* Reject extra arguments of get and put. The del command checks its own arguments. */
    if (rc == RC_OK && sub->args.n > 2 && sub->command->run != cmd_del)
        return err_set(err, RC_INVALID,
                       "unexpected argument \"%s\": put quotation marks around a key or value that "
                       "contains spaces",
                       sub->args.v[2]);
    return rc;
}

static int add_op(struct part *p, struct slice line)
{
    struct words words;
    struct err err = {0};
    struct flag_values flags = {0};
    struct ctl sub = {.caller = p->ctl->caller, .flags = &flags, .arena = p->ctl->arena};
    int code = EXIT_OK;
    p->ops = mem_realloc(p->ops, (p->n + 1) * sizeof(*p->ops));
    p->ops[p->n] = (struct pb_request_op){0};
    if (words_split(line, &sub.arena, &words, &err) != RC_OK)
        code = cli_fail(EXIT_INVALID_INPUT, "%s", err.text);
    else if (words.n < 2)
        code = cli_fail(EXIT_INVALID_INPUT, "invalid txn compare request: %.*s", (int)line.n,
                        (const char *)line.p);
    else if (parse_request(&sub, &words, &p->why, &err) != RC_OK)
        code =
            cli_fail(EXIT_INVALID_INPUT, "invalid txn request: %.*s%s%s%s", (int)line.n,
                     (const char *)line.p, *err.text ? " (" : "", err.text, *err.text ? ")" : "");
    else
        code = build(&sub, &p->ops[p->n]);
    flag_args_fini(&sub.args);
    flag_values_fini(&flags);
    /* sub.arena started as a copy of p->ctl->arena. Copy it back, so that p->ctl owns the memory
     * that was allocated above. */
    p->ctl->arena = sub.arena;
    p->n += code == EXIT_OK;
    return code;
}

static int read_part(struct part *p)
{
    struct slice line = {0};
    int code;
    if (flag_bool(p->ctl->flags, "interactive")) {
        printf("%s\n", p->prompt);
        fflush(stdout);
    }
    while ((code = read_line(p, &line)) == EXIT_OK && line.n > 0) {
        code = p->add(p, line);
        if (code != EXIT_OK)
            break;
        p->may_end |= p->ops != NULL;
    }
    if (code != EXIT_OK)
        ctl_explain(p->ctl, "line %u: %s%s%s", p->ctl->input.line, p->why.text,
                    *p->why.text ? "; " : "", p->written);
    return code;
}

static void txn_simple(const struct ctl *ctl, const void *reply)
{
    const struct pb_txn_response *r = reply;
    printf("%s\n", r->succeeded ? "SUCCESS" : "FAILURE");
    for (size_t i = 0; i < r->responses_n; i++) {
        const struct pb_response_op *op = &r->responses[i];
        printf("\n");
        if (op->response_range)
            print_range.simple(ctl, op->response_range);
        else if (op->response_put)
            print_put.simple(ctl, op->response_put);
        else if (op->response_delete_range)
            print_del.simple(ctl, op->response_delete_range);
    }
}

static void txn_fields(const struct ctl *ctl, const void *reply)
{
    const struct pb_txn_response *r = reply;
    print_header(ctl, r->header);
    print_bool("Succeeded", r->succeeded);
    for (size_t i = 0; i < r->responses_n; i++) {
        const struct pb_response_op *op = &r->responses[i];
        if (op->response_range)
            print_range.fields(ctl, op->response_range);
        else if (op->response_put)
            print_put.fields(ctl, op->response_put);
        else if (op->response_delete_range)
            print_del.fields(ctl, op->response_delete_range);
    }
}

static const struct print_form form_txn = {&wire_txn_response, txn_simple, txn_fields};

int cmd_txn(struct ctl *ctl)
{
    static const char compare[] = "write a comparison as mod(\"KEY\") = \"0\", with spaces around "
                                  "the operator; an empty line ends the comparisons";
    static const char request[] = "a request is a get, put or del command with its usual arguments "
                                  "and options; an empty line ends the requests";
    struct part compares = {ctl, "compares:", add_compare, compare};
    struct part success = {ctl, "success requests (get, put, del):", add_op, request};
    struct part failure = {ctl, "failure requests (get, put, del):", add_op, request, true};
    struct pb_txn_response response;
    if (ctl->args.n != 0)
        return cli_fail(EXIT_BAD_ARGS, "txn command does not accept argument");
    int code = ctl_connect(ctl);
    if (code == EXIT_OK)
        code = read_part(&compares);
    if (code == EXIT_OK)
        code = read_part(&success);
    if (code == EXIT_OK)
        code = read_part(&failure);
    if (code == EXIT_OK) {
        const struct pb_txn_request txn = {compares.compares, compares.n,  success.ops,
                                           success.n,         failure.ops, failure.n};
        code = ctl_call_no_deadline(ctl, METHOD_TXN, &txn, &response);
    }
    if (code == EXIT_OK)
        code = print_reply(ctl, &form_txn, &response);
    free(compares.compares);
    free(success.ops);
    free(failure.ops);
    return code;
}
