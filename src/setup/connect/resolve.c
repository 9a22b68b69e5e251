#include "setup/connect/resolve.h"

#include "core/base/text.h"
#include "core/cli/environment.h"
#include "etcd/client/discover.h"
#include "setup/connect/directory.h"
#include "setup/connect/flags.h"
#include "setup/profile/follow.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/refusals.h"
#include "setup/profile/renew.h"

#include <unistd.h>

static const struct flag settings[] = {
    CONNECT_FLAGS(CONNECT_FULL_HELP),
    CONNECT_KEY_FLAG("key"),
    {"command-timeout", FLAG_DURATION},
};

/* A shell that is set up for `moat ctl` must not cause warnings in other commands. */
static const char *const ctl_variables[] = {"ETCDCTL_API",
                                            "ETCDCTL_DEBUG",
                                            "ETCDCTL_HEX",
                                            "ETCDCTL_MAX_RECV_BYTES",
                                            "ETCDCTL_MAX_REQUEST_BYTES",
                                            "ETCDCTL_NO_MAGIC",
                                            "ETCDCTL_NO_SERVER",
                                            "ETCDCTL_WATCH_KEY",
                                            "ETCDCTL_WATCH_RANGE_END",
                                            "ETCDCTL_WRITE_OUT",
                                            NULL};

const struct program connect_program = {.flags = settings,
                                        .flags_n = ARRAY_LEN(settings),
                                        .variables = "ETCDCTL_",
                                        .variables_read = ctl_variables};

const char *connect_setting_name(const char *flag)
{
    if (strcmp(flag, "endpoint") == 0)
        return "endpoints";
    return strcmp(flag, "cert-key") == 0 ? "key" : flag;
}

/* ---- The sources ---- */

static void apply_flag(struct connect_choice *c, const struct connect_policy *policy,
                       const struct flag_value *v)
{
    const char *name = connect_setting_name(v->flag->name);
    bool is_restore_key = strcmp(name, "key") == 0 && v->flag->type == FLAG_STRINGS;
    if (!v->changed || is_restore_key || !flag_find(&c->values, slice_str(name)))
        return;
    const char *text = flag_value_text(v, &c->arena);
    if (*text || !policy->ignore_empty_flags)
        connect_supply(c, name, text, CONNECT_FLAG);
}

static bool is_listed(const char *const names[CONNECT_POLICY_NAMES_MAX], const char *name)
{
    for (size_t i = 0; i < CONNECT_POLICY_NAMES_MAX && names[i]; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return false;
}

static bool reads_variable(const struct connect_choice *c, const struct connect_policy *policy,
                           const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(settings) && is_listed(policy->together, name); i++)
        if (c->origins[i] == CONNECT_FLAG && is_listed(policy->together, settings[i].name))
            return false;
    return policy->all_variables || is_listed(policy->variables, name);
}

/* Find conflicts, unknown names and invalid values, in the words of etcdctl. */
static enum rc check_variables(struct connect_choice *c, bool conflicts, struct err *err)
{
    AUTO(flag_values_fini) struct flag_values trial = {0};
    flag_values_add(&trial, settings, ARRAY_LEN(settings));
    for (size_t i = 0; i < trial.n; i++)
        trial.v[i].changed = conflicts && c->origins[i] == CONNECT_FLAG;
    return environment_apply(&connect_program, &trial, environ, &c->warnings, err);
}

static void apply_variables(struct connect_choice *c, const struct connect_policy *policy)
{
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        const char *text = environment_value(&connect_program, settings[i].name);
        if (text && reads_variable(c, policy, settings[i].name))
            connect_supply(c, settings[i].name, text, CONNECT_VARIABLE);
    }
}

static enum rc apply_directory(struct connect_choice *c, const struct connect_sources *from,
                               const struct connect_policy *policy, struct err *err)
{
    bool nothing_set = !connect_uses(c, CONNECT_FLAG) && !connect_uses(c, CONNECT_VARIABLE);
    if (policy->directory == CONNECT_DIRECTORY_FOR_ITS_CLUSTER ||
        (policy->directory == CONNECT_DIRECTORY_IF_NOTHING_SET && nothing_set))
        return connect_directory_apply(c, from, err);
    if (policy->directory == CONNECT_DIRECTORY_FOR_URL)
        connect_directory_apply_for_url(c, from->url);
    return RC_OK;
}

static void apply_fallback_endpoints(struct connect_choice *c, const struct connect_fallback *f)
{
    /* Another user's process must not choose who receives the password. */
    if (f->stranger &&
        (*flag_string(&c->values, "user") || *flag_string(&c->values, "auth-jwt-token")))
        return;
    /* Beyond an SSH host, this machine's addresses mean something else. */
    if (f->endpoints && connect_is_guess(c) && !*flag_string(&c->values, "ssh-url"))
        connect_supply(c, "endpoints", f->endpoints, CONNECT_FALLBACK);
}

static void apply_fallback_files(struct connect_choice *c, const struct connect_fallback *f)
{
    if (*f->cacert)
        connect_supply(c, "cacert", f->cacert, CONNECT_FALLBACK);
    if (*f->cert && *f->key && !connect_is_set(c, "cert") && !connect_is_set(c, "key")) {
        connect_supply(c, "cert", f->cert, CONNECT_FALLBACK);
        connect_supply(c, "key", f->key, CONNECT_FALLBACK);
    }
}

/* No source replaces a value, and a directory that applies leaves the endpoints set. The endpoints
 * that the directory has checked are therefore the only ones that can receive its certificate. */
enum rc connect_resolve(const struct connect_sources *from, const struct connect_policy *policy,
                        struct connect_choice *out, struct err *err)
{
    *out = (struct connect_choice){0};
    flag_values_add(&out->values, settings, ARRAY_LEN(settings));
    for (size_t i = 0; i < from->file_n; i++)
        if (flag_find(&out->values, slice_str(from->file[i].name)))
            connect_supply(out, from->file[i].name, from->file[i].text, CONNECT_FILE);
    for (size_t i = 0; i < from->flags->n; i++)
        apply_flag(out, policy, &from->flags->v[i]);
    if (policy->all_variables && check_variables(out, policy->conflicts, err) != RC_OK)
        return RC_INVALID;
    apply_variables(out, policy);
    if (from->fallback.preferred)
        apply_fallback_endpoints(out, &from->fallback);
    enum rc rc = apply_directory(out, from, policy, err);
    if (rc != RC_OK)
        return rc;
    apply_fallback_endpoints(out, &from->fallback);
    if (connect_origin(out, "endpoints") == CONNECT_FALLBACK)
        apply_fallback_files(out, &from->fallback);
    return RC_OK;
}

/* ---- The settings ---- */

static enum rc read_seeds(struct connect_choice *c, const struct flag_value *seeds,
                          struct client_endpoints *out, struct err *err)
{
    if (flag_changed(&c->values, "endpoints"))
        return err_set(err, RC_INVALID,
                       "--seeds and --endpoints cannot be used together: both specify the servers");
    out->v = arena_alloc(&c->arena, seeds->list_n * sizeof(*out->v));
    for (size_t i = 0; i < seeds->list_n; i++) {
        const char *url;
        if (tunnel_seed_url(seeds->list[i], &c->arena, &url, err) != RC_OK)
            return RC_INVALID;
        out->v[out->n++] = slice_str(url);
    }
    return RC_OK;
}

static enum rc find_endpoints(struct connect_choice *c, struct blocking_loop *loop,
                              struct client_endpoints *out, struct err *err)
{
    const struct client_domain domain = {flag_string(&c->values, "discovery-srv"),
                                         flag_string(&c->values, "discovery-srv-name")};
    const struct flag_value *seeds = flag_strings(&c->values, "seeds");
    const struct flag_value *listed = flag_strings(&c->values, "endpoints");
    if (seeds->list_n > 0 && (seeds->changed || !listed->changed))
        return read_seeds(c, seeds, out, err);
    if (*domain.name && client_discover(loop, &domain, &c->arena, out, err) != RC_OK)
        return RC_NOT_FOUND;
    c->dnssec = out->validated;
    if (!flag_bool(&c->values, "insecure-discovery"))
        client_drop_insecure(out, &c->warnings);
    if (out->n > 0)
        return RC_OK;
    out->v = arena_alloc(&c->arena, listed->list_n * sizeof(*out->v));
    for (size_t i = 0; i < listed->list_n; i++)
        out->v[out->n++] = text_trim(slice_str(listed->list[i]));
    return RC_OK;
}

struct bastion_options connect_ssh_options(const struct connect_choice *c)
{
    struct bastion_options ssh = bastion_options_of(&c->values);
    if (connect_origin(c, "ssh-url") == CONNECT_DIRECTORY) {
        follow_route(&c->directory.profile, &ssh);
        ssh.notes = refusals_of_logins(&c->directory.profile);
    }
    return ssh;
}

static void choose_dial_order(struct connect_choice *c, const struct profile *p,
                              struct connect_settings *s)
{
    if (!connect_uses_route(c) || connect_origin(c, "endpoints") != CONNECT_DIRECTORY)
        return;
    const struct url_list urls = local_ports_dial_order(p, &c->arena);
    s->dial_order = (struct connect_dial_order){urls.v, urls.n, s->endpoints, s->endpoints_n};
}

void connect_renew(struct connect_choice *c, struct blocking_loop *loop, struct connect_settings *s)
{
    const struct profile *old = &c->directory.profile;
    AUTO(profile_fini) struct profile now = {0};
    if (!connect_uses_route(c))
        return;
    bool hurries = s->timeout_ms > 0 && s->timeout_ms < FOLLOW_RENEW_MS;
    renew_quietly(old, loop, hurries ? s->timeout_ms : FOLLOW_RENEW_MS);
    if (!connect_has_dial_order(s) || profile_read(&now, old->dir, NULL) != RC_OK)
        return;
    struct slice *urls = arena_alloc(&c->arena, now.settings.endpoints_n * sizeof(*urls));
    for (size_t i = 0; i < now.settings.endpoints_n; i++)
        urls[i] = slice_str(arena_string(&c->arena, now.settings.endpoints[i]));
    s->endpoints = urls;
    s->endpoints_n = now.settings.endpoints_n;
    choose_dial_order(c, &now, s);
}

enum rc connect_complete(struct connect_choice *c, struct blocking_loop *loop,
                         struct connect_settings *out, struct err *err)
{
    static const char *const files[] = {"cert", "key", "cacert"};
    const struct flag_values *v = &c->values;
    struct client_endpoints endpoints = {0};
    enum rc rc = find_endpoints(c, loop, &endpoints, err);
    if (rc != RC_OK)
        return rc;
    /* An empty file name is probably a shell variable that was not set. */
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (connect_is_set(c, files[i]) && !*flag_string(v, files[i]))
            return err_set(err, RC_INVALID, "empty string is passed to --%s option", files[i]);
    /* As in etcdctl, --insecure-discovery=false requires TLS and a certificate for the domain. */
    const char *domain = flag_string(v, "discovery-srv");
    bool strict = *domain && !flag_bool(v, "insecure-discovery");
    const struct tls_options tls = {
        .cacert = flag_string(v, "cacert"),
        .cert = flag_string(v, "cert"),
        .key = flag_string(v, "key"),
        .skip_verify = flag_bool(v, "insecure-skip-tls-verify"),
        .domain = client_required_domain(domain, flag_string(v, "cacert"),
                                         strict || flag_bool(v, "discovery-srv-require-domain"))};
    bool has_files = *tls.cacert || *tls.cert || *tls.key;
    *out = (struct connect_settings){
        .endpoints = endpoints.v,
        .endpoints_n = endpoints.n,
        .tls = tls,
        .secure = has_files || strict || !flag_bool(v, "insecure-transport"),
        .user = slice_str(flag_string(v, "user")),
        .password = slice_str(flag_string(v, "password")),
        .token = slice_str(flag_string(v, "auth-jwt-token")),
        .ssh = connect_ssh_options(c),
        .timeout_ms = flag_duration_ms(v, "command-timeout"),
        .keepalive_ms = flag_duration_ms(v, "keepalive-time"),
        .keepalive_timeout_ms = flag_duration_ms(v, "keepalive-timeout")};
    choose_dial_order(c, &c->directory.profile, out);
    return RC_OK;
}
