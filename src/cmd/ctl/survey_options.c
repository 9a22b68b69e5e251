#include "cmd/ctl/survey_options.h"

#include "cmd/ctl/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/cli/environment.h"
#include "ssh/client/bastion.h"

#include <stdlib.h>
#include <unistd.h>

static bool has_variable(const char *name)
{
    const char *value = environment_get(name);
    return value && *value;
}

int ctl_survey_options(struct ctl *ctl, struct survey_options *out)
{
    struct credentials who = ctl_credentials(ctl);
    /* Without a terminal, the prompt would go to standard output and spoil the report. */
    int code = ctl_split_user(ctl, isatty(STDIN_FILENO) ? "Password: " : NULL, &who);
    *out = (struct survey_options){.endpoints = ctl->endpoints.v,
                                   .endpoints_n = ctl->endpoints.n,
                                   .tls = who.tls,
                                   .secure = who.secure || *who.tls.cacert || *who.tls.cert ||
                                             *who.tls.key,
                                   .user = who.user,
                                   .password = who.password,
                                   .token = who.token};
    if (flag_changed(ctl->flags, "command-timeout") || has_variable("ETCDCTL_COMMAND_TIMEOUT")) {
        int64_t ns = flag_duration(ctl->flags, "command-timeout");
        out->timeout_ms = ns > 0 ? (uint64_t)ns / NS_PER_MS : 0;
    }
    return code;
}

/* Passwords and tokens are left out, because reports get shared. `moat ctl` then prompts. */
static void append_flags(const struct ctl *ctl, struct buf *out)
{
    static const char *const texts[] = {"cacert",  "cert",   "key",         "user",
                                        "ssh-url", "ssh-id", "ssh-hostkey", "ssh-command"};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (!flag_changed(ctl->flags, texts[i]))
            continue;
        AUTO(mem_free_at) char *value = mem_strdup(flag_string(ctl->flags, texts[i]));
        if (strcmp(texts[i], "user") == 0)
            value[strcspn(value, ":")] = '\0';
        buf_printf(out, " --%s ", texts[i]);
        rule_append_shell_word(out, value);
    }
    if (flag_changed(ctl->flags, "insecure-skip-tls-verify") &&
        flag_bool(ctl->flags, "insecure-skip-tls-verify"))
        buf_append_str(out, " --insecure-skip-tls-verify");
    if (flag_changed(ctl->flags, "insecure-transport") &&
        !flag_bool(ctl->flags, "insecure-transport"))
        buf_append_str(out, " --insecure-transport=false");
}

static bool names_endpoints_by_flag(const struct ctl *ctl)
{
    return flag_changed(ctl->flags, "endpoints") || flag_changed(ctl->flags, "seeds") ||
           flag_changed(ctl->flags, "discovery-srv");
}

void ctl_cluster_context(struct ctl *ctl, struct cluster_context *out)
{
    AUTO(buf_fini) struct buf flags = {0};
    append_flags(ctl, &flags);
    *out = (struct cluster_context){.ctl_flags = arena_string(&ctl->arena, buf_slice(&flags)),
                                    .endpoints = ENDPOINTS_BY_DEFAULT,
                                    .invites = ctl->directory.applies};
    if (names_endpoints_by_flag(ctl))
        out->endpoints = ENDPOINTS_BY_FLAG;
    else if (has_variable("ETCDCTL_ENDPOINTS"))
        out->endpoints = ENDPOINTS_BY_VARIABLE;
}

/* ---- For other commands ---- */

static void set_flag(struct ctl *ctl, const char *name, const char *text)
{
    enum rc rc = flag_value_set(flag_find(ctl->flags, slice_str(name)), text, NULL);
    must(rc == RC_OK); /* strings cannot be invalid */
}

/* Returns true if any flag was given. */
static bool copy_flags(const struct flag_values *given, struct flag_values *to)
{
    bool any = false;
    for (size_t i = 0; i < given->n; i++) {
        const struct flag_value *from = &given->v[i];
        struct flag_value *v = flag_find(to, slice_str(from->flag->name));
        if (!v || !from->changed || strcmp(from->flag->name, "write-out") == 0)
            continue;
        must(v->flag->type == from->flag->type);
        any = v->changed = true;
        v->boolean = from->boolean;
        v->number = from->number;
        buf_clear(&v->text);
        buf_append_slice(&v->text, buf_slice(&from->text));
        while (v->list_n > 0)
            free(v->list[--v->list_n]);
        v->list = mem_realloc(v->list, (from->list_n + 1) * sizeof(*v->list));
        for (; v->list_n < from->list_n; v->list_n++)
            v->list[v->list_n] = mem_strdup(from->list[v->list_n]);
    }
    return any;
}

static bool has_connection_variable(void)
{
    static const char *const names[] = {"ETCDCTL_ENDPOINTS",    "ETCDCTL_CACERT",  "ETCDCTL_CERT",
                                        "ETCDCTL_USER",         "ETCDCTL_SSH_URL", "ETCDCTL_SEEDS",
                                        "ETCDCTL_DISCOVERY_SRV"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (has_variable(names[i]))
            return true;
    return false;
}

static void add_source(struct buf *sources, const char *what, const char *name)
{
    buf_printf(sources, "%s%s%s", sources->n ? " and " : "", what, name);
}

static void take_server_files(struct ctl_connection *c, const struct machine_server *server)
{
    struct ctl *ctl = c->ctl;
    if (*server->cacert && !*flag_string(ctl->flags, "cacert"))
        set_flag(ctl, "cacert", server->cacert);
    if (!*server->cert || !*server->key || *flag_string(ctl->flags, "cert") ||
        *flag_string(ctl->flags, "key"))
        return;
    set_flag(ctl, "cert", server->cert);
    set_flag(ctl, "key", server->key);
    c->context.borrowed_certificate = true;
}

/* Fill in what neither flags nor variables have set. */
static enum rc choose_settings(struct ctl_connection *c, const struct machine_server *server,
                               bool prefer_server, struct buf *sources)
{
    struct ctl *ctl = c->ctl;
    const struct profile_use *use = &ctl->directory;
    /* Beyond an SSH host, this machine's addresses mean something else. */
    bool named = names_endpoints_by_flag(ctl) || has_variable("ETCDCTL_ENDPOINTS") ||
                 has_variable("ETCDCTL_SEEDS") || *flag_string(ctl->flags, "discovery-srv");
    bool by_server =
        server && *server->client_urls && !named && !*flag_string(ctl->flags, "ssh-url");
    /* A stranger's process must not choose who gets the password. */
    bool secret = *flag_string(ctl->flags, "user") || *flag_string(ctl->flags, "auth-jwt-token");
    by_server = by_server && !(server->stranger && secret);
    if (by_server && prefer_server)
        set_flag(ctl, "endpoints", server->client_urls);
    enum rc rc = profile_apply_flags(&ctl->directory, ctl->flags, "ETCDCTL_ENDPOINTS", &c->failure);
    if (rc != RC_OK)
        return rc;
    if (use->applies)
        add_source(sources, "the client directory ", use->profile.dir);
    by_server = by_server && !use->endpoints;
    if (by_server && !prefer_server)
        set_flag(ctl, "endpoints", server->client_urls);
    c->context.inferred = !named && !use->applies && !*flag_string(ctl->flags, "cacert") &&
                          !*flag_string(ctl->flags, "cert");
    if (by_server) {
        c->server = server;
        c->context.stranger = server->stranger;
        take_server_files(c, server);
        add_source(sources, "the server's settings in ", server->where);
    }
    c->guessed = !named && !by_server && !use->endpoints;
    return RC_OK;
}

/* A learner is not among the directory's endpoints, and no member list leads to it when it is cut
 * off. Returns an empty slice unless the server is a running learner of the directory's cluster. */
static struct slice find_local_learner(const struct profile_use *use,
                                       const struct machine_server *server)
{
    if (!use->endpoints || !server || !server->running)
        return (struct slice){0};
    for (struct slice rest = slice_str(server->client_urls); rest.n > 0;) {
        struct slice url = slice_take_until(&rest, ',');
        if (profile_knows_learner(&use->profile.settings, url))
            return url;
    }
    return (struct slice){0};
}

static bool open_connection(struct ctl_connection *c, const struct flag_values *given,
                            const struct machine_server *server, bool prefer_server,
                            const char *error_prefix)
{
    static const struct ctl_caller caller = {.name = "moat ctl"};
    AUTO(buf_fini) struct buf sources = {0};
    struct ctl *ctl = mem_alloc(sizeof(*ctl));
    *ctl = (struct ctl){
        .caller = &caller, .error_prefix = error_prefix, .flags = mem_zalloc(sizeof(*ctl->flags))};
    *c = (struct ctl_connection){.ctl = ctl, .loop = &ctl->loop, .ca_dir = ""};
    ctl->loop.stop_fd = -1;
    command_flags(&ctl_program, NULL, ctl->flags);
    if (copy_flags(given, ctl->flags))
        add_source(&sources, "the command line", "");
    if (has_connection_variable())
        add_source(&sources, "ETCDCTL_ variables", "");
    if (ctl_apply_environment(ctl) != EXIT_OK)
        return false;
    if (blocking_loop_init(&ctl->loop, &c->failure) != RC_OK ||
        choose_settings(c, server, prefer_server, &sources) != RC_OK)
        return true;
    int code = ctl_resolve_endpoints(ctl);
    if (code == EXIT_BAD_ARGS || ctl_survey_options(ctl, &c->survey) != EXIT_OK)
        return false;
    if (code != EXIT_OK || ctl->endpoints.n == 0) {
        err_set(&c->failure, RC_NOT_FOUND, "no endpoints were found");
        return true;
    }
    c->survey.local_learner = find_local_learner(&ctl->directory, server);
    const struct cluster_context chosen = c->context;
    ctl_cluster_context(ctl, &c->context);
    c->context.borrowed_certificate = chosen.borrowed_certificate;
    c->context.inferred = chosen.inferred;
    c->context.stranger = chosen.stranger;
    c->source = sources.n > 0 ? arena_string(&ctl->arena, buf_slice(&sources)) : "the defaults";
    if (ctl->directory.applies)
        c->ca_dir = ctl->directory.profile.settings.ca_dir;
    c->flags = ctl->flags;
    c->identity = ctl->directory.identity ? &ctl->directory.profile : NULL;
    const struct bastion_options route = bastion_options_of(ctl->flags);
    if (bastion_open(ctl->loop.io, &route, &c->failure) != RC_INVALID)
        return true;
    ctl_fail(ctl, EXIT_BAD_ARGS, "%s", c->failure.text);
    return false;
}

bool ctl_connection_open(struct ctl_connection *c, const struct flag_values *given,
                         const struct machine_server *server, bool prefer_server)
{
    return open_connection(c, given, server, prefer_server, NULL);
}

bool ctl_connection_open_with_prefix(struct ctl_connection *c, const struct flag_values *given,
                                     const char *error_prefix)
{
    return open_connection(c, given, NULL, false, error_prefix);
}

void ctl_connection_close(struct ctl_connection *c)
{
    struct ctl *ctl = c->ctl;
    blocking_loop_fini(&ctl->loop);
    profile_use_fini(&ctl->directory);
    flag_values_fini(ctl->flags);
    free(ctl->flags);
    arena_wipe(&ctl->arena); /* it may hold a password */
    arena_fini(&ctl->arena);
    free(ctl);
    *c = (struct ctl_connection){0};
}
