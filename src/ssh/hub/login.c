/* Authorizes a client's login, and rechecks it when the account's files change. An unauthenticated
 * client gets the same responses whether or not the account exists. */
#include "core/base/mem.h"
#include "core/os/nss.h"
#include "ssh/hub/inner.h"
#include "ssh/hub/penalty.h"
#include "ssh/proto/cert.h"

#include <stdio.h>

#define BANNER_MAX (64u << 10)

/* Return the sshd_config settings for this connection, using only the facts that are known before
 * login. */
static struct sshconf_rules rules_for(const struct client_conn *cc, struct arena *arena)
{
    struct sshconf_rules rules;
    struct sshconf_connection c = client_conn_addresses(cc);
    if (cc->account) {
        c.user = cc->account->name;
        c.groups = cc->account->entry.groups;
        c.n_groups = cc->account->entry.n_groups;
    }
    sshconf_server_rules(cc->hub->config.server, &c, arena, &rules);
    return rules;
}

/* A job that checks a client's login. It holds a reference to the client_conn. */
struct check {
    struct hub_job job;
    struct client_conn *client_conn;
    void (*conclude)(struct check *c); /* final step; runs even if the client has disconnected */
    bool to_authorize;                 /* authorize the client's key before `conclude` */
    struct permit_attempt attempt;
    enum rc rc;
    struct permit_login login;
    struct permit_refusal refusal;
};

static void run_authorization(struct hub_job *job)
{
    struct check *c = CONTAINER_OF(job, struct check, job);
    c->rc = account_authorize(c->client_conn->account, c->attempt, &c->login, &c->refusal);
}

static enum job_next check_step(struct hub_job *job)
{
    struct check *c = CONTAINER_OF(job, struct check, job);
    struct client_conn *cc = c->client_conn;
    if (c->to_authorize && !cc->hub->stopping && (!cc->ending || cc->ready)) {
        c->to_authorize = false;
        c->attempt = (struct permit_attempt){cc->key, cc->from.name, cc->local_address,
                                             cc->local_port, hub_now_s(cc->hub)};
        return account_authorize_where(cc->account, cc->key.blob);
    }
    if (!cc->hub->stopping)
        c->conclude(c);
    permit_login_fini(&c->login);
    client_conn_unref(cc);
    return JOB_DONE;
}

static struct hub_job *check_new(struct client_conn *cc, bool to_authorize,
                                 void (*conclude)(struct check *c))
{
    struct check *c = mem_alloc(sizeof(*c));
    *c = (struct check){{.step = check_step, .run = run_authorization}, cc, conclude, to_authorize};
    cc->refs++;
    return &c->job;
}

/* Return RC_LIMIT if this login would exceed the key's memory limit. Each session keeps its own
 * copy of the key's authorized_keys lines. */
static enum rc has_memory_for(const struct client_conn *cc, const struct permit_login *login,
                              struct err *err)
{
    const struct tenant *t = cc->tenant;
    uint64_t more = login_weight(login);
    uint64_t max = t->limits.memory ? t->limits.memory : HUB_MEMORY_MAX;
    if (more == 0 || t->lines - login_weight(&cc->login) + more <= max)
        return RC_OK;
    return err_set(err, RC_LIMIT,
                   "the key's memory limit is reached: each session needs %u KiB for the key's "
                   "authorized_keys lines; shorten the lines, or raise \"memory:\" under "
                   "\"limits:\" in the hub's policy",
                   (unsigned)(more >> 10));
}

/* Move *login into the connection, and apply its rekey and keepalive settings. */
static void apply(struct client_conn *cc, struct permit_login *login)
{
    const struct sshconf_rules *r = &cc->login.rules;
    cc->tenant->lines += login_weight(login) - login_weight(&cc->login);
    permit_login_fini(&cc->login);
    cc->login = *login;
    *login = (struct permit_login){0};
    tenant_set_comment(cc->tenant, &cc->login);
    uint64_t alive_ms = r->client_alive_interval_s.value * 1000ull;
    ssh_session_rekey_after(cc->session, r->rekey_limit.bytes, r->rekey_limit.seconds);
    ssh_session_keep_alive(cc->session, alive_ms < UINT32_MAX ? (uint32_t)alive_ms : UINT32_MAX,
                           r->client_alive_count_max.value);
}

/* ---- Logging in ---- */

static void on_delay(struct timer *t)
{
    struct client_conn *cc = CONTAINER_OF(t, struct client_conn, delay);
    ssh_server_admit(cc->session, false);
}

static void record_refusal(struct client_conn *cc, unsigned level, const char *why)
{
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct hub *hub = cc->hub;
    struct ssh_key key;
    if (ssh_key_claimed(cc->key.blob, &key, NULL) != RC_OK)
        return;
    ssh_key_fingerprint(&key, fingerprint);
    if (level > SSHCONF_LEVEL_INFO)
        memcpy(cc->unlisted, fingerprint, sizeof(cc->unlisted));
    client_conn_audit(cc,
                      (struct audit_event){AUDIT_LOGIN_DENIED, .key = fingerprint, .reason = why});
    if (level <= hub->log.level && hub_log_allow(&hub->log, &hub->ratelimit))
        hub_log(&hub->log, level, "Failed publickey for %s%s from %s port %u ssh2: %s %s: %s",
                cc->account->keys ? "" : "invalid user ", cc->account->name, cc->from.name,
                cc->from.port, ssh_key_label(&key), fingerprint, why);
}

static void refuse_login(struct client_conn *cc, enum rc rc, const struct permit_refusal *refusal)
{
    char text[PENALTY_TEXT_MAX];
    struct hub *hub = cc->hub;
    bool penalized = penalty_left_s(hub->penalties, hub->config.server, cc->from.name,
                                    env_now_ns(hub->env), text) > 0;
    record_refusal(cc, rc == RC_NOT_FOUND ? SSHCONF_LEVEL_VERBOSE : SSHCONF_LEVEL_INFO,
                   refusal->why.text);
    if (refusal->for_client.text[0])
        ssh_session_notify(cc->session, refusal->for_client.text);
    if (cc->refused++ == 0 && penalized)
        ssh_session_notify(cc->session, text);
    cc->delay.fire = on_delay;
    env_after(hub->env, &cc->delay, penalized ? (uint64_t)PENALTY_DELAY_MS * NS_PER_MS : 0);
}

static void conclude_try(struct check *c)
{
    struct client_conn *cc = c->client_conn;
    struct err err = {0};
    enum rc rc = c->rc;
    if (cc->ending)
        return;
    if (rc != RC_OK) {
        refuse_login(cc, rc, &c->refusal);
        return;
    }
    if (cc->key.proved) {
        cc->tenant = tenant_hold(cc->hub, cc->account->name, c->login.fingerprint);
        list_add_tail(&cc->account->clients, &cc->in_account);
        rc = has_memory_for(cc, &c->login, &err);
        apply(cc, &c->login);
        rc = rc == RC_OK ? tenant_has_room(cc->tenant, TENANT_SESSION, &err) : rc;
        cc->tenant->sessions++;
    }
    if (rc == RC_OK) {
        ssh_server_admit(cc->session, true);
        return;
    }
    /* The key has reached a limit. Send a keepalive to its other sessions, so that dead ones are
     * closed before the client tries again. */
    list_each (item, &cc->hub->clients) {
        struct client_conn *other = CONTAINER_OF(item, struct client_conn, link);
        if (other->ready && other->tenant == cc->tenant && cc->tenant->limits.sessions > 0)
            client_conn_probe(other);
    }
    client_conn_denied(cc, "Refused a login.", NULL, err.text);
    client_conn_disconnect(cc, SSH_REASON_TOO_MANY, "%s", err.text);
}

void login_try(struct client_conn *cc, const struct ssh_login *key)
{
    buf_clear(&cc->blob);
    buf_append_slice(&cc->blob, key->blob);
    cc->key = *key;
    cc->key.user = cc->account->name;
    cc->key.blob = buf_slice(&cc->blob);
    work_add(cc->account, check_new(cc, true, conclude_try));
}

static void show_banner(const struct client_conn *cc, const struct sshconf_rules *rules)
{
    const struct account *a = cc->account->keys ? cc->account : cc->hub->banner_account;
    struct slice text = a && a->keys ? permit_keys_banner(a->keys, rules) : (struct slice){0};
    if (text.n == 0)
        return;
    AUTO(mem_free_at)
    char *copy =
        mem_printf("%.*s", (int)(text.n < BANNER_MAX ? text.n : BANNER_MAX), (const char *)text.p);
    for (char *rest = copy; rest && *rest;)
        ssh_session_notify(cc->session, strsep(&rest, "\n"));
}

static void greet(struct check *c)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct client_conn *cc = c->client_conn;
    if (cc->ending)
        return;
    struct sshconf_rules rules = rules_for(cc, &arena);
    show_banner(cc, &rules);
    ssh_server_continue(cc->session, rules.max_auth_tries.value);
}

/* The privileged helper has sent the account's files, but they may not be parsed yet. Queue a job
 * that sends the banner and continues the login; it runs after the parsing. */
static void on_looked_up(void *arg, int fd, const struct err *err)
{
    struct client_conn *cc = arg;
    struct hub *hub = cc->hub;
    (void)fd;
    cc->call = NULL;
    if (err->rc != RC_OK && hub_log_allow(&hub->log, &hub->ratelimit))
        HUB_INFO(&hub->log, "Invalid user %s from %s port %u%s", cc->account->name, cc->from.name,
                 cc->from.port,
                 hub->serves_all
                     ? nss_account_hint()
                     : ": a hub that was not started by root serves only its own account");
    work_add(cc->account, check_new(cc, false, greet));
}

void login_begin(struct client_conn *cc, const char *user)
{
    cc->account = account_hold(cc->hub, user);
    cc->call = monitor_look_up(cc->hub->monitor, user, on_looked_up, cc);
}

static enum penalty_offence offence_of(const struct client_conn *cc, enum rc rc)
{
    AUTO(arena_fini) struct arena arena = {0};
    if (rc == RC_TIMEOUT)
        return PENALTY_GRACE_EXCEEDED;
    if (cc->refused == 0 && rc != RC_PERMISSION)
        return PENALTY_NOAUTH;
    return rules_for(cc, &arena).refuse_connection.value ? PENALTY_REFUSED : PENALTY_AUTHFAIL;
}

static void log_reason(struct client_conn *cc, const char *fingerprint, const char *why)
{
    if (hub_log_allow(&cc->hub->log, &cc->hub->ratelimit))
        HUB_INFO(&cc->hub->log, "Refused a login for %s from %s port %u: %s%s", cc->account->name,
                 cc->from.name, cc->from.port, fingerprint, why);
}

/* Log why the login failed. A refused key is normal, because clients try their keys one by one. So
 * this function runs only when the connection closes without a successful attempt. */
static void log_reasons(struct client_conn *cc, enum rc rc)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char *failure = ssh_server_failure(cc->session);
    if (rules_for(cc, &arena).max_auth_tries.value == 0) {
        log_reason(cc, "", "MaxAuthTries is 0 for this connection");
        return;
    }
    if (failure)
        log_reason(cc, "", failure);
    if (cc->unlisted[0])
        log_reason(cc, cc->unlisted,
                   " is not an authorized key, and has no certificate from a trusted CA");
    if (!failure && cc->refused == 0 && (rc == RC_CLOSED || rc == RC_PERMISSION))
        log_reason(cc, "",
                   "the client offered no public key; the hub does not accept passwords, DSA keys "
                   "or SHA-1 signatures");
}

void login_failed(struct client_conn *cc, enum rc rc, const char *why)
{
    char text[PENALTY_TEXT_MAX];
    char who[SSH_USER_MAX + 32] = "";
    struct hub *hub = cc->hub;
    uint64_t now_ns = env_now_ns(hub->env);
    hub->counts.unauthenticated++;
    why = rc == RC_TIMEOUT ? "Timeout before authentication" : why;
    if (cc->account && cc->account->keys && !cc->tenant)
        log_reasons(cc, rc);
    if (cc->account)
        snprintf(who, sizeof(who), "%s user %s ", cc->account->keys ? "authenticating" : "invalid",
                 cc->account->name);
    if (hub_log_allow(&hub->log, &hub->ratelimit))
        HUB_INFO(&hub->log, "%s %s%s port %u%s%s [preauth]",
                 rc == RC_CLOSED ? "Connection closed by" : "Disconnecting", who, cc->from.name,
                 cc->from.port, rc == RC_CLOSED ? "" : ": ", rc == RC_CLOSED ? "" : why);
    if (rc == RC_CANCELED ||
        !penalty_add(hub->penalties, hub->config.server, cc->from.name, offence_of(cc, rc), now_ns))
        return;
    hub->counts.penalties++;
    if (penalty_left_s(hub->penalties, hub->config.server, cc->from.name, now_ns, text) > 0)
        HUB_INFO(&hub->log, "%s", text);
}

/* ---- Rechecking logged-in sessions ---- */

static void conclude_review(struct check *c)
{
    struct client_conn *cc = c->client_conn;
    enum rc rc = c->rc;
    struct err err = {0};
    cc->reviews--;
    /* Set `revoked` even if the session is already closing. Its forwarded connections may still be
     * delivering data, and the hub must abort them. */
    cc->revoked = cc->revoked || rc != RC_OK;
    if (cc->ending)
        return;
    if (rc == RC_OK && has_memory_for(cc, &c->login, &err) == RC_OK) {
        apply(cc, &c->login);
        return;
    }
    if (rc == RC_OK) {
        client_conn_denied(cc, "Closed a session.", NULL, err.text);
        client_conn_disconnect(cc, SSH_REASON_TOO_MANY, "%s", err.text);
        return;
    }
    client_conn_denied(cc, "A session's key is no longer authorized.", NULL, c->refusal.why.text);
    /* If an enrolled key is missing, tell the client that it was revoked. The hub may notice that
     * the key has left the enrolment file before `moat hub revoke` notifies the hub. */
    const char *absent = cc->login.is_enrolled ? "it was revoked" : "it was removed";
    client_conn_disconnect(cc, SSH_REASON_NOT_ALLOWED, "this key is no longer authorized: %s",
                           hub_now_s(cc->hub) >= cc->login.until_s ? "it has expired"
                           : rc == RC_NOT_FOUND                    ? absent
                                                : "see the hub's log for the reason");
}

struct hub_job *login_review(struct client_conn *cc)
{
    cc->reviews++;
    return check_new(cc, true, conclude_review);
}
