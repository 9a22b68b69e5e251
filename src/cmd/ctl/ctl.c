#include "cmd/ctl/ctl.h"

#include "cmd/ctl/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/cli/progress.h"
#include "core/text/fields.h"
#include "core/text/gotext.h"
#include "net/fetch/get.h"
#include "setup/connect/connection.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/renew.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define REASON_MS 1000u /* timeout for asking a server why it is not ready */

void ctl_explain(const struct ctl *ctl, const char *fmt, ...)
{
    va_list args;
    if (cli_is_etcdctl(ctl->caller->name))
        return;
    va_start(args, fmt);
    cli_print_escaped("moat: ", fmt, args);
    va_end(args);
}

struct slice ctl_arg(const struct ctl *ctl, size_t i)
{
    must(i < ctl->args.n);
    return slice_str(ctl->args.v[i]);
}

/* ---- Settings ---- */

/* Apply the ETCDCTL_ environment variables to the flags, then resolve the connection settings.
 * connect_resolve alone is not enough, because the variables also set flags that are unrelated to
 * connecting, such as --write-out. */
static int choose_settings(struct ctl *ctl)
{
    const struct connect_sources sources = {
        .flags = ctl->flags, .all_members = ctl->all_members, .renews_later = true};
    bool no_directory = ctl->offline || cli_is_etcdctl(ctl->caller->name);
    struct buf warnings = {0};
    struct err err = {0};
    enum rc rc = environment_apply(&ctl_program, ctl->flags, environ, &warnings, &err);
    cli_print(&warnings, stderr);
    connect_choice_fini(&ctl->choice);
    if (rc == RC_OK)
        rc = connect_resolve(&sources, no_directory ? &connect_policy_etcdctl : &connect_policy_ctl,
                             &ctl->choice, &err);
    buf_clear(&ctl->choice.warnings); /* the same warnings were printed above */
    return rc == RC_OK ? EXIT_OK : cli_fail(EXIT_ERROR, "%s", err.text);
}

/* After a connection failure, tell the user which settings came from the client directory, which
 * holds the user's saved endpoints and certificate. If that directory was not used, say why. Prints
 * at most once. */
static void explain_directory(struct ctl *ctl, const char *failure)
{
    const struct connect_directory *use = &ctl->choice.directory;
    bool endpoints = connect_origin(&ctl->choice, "endpoints") == CONNECT_DIRECTORY;
    struct err why = {0};
    if (ctl->directory_explained)
        return;
    ctl->directory_explained = true;
    if (endpoints || use->identity)
        ctl_explain(ctl, "the %s from the client directory %s",
                    !use->identity ? "endpoints come"
                    : endpoints    ? "endpoints and the certificate come"
                                   : "certificate comes",
                    use->profile.dir);
    else if (use->unused.rc != RC_OK)
        ctl_explain(ctl, "%s", use->unused.text);
    if (use->identity && renew_explain(&use->profile, failure, &why) != RC_OK)
        ctl_explain(ctl, "%s", why.text);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct flag *)a)->name, ((const struct flag *)b)->name);
}

static void print_settings(struct ctl *ctl)
{
    struct flag sorted[FLAGS_MAX];
    memcpy(sorted, ctl_program.flags, ctl_program.flags_n * sizeof(*sorted));
    qsort(sorted, ctl_program.flags_n, sizeof(*sorted), by_name);
    for (size_t i = 0; i < ctl_program.flags_n; i++) {
        const struct flag_value *v = flag_find(&ctl->choice.values, slice_str(sorted[i].name));
        if (!v || !connect_is_set(&ctl->choice, sorted[i].name))
            v = flag_find(ctl->flags, slice_str(sorted[i].name));
        struct buf line = {0};
        must(v);
        environment_name(&ctl_program, v->flag->name, &line);
        buf_append_u8(&line, '=');
        if (v->flag->type == FLAG_BOOL)
            buf_append_str(&line, v->boolean ? "true" : "false");
        else if (v->flag->type == FLAG_INT)
            buf_printf(&line, "%lld", (long long)v->number);
        else if (v->flag->type == FLAG_DURATION)
            go_duration(v->number, &line);
        else if (v->flag->type == FLAG_STRING && strcmp(v->flag->name, "password") != 0)
            buf_append_str(&line, (const char *)v->text.p);
        for (size_t j = 0; j < v->list_n; j++)
            buf_printf(&line, "%s%s%s", j ? "," : "[", v->list[j], j + 1 == v->list_n ? "]" : "");
        buf_append_u8(&line, '\n');
        cli_print(&line, stderr);
    }
}

void ctl_print_dnssec_status(const char *domain, bool validated)
{
    fprintf(stderr, "moat: the SRV records of %s are %svalidated by DNSSEC\n", domain,
            validated ? "" : "not ");
}

static int complete_settings(struct ctl *ctl)
{
    const char *domain = flag_string(ctl->flags, "discovery-srv");
    struct err err = {0};
    enum rc rc = connect_complete(&ctl->choice, &ctl->loop, &ctl->settings, &err);
    if (rc != RC_OK)
        return cli_fail(rc == RC_INVALID ? EXIT_BAD_ARGS : EXIT_ERROR, "%s", err.text);
    if (*domain && flag_bool(ctl->flags, "debug") && !connect_is_set(&ctl->choice, "seeds"))
        ctl_print_dnssec_status(domain, ctl->choice.dnssec);
    cli_print(&ctl->choice.warnings, stderr);
    return EXIT_OK;
}

static int resolve_format(struct ctl *ctl)
{
    static const char *const names[] = {
        [FORMAT_SIMPLE] = "simple",     [FORMAT_FIELDS] = "fields", [FORMAT_JSON] = "json",
        [FORMAT_PROTOBUF] = "protobuf", [FORMAT_TABLE] = "table",
    };
    ctl->hex = flag_bool(ctl->flags, "hex");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(flag_string(ctl->flags, "write-out"), names[i]) == 0) {
            ctl->format = (enum ctl_format)i;
            return EXIT_OK;
        }
    }
    return cli_fail(EXIT_BAD_FEATURE, "unsupported output format");
}

static int resolve_route(struct ctl *ctl)
{
    struct err err = {0};
    enum rc rc = bastion_open(ctl->loop.io, &ctl->settings.ssh, &err);
    bool rejected = rc == RC_INVALID || rc == RC_PERMISSION || rc == RC_FOREIGN;
    /* If the SSH host is down, a long-running command (ctl->patient) continues anyway. It retries
     * the SSH login for each new connection. */
    if (rc == RC_OK || (ctl->patient && !rejected))
        return EXIT_OK;
    int code = cli_fail(rc == RC_INVALID ? EXIT_BAD_ARGS : EXIT_BAD_CONNECTION, "%s", err.text);
    explain_directory(ctl, err.text);
    return code;
}

int ctl_setup(struct ctl *ctl)
{
    int code = choose_settings(ctl);
    if (code == EXIT_OK && flag_bool(ctl->flags, "debug"))
        print_settings(ctl);
    if (code == EXIT_OK)
        code = complete_settings(ctl);
    if (code == EXIT_OK)
        code = resolve_format(ctl);
    if (code == EXIT_OK)
        code = resolve_route(ctl);
    if (code == EXIT_OK && ctl->all_members &&
        connect_origin(&ctl->choice, "endpoints") == CONNECT_DIRECTORY)
        connect_renew(&ctl->choice, &ctl->loop, &ctl->settings);
    if (code == EXIT_OK)
        connect_route_outbound(ctl->loop.io, &ctl->settings,
                               ctl->choice.directory.applies ? &ctl->choice.directory.profile
                                                             : NULL);
    return code;
}

/* ---- Clients ---- */

/* If the connection to `url` was lost, ask the server's /health page for the reason and print it.
 * Returns true if a reason was printed. A server that is not ready closes gRPC connections and
 * reports the reason only over HTTP.
 *
 * This function is called from inside the command's event loop, so it makes the request on a second
 * loop. That loop cannot connect through SSH, so nothing is printed if SSH is in use. */
static bool warn_if_waiting(const struct ctl *ctl, struct slice url, const char *trouble)
{
    static const struct field fields[] = {{"reason", FIELD_TEXT, 0}, {NULL}};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf page = {0};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    struct blocking_loop loop;
    struct err unused = {0};
    const char *reason;
    fetch_endpoint_parse(url, &at);
    at.tls = at.tls || (at.bare && ctl->settings.secure);
    AUTO(mem_free_at) char *address = fetch_endpoint_authority(&at);
    if (!strstr(trouble, arena_printf(&arena, "%s: connection lost", address)) ||
        ctl->settings.ssh.url.url || blocking_loop_init(&loop, &unused) != RC_OK)
        return false;
    const struct fetch_get_options get = {"/health",
                                          .tls = at.tls ? ctl_page_tls(ctl, &unused) : NULL};
    bool waits =
        fetch_get(&loop, &at, &get, blocking_deadline(REASON_MS), &page, &unused) == RC_OK &&
        fields_read(fields, buf_slice(&page), &arena, &reason) == RC_OK && *reason &&
        text_check(slice_str(reason), &unused) == RC_OK;
    blocking_loop_fini(&loop);
    tls_destroy(get.tls);
    if (waits)
        fprintf(stderr, "warning: %s is not ready: %s\n", address, reason);
    return waits;
}

static void on_trouble(void *arg, const char *sentence)
{
    const struct ctl *ctl = arg;
    bool warned = false;
    progress_clear();
    for (size_t i = 0; i < ctl->settings.endpoints_n && !warned; i++)
        warned = warn_if_waiting(ctl, ctl->settings.endpoints[i], sentence);
    if (!warned)
        fprintf(stderr, "warning: %s\n", sentence);
    explain_directory(arg, sentence);
    fprintf(stderr, "warning: trying again\n");
}

static size_t list_endpoints(void *arg, struct arena *arena, const struct slice **out)
{
    const struct profile *old = &((const struct ctl *)arg)->choice.directory.profile;
    AUTO(profile_fini) struct profile now = {0};
    if (profile_read(&now, old->dir, NULL) != RC_OK ||
        strcmp(now.settings.cluster, old->settings.cluster) != 0)
        return 0;
    const struct url_list urls = local_ports_dial_order(&now, arena);
    *out = urls.v;
    return urls.n;
}

int ctl_split_user(struct ctl *ctl, const char *prompt, struct connect_settings *who)
{
    return connect_split_user(who) ? EXIT_OK : ctl_ask_password(ctl, prompt, &who->password);
}

struct client *ctl_client_as(struct ctl *ctl, const struct connect_settings *who, int *code)
{
    struct client_options opt = {0};
    struct err err = {0};
    *code = EXIT_OK;
    if (who->endpoints_n == 0)
        *code = cli_fail(EXIT_BAD_CONNECTION, "etcdclient: no available endpoints");
    else if (connect_client_options(who, &opt, &err) != RC_OK)
        *code = cli_fail(EXIT_BAD_ARGS, "%s", err.text);
    if (*code != EXIT_OK) {
        explain_directory(ctl, "");
        return NULL;
    }
    opt.dial_timeout_ms = flag_duration_ms(ctl->flags, "dial-timeout");
    opt.send_max = (size_t)flag_int(ctl->flags, "max-request-bytes");
    opt.recv_max = (size_t)flag_int(ctl->flags, "max-recv-bytes");
    opt.trouble = on_trouble;
    opt.arg = ctl;
    if (connect_has_dial_order(who))
        opt.list_endpoints = list_endpoints;
    struct client *client = client_new(&ctl->loop, &opt);
    if (client_login(client, &ctl->calls.status) == RC_OK)
        return client;
    client_free(client);
    *code = ctl_call_failed(ctl, EXIT_BAD_CONNECTION, NULL);
    return NULL;
}

struct tls *ctl_page_tls(const struct ctl *ctl, struct err *err)
{
    struct tls_options files = ctl->settings.tls;
    files.protocols = "http/1.1";
    return client_tls_new(&files, err);
}

struct client *ctl_client(struct ctl *ctl, const struct slice *endpoints, size_t n, int *code)
{
    struct connect_settings who = ctl->settings;
    who.endpoints = endpoints;
    who.endpoints_n = n;
    *code = ctl_split_user(ctl, "Password: ", &who);
    return *code == EXIT_OK ? ctl_client_as(ctl, &who, code) : NULL;
}

int ctl_connect(struct ctl *ctl)
{
    int code = ctl_setup(ctl);
    if (code != EXIT_OK)
        return code;
    ctl->calls.client = ctl_client(ctl, ctl->settings.endpoints, ctl->settings.endpoints_n, &code);
    return code;
}

enum rc ctl_number_arg(const char *text, enum value_unit unit, int64_t *out, struct err *err)
{
    struct err why = {0};
    enum rc rc = go_int_parse(text, 10, out, &why);
    if (rc == RC_OK || value_int(slice_str(text), unit, out, NULL) == RC_OK)
        return RC_OK;
    return err_set(err, rc, "%s", why.text);
}

/* ---- Calls ---- */

uint64_t ctl_deadline(const struct ctl *ctl)
{
    return blocking_deadline(flag_duration_ms(ctl->flags, "command-timeout"));
}

enum rc ctl_try(struct ctl *ctl, enum wire_method_id m, const void *request, void *response)
{
    return ctl_try_until(ctl, ctl_deadline(ctl), m, request, response);
}

enum rc ctl_try_until(struct ctl *ctl, uint64_t deadline_ns, enum wire_method_id m,
                      const void *request, void *response)
{
    const struct client_request r = {m, request, deadline_ns};
    return calls_run_until(&ctl->calls, &r, &ctl->arena, response);
}

int ctl_call_failed(struct ctl *ctl, int code, const char *around)
{
    struct buf text = {0};
    client_status_print(&ctl->calls.status, &text);
    const char *at = around ? strstr(around, "%s") : NULL;
    if (at)
        cli_fail(code, "%.*s%.*s%s", (int)(at - around), around, (int)text.n, (const char *)text.p,
                 at + 2);
    else
        cli_fail(code, "%.*s", (int)text.n, (const char *)text.p);
    buf_fini(&text);
    if (ctl->calls.status.explain.n > 0) /* a moat server may add an explanation to etcd's error */
        ctl_explain(ctl, "%.*s", (int)ctl->calls.status.explain.n,
                    (const char *)ctl->calls.status.explain.p);
    return code;
}

int ctl_call(struct ctl *ctl, enum wire_method_id m, const void *request, void *response)
{
    if (ctl_try(ctl, m, request, response) == RC_OK)
        return EXIT_OK;
    return ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

int ctl_call_no_deadline(struct ctl *ctl, enum wire_method_id m, const void *request,
                         void *response)
{
    if (ctl_try_until(ctl, BLOCKING_FOREVER, m, request, response) == RC_OK)
        return EXIT_OK;
    return ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

/* ---- Entry point ---- */

int ctl_main(int argc, char **argv, const struct ctl_caller *caller)
{
    struct cli cli = {.program = &ctl_program, .name = caller->name};
    struct ctl ctl = {.caller = caller, .cli = &cli, .flags = &cli.flags, .loop.stop_fd = -1};
    struct err err = {0};
    int code;
    if (cli_open(&cli, argc, argv, &code)) {
        /* The cast is safe, because struct ctl_command begins with a struct command. */
        ctl.command = (const void *)cli.command;
        ctl.args = cli.args;
        code = blocking_loop_init(&ctl.loop, &err) == RC_OK ? ctl.command->run(&ctl)
                                                            : cli_fail(EXIT_ERROR, "%s", err.text);
    }
    code = cli_close(&cli, code);
    client_free(ctl.calls.client);
    if (code == EXIT_OK && ctl.choice.directory.identity)
        renew_if_due(&ctl.choice.directory.profile, &ctl.loop);
    connect_choice_fini(&ctl.choice);
    if (ctl.loop.stop_fd >= 0)
        close(ctl.loop.stop_fd);
    blocking_loop_fini(&ctl.loop);
    calls_fini(&ctl.calls);
    arena_fini(&ctl.arena);
    return code;
}
