/* Summarizes the state for comparison with other members, and for Raft. */
#include "core/base/fnv.h"
#include "db/state/alarm.h"
#include "db/state/auth_table.h"
#include "db/state/leases.h"
#include "db/state/members.h"
#include "switch/entries/entries.h"

_Static_assert(MEMBERS_MAX <= RAFTPB_MEMBERS_MAX, "a configuration holds the member list");

static uint64_t add_text(uint64_t h, struct slice text)
{
    return fnv_hash(fnv_add(h, text.n), text);
}

/* A sum does not depend on the order of its terms. */
static uint64_t add_unordered_role(uint64_t h, const struct pb_role *role)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < role->key_permission_n; i++) {
        const struct pb_permission *p = &role->key_permission[i];
        uint64_t type = fnv_add(FNV_SEED, (uint64_t)p->perm_type);
        sum += fnv_add(add_text(add_text(type, p->key), p->range_end), type);
    }
    return fnv_add(add_text(h, role->name), sum);
}

/* Password hashes are left out, because each etcd 3.4 member chooses its own salt. */
static uint64_t auth_digest(const struct auth *a, bool ordered)
{
    uint64_t h = fnv_add(fnv_add(FNV_SEED, auth_revision(a)), auth_is_enabled(a));
    for (size_t i = 0; i < auth_users(a)->n; i++) {
        const struct pb_user *user = &auth_users(a)->v[i]->user;
        h = fnv_add(add_text(h, user->name), user->options && user->options->no_password);
        for (size_t k = 0; k < user->roles_n; k++)
            h = add_text(h, user->roles[k]);
    }
    for (size_t i = 0; i < auth_roles(a)->n; i++) {
        const struct auth_record *role = auth_roles(a)->v[i];
        h = ordered ? add_text(h, buf_slice(&role->bytes)) : add_unordered_role(h, &role->role);
    }
    return h;
}

/* Of a lease only the ID counts: its minimum TTL and its checkpoint depend on the member's flags.
 */
static uint64_t digest(struct state *s, bool ordered)
{
    const struct leases *leases = state_leases(s);
    const struct members *members = state_members(s);
    uint64_t h = auth_digest(state_auth(s), ordered);
    for (const struct lease *l = leases_after(leases, NULL); l; l = leases_after(leases, l))
        h += fnv_hash(FNV_SEED, slice_of(&l->id, sizeof(l->id)));
    for (size_t i = 0; i < members->n; i++)
        h = fnv_add(fnv_add(h, members->v[i]->m.id), members->v[i]->m.is_learner);
    h = fnv_add(h, state_has_alarm(s, PB_ALARM_TYPE_NOSPACE));
    return fnv_add(h, state_has_alarm(s, PB_ALARM_TYPE_CORRUPT));
}

uint64_t entries_digest(struct state *s)
{
    return digest(s, true);
}

uint64_t entries_unordered_digest(struct state *s)
{
    return digest(s, false);
}

void entries_conf_state(const struct state *s, struct raftpb_conf_state *out)
{
    const struct members *members = state_members(s);
    *out = (struct raftpb_conf_state){0};
    out->voter_n = members_voters(members, out->voters);
    for (size_t i = 0; i < members->n; i++)
        if (members->v[i]->m.is_learner)
            out->learners[out->learner_n++] = members->v[i]->m.id;
}
