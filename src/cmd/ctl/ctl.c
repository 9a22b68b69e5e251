#include "cmd/ctl/ctl.h"

#include "cmd/ctl/inner.h"
#include "cmd/ctl/words.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/text/gotext.h"
#include "setup/profile/renew.h"
#include "ssh/client/bastion.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int ctl_fail(const struct ctl *ctl, int code, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped(ctl->error_prefix ? ctl->error_prefix : "Error: ", fmt, args);
    va_end(args);
    return code;
}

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

/* Settings */

int ctl_apply_environment(struct ctl *ctl)
{
    struct buf warnings = {0};
    struct err err = {0};
    enum rc rc = environment_apply(&ctl_program, ctl->flags, environ, &warnings, &err);
    cli_print(&warnings, stderr);
    return rc == RC_OK ? EXIT_OK : ctl_fail(ctl, EXIT_ERROR, "%s", err.text);
}

static int apply_directory(struct ctl *ctl)
{
    struct err err = {0};
    if (ctl->offline || cli_is_etcdctl(ctl->caller->name))
        return EXIT_OK;
    profile_use_fini(&ctl->directory);
    if (profile_apply_flags(&ctl->directory, ctl->flags, "ETCDCTL_ENDPOINTS", &err) != RC_OK)
        return cli_fail(EXIT_ERROR, "%s", err.text);
    return EXIT_OK;
}

/* After a failure to connect, say once whether the client directory was used. */
static void explain_directory(struct ctl *ctl, const char *failure)
{
    const struct profile_use *use = &ctl->directory;
    struct err why = {0};
    if (ctl->directory_explained)
        return;
    ctl->directory_explained = true;
    if (use->endpoints || use->identity)
        ctl_explain(ctl, "the %s from the client directory %s",
                    !use->identity   ? "endpoints come"
                    : use->endpoints ? "endpoints and the certificate come"
                                     : "certificate comes",
                    use->profile.dir);
    else if (use->unused.rc != RC_OK)
        ctl_explain(ctl, "%s", use->unused.text);
    if (use->identity && renew_explain(&use->profile, failure, &why) != RC_OK)
        ctl_explain(ctl, "%s", why.text);
}

static void print_settings(const struct ctl *ctl)
{
    for (size_t i = 0; i < ctl_program.flags_n; i++) {
        const struct flag_value *v = flag_find(ctl->flags, slice_str(ctl_program.flags[i].name));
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

/* An empty file name is probably a variable that was not set. */
static int reject_missing(struct ctl *ctl)
{
    static const char *const files[] = {"cert", "key", "cacert"};
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (!*flag_string(ctl->flags, files[i]) && flag_changed(ctl->flags, files[i]))
            return ctl_fail(ctl, EXIT_BAD_ARGS, "empty string is passed to --%s option", files[i]);
    }
    return EXIT_OK;
}

static void take_endpoints(struct ctl *ctl)
{
    const struct flag_value *v = flag_strings(ctl->flags, "endpoints");
    ctl->endpoints.v = arena_alloc(&ctl->arena, v->list_n * sizeof(struct slice));
    ctl->endpoints.n = v->list_n;
    for (size_t i = 0; i < v->list_n; i++)
        ctl->endpoints.v[i] = text_trim(slice_str(v->list[i]));
}

static int take_seeds(struct ctl *ctl, const struct flag_value *seeds)
{
    struct err err = {0};
    if (flag_changed(ctl->flags, "endpoints"))
        return ctl_fail(
            ctl, EXIT_BAD_ARGS,
            "--seeds and --endpoints cannot be used together: both specify the servers");
    ctl->endpoints.v = arena_alloc(&ctl->arena, seeds->list_n * sizeof(struct slice));
    for (size_t i = 0; i < seeds->list_n; i++) {
        const char *url;
        if (tunnel_seed_url(seeds->list[i], &ctl->arena, &url, &err) != RC_OK)
            return ctl_fail(ctl, EXIT_BAD_ARGS, "%s", err.text);
        ctl->endpoints.v[ctl->endpoints.n++] = slice_str(url);
    }
    return EXIT_OK;
}

void ctl_drop_insecure(struct client_endpoints *all)
{
    size_t kept = 0;
    for (size_t i = 0; i < all->n; i++) {
        if (slice_has_prefix(all->v[i], SLICE_LIT("https://")))
            all->v[kept++] = all->v[i];
        else
            fprintf(stderr, "ignoring discovered insecure endpoint \"%.*s\"\n", (int)all->v[i].n,
                    (const char *)all->v[i].p);
    }
    all->n = kept;
}

void ctl_print_dnssec_status(const char *domain, const struct client_endpoints *all)
{
    fprintf(stderr, "moat: the SRV records of %s are %svalidated by DNSSEC\n", domain,
            all->validated ? "" : "not ");
}

static int resolve_endpoints(struct ctl *ctl)
{
    const struct client_domain domain = {flag_string(ctl->flags, "discovery-srv"),
                                         flag_string(ctl->flags, "discovery-srv-name")};
    struct err err = {0};
    const struct flag_value *seeds = flag_strings(ctl->flags, "seeds");
    if (seeds->list_n > 0 && (seeds->changed || !flag_changed(ctl->flags, "endpoints")))
        return take_seeds(ctl, seeds);
    if (*domain.name) {
        if (client_discover(&ctl->loop, &domain, &ctl->arena, &ctl->endpoints, &err) != RC_OK)
            return ctl_fail(ctl, EXIT_ERROR, "%s", err.text);
        if (flag_bool(ctl->flags, "debug"))
            ctl_print_dnssec_status(domain.name, &ctl->endpoints);
        if (!flag_bool(ctl->flags, "insecure-discovery"))
            ctl_drop_insecure(&ctl->endpoints);
    }
    if (ctl->endpoints.n == 0)
        take_endpoints(ctl);
    return EXIT_OK;
}

int ctl_resolve_endpoints(struct ctl *ctl)
{
    int code = resolve_endpoints(ctl);
    return code == EXIT_OK ? reject_missing(ctl) : code;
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
    const struct bastion_options opt = bastion_options_of(ctl->flags);
    struct err err = {0};
    enum rc rc = bastion_open(ctl->loop.io, &opt, &err);
    bool rejected = rc == RC_INVALID || rc == RC_PERMISSION || rc == RC_FOREIGN;
    if (rc == RC_OK || (ctl->patient && !rejected)) /* each new connection tries to log in */
        return EXIT_OK;
    int code = cli_fail(rc == RC_INVALID ? EXIT_BAD_ARGS : EXIT_BAD_CONNECTION, "%s", err.text);
    explain_directory(ctl, err.text);
    return code;
}

int ctl_setup(struct ctl *ctl)
{
    int code = ctl_apply_environment(ctl);
    if (code == EXIT_OK)
        code = apply_directory(ctl);
    if (code == EXIT_OK && flag_bool(ctl->flags, "debug"))
        print_settings(ctl);
    if (code == EXIT_OK)
        code = ctl_resolve_endpoints(ctl);
    if (code == EXIT_OK)
        code = resolve_format(ctl);
    return code == EXIT_OK ? resolve_route(ctl) : code;
}

/* Clients */

const struct slice *ctl_endpoints(struct ctl *ctl, size_t *n)
{
    *n = ctl->endpoints.n;
    return ctl->endpoints.v;
}

static void on_trouble(void *arg, const char *sentence)
{
    fprintf(stderr, "warning: %s\n", sentence);
    explain_directory(arg, sentence);
    fprintf(stderr, "warning: trying again\n");
}

static uint64_t ms(const struct ctl *ctl, const char *name)
{
    int64_t ns = flag_duration(ctl->flags, name);
    return ns > 0 ? (uint64_t)ns / 1000000 : 0;
}

int ctl_split_user(struct ctl *ctl, const char *prompt, struct credentials *who)
{
    const uint8_t *colon = who->user.n ? memchr(who->user.p, ':', who->user.n) : NULL;
    if (who->user.n == 0 || who->token.n > 0 || who->password.n > 0)
        return EXIT_OK;
    if (!colon)
        return ctl_ask_password(ctl, prompt, &who->password);
    size_t n = (size_t)(colon - who->user.p);
    who->password = slice_skip(who->user, n + 1);
    who->user.n = n;
    return EXIT_OK;
}

/* As etcdctl: files, or --insecure-transport=false, mean TLS for endpoints without a scheme. */
static int resolve_tls(const struct credentials *who, struct client_options *opt)
{
    const struct tls_options *tls = &who->tls;
    struct err err = {0};
    opt->secure = who->secure || *tls->cacert || *tls->cert || *tls->key;
    if (!client_needs_tls(opt))
        return EXIT_OK;
    opt->tls = client_tls_new(tls, &err);
    return opt->tls ? EXIT_OK : cli_fail(EXIT_BAD_ARGS, "%s", err.text);
}

struct client *ctl_client_as(struct ctl *ctl, const struct slice *endpoints, size_t n,
                             const struct credentials *who, int *code)
{
    struct client_options opt = {
        .endpoints = endpoints,
        .endpoints_n = n,
        .user = who->user,
        .password = who->password,
        .token = who->token,
        .dial_timeout_ms = ms(ctl, "dial-timeout"),
        .keepalive_ms = ms(ctl, "keepalive-time"),
        .keepalive_timeout_ms = ms(ctl, "keepalive-timeout"),
        .send_max = (size_t)flag_int(ctl->flags, "max-request-bytes"),
        .recv_max = (size_t)flag_int(ctl->flags, "max-recv-bytes"),
        .trouble = on_trouble,
        .arg = ctl,
    };
    *code = n == 0 ? cli_fail(EXIT_BAD_CONNECTION, "etcdclient: no available endpoints")
                   : resolve_tls(who, &opt);
    if (*code != EXIT_OK) {
        explain_directory(ctl, "");
        return NULL;
    }
    struct client *client = client_new(&ctl->loop, &opt);
    if (client_login(client, &ctl->status) == RC_OK)
        return client;
    client_free(client);
    *code = ctl_call_failed(ctl, EXIT_BAD_CONNECTION, NULL);
    return NULL;
}

/* As etcdctl: --insecure-discovery=false, too, means TLS for endpoints without a scheme. */
static bool is_secure(const struct ctl *ctl)
{
    return !flag_bool(ctl->flags, "insecure-transport") ||
           (*flag_string(ctl->flags, "discovery-srv") &&
            !flag_bool(ctl->flags, "insecure-discovery"));
}

/* As in etcdctl, --insecure-discovery=false requires the domain in any case. */
static const char *required_domain(const struct ctl *ctl)
{
    return client_required_domain(flag_string(ctl->flags, "discovery-srv"),
                                  flag_string(ctl->flags, "cacert"),
                                  flag_bool(ctl->flags, "discovery-srv-require-domain") ||
                                      !flag_bool(ctl->flags, "insecure-discovery"));
}

struct credentials ctl_credentials(const struct ctl *ctl)
{
    return (struct credentials){
        .user = slice_str(flag_string(ctl->flags, "user")),
        .password = slice_str(flag_string(ctl->flags, "password")),
        .token = slice_str(flag_string(ctl->flags, "auth-jwt-token")),
        .tls = {.cacert = flag_string(ctl->flags, "cacert"),
                .cert = flag_string(ctl->flags, "cert"),
                .key = flag_string(ctl->flags, "key"),
                .skip_verify = flag_bool(ctl->flags, "insecure-skip-tls-verify"),
                .domain = required_domain(ctl)},
        .secure = is_secure(ctl),
    };
}

struct tls *ctl_page_tls(const struct ctl *ctl, struct err *err)
{
    struct credentials who = ctl_credentials(ctl);
    who.tls.protocols = "http/1.1";
    return client_tls_new(&who.tls, err);
}

struct client *ctl_client(struct ctl *ctl, const struct slice *endpoints, size_t n, int *code)
{
    struct credentials who = ctl_credentials(ctl);
    *code = ctl_split_user(ctl, "Password: ", &who);
    return *code == EXIT_OK ? ctl_client_as(ctl, endpoints, n, &who, code) : NULL;
}

int ctl_connect(struct ctl *ctl)
{
    int code = ctl_setup(ctl);
    if (code != EXIT_OK)
        return code;
    size_t n;
    const struct slice *endpoints = ctl_endpoints(ctl, &n);
    ctl->client = ctl_client(ctl, endpoints, n, &code);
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

/* Calls */

uint64_t ctl_deadline(const struct ctl *ctl)
{
    return blocking_deadline(ms(ctl, "command-timeout"));
}

enum rc ctl_try(struct ctl *ctl, enum wire_method_id m, const void *request, void *response)
{
    return client_unary(ctl->client, &(struct client_request){m, request, ctl_deadline(ctl)},
                        &ctl->arena, response, &ctl->status);
}

int ctl_call_failed(struct ctl *ctl, int code, const char *around)
{
    struct buf text = {0};
    client_status_print(&ctl->status, &text);
    const char *at = around ? strstr(around, "%s") : NULL;
    if (at)
        cli_fail(code, "%.*s%.*s%s", (int)(at - around), around, (int)text.n, (const char *)text.p,
                 at + 2);
    else
        cli_fail(code, "%.*s", (int)text.n, (const char *)text.p);
    buf_fini(&text);
    if (ctl->status.explain.n > 0) /* what a moat server says beside etcd's text */
        ctl_explain(ctl, "%.*s", (int)ctl->status.explain.n, (const char *)ctl->status.explain.p);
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
    if (client_unary(ctl->client, &(struct client_request){m, request, BLOCKING_FOREVER},
                     &ctl->arena, response, &ctl->status) == RC_OK)
        return EXIT_OK;
    return ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

/* The program */

int ctl_main(int argc, char **argv, const struct ctl_caller *caller)
{
    struct cli cli = {.program = &ctl_program, .name = caller->name};
    struct ctl ctl = {.caller = caller, .cli = &cli, .flags = &cli.flags, .loop.stop_fd = -1};
    struct err err = {0};
    int code;
    if (cli_open(&cli, argc, argv, &code)) {
        ctl.command = (const void *)cli.command; /* begins the row */
        ctl.args = cli.args;
        code = blocking_loop_init(&ctl.loop, &err) == RC_OK ? ctl.command->run(&ctl)
                                                            : cli_fail(EXIT_ERROR, "%s", err.text);
    }
    code = cli_close(&cli, code);
    client_free(ctl.client);
    if (code == EXIT_OK && ctl.directory.identity)
        renew_if_due(&ctl.directory.profile, &ctl.loop);
    profile_use_fini(&ctl.directory);
    if (ctl.loop.stop_fd >= 0)
        close(ctl.loop.stop_fd);
    blocking_loop_fini(&ctl.loop);
    client_status_fini(&ctl.status);
    arena_fini(&ctl.arena);
    return code;
}
