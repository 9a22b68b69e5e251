#include "server/run/cluster_log.h"

#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/member/delegate.h"
#include "wire/raft_request.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static const char why_transfer[] = "the leadership was transferred";

static uint64_t self(const struct cluster_log *c)
{
    return member_identity(c->member).member;
}

static struct slice name_of(const struct cluster_log *c, uint64_t id)
{
    const struct pb_member *m = members_find(state_members(member_state(c->member)), id);
    return m ? m->name : (struct slice){0};
}

/* ---- Members ---- */

static const struct logged_member *find_logged(const struct cluster_log *c, uint64_t id)
{
    for (size_t i = 0; i < c->members_n; i++)
        if (c->members[i].id == id)
            return &c->members[i];
    return NULL;
}

static void remember_members(struct cluster_log *c, const struct members *ms)
{
    cluster_log_fini(c);
    for (size_t i = 0; i < ms->n; i++) {
        const struct pb_member *m = &ms->v[i]->m;
        c->members[c->members_n++] = (struct logged_member){
            m->id, address_join(m->peer_urls, m->peer_urls_n), m->is_learner};
    }
    c->changes = ms->changes;
}

#define log_change(c, event, ...)                                                                  \
    log_info((c)->log, event, "cluster-id", HEX64(member_identity((c)->member).cluster),           \
             "local-member-id", HEX64(self(c)), "term",                                            \
             U64(consensus_term(member_consensus((c)->member))), __VA_ARGS__)

static void log_present(const struct cluster_log *c, const struct pb_member *m)
{
    const struct logged_member *was = find_logged(c, m->id);
    AUTO(mem_free_at) char *urls = address_join(m->peer_urls, m->peer_urls_n);
    if (!was) {
        log_change(c, "added member", "added-peer-id", HEX64(m->id), "added-peer-peer-urls",
                   STR(urls), "added-peer-is-learner", BOOL(m->is_learner));
        return;
    }
    if (was->learner && !m->is_learner)
        log_change(c, "promote member", "promoted-member-id", HEX64(m->id), "name", BYTES(m->name));
    if (strcmp(was->urls, urls) != 0)
        log_change(c, "updated member", "updated-remote-peer-id", HEX64(m->id),
                   "updated-remote-peer-urls", STR(urls), "name", BYTES(m->name));
}

static void log_members(struct cluster_log *c, const struct members *ms)
{
    for (size_t i = 0; i < c->members_n; i++)
        if (!members_find(ms, c->members[i].id))
            log_change(c, "removed member", "removed-remote-peer-id", HEX64(c->members[i].id),
                       "removed-remote-peer-urls", STR(c->members[i].urls));
    /* A single-member cluster has no stored member list until its first membership change. This
     * member then appears in the list, but must not be logged as "added". */
    bool alone = c->members_n == 0 && consensus_address(member_consensus(c->member), self(c)) &&
                 consensus_quorum(member_consensus(c->member)).voters == 1;
    for (size_t i = 0; i < ms->n; i++)
        if (!alone || ms->v[i]->m.id != self(c))
            log_present(c, &ms->v[i]->m);
    remember_members(c, ms);
}

static void on_applied(struct member_observer *o, struct state *s, const struct wal_entry *e,
                       struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns)
{
    struct cluster_log *c = CONTAINER_OF(o, struct cluster_log, observer);
    const struct members *ms = state_members(s);
    struct raft_request r;
    (void)p, (void)reply, (void)took_ns;
    if (ms->changes == c->changes)
        return;
    /* --force-new-cluster already logged its member removals when it proposed them. */
    if (raft_request_parse(e->body, &r) == RC_OK && r.field == RAFT_REQUEST_MEMBER_ALONE)
        remember_members(c, ms);
    else
        log_members(c, ms);
}

/* ---- Leaders ---- */

static const char why_takeover[] = "the takeover from etcd needs a new election";

static const char *why_lost(const struct cluster_log *c, const struct consensus *q)
{
    const struct member_delegate *delegate = member_delegate(c->member);
    if (c->led_etcd_log && (!delegate || delegate->ended))
        return why_takeover;
    if (c->transferee != 0 || consensus_transfer_term(q) > c->term)
        return why_transfer;
    if (members_was_removed(state_members(member_state(c->member)), c->leader))
        return "the leader was removed from the cluster";
    if (!member_reaches(c->member, c->leader))
        return "the connection to the leader was lost";
    if (consensus_term(q) > c->term && consensus_leader(q) != self(c))
        return "another member started an election";
    return c->leader == self(c) ? "the old leader lost contact with a quorum"
                                : "no heartbeat came from the leader within the election timeout";
}

/* The "what" field repeats the message of etcd's Raft library, which operators and scripts search
 * for. */
static void log_lost(struct cluster_log *c, const struct consensus *q)
{
    char what[96];
    c->why_lost = why_lost(c, q);
    snprintf(what, sizeof(what), "raft.node: %" PRIx64 " lost leader %" PRIx64 " at term %" PRIu64,
             self(c), c->leader, consensus_term(q));
    bool planned = c->why_lost == why_transfer || c->why_lost == why_takeover;
    LOG_AT(c->log, planned ? LOG_INFO : LOG_WARN, "cluster.leader_lost", "term",
           U64(consensus_term(q)), "old-leader", HEX64(c->leader), "old-leader-name",
           BYTES(name_of(c, c->leader)), "why", STR(c->why_lost), "what", STR(what), );
}

static void log_elected(const struct cluster_log *c, const struct consensus *q)
{
    uint64_t leader = consensus_leader(q);
    char what[160];
    int n = snprintf(what, sizeof(what),
                     "raft.node: %" PRIx64 " elected leader %" PRIx64 " at term %" PRIu64, self(c),
                     leader, consensus_term(q));
    if (leader == self(c))
        snprintf(what + n, sizeof(what) - (size_t)n, "; %" PRIx64 " became leader at term %" PRIu64,
                 leader, consensus_term(q));
    const char *why = c->why_lost
                          ? c->why_lost
                          : "this is the first leader that this member has seen since it started";
    if (consensus_transfer_term(q) == consensus_term(q))
        why = why_transfer;
    if (leader == c->last_leader && consensus_term(q) == c->led_term)
        why = "the leader is reachable again";
    log_info(c->log, "cluster.leader_elected", "term", U64(consensus_term(q)), "old-leader",
             HEX64(c->last_leader), "new-leader", HEX64(leader), "new-leader-name",
             BYTES(name_of(c, leader)), "why", STR(why), "what", STR(what));
}

static void log_transfer(struct cluster_log *c, const struct consensus *q)
{
    uint64_t to = consensus_transferee(q);
    uint64_t leader = consensus_leader(q);
    if (c->transferee != 0 && c->transferee != to && leader != 0) {
        if (leader == c->transferee)
            log_info(c->log, "leadership transfer finished", "local-member-id", HEX64(self(c)),
                     "old-leader-member-id", HEX64(self(c)), "new-leader-member-id", HEX64(leader));
        else
            log_warn(c->log, "leadership transfer failed", "local-member-id", HEX64(self(c)),
                     "transferee-member-id", HEX64(c->transferee), "why",
                     STR("the target member did not become the leader in time"));
        c->transferee = 0;
    }
    if (to != 0 && to != c->transferee) {
        log_info(c->log, "leadership transfer starting", "local-member-id", HEX64(self(c)),
                 "current-leader-member-id", HEX64(self(c)), "transferee-member-id", HEX64(to));
        c->transferee = to;
    }
}

void cluster_log_turn(struct cluster_log *c)
{
    const struct consensus *q = member_consensus(c->member);
    uint64_t term = consensus_term(q);
    uint64_t leader = consensus_leader(q);
    if (leader != c->leader || term != c->term) {
        if (c->leader != 0)
            log_lost(c, q);
        if (leader == 0 && term != c->term)
            log_info(c->log, "cluster.election", "term", U64(term), "old-leader",
                     HEX64(c->last_leader));
        if (leader != 0) {
            log_elected(c, q);
            c->last_leader = leader;
            c->led_term = term;
            c->led_etcd_log = member_delegate(c->member);
            c->why_lost = NULL;
        }
        c->leader = leader;
        c->term = term;
    }
    log_transfer(c, q);
}

void cluster_log_follow(struct cluster_log *c, struct member *member, struct log *log)
{
    const struct members *ms = state_members(member_state(member));
    bool first = !c->member;
    c->log = log;
    c->member = member;
    if (first)
        remember_members(c, ms);
    else
        log_members(c, ms);
    /* After reopening its database, the member has not heard from the leader yet. Do not log that
     * as a lost leader. */
    c->leader = 0;
    c->why_lost = first ? NULL : "this member has replaced its database";
    c->term = consensus_term(member_consensus(member));
    c->observer = (struct member_observer){.applied = on_applied};
    member_observe(member, &c->observer);
}

void cluster_log_fini(struct cluster_log *c)
{
    while (c->members_n > 0)
        free(c->members[--c->members_n].urls);
}
