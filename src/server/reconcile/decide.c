#include "server/reconcile/decide.h"

#include <inttypes.h>

/* With this many voters, a restarted member serves clients however long the list is. */
#define VOTERS_ENOUGH 3u

/* The first reason that is given wins. */
#define EXPLAIN(d, ...) (void)err_set(&(d)->why, RC_AGAIN, __VA_ARGS__)

/* ---- Kinds of server ---- */

typedef bool server_test(const struct reconcile_facts *f, const struct reconcile_server *s);

static const struct reconcile_server *find(const struct reconcile_facts *f, server_test *test)
{
    for (size_t i = 0; i < f->n; i++)
        if (test(f, &f->servers[i]))
            return &f->servers[i];
    return NULL;
}

static size_t count(const struct reconcile_facts *f, server_test *test)
{
    size_t n = 0;
    for (size_t i = 0; i < f->n; i++)
        n += test(f, &f->servers[i]);
    return n;
}

static size_t majority(size_t n)
{
    return n / 2 + 1;
}

static bool is_voter(const struct reconcile_server *s)
{
    return s->id != 0 && !s->learner;
}

static bool is_empty(const struct reconcile_server *s)
{
    return s->report && s->report->state == SERVER_EMPTY;
}

static bool agrees(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->report && s->report->digest == f->own.digest;
}

static bool differs(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->report && !agrees(f, s);
}

/* For an empty server, every cluster is another one. */
static bool in_other_cluster(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->report && !is_empty(s) && s->report->cluster != f->own.cluster;
}

static bool is_leader(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->report && s->report->leads && s->report != &f->own;
}

static bool asks_to_join(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->listed && s->id == 0 && is_empty(s) && agrees(f, s);
}

static bool is_active_voter(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return is_voter(s) && s->connected && agrees(f, s) && s->report->state == SERVER_MEMBER &&
           s->report->member == s->id;
}

static bool is_successor(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->listed && is_active_voter(f, s);
}

/* Only the server at a member's URL can say that the member's data is gone. A cached address
 * may lead to a server of the same name in another installation, which has another list. */
static bool has_lost_data(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    if (s->id == 0 || s->connected || !s->report || in_other_cluster(f, s))
        return false;
    if (s->report->member == s->id)
        return s->lost || s->report->state == SERVER_LOST;
    return is_empty(s) && agrees(f, s);
}

/* A recovered cluster has a new ID. Its word counts only after the peer protocol's proof. */
static bool reports_removal(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    /* A member that has lost data cannot connect to get that proof, and will never vote again. */
    return s->report && s->report->asker == ASKER_REMOVED &&
           (!in_other_cluster(f, s) || f->own.state == SERVER_REMOVED ||
            f->own.state == SERVER_EMPTY || f->own.state == SERVER_LOST);
}

/* ---- Reasons ---- */

static void explain_server(const struct reconcile_facts *f, const struct reconcile_server *s,
                           struct reconcile_decision *d)
{
    if (!s->report)
        EXPLAIN(d, "waiting for %s at %s: %s", s->name, s->url, s->trouble);
    else if (f->own.cluster != 0 && in_other_cluster(f, s))
        EXPLAIN(d,
                "cluster ID mismatch: this server's data belongs to cluster %" PRIx64
                ", but the data of %s belongs to cluster %" PRIx64
                ". Give the server that has the wrong data its own volume, or an empty one",
                f->own.cluster, s->name, s->report->cluster);
    else if (differs(f, s))
        EXPLAIN(d,
                "the members file of %s differs from %s: waiting until both list the same members "
                "in the same order",
                s->name, f->path);
    else if (!is_empty(s) && s->report->member != s->id)
        EXPLAIN(d,
                "%s has the data of member %" PRIx64 ", which is not the member at %s: correct "
                "its line in %s, or give it its own volume or an empty one",
                s->name, s->report->member, s->url, f->path);
    else
        EXPLAIN(d, "waiting for %s to join the cluster and catch up", s->name);
}

static void explain_no_leader(const struct reconcile_facts *f, uint64_t cluster,
                              struct reconcile_decision *d)
{
    /* Do not recommend a recovery while the cluster may be working. */
    for (const struct reconcile_server *s = f->servers; s < f->servers + f->n; s++)
        if (s->awaited || (s->report && s->report->serves))
            EXPLAIN(d, "waiting for a connection to the leader of cluster %" PRIx64, cluster);
    EXPLAIN(
        d,
        "cluster %" PRIx64 " has no leader: list and start its other members. If most have "
        "lost their data, keep the newest of the rest with `moat recover` (with the Helm chart, "
        "follow docs/howto/kubernetes.md instead), or restore a backup",
        cluster);
}

/* Returns false, with the reason, unless the members file lists this server. */
static bool check_listed(const struct reconcile_facts *f, struct reconcile_decision *d)
{
    if (!f->line)
        EXPLAIN(d,
                "the file %s does not list this server (%s): "
                "add it to the file on every server (with the "
                "Helm chart, set the value `members`), or stop this server",
                f->path, f->own.name);
    return f->line;
}

/* The first action that is chosen wins, and replaces a reason for waiting. s may be NULL. */
static void choose(struct reconcile_decision *d, enum reconcile_action action,
                   const struct reconcile_server *s, const char *why)
{
    if (!s || d->action != RECONCILE_WAIT)
        return;
    *d = (struct reconcile_decision){action, s->id, s, d->service};
    if (action == RECONCILE_ADD)
        d->id = s->report->member;
    EXPLAIN(d, "%s", why);
}

/* ---- A server without a member ---- */

static bool prevents_creation(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return !asks_to_join(f, s);
}

static void decide_creation(const struct reconcile_facts *f, struct reconcile_decision *d)
{
    const struct reconcile_server *obstacle = find(f, prevents_creation);
    if (obstacle)
        explain_server(f, obstacle, d);
    else if (f->seed)
        EXPLAIN(d,
                "no listed server has data, but a cluster may be running at %s (--seeds): check "
                "that %s is up to date",
                f->seed, f->path);
    else if (f->known_cluster != 0)
        EXPLAIN(d,
                "no listed server has the data of cluster %" PRIx64 ": check that %s is up to "
                "date. If the data is lost, restore a backup",
                f->known_cluster, f->path);
    else if (f->expired)
        EXPLAIN(d, "no listed server has data, and creating a cluster is not permitted after "
                   "bootstrap-until. If the volumes were lost, restore a backup. For a new, empty "
                   "cluster, update that time and run `moat bootstrap` (with the Helm chart, set "
                   "the value `bootstrap`)");
    else if (!f->may_create)
        EXPLAIN(d, "no listed server has data, and creating a cluster is not permitted until `moat "
                   "bootstrap` runs (the Helm chart runs it once, or with the value `bootstrap`). "
                   "If the volumes were lost, restore a backup instead");
    else if (f->line != f->servers || f->listening || *f->file_error)
        EXPLAIN(d, "waiting for %s to create the cluster", f->servers[0].name);
    else
        choose(d, RECONCILE_CREATE, f->line, "every listed server reports that it has no data");
}

static bool reports_addition(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return in_other_cluster(f, s) && s->report->asker == ASKER_MEMBER;
}

static void decide_empty(const struct reconcile_facts *f, struct reconcile_decision *d)
{
    const struct reconcile_server *leader = find(f, is_leader);
    const struct reconcile_server *witness = find(f, reports_addition);
    const struct reconcile_server *holder = find(f, in_other_cluster);
    const struct reconcile_server *differing = find(f, differs);
    if (!check_listed(f, d))
        return;
    if (find(f, reports_removal) || f->notice.removed == f->own.member)
        choose(d, RECONCILE_NEW_ID, f->line, "the cluster has removed this learner");
    if (witness || f->notice.added == f->own.member) {
        choose(d, RECONCILE_JOIN, f->line, "the cluster has added this server");
        d->id = witness ? witness->report->cluster : f->notice.cluster;
    }
    if (differing)
        explain_server(f, differing, d);
    else if (leader)
        EXPLAIN(d, "waiting for the leader %s to add this server to cluster %" PRIx64 "%s%s",
                leader->name, leader->report->cluster,
                *leader->report->reason ? "; the leader reports: " : "", leader->report->reason);
    else if (holder)
        explain_no_leader(f, holder->report->cluster, d);
    else
        decide_creation(f, d);
}

/* Old data stays in place until a working cluster wants this server back, because `moat recover`
 * may need it. */
static bool invites_back(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return reports_removal(f, s) && agrees(f, s) && (s->report->leads || s->report->serves);
}

static void decide_closed(const struct reconcile_facts *f, struct reconcile_decision *d)
{
    const struct reconcile_server *other = find(f, in_other_cluster);
    const struct reconcile_server *differing = find(f, differs);
    if (!check_listed(f, d))
        return;
    if (find(f, invites_back) ||
        (f->notice.removed == f->own.member && f->notice.cluster == f->own.cluster))
        choose(d, RECONCILE_RETIRE, f->line, "the member was removed, but is listed");
    if (other || differing)
        explain_server(f, other ? other : differing, d);
    else if (f->own.state == SERVER_BLOCKED)
        EXPLAIN(d, "%s", f->fault);
    else if (!find(f, is_leader))
        explain_no_leader(f, f->own.cluster, d);
    else
        EXPLAIN(d, "waiting for the leader to replace member %" PRIx64 ", whose data is outdated",
                f->own.member);
}

/* ---- The leader ---- */

/* Files reach the servers at different times. Without agreement, successive leaders could undo each
 * other's changes. A member that has not served yet may have been started from a wrong volume, so
 * it must also rule out that a listed server has the real data. */
static bool prevents_change(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    if (is_voter(s) && s->connected)
        return !is_active_voter(f, s);
    return !f->admitted && s->listed && s->id == 0 && !asks_to_join(f, s);
}

static bool is_learner(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    (void)f;
    return s->learner;
}

static bool is_unlisted(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return !s->listed && s->id != f->own.member;
}

static bool has_departed(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return is_unlisted(f, s) && !s->connected;
}

static void decide_learner(const struct reconcile_server *s, struct reconcile_decision *d)
{
    if (!s->listed)
        choose(d, RECONCILE_REMOVE, s, "the members file does not list this learner");
    else if (s->connected && s->caught_up)
        choose(d, RECONCILE_PROMOTE, s, "the learner has caught up");
    else if (!s->connected && s->silent)
        choose(d, RECONCILE_REMOVE, s, "the learner does not answer");
}

static void decide_leader(const struct reconcile_facts *f, struct reconcile_decision *d)
{
    const struct reconcile_server *obstacle = find(f, prevents_change);
    const struct reconcile_server *learner = find(f, is_learner);
    size_t active = count(f, is_active_voter);
    if (obstacle)
        explain_server(f, obstacle, d);
    if (obstacle || !f->may_change || *f->file_error || active < majority(f->voters))
        return;

    /* A list of servers that do not exist must not shrink the cluster. */
    bool may_shrink = count(f, is_successor) >= majority(f->listed_n);
    choose(d, RECONCILE_REMOVE, find(f, has_lost_data), "the member has lost its data");
    if (may_shrink)
        choose(d, RECONCILE_REMOVE, find(f, has_departed), "the members file does not list it");
    if (learner)
        decide_learner(learner, d);
    else if (f->voters < MEMBERS_MAX)
        choose(d, RECONCILE_ADD, find(f, asks_to_join), "the server is listed and has no data");

    /* A working member leaves only after its replacement has become a voter. */
    if (!may_shrink || f->voters <= f->listed_n || active - 1 < majority(f->voters - 1))
        return;
    choose(d, RECONCILE_REMOVE, find(f, is_unlisted), "the members file does not list it");
    if (!f->line || f->line->id != f->own.member)
        choose(d, RECONCILE_TRANSFER, find(f, is_successor), "the leader is not listed");
}

/* ---- Any member ---- */

static bool is_unsettled(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return !s->listed || !is_voter(s) || (f->own.leads && !s->connected);
}

static bool serves_this_cluster(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->report && s->report->serves && !in_other_cluster(f, s);
}

static bool may_serve_another(const struct reconcile_facts *f, const struct reconcile_server *s)
{
    return s->listed && !s->connected &&
           (s->awaited || (in_other_cluster(f, s) && s->report->serves));
}

/* A volume of another cluster can elect a leader, too, so a leader alone is not enough. */
static enum member_service decide_service(const struct reconcile_facts *f)
{
    if (f->outgrown)
        return MEMBER_SERVES_NOTHING;
    if (f->admitted)
        return MEMBER_SERVES_ALL;
    /* Raft cannot show that a lone voter's volume is an older copy. */
    if (f->voters == 1 && (f->just_started || f->listed_n == 0))
        return MEMBER_SERVES_NOTHING;
    if (find(f, may_serve_another) && !find(f, serves_this_cluster))
        return MEMBER_SERVES_NOTHING;
    if (!f->has_leader)
        return MEMBER_SERVES_LOCAL_READS;
    bool listed = f->line || f->listed_n == 0;
    bool enough = (listed && f->voters >= majority(f->listed_n)) || f->voters >= VOTERS_ENOUGH;
    return enough ? MEMBER_SERVES_ALL : MEMBER_SERVES_NOTHING;
}

static void decide_member(const struct reconcile_facts *f, struct reconcile_decision *d)
{
    const struct reconcile_server *other = find(f, in_other_cluster);
    const struct reconcile_server *differing = find(f, differs);
    const struct reconcile_server *unsettled = find(f, is_unsettled);
    d->service = decide_service(f);
    if (f->outgrown)
        EXPLAIN(d,
                "this server's data is from before cluster %" PRIx64 " had other members: give "
                "it its current volume or an empty one, and update %s",
                f->own.cluster, f->path);
    if (other)
        explain_server(f, other, d);
    if (!f->has_leader) {
        choose(d, RECONCILE_LEAVE, find(f, reports_removal), "the member was removed");
        explain_no_leader(f, f->own.cluster, d);
        return;
    }
    if (f->own.leads && unsettled && !f->outgrown)
        decide_leader(f, d);
    if (differing)
        explain_server(f, differing, d);
    if (check_listed(f, d) && unsettled && !unsettled->listed)
        EXPLAIN(d, "%s is not listed: waiting until it can be removed safely", unsettled->name);
    else if (unsettled)
        explain_server(f, unsettled, d);
    else if (d->service != MEMBER_SERVES_ALL)
        EXPLAIN(d, "checking that no other server has newer data or another cluster");
}

bool reconcile_is_settled(const struct reconcile_facts *f)
{
    return f->own.serves && (f->listed_n == 0 || !find(f, is_unsettled));
}

struct reconcile_decision reconcile_decide(const struct reconcile_facts *f)
{
    struct reconcile_decision d = {RECONCILE_WAIT, .service = MEMBER_SERVES_NOTHING};
    if (*f->file_error)
        EXPLAIN(&d, "%s", f->file_error);
    if (f->own.state == SERVER_MEMBER)
        decide_member(f, &d);
    else if (f->own.state == SERVER_EMPTY)
        decide_empty(f, &d);
    else
        decide_closed(f, &d);
    return d;
}
