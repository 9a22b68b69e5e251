/* Maintains the session to one SSH host. The session is opened when an outgoing connection (a
 * "dial") needs it, and again after it is lost. Hosts are independent, so a slow host never delays
 * another. */
#include "core/base/compare.h"
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "ssh/client/bastion_inner.h"
#include "ssh/client/pause.h"
#include "ssh/proto/private.h"

#include <stdio.h>
#include <stdlib.h>

static uint64_t now_ns(const struct bastion_host *h)
{
    return env_now_ns(h->bastion->env);
}

static const char *hostname_of(const struct bastion_host *h)
{
    return h->settings.host ? h->settings.host->hostname : h->name;
}

enum rc bastion_join_lines(struct err *err, enum rc rc, struct slice lines)
{
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < lines.n; i++) {
        uint8_t last = text.n > 0 ? text.p[text.n - 1] : ' ';
        if (lines.p[i] == '\n')
            buf_append_str(&text, last == '.' || last == ':' ? " " : "; ");
        else if (lines.p[i] != ' ' || last != ' ')
            buf_append_u8(&text, lines.p[i]);
    }
    return err_set(err, rc, "%.*s", (int)text.n, (const char *)text.p);
}

/* Open an SSH channel for each outgoing connection that waits for this host. If there is no
 * session, fail those connections. */
static void release(struct bastion_host *h)
{
    struct list all;
    if (!h->link && h->failure.rc == RC_FOREIGN && bastion_refresh_begin(h->bastion))
        return; /* The host key is unknown. Wait for the updated host list, which may contain it. */
    list_init(&all);
    list_move_all(&all, &h->waiting);
    for (struct list *item; (item = list_pop(&all));) {
        struct bastion_dial *d = CONTAINER_OF(item, struct bastion_dial, item);
        if (h->link)
            bastion_dial_open(d);
        else
            bastion_dial_fail(d, h->failure.rc, h->failure.text);
    }
}

/* ---- Failures ---- */

/* Report whether to suppress SSH notices. An unattended program that has no log, such as a server
 * during startup, reports only the error of the failed connection. */
static bool is_quiet(const struct bastion_host *h)
{
    const struct bastion *b = h->bastion;
    return b->per_host && (b->unattended || b->has_list) && !b->env->log;
}

/* Log an SSH failure, with a rate limit.
 *
 * A command-line tool has no log, and it prints each failed connection's error itself. For such a
 * tool, print only host key failures, and only once. Their text is too long to fit in the
 * connection's error. */
static void log_failure(struct bastion_host *h, enum rc rc, const char *why)
{
    bool has_log = h->bastion->env->log;
    bool is_due = has_log && now_ns(h) - h->logged_ns >= (uint64_t)BASTION_LOG_MS * NS_PER_MS;
    if ((rc == h->logged_rc && !is_due) || (!has_log && rc != RC_FOREIGN) || is_quiet(h))
        return;
    h->logged_rc = rc;
    h->logged_ns = now_ns(h);
    bastion_notice(h->bastion, hostname_of(h), why);
}

static void note_failure(struct bastion_host *h, enum rc rc, const char *why)
{
    h->failure = (struct err){0};
    if (rc == RC_FOREIGN && !is_quiet(h) && !h->bastion->has_list)
        err_set(&h->failure, rc, "ssh: handshake failed: the key of %s is not trusted",
                hostname_of(h));
    else
        bastion_join_lines(&h->failure, rc, slice_str(why));
    h->rejected = h->fails_dials = rc == RC_FOREIGN || rc == RC_PERMISSION || rc == RC_INVALID;
    /* The retry function decides about a refused login. */
    uint64_t ms = h->rejected && rc != RC_PERMISSION && !h->bastion->has_list
                      ? BASTION_BACKOFF_MS
                      : backoff_next(&h->backoff, BASTION_RETRY_MS_MIN, BASTION_RETRY_MS_MAX);
    h->retry_ns = now_ns(h) + ms * NS_PER_MS;
}

/* ---- The session ---- */

static void on_ready(void *arg)
{
    struct bastion_host *h = arg;
    h->failure = (struct err){0};
    h->rejected = false;
    h->logged_rc = RC_OK;
    backoff_reset(&h->backoff);
    h->listed.channels = BASTION_UNTRIED;
    if (!h->bastion->has_list)
        pause_end(h->bastion->env, h->name, link_outcome(h->link), NULL);
    if (h->bastion->fails_over)
        ssh_session_keep_alive(link_session(h->link), BASTION_FAILOVER_PROBE_MS,
                               BASTION_FAILOVER_PROBES);
    bastion_refresh_note_login(h->bastion);
    release(h);
}

/* A client that loses one member needs another at once, even if that one was down recently. */
static void wake_others(const struct bastion_host *lost)
{
    list_each (item, &lost->bastion->hosts) {
        struct bastion_host *h = CONTAINER_OF(item, struct bastion_host, item);
        if (h != lost && h->failure.rc != RC_OK && !h->rejected) {
            pause_wake(h->bastion->env, h->name, SSH_SIGN_RUNNING);
            bastion_host_hurry(h);
        }
    }
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct bastion_host *h = arg;
    bool was_ready = link_session(h->link);
    const struct link_outcome outcome = link_outcome(h->link);
    struct err explained;
    h->link = NULL;
    if (h->bastion->has_list && !was_ready) {
        explained = bastion_listed_explain(h, rc, why, outcome);
        why = explained.text;
    }
    /* Do not log a session that closed normally. Sessions also close normally when the moat server
     * reopens its connections after a snapshot. */
    if (rc != RC_CANCELED && !(was_ready && rc == RC_CLOSED))
        log_failure(h, rc, why);
    note_failure(h, rc, why);
    if (!was_ready && rc != RC_CANCELED)
        pause_end(h->bastion->env, h->name, outcome, &h->failure);
    if (!was_ready && h->bastion->notes.dir &&
        (outcome.result == SSH_ATTEMPT_REFUSED || outcome.result == SSH_ATTEMPT_CLOSED))
        h->bastion->notes.add(h->bastion->notes.dir, h->name, h->failure.text);
    if (was_ready && rc != RC_CANCELED && h->bastion->fails_over)
        wake_others(h);
    if (was_ready) /* an established session was lost: log in again for the waiting connections */
        env_after(h->bastion->env, &h->soon, 0);
    else
        release(h);
}

static void on_notice(void *arg, const char *line, bool show)
{
    const struct bastion_host *h = arg;
    if (show && !is_quiet(h))
        bastion_notice(h->bastion, hostname_of(h), line);
}

/* Use short timeouts for connections between members, so that a broken connection is replaced
 * quickly. After an outage, a new connection works sooner than the old one, because TCP keeps
 * doubling the old one's retransmission interval. The connect timeout stays long if a name lookup
 * or a proxy is involved. */
static void shorten_timeouts(struct sshconf_host *host, struct link_options *opt)
{
    host->alive_interval_s = (uint32_t)min_u64(host->alive_interval_s, BASTION_PEER_PROBE_S);
    host->alive_count_max = (uint32_t)min_u64(host->alive_count_max, BASTION_PEER_PROBES);
    bool is_direct = !host->jump && !host->proxy_command && !host->proxy_url;
    if (is_direct && ip_is_address(host->dial_name ? host->dial_name : host->hostname))
        opt->dial_timeout_s = BASTION_PEER_CONNECT_S;
}

enum ssh_retry_share bastion_host_share(const struct bastion_host *h)
{
    return h->bastion->is_member                 ? SSH_SHARE_MEMBER
           : h->settings.listed.has_this_machine ? SSH_SHARE_BESIDE_MEMBER
                                                 : SSH_SHARE_CLIENT;
}

/* Dials wait for the end of a short pause, and for a host whose last login has worked. Otherwise
 * they fail, so that the caller can use another host. The pause is checked again regularly, because
 * new credentials or another thread's login can end it. */
static void observe_pause(struct bastion_host *h, const struct pause *p)
{
    h->retry_ns = now_ns(h) + min_u64(p->ns, (uint64_t)BASTION_RETRY_MS_MAX * NS_PER_MS);
    h->fails_dials = p->failure.rc != RC_OK && p->ns > (uint64_t)BASTION_WAIT_MS * NS_PER_MS;
    if (h->fails_dials) {
        h->failure = p->failure; /* possibly another bastion's, which had no log */
        if (h->bastion->env->log)
            log_failure(h, h->failure.rc, h->failure.text);
        h->rejected = h->failure.rc == RC_FOREIGN || h->failure.rc == RC_PERMISSION;
    }
    env_after(h->bastion->env, &h->soon, 0);
}

void bastion_host_log_in(struct bastion_host *h)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, .notice = on_notice};
    const struct bastion *b = h->bastion;
    struct pause noted = {.ns = UINT64_MAX};
    if (b->notes.dir && b->notes.find(b->notes.dir, h->name, &noted.failure)) {
        observe_pause(h, &noted);
        return;
    }
    const struct pause p = pause_begin(b->env, &(struct pause_attempt){h->name, h->settings.host,
                                                                       bastion_host_share(h),
                                                                       h->settings.listed.stamp});
    if (p.ns > 0) {
        observe_pause(h, &p);
        return;
    }
    struct link_options opt = {
        b->loop, h->settings.host, b->keyring, &ops, h, .unsent_max = BASTION_UNSENT_MAX};
    if (b->has_list && *h->address)
        h->settings.host->dial_name = arena_string(&h->settings.arena, slice_str(h->address));
    if (b->per_host && b->unattended)
        shorten_timeouts(h->settings.host, &opt);
    h->link = link_open(&opt);
}

/* ---- The settings ---- */

static bool is_unlocked(const char *path)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    struct pki_key *key = NULL;
    bool usable = atomic_file_read(path, &text, NULL) == RC_OK &&
                  ssh_private_read(buf_slice(&text), NULL, &key, NULL) == RC_OK;
    pki_key_free(key);
    return usable;
}

void bastion_settings_unattend(struct sshconf_host *host)
{
    host->batch_mode = true;
    /* A request to the SSH agent blocks the event loop, so skip the agent if the key file needs no
     * passphrase. */
    if (host->identities_only && host->identity_files.n > 0 &&
        is_unlocked(host->identity_files.at[0]))
        host->agent = NULL;
    /* Limit the keepalive settings. Values that suit interactive sessions would leave a member
     * disconnected for minutes. */
    if (host->alive_interval_s == 0 || host->alive_interval_s > BASTION_PROBE_S_MAX)
        host->alive_interval_s = BASTION_PROBE_S_MAX;
    if (host->alive_count_max == 0 || host->alive_count_max > BASTION_PROBES_MAX)
        host->alive_count_max = BASTION_PROBES_MAX;
}

/* A job that reads ssh_config on a lookup thread, because ssh_config can run commands and look up
 * names. The thread may outlive the bastion, so the job has its own copy of everything it uses. */
struct resolution {
    struct lookup lookup;
    struct bastion_host *owner;
    struct tunnel_url url;
    const char *name;
    bool unattended;
    struct bastion_settings settings;
    struct err err;
};

static void resolution_ask(struct lookup *l)
{
    struct resolution *r = CONTAINER_OF(l, struct resolution, lookup);
    struct bastion_settings *s = &r->settings;
    enum rc rc = host_list_is_named(&r->url)
                     ? host_list_resolve(&r->url, r->name, &s->arena, &s->host, &s->listed, &r->err)
                     : tunnel_url_resolve_host(&r->url, r->name, r->unattended, &s->arena, &s->host,
                                               &r->err);
    if (rc == RC_OK && r->unattended)
        bastion_settings_unattend(s->host);
}

static void resolution_found(struct lookup *l)
{
    struct resolution *r = CONTAINER_OF(l, struct resolution, lookup);
    struct bastion_host *h = r->owner;
    h->resolving = NULL;
    if (r->err.rc != RC_OK) {
        AUTO(mem_free_at) char *why = mem_printf("ssh_config for %s: %s", h->name, r->err.text);
        log_failure(h, RC_INVALID, why);
        note_failure(h, RC_INVALID, why);
        release(h);
        return;
    }
    if (h->bastion->has_list && bastion_listed_admit(h, r->settings.host, &r->err) != RC_OK) {
        note_failure(h, r->err.rc, r->err.text);
        release(h);
        return;
    }
    if (h->settings.host)
        memcpy(r->settings.host->unsaved_key, h->settings.host->unsaved_key, SSH_FINGERPRINT_MAX);
    arena_fini(&h->previous.arena);
    h->previous = h->settings;
    h->settings = r->settings;
    r->settings = (struct bastion_settings){0};
    h->resolved_ns = now_ns(h);
    if (!h->bastion->draining)
        bastion_host_log_in(h);
}

static void resolution_free(struct lookup *l)
{
    struct resolution *r = CONTAINER_OF(l, struct resolution, lookup);
    arena_fini(&r->settings.arena);
    free(r);
}

static void resolve_settings(struct bastion_host *h)
{
    static const struct lookup_kind kind = {resolution_ask, resolution_found, resolution_free};
    const struct bastion *b = h->bastion;
    struct resolution *r = mem_alloc(sizeof(*r));
    *r = (struct resolution){
        .lookup = {&kind, {.is_job = true}}, .owner = h, .unattended = b->unattended};
    r->url = tunnel_url_copy(&b->url, &r->settings.arena);
    r->name = arena_string(&r->settings.arena, slice_str(h->name));
    h->resolving = &r->lookup;
    lookup_begin(b->loop, &r->lookup);
}

/* Report whether to resolve the settings again before a login, so that a corrected ssh_config takes
 * effect without a restart. */
static bool needs_settings(const struct bastion_host *h)
{
    return h->bastion->per_host &&
           (!h->settings.host || h->bastion->has_list ||
            now_ns(h) - h->resolved_ns >= (uint64_t)BASTION_BACKOFF_MS * NS_PER_MS);
}

/* ---- Timers ---- */

static void on_soon(struct timer *t)
{
    struct bastion_host *h = CONTAINER_OF(t, struct bastion_host, soon);
    if (h->bastion->draining || list_empty(&h->waiting) || h->resolving)
        return;
    if (h->link) {
        if (link_session(h->link) && bastion_listed_needs_login(h))
            link_close(h->link);
        else if (link_session(h->link))
            release(h);
    } else if (now_ns(h) < h->retry_ns) {
        if (h->fails_dials)
            release(h);
        else
            timer_start(h->bastion->env->timers, &h->soon, h->retry_ns);
    } else if (needs_settings(h)) {
        resolve_settings(h);
    } else {
        bastion_host_log_in(h);
    }
}

/* Close and free an idle SSH host. This is also how a removed cluster member's host is cleaned up:
 * this module is not told about the removal, and only sees that the host is no longer used. */
static void on_idle(struct timer *t)
{
    struct bastion_host *h = CONTAINER_OF(t, struct bastion_host, idle);
    const struct ssh_session *session = h->link ? link_session(h->link) : NULL;
    bool in_use = h->used || !list_empty(&h->waiting) ||
                  (session && ssh_session_facts(session)->channels > 0);
    if (!in_use && !h->link && now_ns(h) >= h->retry_ns) {
        bastion_host_free(h);
        return;
    }
    if (!in_use && h->link)
        link_close(h->link);
    h->used = false;
    env_after(h->bastion->env, &h->idle, (uint64_t)BASTION_IDLE_MS * NS_PER_MS);
}

/* ---- Functions for the other bastion files ---- */

struct bastion_host *bastion_host_new(struct bastion *b, const char *name)
{
    struct bastion_host *h = mem_alloc(sizeof(*h));
    *h = (struct bastion_host){.bastion = b, .soon.fire = on_soon, .idle.fire = on_idle};
    snprintf(h->name, sizeof(h->name), "%s", name);
    list_init(&h->waiting);
    list_add_tail(&b->hosts, &h->item);
    b->host_count++;
    if (b->per_host)
        env_after(b->env, &h->idle, (uint64_t)BASTION_IDLE_MS * NS_PER_MS);
    return h;
}

void bastion_host_free(struct bastion_host *h)
{
    if (h->resolving)
        lookup_cancel(h->resolving);
    timer_stop(h->bastion->env->timers, &h->soon);
    timer_stop(h->bastion->env->timers, &h->idle);
    list_remove(&h->item);
    h->bastion->host_count--;
    arena_fini(&h->settings.arena);
    arena_fini(&h->previous.arena);
    free(h);
}

void bastion_host_hurry(struct bastion_host *h)
{
    h->retry_ns = 0;
    env_after(h->bastion->env, &h->soon, 0);
}

void bastion_host_dial(struct bastion_host *h, struct bastion_dial *d)
{
    d->host = h;
    h->used = true;
    list_add_tail(&h->waiting, &d->item);
    env_after(h->bastion->env, &h->soon, 0);
}
