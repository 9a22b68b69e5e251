#include "cmd/ctl2/ctl2.h"

#include "cmd/ctl/ctl.h"
#include "cmd/ctl2/inner.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/cli.h"
#include "core/cli/environment.h"
#include "core/cli/help.h"
#include "core/cli/prompt.h"
#include "core/text/gotext.h"
#include "etcd/client/client.h"
#include "etcd/client/discover.h"
#include "etcd/client/outbound_route.h"
#include "setup/import/backup.h"
#include "ssh/client/bastion.h"

#include <stdio.h>
#include <unistd.h>

/* ---- Settings ---- */

/* Apply the ETCDCTL_ environment variables. There are two differences from the v3 etcdctl: a
 * command-line option overrides its variable, and the options in `without` have no variable. */
static void apply_environment(struct ctl2 *c)
{
    static const char *const without[] = {"debug",   "no-sync",       "output",
                                          "timeout", "total-timeout", "version"};
    for (size_t i = 0; i < ctl2_program.flags_n; i++) {
        struct flag_value *v = &c->flags->v[i];
        AUTO(buf_fini) struct buf name = {0};
        bool given = v->changed && (v->flag->type != FLAG_STRING || v->text.p[0]);
        for (size_t k = 0; k < ARRAY_LEN(without); k++)
            given |= strcmp(v->flag->name, without[k]) == 0;
        environment_name(&ctl2_program, v->flag->name, &name);
        buf_append_u8(&name, 0);
        const char *value = environment_get((const char *)name.p);
        if (!given && value && *value && flag_value_set(v, value, NULL) != RC_OK)
            /* etcdctl treats any non-empty value of a boolean variable as true. */
            v->boolean = true;
    }
}

/* Return the value of --endpoints or of one of its aliases, or NULL if none is given. */
static const char *endpoints_text(const struct ctl2 *c)
{
    static const char *const names[] = {"endpoints", "endpoint", "peers"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (*flag_string(c->flags, names[i]))
            return flag_string(c->flags, names[i]);
    return NULL;
}

static struct tls_options tls_files(const struct ctl2 *c)
{
    return (struct tls_options){.cacert = flag_string(c->flags, "ca-file"),
                                .cert = flag_string(c->flags, "cert-file"),
                                .key = flag_string(c->flags, "key-file")};
}

static bool has_tls_files(const struct ctl2 *c)
{
    struct tls_options files = tls_files(c);
    return *files.cacert || *files.cert || *files.key;
}

/* Add an endpoint to `all`. As in the v3 commands, an endpoint without a scheme uses TLS if any TLS
 * file is given. */
static int add_endpoint(struct ctl2 *c, struct slice text, struct client_endpoints *all)
{
    static const char *const schemes[] = {"http://", "https://", "unix://", "unixs://"};
    AUTO(buf_fini) struct buf url = {0};
    const uint8_t *colon = memmem(text.p, text.n, "://", 3);
    bool known = !colon;
    for (size_t i = 0; i < ARRAY_LEN(schemes); i++)
        known |= slice_has_prefix(text, slice_str(schemes[i]));
    if (!known)
        return ctl2_print_error(EXIT2_ERROR, "unsupported protocol scheme \"%.*s\"",
                                (int)(colon - text.p), (const char *)text.p);
    if (!colon)
        buf_append_str(&url, schemes[has_tls_files(c)]);
    buf_append_slice(&url, text);
    all->v[all->n++] = arena_copy(&c->arena, buf_slice(&url));
    return EXIT2_OK;
}

static int find_endpoints(struct ctl2 *c, struct client_endpoints *all)
{
    const struct client_domain domain = {flag_string(c->flags, "discovery-srv"),
                                         flag_string(c->flags, "discovery-srv-name")};
    const char *list = endpoints_text(c) ? endpoints_text(c) : CTL2_ENDPOINTS;
    struct err err = {0};
    int code = EXIT2_OK;
    if (*domain.name && client_discover(&c->loop, &domain, &c->arena, all, &err) != RC_OK)
        return ctl2_print_error(EXIT2_ERROR, "%s", err.text);
    if (*domain.name && flag_bool(c->flags, "debug") && !ctl2_is_etcdctl(c))
        ctl_print_dnssec_status(domain.name, all->validated);
    if (*domain.name && !flag_bool(c->flags, "insecure-discovery")) {
        struct buf warnings = {0};
        client_drop_insecure(all, &warnings);
        cli_print(&warnings, stderr);
        /* Require the servers' certificates to be valid for the discovery domain. An attacker who
         * forges the SRV records has no such certificate. */
        c->options.server_name = domain.name;
    }
    if (all->n > 0)
        return EXIT2_OK;
    all->v = arena_alloc(&c->arena, strlen(list) * sizeof(*all->v));
    while (*list && code == EXIT2_OK) {
        size_t n = strcspn(list, ",");
        struct slice text = text_trim(slice_of(list, n));
        code = text.n > 0 ? add_endpoint(c, text, all) : EXIT2_OK;
        list += n + (list[n] == ',');
    }
    return code;
}

int ctl2_ask_password(struct ctl2 *c, const char *prompt, struct slice *out)
{
    struct buf line = {0};
    struct err err = {0};
    enum rc rc;
    buf_reserve(&line, CTL2_PASSWORD_MAX + 2);
    if (isatty(STDIN_FILENO)) {
        rc = prompt_secret(prompt, (char *)line.p, CTL2_PASSWORD_MAX + 2, &line.n);
    } else {
        printf("%s\n", prompt);
        rc = input_line(&c->input, true, CTL2_PASSWORD_MAX + 2, &line, &err);
    }
    while (line.n > 0 && (line.p[line.n - 1] == '\n' || line.p[line.n - 1] == '\r'))
        line.n--;
    *out = arena_copy(&c->arena, buf_slice(&line));
    secret_buf_fini(&line);
    if (rc == RC_LIMIT || out->n > CTL2_PASSWORD_MAX)
        return ctl2_print_error(EXIT2_ERROR, "Error reading password: it is longer than %u bytes",
                                CTL2_PASSWORD_MAX);
    if (rc != RC_OK || out->n == 0)
        return ctl2_print_error(EXIT2_ERROR, "Error reading password: %s",
                                err.text[0] ? err.text : "no password was entered");
    return EXIT2_OK;
}

static int resolve_user(struct ctl2 *c)
{
    const char *text = flag_string(c->flags, "username");
    size_t n = strcspn(text, ":");
    c->options.user = slice_of(text, n);
    c->options.password = slice_str(text + n + (text[n] == ':'));
    return n == 0 || text[n] ? EXIT2_OK : ctl2_ask_password(c, "Password: ", &c->options.password);
}

static int resolve_route(struct ctl2 *c)
{
    const struct bastion_options opt = bastion_options_of(c->flags);
    struct err err = {0};
    enum rc rc = bastion_open(c->loop.io, &opt, &err);
    if (rc == RC_OK)
        return EXIT2_OK;
    return ctl2_print_error(rc == RC_INVALID ? EXIT2_ERROR : EXIT2_BAD_CONNECTION, "Error:  %s",
                            err.text);
}

static uint64_t ms(const struct ctl2 *c, const char *name)
{
    int64_t ns = flag_duration(c->flags, name);
    return ns > 0 ? ((uint64_t)ns + NS_PER_MS - 1) / NS_PER_MS : 0;
}

/* ---- The client ---- */

static void print_curl(void *arg, const struct client_v2_request *request, const char *url)
{
    AUTO(secret_buf_fini) struct buf line = {0};
    (void)arg;
    buf_printf(&line, "cURL Command: curl -X %s %s", request->method, url);
    if (request->content_type) {
        buf_append_str(&line, " -d ");
        go_quote(request->body, &line);
    }
    ctl2_print_error(0, "%.*s", (int)line.n, (const char *)line.p);
}

static void print_endpoints(const struct ctl2 *c, const char *before, const char *between,
                            const char *after)
{
    AUTO(buf_fini) struct buf list = {0};
    const char *url;
    for (size_t i = 0; (url = client_v2_endpoint(c->client, i)); i++)
        buf_printf(&list, "%s%s", i ? between : "", url);
    buf_append_u8(&list, 0);
    ctl2_print_error(0, "%s%s%s", before, (const char *)list.p, after);
}

void ctl2_show_endpoints(const struct ctl2 *c)
{
    if (flag_bool(c->flags, "debug"))
        print_endpoints(c, "Cluster-Endpoints: ", ", ", "");
}

/* The TLS context is created only when needed, because loading the system's CAs takes longer than
 * the rest of the command. */
int ctl2_prepare_tls(struct ctl2 *c, const char *url)
{
    struct tls_options files = tls_files(c);
    struct err err = {0};
    bool secure = strncmp(url, "https:", 6) == 0 || strncmp(url, "unixs:", 6) == 0;
    if (c->options.tls || (!secure && !has_tls_files(c)))
        return EXIT2_OK;
    files.protocols = "http/1.1";
    files.domain = client_required_domain(flag_string(c->flags, "discovery-srv"), files.cacert,
                                          flag_bool(c->flags, "discovery-srv-require-domain"));
    c->options.tls = client_tls_new(&files, &err);
    if (!c->options.tls && c->line.command->run == ctl2_cluster_health)
        return ctl2_print_error(EXIT2_SERVER_ERROR, "Error:  %s", err.text);
    if (!c->options.tls)
        return ctl2_print_error(EXIT2_ERROR, "%s", err.text);
    client_v2_set_tls(c->client, c->options.tls);
    return EXIT2_OK;
}

static int prepare_endpoints(struct ctl2 *c)
{
    const char *url;
    int code = EXIT2_OK;
    for (size_t i = 0; code == EXIT2_OK && (url = client_v2_endpoint(c->client, i)); i++)
        code = ctl2_prepare_tls(c, url);
    return code;
}

struct client_v2_members_call ctl2_asking(struct ctl2 *c)
{
    return (struct client_v2_members_call){c->client, blocking_deadline(ms(c, "total-timeout")),
                                           &c->arena, &c->failure};
}

/* Replace the endpoints with the members' client URLs. If a server answers but does not return the
 * member list, continue with the given endpoints. */
static int sync_endpoints(struct ctl2 *c)
{
    const struct client_v2_members_call asking = ctl2_asking(c);
    bool debug = flag_bool(c->flags, "debug");
    if (debug)
        print_endpoints(c, "start to sync cluster using endpoints(", ",", ")");
    enum rc rc = client_v2_members_sync(&asking);
    if (rc == RC_NOT_FOUND) {
        print_endpoints(c,
                        "etcd cluster has no published client endpoints.\nTry '--no-sync' if you "
                        "want to access non-published client endpoints(",
                        ",", ").");
        return ctl2_error(c, EXIT2_SERVER_ERROR);
    }
    if (rc != RC_OK && c->failure.unreachable)
        return ctl2_error(c, EXIT2_BAD_CONNECTION);
    if (debug)
        print_endpoints(c, "got endpoints(", ",", ") after sync");
    return prepare_endpoints(c);
}

int ctl2_connect(struct ctl2 *c, bool sync)
{
    struct client_endpoints all = {0};
    int code = find_endpoints(c, &all);
    if (code == EXIT2_OK)
        code = resolve_user(c);
    if (code != EXIT2_OK)
        return code;
    c->options.head_timeout_ms = ms(c, "timeout");
    c->options.trace = flag_bool(c->flags, "debug") ? print_curl : NULL;
    c->client = client_v2_new(&c->loop, &c->options);
    client_v2_set_endpoints(c->client, all.v, all.n);
    outbound_route_open(c->loop.io, &(struct outbound_route_options){all.v, all.n, tls_files(c)});
    code = prepare_endpoints(c);
    if (code == EXIT2_OK)
        code = resolve_route(c);
    if (code == EXIT2_OK && sync && !flag_bool(c->flags, "no-sync"))
        code = sync_endpoints(c);
    if (code == EXIT2_OK)
        ctl2_show_endpoints(c);
    return code;
}

/* ---- Entry point ---- */

int ctl2_backup(struct ctl2 *c)
{
    const char *user = flag_string(c->flags, "username");
    const struct backup_make_options what = {.data_dir = flag_string(c->flags, "data-dir"),
                                             .wal_dir = flag_string(c->flags, "wal-dir"),
                                             .backup_dir = flag_string(c->flags, "backup-dir"),
                                             .backup_wal_dir =
                                                 flag_string(c->flags, "backup-wal-dir"),
                                             .endpoints = endpoints_text(c),
                                             .user = *user ? user : NULL,
                                             .tls = tls_files(c)};
    struct err err = {0};
    if (!*what.data_dir || !*what.backup_dir)
        return ctl2_print_error(EXIT2_ERROR, "Error:  backup needs --data-dir and --backup-dir");
    enum rc rc = backup_make(&what, &err);
    if (rc == RC_OK)
        return EXIT2_OK;
    return ctl2_print_error(EXIT2_ERROR, "Error:  %s", err.text[0] ? err.text : rc_text(rc));
}

static int refuse_unknown(const struct ctl2 *c, const struct command *parent)
{
    AUTO(buf_fini) struct buf nearest = {0};
    if (!ctl2_is_etcdctl(c))
        help_nearest(&ctl2_program, parent, c->line.unknown, &nearest);
    buf_append_u8(&nearest, 0);
    return ctl2_print_error(EXIT2_NO_TOPIC, "No help topic for '%s'%s", c->line.unknown,
                            (const char *)nearest.p);
}

static int run(struct ctl2 *c)
{
    const struct ctl2_command *command = c->line.command;
    const struct command *about = command ? &command->is : NULL;
    bool whole = command && command->run;
    struct err err = {0};
    if (c->line.wrong.rc != RC_OK) {
        printf("Incorrect Usage%c %s\n\n", whole ? ':' : '.', c->line.wrong.text);
        ctl2_help(c->name, about);
        return ctl2_print_error(EXIT2_ERROR, "%s", c->line.wrong.text);
    }
    if (flag_bool(c->flags, "version") && !command) {
        printf("etcdctl version: " CTL2_VERSION "\nAPI version: 2\n");
        return EXIT2_OK;
    }
    if (c->line.unknown)
        return refuse_unknown(c, about);
    if (!whole || flag_bool(c->flags, "help")) {
        ctl2_help(c->name, about);
        return EXIT2_OK;
    }
    if (blocking_loop_init(&c->loop, &err) != RC_OK)
        return ctl2_print_error(EXIT2_ERROR, "Error:  %s", err.text);
    apply_environment(c);
    return command->run(c);
}

int ctl2_main(int argc, char **argv, const char *name)
{
    struct ctl2 c = {.name = name, .loop.stop_fd = -1};
    ctl2_line_read(argc, argv, &c.line);
    c.flags = &c.line.flags;
    c.args = c.line.args.v;
    c.args_n = c.line.args.n;
    int code = run(&c);
    client_v2_free(c.client);
    blocking_loop_fini(&c.loop);
    tls_destroy(c.options.tls);
    client_v2_failure_fini(&c.failure);
    arena_wipe(&c.arena); /* the arena may contain passwords */
    arena_fini(&c.arena);
    ctl2_line_fini(&c.line);
    return cli_close(&(struct cli){0}, code);
}
