/* Proposes entries that no client requested: lease expiry, automatic compaction, token renewal, the
 * NOSPACE alarm, and the removal of all other members for --force-new-cluster. */
#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/member/inner.h"
#include "db/state/alarm.h"
#include "db/state/entry.h"
#include "db/state/lessor.h"
#include "db/state/members.h"
#include "db/state/tokens.h"

#include <stdlib.h>

void background_propose(struct member *m, uint32_t field, const struct wire_message *type,
                        const void *request)
{
    struct buf body = {0};
    struct buf entry = {0};
    wire_encode(type, request, &body);
    raft_request_begin(&entry, ++m->next_id);
    raft_request_embed(&entry, field, buf_slice(&body));
    if (!m->delegate)
        consensus_propose(m->consensus, &entry, NULL);
    else if (m->delegate->refusal(m->delegate, buf_slice(&entry)) == ETCD_OK)
        m->delegate->propose(m->delegate, buf_slice(&entry), true);
    buf_fini(&entry);
    buf_fini(&body);
}

/* ---- Quota ---- */

static void alarm_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    free(p);
}

/* Raise the NOSPACE alarm because the quota is exceeded. The alarm stays until an operator disarms
 * it. A follower forwards the entry like any write. If the entry fails, a later rejected write
 * proposes it again. */
void background_raise_no_space(struct member *m)
{
    static const struct member_proposal_ops ops = {.done = alarm_done};
    AUTO(buf_fini) struct buf body = {0};
    struct pb_alarm_request r = {.action = PB_ALARM_ACTION_ACTIVATE,
                                 .member_id = m->id.member,
                                 .alarm = PB_ALARM_TYPE_NOSPACE};
    uint64_t now = env_now_ns(m->env);
    if (now < m->next_alarm_ns)
        return;
    m->next_alarm_ns = now + (uint64_t)MEMBER_WAIT_MS_MAX * NS_PER_MS;
    wire_encode(&wire_alarm_request, &r, &body);
    const struct member_request request = {.field = RAFT_REQUEST_ALARM, .body = buf_slice(&body)};
    struct member_proposal *p = mem_zalloc(sizeof(*p));
    p->ops = &ops;
    if (!member_propose(m, p, &request))
        return;
    log_warn(m->env->log, "api.alarm_raised", "alarm", STR("NOSPACE"), "what",
             STR("the storage quota (--quota-backend-bytes) is exceeded"), "effect",
             STR("writes that add data are rejected; delete keys, compact, then run: etcdctl alarm "
                 "disarm"));
}

/* ---- Leases ---- */

struct lease_entry {
    struct member_proposal proposal;
    struct lessor_proposal *of;
    bool applied;
};

static void lease_entry_begin(struct member_proposal *p, struct state_reply *reply)
{
    (void)reply;
    CONTAINER_OF(p, struct lease_entry, proposal)->applied = true;
}

static void lease_entry_done(struct member_proposal *p, struct state_reply *reply,
                             enum member_why why)
{
    struct lease_entry *e = CONTAINER_OF(p, struct lease_entry, proposal);
    struct lessor_proposal *of = e->of;
    (void)why;
    bool applied = e->applied;
    buf_fini(&reply->body);
    free(e);
    of->done(of, applied);
}

static bool propose_lease_entry(void *arg, struct lessor_proposal *of, uint32_t field,
                                struct slice request)
{
    static const struct member_proposal_ops ops = {.done = lease_entry_done,
                                                   .begin = lease_entry_begin};
    struct lease_entry *e = mem_zalloc(sizeof(*e));
    *e = (struct lease_entry){.proposal.ops = &ops, .of = of};
    bool proposed = member_propose_now(arg, &e->proposal, field, request);
    if (!proposed)
        free(e);
    return proposed;
}

static void confirmed_for_lessor(struct member_read *r, enum rc rc)
{
    lessor_confirmed(state_lessor(r->member->state), rc == RC_OK);
}

/* Start the linearizable read that must finish before any lease expires. Each pending lease renewal
 * also waits for such a read, and reads finish in order. So the renewals that have already arrived
 * are handled before the expiry. */
static void confirm_for_lessor(void *arg)
{
    struct member *m = arg;
    m->before_expiry.done = confirmed_for_lessor;
    member_read(m, &m->before_expiry);
}

/* Leases expire only on the leader, and only after it has applied the entries of earlier leaders.
 * As in etcd, a new leader extends every lease by one election timeout. */
void background_follow_role(struct member *m)
{
    bool leads = consensus_is_caught_up_leader(m->consensus) && !member_is_suspended(m);
    if (leads == m->expires_leases)
        return;
    m->expires_leases = leads;
    if (leads) {
        lessor_lead(state_lessor(m->state),
                    &(struct lessor_ops){.propose = propose_lease_entry,
                                         .arg = m,
                                         .checkpoint_ns = m->opt.lease_checkpoint_ns,
                                         .extension_ns = member_election_ns(m),
                                         .confirm = confirm_for_lessor});
        lease_handover_lead(m);
    } else {
        member_read_cancel(&m->before_expiry);
        lease_handover_follow(m);
        lessor_follow(state_lessor(m->state));
    }
}

/* ---- Tokens ---- */

static void tokens_renewed(struct member_proposal *p, struct state_reply *reply,
                           enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    CONTAINER_OF(p, struct member, tokens.proposal)->tokens.proposing = false;
}

/* Tell the other members which auth tokens are in use here, so that a client that uses only this
 * member can still fail over to another. A failed entry is not repeated, because a token that stays
 * in use is reported again. */
void background_renew_tokens(struct member *m)
{
    static const struct member_proposal_ops ops = {.done = tokens_renewed};
    struct buf body = {0};
    if (m->tokens.proposing || !tokens_take_used(m->state, &body))
        return;
    if (state_members(m->state)->n > 1 &&
        state_level(m->state) >= entry_level(RAFT_REQUEST_TOKEN_RENEW)) {
        const struct member_request r = {.field = RAFT_REQUEST_TOKEN_RENEW,
                                         .body = buf_slice(&body)};
        m->tokens.proposal = (struct member_proposal){.ops = &ops};
        m->tokens.proposing = member_propose(m, &m->tokens.proposal, &r);
    }
    buf_fini(&body);
}

/* ---- Automatic compaction ---- */

static int64_t revision(void *arg)
{
    struct member *m = arg;
    return kv_revision(state_kv(m->state));
}

static int64_t compacted(void *arg)
{
    struct member *m = arg;
    return kv_compacted(state_kv(m->state));
}

static bool leads(void *arg)
{
    struct member *m = arg;
    return consensus_is_leader(m->consensus) && !m->stopped[0];
}

static void compact(void *arg, int64_t revision)
{
    struct pb_compaction_request r = {.revision = revision};
    background_propose(arg, RAFT_REQUEST_COMPACTION, &wire_compaction_request, &r);
}

void background_compactor(struct member *m)
{
    m->compactor =
        compactor_new(&(struct compactor_options){.env = m->env,
                                                  .by_revision = m->opt.compact_by_revision,
                                                  .retention = m->opt.compact_retention,
                                                  .arg = m,
                                                  .revision = revision,
                                                  .compacted = compacted,
                                                  .leads = leads,
                                                  .compact = compact});
}

/* Log the removal of a member with the same message as etcd. */
static void log_dropped(const struct member *m, const struct pb_member *other)
{
    struct buf urls = {0};
    for (size_t i = 0; i < other->peer_urls_n; i++)
        buf_printf(&urls, "%s%.*s", i ? "," : "", (int)other->peer_urls[i].n,
                   (const char *)other->peer_urls[i].p);
    buf_append_u8(&urls, 0);
    log_warn(m->env->log, "removed member", "local-member-id", HEX64(m->id.member),
             "removed-remote-peer-id", HEX64(other->id), "removed-remote-peer-urls",
             STR((const char *)urls.p), "why",
             STR("--force-new-cluster: this member keeps its data and continues as a single-member "
                 "cluster"));
    buf_fini(&urls);
}

void background_forget_others(struct member *m)
{
    const struct members *ms = state_members(m->state);
    struct arena arena = {0};
    struct pb_member self = {.id = m->id.member};
    const struct pb_member_change_request r = {.self = &self};
    size_t others = 0;
    self.peer_urls = address_split(m->address, &arena, &self.peer_urls_n);
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i]->m.id != self.id) {
            log_dropped(m, &ms->v[i]->m);
            others++;
        }
    if (others > 0)
        background_propose(m, RAFT_REQUEST_MEMBER_ALONE, &wire_member_change_request, &r);
    arena_fini(&arena);
}
