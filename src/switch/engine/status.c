/* Decides whether the takeover may proceed, and tells the operator what it waits for. */
#include "core/base/mem.h"
#include "core/text/shell_quote.h"
#include "db/member/address.h"
#include "db/state/alarm.h"
#include "switch/engine/inner.h"

#include <inttypes.h>
#include <stdio.h>

#define NAME_BYTES_SHOWN 64
#define URL_BYTES_SHOWN  128

/* Ordered by how early the operator must deal with them. */
enum obstacle {
    OBSTACLE_NONE,
    OBSTACLE_UNCHECKED,
    OBSTACLE_HOLDS,
    OBSTACLE_ETCD,
    OBSTACLE_DISCONNECTED,
    OBSTACLE_UNREACHABLE,
    OBSTACLE_UNHEARD,
    OBSTACLE_LINK_FAILS,
    OBSTACLE_PROXIED,
    OBSTACLE_SUSPENDED
};

/* describe_link has the texts of the other obstacles, which concern two members. */
static const char *const obstacle_texts[] = {
    [OBSTACLE_UNCHECKED] = "is checking its connections to the other members",
    [OBSTACLE_HOLDS] =
        ("holds the takeover; to continue, restart it without " SWITCH_HOLD_VARIABLE),
    [OBSTACLE_ETCD] = "still runs etcd",
    [OBSTACLE_UNREACHABLE] =
        "is not connected; start it, or remove it from the cluster, which may start the takeover",
    [OBSTACLE_SUSPENDED] = "is suspended; its log has the reason and the fix"};

static enum switch_program program_of(const struct switch_engine *e, uint64_t id)
{
    enum switch_program program = id == e->self ? SWITCH_MOAT : switch_peer(e, id)->program;
    return program == SWITCH_MOAT && !switch_report_of(e, id) ? SWITCH_UNREACHABLE : program;
}

static enum obstacle obstacle_of_link(unsigned link)
{
    return link == LINK_WORKS          ? OBSTACLE_NONE
           : link == LINK_UNCHECKED    ? OBSTACLE_UNCHECKED
           : link == LINK_DISCONNECTED ? OBSTACLE_DISCONNECTED
           : link == LINK_UNHEARD      ? OBSTACLE_UNHEARD
           : link == LINK_PROXIED      ? OBSTACLE_PROXIED
                                       : OBSTACLE_LINK_FAILS;
}

static enum obstacle obstacle_of(const struct switch_engine *e, uint64_t id)
{
    enum switch_program program = program_of(e, id);
    if (program != SWITCH_MOAT)
        return program == SWITCH_ETCD ? OBSTACLE_ETCD : OBSTACLE_UNREACHABLE;
    const struct takeover_report *r = switch_report_of(e, id);
    enum obstacle own = r->suspended ? OBSTACLE_SUSPENDED
                        : r->holds   ? OBSTACLE_HOLDS
                                     : OBSTACLE_NONE;
    enum obstacle link = obstacle_of_link(r->link);
    return link > own ? link : own;
}

static const char *name_of(const struct switch_engine *e, uint64_t id, struct arena *arena)
{
    const struct pb_member *m = members_find(state_members(e->state), id);
    if (!m || m->name.n == 0)
        return arena_printf(arena, "member %" PRIx64, id);
    return arena_printf(arena, "member %.*s (%" PRIx64 ")",
                        m->name.n < NAME_BYTES_SHOWN ? (int)m->name.n : NAME_BYTES_SHOWN,
                        (const char *)m->name.p, id);
}

static void describe(const struct switch_engine *e, uint64_t id, const char *text, struct err *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    err_set(out, RC_AGAIN, "%s %s", name_of(e, id, &arena), text);
}

/* A swapped member cannot update a learner (switch/entries/to_etcd.c), and moat 0.4.0 cannot update
 * any member. The command therefore names this member's endpoint. */
static const char *advise_update(const struct switch_engine *e, const struct pb_member *m,
                                 struct arena *arena)
{
    const struct pb_member *self = members_find(state_members(e->state), e->self);
    if (m->is_learner)
        return "remove this learner, and add it again after the takeover";
    const char *command =
        arena_printf(arena, "run: moat ctl member update %" PRIx64 " --peer-urls=URL", m->id);
    if (!self || self->is_learner || self->client_urls_n == 0)
        return command;
    AUTO(mem_free_at) char *endpoint = shell_word(arena_string(arena, self->client_urls[0]));
    return arena_printf(arena, "%s --endpoints=%s", command, endpoint);
}

/* Describe the link that member `id` has reported. */
static void describe_link(const struct switch_engine *e, uint64_t id, enum obstacle obstacle,
                          struct err *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    uint64_t other = switch_report_of(e, id)->link_to;
    uint64_t from = obstacle == OBSTACLE_UNHEARD ? other : id;
    uint64_t to = obstacle == OBSTACLE_UNHEARD ? id : other;
    const struct pb_member *m = members_find(state_members(e->state), to);
    const char *caller = name_of(e, from, &arena);
    const char *callee = name_of(e, to, &arena);
    if (obstacle == OBSTACLE_DISCONNECTED || !m) {
        err_set(out, RC_AGAIN, "%s is not connected to %s; check the network between them", caller,
                callee);
        return;
    }
    AUTO(mem_free_at) char *urls = address_join(m->peer_urls, m->peer_urls_n);
    const char *why = from == e->self ? switch_peer(e, to)->link.why : "";
    if (obstacle == OBSTACLE_PROXIED)
        err_set(out, RC_AGAIN,
                "the peer URL %.*s of %s leads to a program that does not pass on moat's protocol, "
                "such as an HTTP proxy; make the proxy forward TCP, or to bypass it, %s",
                URL_BYTES_SHOWN, urls, callee, advise_update(e, m, &arena));
    else
        err_set(out, RC_AGAIN,
                "%s cannot connect to the peer URL %.*s of %s%s%s; check the firewall, or if the "
                "URL is outdated, %s",
                caller, URL_BYTES_SHOWN, urls, callee, *why ? ": " : "", why,
                advise_update(e, m, &arena));
}

bool switch_is_blocked(const struct switch_engine *e, struct err *why)
{
    const struct members *ms = state_members(e->state);
    enum obstacle worst = OBSTACLE_NONE;
    uint64_t id = 0;
    if (state_has_alarm(e->state, PB_ALARM_TYPE_CORRUPT)) {
        err_set(why, RC_AGAIN,
                "the CORRUPT alarm is active; replace the damaged member, then run: etcdctl alarm "
                "disarm");
        return true;
    }
    for (size_t i = 0; i < ms->n; i++) {
        enum obstacle obstacle = obstacle_of(e, ms->v[i]->m.id);
        if (obstacle > worst) {
            worst = obstacle;
            id = ms->v[i]->m.id;
        }
    }
    if (worst != OBSTACLE_NONE && why && obstacle_texts[worst])
        describe(e, id, obstacle_texts[worst], why);
    else if (worst != OBSTACLE_NONE && why)
        describe_link(e, id, worst, why);
    return worst != OBSTACLE_NONE;
}

/* Add the reasons for which an attempt has failed, and will be repeated. */
static void find_blocker(const struct switch_engine *e, struct err *why)
{
    const struct takeover_report *leader = switch_report_of(e, consensus_leader(e->consensus));
    if (!e->raft || switch_is_blocked(e, why))
        return;
    if (e->lock_failure.rc != RC_OK)
        *why = e->lock_failure;
    else if (leader && leader->differing == TAKEOVER_NO_MAJORITY)
        err_set(why, RC_AGAIN,
                "no majority of the members has the same data; compare their keys, leases and "
                "users, and remove the members whose data is wrong");
    else if (leader && leader->differing != 0)
        describe(
            e, leader->differing,
            "has different data than the other members; remove it from the cluster, and add it "
            "again with an empty data directory after the takeover",
            why);
}

void switch_log_blocker(struct switch_engine *e)
{
    struct err why = {0};
    find_blocker(e, &why);
    if (why.rc != RC_OK && strcmp(why.text, e->logged_blocker.text) != 0)
        log_info(e->env->log, "switch.waiting", "why", STR(why.text));
    e->logged_blocker = why;
}

bool switch_status(const struct member *m, struct switch_status *out)
{
    struct err why = {0};
    if (!member_delegate(m))
        return false;
    const struct switch_engine *e =
        CONTAINER_OF(member_delegate(m), struct switch_engine, delegate);
    const struct members *ms = state_members(e->state);
    *out = (struct switch_status){.member_n = ms->n, .suspension = e->suspension.text};
    for (size_t i = 0; i < ms->n; i++) {
        uint64_t id = ms->v[i]->m.id;
        const struct takeover_report *r = switch_report_of(e, id);
        out->members[i] = (struct switch_member){.id = id,
                                                 .program = program_of(e, id),
                                                 .holds = r && r->holds,
                                                 .suspended = r && r->suspended,
                                                 .locked = r && r->locked};
    }
    find_blocker(e, &why);
    snprintf(out->blocker, sizeof(out->blocker), "%s", why.text);
    return true;
}
