/* Tracks which program each peer runs, and exchanges reports with the peers that run moat. */
#include "core/base/rd.h"
#include "db/state/etcd_version.h"
#include "switch/engine/inner.h"

#define REPORT_LIFE_NS (3ull * NS_PER_S)
#define UNHEARD_NS     (7ull * NS_PER_S) /* longer than the connections to a frozen peer last */

const struct switch_peer *switch_peer(const struct switch_engine *e, uint64_t id)
{
    static const struct switch_peer unknown = {0};
    for (size_t i = 0; i < ARRAY_LEN(e->peers); i++)
        if (e->peers[i].id == id)
            return &e->peers[i];
    return &unknown;
}

/* The table is larger than a cluster can be, so it has a slot that is not a member's. */
struct switch_peer *switch_add_peer(struct switch_engine *e, uint64_t id)
{
    for (size_t i = 0; i < ARRAY_LEN(e->peers); i++)
        if (e->peers[i].id == id || e->peers[i].id == 0) {
            e->peers[i].id = id;
            return &e->peers[i];
        }
    struct switch_peer *p = e->peers;
    while (members_find(state_members(e->state), p->id))
        p++;
    *p = (struct switch_peer){.id = id};
    return p;
}

void switch_connected(struct switch_engine *e, uint64_t id, enum switch_program program)
{
    struct switch_peer *p = switch_add_peer(e, id);
    if (program != p->program) {
        p->link = (struct switch_link){0};
        p->unheard_ns = env_now_ns(e->env) + REPORT_LIFE_NS;
    }
    p->program = program;
    if (program == SWITCH_MOAT)
        e->report_due = true;
    else
        p->report_expires_ns = 0;
    if (e->raft && program != SWITCH_UNREACHABLE)
        interim_connected(e->raft, id);
}

const struct takeover_report *switch_report_of(const struct switch_engine *e, uint64_t id)
{
    const struct switch_peer *p = switch_peer(e, id);
    if (id == e->self)
        return &e->own;
    return e->turn_ns < p->report_expires_ns ? &p->report : NULL;
}

/* A member that has taken over has no streams, so its program is not reported any more. */
void switch_send_reports(struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    AUTO(buf_fini) struct buf message = {0};
    if (!e->report_due)
        return;
    e->report_due = false;
    e->own.applied = state_applied(e->state);
    e->own.logins = (uint8_t)state_etcd_flags(e->state)->logins;
    /* A leader that runs moat 0.4.0 ignores the link, but waits for the digest. */
    struct takeover_report report = e->own;
    if (report.link != LINK_WORKS)
        report.digest = 0;
    takeover_report_encode(&report, &message);
    for (size_t i = 0; i < ms->n; i++) {
        uint64_t id = ms->v[i]->m.id;
        const struct switch_peer *p = switch_peer(e, id);
        if (id != e->self && !p->taken_over && (p->program == SWITCH_MOAT || e->own.end != 0))
            e->opt.send_takeover(e->opt.arg, id, buf_slice(&message));
    }
}

/* The translation of entries depends on the other members' last reports, even on expired ones. */
static void note_reports(struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    struct etcd_flags *flags = state_etcd_flags(e->state);
    flags->has_older_peer = false;
    for (size_t i = 0; i < ms->n; i++) {
        const struct takeover_report *r = &switch_peer(e, ms->v[i]->m.id)->report;
        flags->has_older_peer |= r->level != 0 && !r->sorts_roles;
        flags->reported_logins |= r->logins;
    }
}

enum rc switch_receive_takeover(struct switch_engine *e, uint64_t from, struct slice message)
{
    struct rd r = {.in = message};
    struct takeover_report report;
    unsigned kind = rd_u8(&r);
    if (e->halted || from == e->self || !members_find(state_members(e->state), from))
        return RC_OK;
    if (kind == TAKEOVER_ENTRIES)
        return ending_receive_entries(e, r.in);
    if (kind != TAKEOVER_REPORT || takeover_report_decode(r.in, &report) != RC_OK)
        return RC_MALFORMED;
    struct switch_peer *p = switch_add_peer(e, from);
    p->report = report;
    p->report_expires_ns = env_now_ns(e->env) + REPORT_LIFE_NS;
    p->unheard_ns = env_now_ns(e->env) + UNHEARD_NS;
    note_reports(e);
    /* The log cannot have ended without this member's lock-out. */
    if (e->raft && e->own.locked && report.end > state_applied(e->state))
        ending_learn(e, report.end, report.end_term);
    if (report.wanted != 0)
        ending_send_entries(e, from, report.wanted);
    return RC_OK;
}

bool switch_all_have_taken_over(struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    bool all = true;
    for (size_t i = 0; i < ms->n; i++) {
        struct switch_peer *p = switch_add_peer(e, ms->v[i]->m.id);
        p->taken_over = p->taken_over || member_reaches(e->member, p->id);
        all = all && p->taken_over;
    }
    return all;
}
