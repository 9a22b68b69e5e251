/* What all parts of the hub do with a guest: end it, and write down what it has done. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define ROUND_TRIPS     4u /* for the answer to a probe */
#define PATIENCE_NS_MAX (8ull * NS_PER_S)

void guest_drop(struct guest *g)
{
    if (--g->refs > 0)
        return;
    if (g->tenant) {
        list_remove(&g->in_account);
        g->tenant->lines -= login_weight(&g->login);
    }
    permit_login_fini(&g->login);
    tenant_drop(g->tenant);
    account_drop(g->account);
    buf_fini(&g->blob);
    free(g);
}

struct sshconf_connection guest_way(const struct guest *g)
{
    return (struct sshconf_connection){
        .address = g->from.name, .local_address = g->local_address, .local_port = g->local_port};
}

void guest_end(struct guest *g, enum ssh_reason reason, const char *fmt, ...)
{
    char text[SSH_TEXT_MAX];
    va_list args;
    if (g->ending)
        return;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    g->ending = true;
    ssh_session_end(g->session, reason, text);
}

/* A link with a long queue cannot answer within HUB_PROBE_MS. */
static void await_answer(struct guest *g)
{
    const uint64_t least_ns = (uint64_t)HUB_PROBE_MS * NS_PER_MS;
    uint64_t ns = ROUND_TRIPS * ssh_session_transit(g->session).rtt_ns;
    ns = ns < PATIENCE_NS_MAX ? ns : PATIENCE_NS_MAX;
    env_after(g->hub->env, &g->doubt, ns > least_ns ? ns : least_ns);
}

static void on_silence(struct timer *t)
{
    struct guest *g = CONTAINER_OF(t, struct guest, doubt);
    if (ssh_session_nears(g->session, &g->doubted)) {
        await_answer(g);
        return;
    }
    g->hub->counts.takeovers++;
    guest_end(
        g, SSH_REASON_LOST,
        "no response for one second; another session with the same key replaces this session");
}

static void on_probed(void *arg, enum rc rc, struct slice body)
{
    (void)arg; /* any byte counts, since the answer may wait behind much data */
    (void)rc;
    (void)body;
}

void guest_doubt(struct guest *g)
{
    if (g->ending || timer_active(&g->doubt))
        return;
    g->doubt.fire = on_silence;
    g->doubted = ssh_session_mark(g->session);
    await_answer(g);
    ssh_request_send(g->session, &(struct ssh_request){SSH_REQUEST_PROBE}, on_probed, g);
}

void guest_audit(const struct guest *g, struct audit_event event)
{
    char from[SSH_PLACE_TEXT_MAX];
    event.session = g->number;
    event.from = event.from ? event.from : ssh_place_text(&g->from, from);
    event.account = g->account->name;
    event.key = event.key ? event.key : g->login.fingerprint;
    audit_write(g->hub->audit, &event);
}

struct late_record {
    struct hub_job job;
    struct guest *guest;
    struct audit_event event;
    char *from, *place, *reason;
};

static enum job_next write_record(struct hub_job *job)
{
    struct late_record *r = CONTAINER_OF(job, struct late_record, job);
    guest_audit(r->guest, r->event);
    guest_drop(r->guest);
    free(r->from);
    free(r->place);
    free(r->reason);
    return JOB_DONE;
}

void guest_audit_paced(struct guest *g, struct audit_event event)
{
    struct account *a = g->account;
    uint64_t turn = io_loop_stats(g->hub->loop)->turns;
    a->records = a->records_turn == turn ? a->records + 1 : 1;
    a->records_turn = turn;
    if (a->records <= HUB_RECORDS_AT_ONCE) {
        guest_audit(g, event);
        return;
    }
    struct late_record *r = mem_alloc(sizeof(*r));
    *r = (struct late_record){.job.step = write_record, .guest = g, .event = event};
    r->event.from = r->from = mem_strdup(event.from);
    r->event.place = r->place = mem_strdup(event.place);
    r->event.reason = r->reason = mem_strdup(event.reason);
    g->refs++;
    work_add(a, &r->job);
}

void guest_denied(struct guest *g, const char *headline, const struct ssh_place *place,
                  const char *text)
{
    char shown[SSH_PLACE_TEXT_MAX];
    g->hub->counts.denials++;
    guest_audit(g, (struct audit_event){AUDIT_DENIED, .reason = text,
                                        .place = place ? ssh_place_text(place, shown) : NULL});
    if (hub_log_admit(&g->hub->log, &g->tenant->noise))
        HUB_INFO(&g->hub->log, "%s [%s %s] %s", headline, g->account->name, g->tenant->key, text);
}

bool guest_finds_idle(const struct guest *g, const char *type, uint64_t active_ns)
{
    uint64_t own_s = sshconf_channel_timeout_s(&g->login.rules, type);
    uint64_t all_s = sshconf_channel_timeout_s(&g->login.rules, "global");
    if ((own_s == 0 || hub_ms_since(g->hub, active_ns) < own_s * 1000) &&
        (all_s == 0 || hub_ms_since(g->hub, g->active_ns) < all_s * 1000))
        return false;
    HUB_INFO(&g->hub->log, "Closing an inactive %s channel of user %s %s port %u (ChannelTimeout)",
             type, g->account->name, g->from.name, g->from.port);
    return true;
}
