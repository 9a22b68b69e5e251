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

/* Find the latest configuration, and the last entry that is known to be committed.
 *
 * While this member is the only voter, every entry on its disk is committed. But if a later entry
 * adds voters, libraft cannot tell after a restart that the earlier entries were committed. So mark
 * all entries before that configuration change as committed. A future leader cannot lack them: it
 * needs this member's vote, so its log must be at least as long. Without this step, serializable
 * reads after a restart would miss acknowledged writes that are not yet in the database. */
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
    must(rv == 0); /* fails only when out of memory */
    configuration_encode(&conf, &body);
    raft_configuration_close(&conf);
    *hard = (struct wal_hard_state){.term = hard->term + 1};
    wal_set_hard_state(q->wal, *hard);
    driver_append(q, WAL_CHANGE, hard->term, &body, NULL);
    return wal_sync(q->wal);
}

/* ---- Updating the configuration to match the member list ---- */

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

/* Return the next server to remove, or 0. Disconnected servers are removed first, and this leader
 * is removed last. Otherwise the remaining voters could need the vote of a server that is
 * permanently gone. */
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

/* Return the next server for which the Raft configuration differs from the member list, or 0. Role
 * changes come first, then removals, then additions. The last voter is not removed until there is
 * another voter, because no leader could be elected without one. */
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
    must(rv == 0); /* the ID and address are new, so only an allocation can fail */
}

/* Use the member ID as libraft's address. The real peer URLs can change, and are kept in the state
 * machine. */
static void add_member(struct raft_configuration *c, const struct consensus_member *m)
{
    char address[24];
    snprintf(address, sizeof(address), "%" PRIx64, m->id);
    add_server(c, m->id, address, role_of(m));
}

/* Encode the current configuration with one change: server `id` is removed, added or given another
 * role, to match the member list. */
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

/* Return true if this member may start a configuration change now. The leader changes one server at
 * a time, and only after an entry of its own term is committed. Without that wait, the change could
 * overlap with one by a previous leader (rule R9 in docs/internals/architecture.md). A sole voter
 * need not wait, because no other leader can have a change in progress. */
static bool may_change(const struct consensus *q)
{
    return consensus_is_leader(q) && q->raft.configuration_uncommitted_index == 0 &&
           !raft_transferee(&q->raft) && q->raft.leader_state.promotee_id == 0 &&
           (driver_sole_voter(q) || q->applied_term == raft_current_term(&q->raft));
}

/* Return true if an entry that is not yet applied may remove a member. The caller then adds no
 * server to the Raft configuration, because that server may be the one being removed. A server that
 * was never in the configuration exits permanently when it is removed. If it became a voter, the
 * cluster would wait forever for its vote. */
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
    /* While etcd's Raft protocol is in use, the member list is itself the Raft configuration. */
    if (q->delegate) {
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
