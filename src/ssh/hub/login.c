/* How a guest gets in, and whether it may stay. A stranger hears the same whether or not the
 * account exists. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/hub/penalty.h"
#include "ssh/proto/cert.h"

#include <stdio.h>

#define BANNER_MAX (64u << 10)

/* As far as they are known before a login. */
static struct sshconf_rules rules_for(const struct guest *g, struct arena *arena)
{
    struct sshconf_rules rules;
    struct sshconf_connection c = guest_way(g);
    if (g->account) {
        c.user = g->account->name;
        c.groups = g->account->entry.groups;
        c.n_groups = g->account->entry.n_groups;
    }
    sshconf_server_rules(g->hub->config.server, &c, arena, &rules);
    return rules;
}

/* A job for a guest, which it keeps alive. */
struct check {
    struct hub_job job;
    struct guest *guest;
    void (*conclude)(struct check *c); /* also if the guest has gone meanwhile */
    bool to_judge;                     /* its key, before that */
    struct permit_attempt attempt;
    enum rc rc;
    struct permit_login login;
    struct permit_refusal refusal;
};

static void judge(struct hub_job *job)
{
    struct check *c = CONTAINER_OF(job, struct check, job);
    c->rc = account_judge(c->guest->account, c->attempt, &c->login, &c->refusal);
}

static enum job_next check_step(struct hub_job *job)
{
    struct check *c = CONTAINER_OF(job, struct check, job);
    struct guest *g = c->guest;
    if (c->to_judge && !g->hub->stopping && (!g->ending || g->ready)) {
        c->to_judge = false;
        c->attempt = (struct permit_attempt){g->key, g->from.name, g->local_address, g->local_port,
                                             hub_now_s(g->hub)};
        return account_pace(g->account, g->key.blob);
    }
    if (!g->hub->stopping)
        c->conclude(c);
    permit_login_fini(&c->login);
    guest_drop(g);
    return JOB_DONE;
}

static struct hub_job *check_new(struct guest *g, bool to_judge, void (*conclude)(struct check *c))
{
    struct check *c = mem_alloc(sizeof(*c));
    *c = (struct check){{.step = check_step, .run = judge}, g, conclude, to_judge};
    g->refs++;
    return &c->job;
}

/* Each session keeps its own copy of the key's lines. RC_LIMIT. */
static enum rc has_memory_for(const struct guest *g, const struct permit_login *login,
                              struct err *err)
{
    const struct tenant *t = g->tenant;
    uint64_t more = login_weight(login);
    uint64_t max = t->limits.memory ? t->limits.memory : HUB_MEMORY_MAX;
    if (more == 0 || t->lines - login_weight(&g->login) + more <= max)
        return RC_OK;
    return err_set(
        err, RC_LIMIT,
        "each session of this key needs %u KiB of memory for the key's authorized_keys lines; "
        "shorten the lines, or raise \"memory:\" under \"limits:\" in the hub's policy",
        (unsigned)(more >> 10));
}

/* Takes the login over. */
static void apply(struct guest *g, struct permit_login *login)
{
    const struct sshconf_rules *r = &g->login.rules;
    g->tenant->lines += login_weight(login) - login_weight(&g->login);
    permit_login_fini(&g->login);
    g->login = *login;
    *login = (struct permit_login){0};
    uint64_t alive_ms = r->client_alive_interval_s.value * 1000ull;
    ssh_session_rekey_after(g->session, r->rekey_limit.bytes, r->rekey_limit.seconds);
    ssh_session_keep_alive(g->session, alive_ms < UINT32_MAX ? (uint32_t)alive_ms : UINT32_MAX,
                           r->client_alive_count_max.value);
}

/* ---- Getting in ---- */

static void on_delay(struct timer *t)
{
    struct guest *g = CONTAINER_OF(t, struct guest, delay);
    ssh_server_admit(g->session, false);
}

static void record_refusal(struct guest *g, unsigned level, const char *why)
{
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct hub *hub = g->hub;
    struct ssh_key key;
    if (ssh_key_claimed(g->key.blob, &key, NULL) != RC_OK)
        return;
    ssh_key_fingerprint(&key, fingerprint);
    if (level > SSHCONF_LEVEL_INFO)
        memcpy(g->unlisted, fingerprint, sizeof(g->unlisted));
    guest_audit(g, (struct audit_event){AUDIT_STRANGER, .key = fingerprint, .reason = why});
    if (level <= hub->log.level && hub_log_admit(&hub->log, &hub->noise))
        hub_log(&hub->log, level, "Failed publickey for %s%s from %s port %u ssh2: %s %s: %s",
                g->account->keys ? "" : "invalid user ", g->account->name, g->from.name,
                g->from.port, ssh_key_label(&key), fingerprint, why);
}

static void refuse(struct guest *g, enum rc rc, const struct permit_refusal *refusal)
{
    char text[PENALTY_TEXT_MAX];
    struct hub *hub = g->hub;
    bool penalized = penalty_left_s(hub->penalties, hub->config.server, g->from.name,
                                    env_now_ns(hub->env), text) > 0;
    record_refusal(g, rc == RC_NOT_FOUND ? SSHCONF_LEVEL_VERBOSE : SSHCONF_LEVEL_INFO,
                   refusal->why.text);
    if (refusal->told.text[0])
        ssh_session_say(g->session, refusal->told.text);
    if (g->refused++ == 0 && penalized)
        ssh_session_say(g->session, text);
    g->delay.fire = on_delay;
    env_after(hub->env, &g->delay, penalized ? (uint64_t)PENALTY_DELAY_MS * NS_PER_MS : 0);
}

static void conclude_try(struct check *c)
{
    struct guest *g = c->guest;
    struct err err = {0};
    enum rc rc = c->rc;
    if (g->ending)
        return;
    if (rc != RC_OK) {
        refuse(g, rc, &c->refusal);
        return;
    }
    if (g->key.proved) {
        g->tenant = tenant_hold(g->hub, g->account->name, c->login.fingerprint);
        list_add_tail(&g->account->guests, &g->in_account);
        rc = has_memory_for(g, &c->login, &err);
        apply(g, &c->login);
        rc = rc == RC_OK ? tenant_has_room(g->tenant, TENANT_SESSION, &err) : rc;
        g->tenant->sessions++;
    }
    if (rc == RC_OK) {
        ssh_server_admit(g->session, true);
        return;
    }
    list_each (item, &g->hub->guests) { /* dead ones make room for its next try */
        struct guest *other = CONTAINER_OF(item, struct guest, link);
        if (other->ready && other->tenant == g->tenant && g->tenant->limits.sessions > 0)
            guest_doubt(other);
    }
    guest_denied(g, "Refused a login.", NULL, err.text);
    guest_end(g, SSH_REASON_TOO_MANY, "%s", err.text);
}

void login_try(struct guest *g, const struct ssh_login *key)
{
    buf_clear(&g->blob);
    buf_append_slice(&g->blob, key->blob);
    g->key = *key;
    g->key.user = g->account->name;
    g->key.blob = buf_slice(&g->blob);
    lobby_step(&g->hub->lobby, &g->seat);
    work_add(g->account, check_new(g, true, conclude_try));
}

static void show_banner(const struct guest *g, const struct sshconf_rules *rules)
{
    const struct account *a = g->account->keys ? g->account : g->hub->house;
    struct slice text = a && a->keys ? permit_keys_banner(a->keys, rules) : (struct slice){0};
    if (text.n == 0)
        return;
    AUTO(mem_free_at)
    char *copy =
        mem_printf("%.*s", (int)(text.n < BANNER_MAX ? text.n : BANNER_MAX), (const char *)text.p);
    for (char *rest = copy; rest && *rest;)
        ssh_session_say(g->session, strsep(&rest, "\n"));
}

static void greet(struct check *c)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct guest *g = c->guest;
    if (g->ending)
        return;
    struct sshconf_rules rules = rules_for(g, &arena);
    lobby_step(&g->hub->lobby, &g->seat);
    show_banner(g, &rules);
    ssh_server_greeted(g->session, rules.max_auth_tries.value);
}

/* The account's news have come before this, but its files may still wait to be parsed. */
static void on_looked_up(void *arg, int fd, const struct err *err)
{
    struct guest *g = arg;
    struct hub *hub = g->hub;
    (void)fd;
    g->call = NULL;
    if (err->rc != RC_OK && hub_log_admit(&hub->log, &hub->noise))
        HUB_INFO(&hub->log, "Invalid user %s from %s port %u%s", g->account->name, g->from.name,
                 g->from.port,
                 hub->serves_all
                     ? ""
                     : ": a hub that was not started by root serves only its own account");
    work_add(g->account, check_new(g, false, greet));
}

void login_begin(struct guest *g, const char *user)
{
    g->account = account_hold(g->hub, user);
    g->call = keeper_look_up(g->hub->keeper, user, on_looked_up, g);
}

static enum penalty_offence offence_of(const struct guest *g, enum rc rc)
{
    AUTO(arena_fini) struct arena arena = {0};
    if (rc == RC_TIMEOUT)
        return PENALTY_GRACE_EXCEEDED;
    if (g->refused == 0 && rc != RC_PERMISSION)
        return PENALTY_NOAUTH;
    return rules_for(g, &arena).refuse_connection.value ? PENALTY_REFUSED : PENALTY_AUTHFAIL;
}

static void log_reason(struct guest *g, const char *fingerprint, const char *why)
{
    if (hub_log_admit(&g->hub->log, &g->hub->noise))
        HUB_INFO(&g->hub->log, "Refused a login for %s from %s port %u: %s%s", g->account->name,
                 g->from.name, g->from.port, fingerprint, why);
}

/* Clients try all their keys, so these reasons are logged only if no later try has succeeded. */
static void log_reasons(struct guest *g, enum rc rc)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char *failure = ssh_server_failure(g->session);
    if (rules_for(g, &arena).max_auth_tries.value == 0) {
        log_reason(g, "", "MaxAuthTries is 0 for this connection");
        return;
    }
    if (failure)
        log_reason(g, "", failure);
    if (g->unlisted[0])
        log_reason(g, g->unlisted,
                   " is not an authorized key, and has no certificate from a trusted CA");
    if (!failure && g->refused == 0 && (rc == RC_CLOSED || rc == RC_PERMISSION))
        log_reason(g, "",
                   "the client offered no public key; the hub does not accept passwords, DSA keys "
                   "or SHA-1 signatures");
}

void login_failed(struct guest *g, enum rc rc, const char *why)
{
    char text[PENALTY_TEXT_MAX];
    char who[SSH_USER_MAX + 32] = "";
    struct hub *hub = g->hub;
    uint64_t now_ns = env_now_ns(hub->env);
    hub->counts.strangers++;
    why = rc == RC_TIMEOUT ? "Timeout before authentication" : why;
    if (g->account && g->account->keys && !g->tenant)
        log_reasons(g, rc);
    if (g->account)
        snprintf(who, sizeof(who), "%s user %s ", g->account->keys ? "authenticating" : "invalid",
                 g->account->name);
    if (hub_log_admit(&hub->log, &hub->noise))
        HUB_INFO(&hub->log, "%s %s%s port %u%s%s [preauth]",
                 rc == RC_CLOSED ? "Connection closed by" : "Disconnecting", who, g->from.name,
                 g->from.port, rc == RC_CLOSED ? "" : ": ", rc == RC_CLOSED ? "" : why);
    if (rc == RC_CANCELED ||
        !penalty_add(hub->penalties, hub->config.server, g->from.name, offence_of(g, rc), now_ns))
        return;
    hub->counts.penalties++;
    if (penalty_left_s(hub->penalties, hub->config.server, g->from.name, now_ns, text) > 0)
        HUB_INFO(&hub->log, "%s", text);
}

/* ---- Staying ---- */

static void conclude_review(struct check *c)
{
    struct guest *g = c->guest;
    enum rc rc = c->rc;
    struct err err = {0};
    g->reviews--;
    g->revoked = g->revoked || rc != RC_OK; /* its streams may have outlived its session */
    if (g->ending)
        return;
    if (rc == RC_OK && has_memory_for(g, &c->login, &err) == RC_OK) {
        apply(g, &c->login);
        return;
    }
    if (rc == RC_OK) {
        guest_denied(g, "Closed a session.", NULL, err.text);
        guest_end(g, SSH_REASON_TOO_MANY, "%s", err.text);
        return;
    }
    guest_denied(g, "A session's key is no longer authorized.", NULL, c->refusal.why.text);
    guest_end(g, SSH_REASON_NOT_ALLOWED, "this key is no longer authorized: %s",
              hub_now_s(g->hub) >= g->login.until_s ? "it has expired"
              : rc == RC_NOT_FOUND                  ? "it was removed"
                                                    : "see the hub's log for the reason");
}

struct hub_job *login_review(struct guest *g)
{
    g->reviews++;
    return check_new(g, true, conclude_review);
}
