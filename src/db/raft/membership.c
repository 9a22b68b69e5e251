#include "db/raft/membership.h"

#include "core/base/must.h"
#include "db/raft/configuration.h"

#include <inttypes.h>
#include <stdio.h>

static bool is_alone(const struct consensus *q, struct slice encoded)
{
    struct raft_configuration conf;
    if (configuration_decode(encoded, &conf) != RC_OK)
        return false;
    bool alone = configuration_sole_voter(&conf, q->opt.member_id);
    raft_configuration_close(&conf);
    return alone;
}

/* While this member is the only voter, everything on its disk is committed. After a start with a
 * later configuration, which needs others, the core cannot know that. But all entries before the
 * first configuration with other voters were written under the old one, so they are committed. (No
 * future leader can lack them either: it needs this member's vote, so its log must be at least as
 * long.) Otherwise serializable reads would, after a restart, miss writes that were acknowledged
 * and are not in storage yet. */
void membership_read(const struct consensus *q, const struct consensus_snapshot *snap,
                     struct membership *out)
{
    struct slice conf = snap->conf;
    uint64_t conf_index = snap->conf_index;
    *out = (struct membership){.alone = snap->index > 0 && is_alone(q, conf), .committed = *snap};
    for (uint64_t i = q->entry_cache.first; i < entry_cache_next(&q->entry_cache); i++) {
        const struct cached_entry *e = entry_cache_at(&q->entry_cache, i);
        if (e->kind != WAL_CHANGE)
            continue;
        if (out->alone && i > out->committed.index + 1)
            out->committed = (struct consensus_snapshot){
                .index = i - 1,
                .term = entry_cache_at(&q->entry_cache, i - 1)->term,
                .conf_index = conf_index,
                .conf = conf,
            };
        conf = buf_slice(&e->body);
        conf_index = i;
        out->alone = is_alone(q, conf);
    }
}

enum rc membership_force(struct consensus *q, struct wal_hard_state *hard)
{
    struct raft_configuration conf;
    struct buf body = {0};
    raft_configuration_init(&conf);
    int rv = raft_configuration_add(&conf, q->opt.member_id, q->opt.address, RAFT_VOTER);
    must(rv == 0); /* only memory can be missing */
    configuration_encode(&conf, &body);
    raft_configuration_close(&conf);
    *hard = (struct wal_hard_state){.term = hard->term + 1};
    wal_set_hard_state(q->wal, *hard);
    driver_append(q, WAL_CHANGE, hard->term, &body, NULL);
    return wal_sync(q->wal);
}

/* ---- Following ---- */

static int role_of(const struct consensus_member *m)
{
    return m->learner ? RAFT_STANDBY : RAFT_VOTER;
}

static const struct consensus_member *find_wanted(const struct consensus *q, raft_id id)
{
    for (size_t i = 0; i < q->wanted_n; i++)
        if (q->wanted[i].id == id)
            return &q->wanted[i];
    return NULL;
}

static const struct raft_server *find_configured(const struct raft_configuration *c, raft_id id)
{
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].id == id)
            return &c->servers[i];
    return NULL;
}

static bool is_only_voter(const struct raft_configuration *c, raft_id id)
{
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].role == RAFT_VOTER && c->servers[i].id != id)
            return false;
    return true;
}

/* If several servers are to leave, those without a connection go first, and this leader goes last.
 * Otherwise the remaining voters could need the vote of a server that is gone for good. */
static raft_id first_to_leave(const struct consensus *q)
{
    const struct raft_configuration *c = &q->raft.configuration;
    raft_id first = 0;
    for (unsigned i = 0; i < c->n; i++) {
        raft_id id = c->servers[i].id;
        if (find_wanted(q, id) || is_only_voter(c, id))
            continue;
        if (id != q->opt.member_id && !consensus_is_connected(q, id))
            return id;
        if (first == 0 || first == q->opt.member_id)
            first = id;
    }
    return first;
}

/* A server by which configuration and members differ, or 0. Who is to vote, and has the log, comes
 * first, and who is to leave comes before those that are new. But the last voter stays until there
 * is another: without any, nobody could lead again. */
static raft_id first_difference(const struct consensus *q)
{
    const struct raft_configuration *c = &q->raft.configuration;
    for (size_t i = 0; i < q->wanted_n; i++) {
        const struct raft_server *s = find_configured(c, q->wanted[i].id);
        if (s && s->role != role_of(&q->wanted[i]))
            return q->wanted[i].id;
    }
    if (first_to_leave(q) != 0)
        return first_to_leave(q);
    for (size_t i = 0; i < q->wanted_n; i++)
        if (!find_configured(c, q->wanted[i].id))
            return q->wanted[i].id;
    return 0;
}

static void add_server(struct raft_configuration *c, raft_id id, const char *address, int role)
{
    int rv = raft_configuration_add(c, id, address, role);
    must(rv == 0); /* neither is there yet; only memory can be missing */
}

/* The address is just the ID: a member's URLs may change, and are found in the state. */
static void add_member(struct raft_configuration *c, const struct consensus_member *m)
{
    char address[24];
    snprintf(address, sizeof(address), "%" PRIx64, m->id);
    add_server(c, m->id, address, role_of(m));
}

/* The configuration with this server as the members have it: gone, added, or with another role. */
static void change(const struct consensus *q, raft_id id, struct buf *out)
{
    const struct raft_configuration *c = &q->raft.configuration;
    const struct consensus_member *wanted = find_wanted(q, id);
    struct raft_configuration next;
    raft_configuration_init(&next);
    for (unsigned i = 0; i < c->n; i++) {
        const struct raft_server *s = &c->servers[i];
        if (s->id != id)
            add_server(&next, s->id, s->address, s->role);
        else if (wanted)
            add_server(&next, s->id, s->address, role_of(wanted));
    }
    if (wanted && !find_configured(c, id))
        add_member(&next, wanted);
    configuration_encode(&next, out);
    raft_configuration_close(&next);
}

/* R9: change one server at a time, not while another change is in progress, and only after
 * committing an entry of our own term: otherwise the change could overlap with one of a previous
 * leader. If this member is the only voter, there is no such leader. */
static bool may_change(const struct consensus *q)
{
    return consensus_is_leader(q) && q->raft.configuration_uncommitted_index == 0 &&
           !raft_transferee(&q->raft) && q->raft.leader_state.promotee_id == 0 &&
           (driver_sole_voter(q) || q->applied_term == raft_current_term(&q->raft));
}

/* Who is removed, and in no configuration up to there, ends for good. So no configuration behind
 * that entry may bring it in: its vote would be needed, and never come. */
static bool removal_is_under_way(const struct consensus *q)
{
    for (uint64_t i = q->applied + 1; q->opt.removes && i < entry_cache_next(&q->entry_cache);
         i++) {
        const struct cached_entry *e = entry_cache_at(&q->entry_cache, i);
        if (e->kind == WAL_COMMAND && q->opt.removes(buf_slice(&e->body)))
            return true;
    }
    return false;
}

void membership_follow(struct consensus *q)
{
    struct buf body = {0};
    /* Wait for an entry that is still being applied: it may change the members, too. */
    if (q->wanted_n == 0 || q->unfinished || !may_change(q))
        return;
    raft_id id = first_difference(q);
    if (id == 0 || (!find_configured(&q->raft.configuration, id) && removal_is_under_way(q)))
        return;
    change(q, id, &body);
    driver_submit(q, WAL_CHANGE, &body);
}

static void replace_all(struct raft_configuration *c, const struct consensus_member *v, size_t n)
{
    raft_configuration_close(c);
    raft_configuration_init(c);
    for (size_t i = 0; i < n; i++)
        add_member(c, &v[i]);
}

void consensus_set_members(struct consensus *q, const struct consensus_member *v, size_t n)
{
    must(n <= CONFIGURATION_SERVERS_MAX);
    if (q->delegate) { /* in etcd, the member list is the configuration */
        replace_all(&q->raft.configuration, v, n);
        replace_all(&q->raft.configuration_committed, v, n);
    }
    if (q->phase != CONSENSUS_RUNNING)
        return;
    memcpy(q->wanted, v, n * sizeof(*v));
    q->wanted_n = n;
    if (!q->applying)
        membership_follow(q);
}
