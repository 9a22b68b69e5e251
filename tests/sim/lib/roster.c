#include "sim/lib/roster.h"

#include "core/base/must.h"

static struct roster_row *find(struct roster *r, uint64_t id)
{
    for (size_t i = 0; i < r->n; i++)
        if (r->v[i].id == id)
            return &r->v[i];
    return NULL;
}

const struct roster_row *roster_lookup(const struct roster *r, uint64_t id)
{
    for (size_t i = 0; i < r->n; i++)
        if (r->v[i].id == id)
            return &r->v[i];
    return NULL;
}

size_t roster_count(const struct roster *r, enum roster_role role)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n; i++)
        n += r->v[i].role == role;
    return n;
}

bool roster_has(const struct roster *r, uint64_t id)
{
    const struct roster_row *row = roster_lookup(r, id);
    return row && row->role != ROSTER_REMOVED;
}

static void put(struct roster *r, const struct pb_member *m)
{
    struct roster_row *row = find(r, m->id);
    must(row || r->n < ROSTER_MAX);
    row = row ? row : &r->v[r->n++];
    *row = (struct roster_row){m->id, m->is_learner ? ROSTER_LEARNER : ROSTER_VOTER};
}

static enum etcd_error change(struct roster *r, uint32_t field,
                              const struct pb_member_change_request *c)
{
    struct roster_row *row = find(r, c->member->id);
    bool there = row && row->role != ROSTER_REMOVED;
    if (field == RAFT_REQUEST_MEMBER_ADD) {
        if (row)
            return there ? ETCD_MEMBER_EXIST : ETCD_MEMBER_NOT_FOUND;
        if (c->member->is_learner && roster_count(r, ROSTER_LEARNER) >= c->max_learners)
            return ETCD_TOO_MANY_LEARNERS;
        put(r, c->member);
        return ETCD_OK;
    }
    if (!there)
        return ETCD_MEMBER_NOT_FOUND;
    if (field == RAFT_REQUEST_MEMBER_PROMOTE) {
        if (row->role == ROSTER_VOTER)
            return ETCD_MEMBER_NOT_LEARNER;
        row->role = ROSTER_VOTER;
    } else if (field == RAFT_REQUEST_MEMBER_REMOVE) {
        if (row->role == ROSTER_VOTER && roster_count(r, ROSTER_VOTER) == 1)
            return ETCD_MEMBER_NOT_ENOUGH_STARTED;
        row->role = ROSTER_REMOVED;
    }
    return ETCD_OK;
}

enum etcd_error roster_apply(struct roster *r, const struct raft_request *request, struct arena *a)
{
    struct pb_member_begin_request first;
    struct pb_member_change_request c;
    enum rc rc;
    if (request->field == RAFT_REQUEST_MEMBER_BEGIN) {
        rc = wire_decode(&wire_member_begin_request, request->body, a, &first);
        must(rc == RC_OK);
        for (size_t i = 0; i < first.members_n; i++)
            put(r, &first.members[i]);
        return ETCD_OK;
    }
    rc = wire_decode(&wire_member_change_request, request->body, a, &c);
    must(rc == RC_OK);
    bool alone = request->field == RAFT_REQUEST_MEMBER_ALONE;
    for (size_t i = 0; i < r->n && alone; i++)
        if (r->v[i].id != c.self->id)
            r->v[i].role = ROSTER_REMOVED;
    if (roster_count(r, ROSTER_REMOVED) == r->n) /* the first change brings the first member */
        put(r, c.self);
    return alone ? ETCD_OK : change(r, request->field, &c);
}
