/* Operations on a client connection that all parts of the hub use: disconnecting it, probing it
 * with a keepalive request, and writing its audit events. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* how many round-trip times to wait for the reply to a keepalive probe */
#define ROUND_TRIPS     4u
#define PATIENCE_NS_MAX (8ull * NS_PER_S)

void client_conn_unref(struct client_conn *cc)
{
    if (--cc->refs > 0)
        return;
    if (cc->tenant) {
        list_remove(&cc->in_account);
        cc->tenant->lines -= login_weight(&cc->login);
    }
    permit_login_fini(&cc->login);
    tenant_drop(cc->tenant);
    account_drop(cc->account);
    buf_fini(&cc->blob);
    free(cc);
}

struct sshconf_connection client_conn_addresses(const struct client_conn *cc)
{
    return (struct sshconf_connection){
        .address = cc->from.name, .local_address = cc->local_address, .local_port = cc->local_port};
}

void client_conn_disconnect(struct client_conn *cc, enum ssh_reason reason, const char *fmt, ...)
{
    char text[SSH_TEXT_MAX];
    va_list args;
    if (cc->ending)
        return;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    cc->ending = true;
    ssh_session_end(cc->session, reason, text);
}

/* Start the timeout for the reply to a keepalive probe. The timeout is at least HUB_PROBE_MS, and
 * grows with the round-trip time, because a congested link delivers the reply later. */
static void await_answer(struct client_conn *cc)
{
    const uint64_t least_ns = (uint64_t)HUB_PROBE_MS * NS_PER_MS;
    uint64_t ns = ROUND_TRIPS * ssh_session_transit(cc->session).rtt_ns;
    ns = ns < PATIENCE_NS_MAX ? ns : PATIENCE_NS_MAX;
    env_after(cc->hub->env, &cc->probe_timer, ns > least_ns ? ns : least_ns);
}

static void on_silence(struct timer *t)
{
    struct client_conn *cc = CONTAINER_OF(t, struct client_conn, probe_timer);
    if (ssh_session_mark_advanced(cc->session, &cc->probe_mark)) {
        await_answer(cc);
        return;
    }
    cc->hub->counts.takeovers++;
    client_conn_disconnect(cc, SSH_REASON_LOST,
                           "the client did not answer the hub's keepalive within one second, so "
                           "another session with the same key replaces this session");
}

static void on_probed(void *arg, enum rc rc, struct slice body)
{
    /* The reply to the keepalive needs no handling here, because any byte from the client stops the
     * probe timer. The hub does not wait for the reply itself, which may be queued after a lot of
     * data. */
    (void)arg;
    (void)rc;
    (void)body;
}

void client_conn_probe(struct client_conn *cc)
{
    if (cc->ending || timer_active(&cc->probe_timer))
        return;
    cc->probe_timer.fire = on_silence;
    cc->probe_mark = ssh_session_mark(cc->session);
    await_answer(cc);
    ssh_request_send(cc->session, &(struct ssh_request){SSH_REQUEST_PROBE}, on_probed, cc);
}

void client_conn_audit(const struct client_conn *cc, struct audit_event event)
{
    char from[ADDRESS_TEXT_MAX];
    event.session = cc->number;
    event.from = event.from ? event.from : address_format(&cc->from, from);
    event.account = cc->account->name;
    event.key = event.key ? event.key : cc->login.fingerprint;
    audit_write(cc->hub->audit, &event);
}

struct late_record {
    struct hub_job job;
    struct client_conn *client_conn;
    struct audit_event event;
    char *from, *addr, *reason;
};

static enum job_next write_record(struct hub_job *job)
{
    struct late_record *r = CONTAINER_OF(job, struct late_record, job);
    client_conn_audit(r->client_conn, r->event);
    client_conn_unref(r->client_conn);
    free(r->from);
    free(r->addr);
    free(r->reason);
    return JOB_DONE;
}

void client_conn_audit_paced(struct client_conn *cc, struct audit_event event)
{
    struct account *a = cc->account;
    uint64_t turn = io_loop_stats(cc->hub->loop)->turns;
    a->records = a->records_turn == turn ? a->records + 1 : 1;
    a->records_turn = turn;
    if (a->records <= HUB_RECORDS_AT_ONCE) {
        client_conn_audit(cc, event);
        return;
    }
    struct late_record *r = mem_alloc(sizeof(*r));
    *r = (struct late_record){.job.step = write_record, .client_conn = cc, .event = event};
    r->event.from = r->from = mem_strdup(event.from);
    r->event.addr = r->addr = mem_strdup(event.addr);
    r->event.reason = r->reason = mem_strdup(event.reason);
    cc->refs++;
    work_add(a, &r->job);
}

void client_conn_denied(struct client_conn *cc, const char *headline, const struct address *addr,
                        const char *text)
{
    char shown[ADDRESS_TEXT_MAX];
    cc->hub->counts.denials++;
    client_conn_audit(cc, (struct audit_event){AUDIT_DENIED, .reason = text,
                                               .addr = addr ? address_format(addr, shown) : NULL});
    if (hub_log_allow(&cc->hub->log, &cc->tenant->ratelimit))
        HUB_INFO(&cc->hub->log, "%s [%s %s] %s", headline, cc->account->name, cc->tenant->key,
                 text);
}

bool client_conn_is_idle(const struct client_conn *cc, const char *type, uint64_t active_ns)
{
    uint64_t own_s = sshconf_channel_timeout_s(&cc->login.rules, type);
    uint64_t all_s = sshconf_channel_timeout_s(&cc->login.rules, "global");
    if ((own_s == 0 || hub_ms_since(cc->hub, active_ns) < own_s * 1000) &&
        (all_s == 0 || hub_ms_since(cc->hub, cc->active_ns) < all_s * 1000))
        return false;
    HUB_INFO(&cc->hub->log, "Closing an inactive %s channel of user %s %s port %u (ChannelTimeout)",
             type, cc->account->name, cc->from.name, cc->from.port);
    return true;
}
