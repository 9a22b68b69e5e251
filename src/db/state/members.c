#include "db/state/members.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/state/inner.h"

#include <stdlib.h>

#define KEY_LEN 8u  /* a row's key is the big-endian member ID */
#define REMOVED 'r' /* appended to the key of a removed member */

const struct members *state_members(const struct state *s)
{
    return &s->members;
}

/* Return the position of the member in the sorted list, or the position at which to insert it. */
static size_t place(const struct members *ms, uint64_t id)
{
    size_t i = 0;
    while (i < ms->n && ms->v[i]->m.id < id)
        i++;
    return i;
}

static bool is_there(const struct members *ms, size_t at, uint64_t id)
{
    return at < ms->n && ms->v[at]->m.id == id;
}

const struct pb_member *members_find(const struct members *ms, uint64_t id)
{
    size_t at = place(ms, id);
    return is_there(ms, at, id) ? &ms->v[at]->m : NULL;
}

/* ---- Rows ---- */

static void free_row(struct member_row *row)
{
    arena_fini(&row->arena);
    buf_fini(&row->encoded);
    free(row);
}

/* Decode a row. Returns NULL if it is malformed. */
static struct member_row *make_row(struct slice encoded)
{
    struct member_row *row = mem_zalloc(sizeof(*row));
    buf_append_slice(&row->encoded, encoded);
    if (wire_decode(&wire_member, buf_slice(&row->encoded), &row->arena, &row->m) == RC_OK)
        return row;
    free_row(row);
    return NULL;
}

/* Add a member, or replace the one with the same ID. */
static void insert_row(struct members *ms, struct member_row *row)
{
    size_t at = place(ms, row->m.id);
    if (is_there(ms, at, row->m.id)) {
        free_row(ms->v[at]);
    } else {
        must(ms->n < MEMBERS_MAX);
        memmove(&ms->v[at + 1], &ms->v[at], (ms->n - at) * sizeof(struct member_row *));
        ms->n++;
    }
    ms->v[at] = row;
}

/* ---- Removed members, whose IDs are kept so that they can be told of their removal ---- */

static void remember(struct members *ms, uint64_t id)
{
    ms->removed = mem_realloc(ms->removed, (ms->removed_n + 1) * sizeof(id));
    ms->removed[ms->removed_n++] = id;
}

bool members_was_removed(const struct members *ms, uint64_t id)
{
    for (size_t i = 0; i < ms->removed_n; i++)
        if (ms->removed[i] == id)
            return true;
    return false;
}

static struct slice removed_key(uint64_t id, uint8_t key[KEY_LEN + 1])
{
    store_u64_big(key, id);
    key[KEY_LEN] = REMOVED;
    return slice_of(key, KEY_LEN + 1);
}

static void note_removed(struct state *s, uint64_t id)
{
    uint8_t key[KEY_LEN + 1];
    pending_put(&s->pending, TABLE_MEMBER, removed_key(id, key), SLICE_LIT("removed"));
    remember(&s->members, id);
}

static void clear_removed(struct state *s, uint64_t id)
{
    struct members *ms = &s->members;
    uint8_t key[KEY_LEN + 1];
    size_t i = 0;
    while (i < ms->removed_n && ms->removed[i] != id)
        i++;
    if (i == ms->removed_n)
        return;
    ms->removed[i] = ms->removed[--ms->removed_n];
    pending_delete(&s->pending, TABLE_MEMBER, removed_key(id, key));
}

/* ---- Storing and removing members ---- */

static void put(struct state *s, const struct pb_member *m)
{
    uint8_t key[KEY_LEN];
    struct buf encoded = {0};
    store_u64_big(key, m->id);
    wire_encode(&wire_member, m, &encoded);
    pending_put(&s->pending, TABLE_MEMBER, slice_of(key, sizeof(key)), buf_slice(&encoded));
    struct member_row *row = make_row(buf_slice(&encoded));
    must(row);
    buf_fini(&encoded);
    insert_row(&s->members, row);
    clear_removed(s, m->id);
}

static void drop(struct state *s, uint64_t id)
{
    struct members *ms = &s->members;
    size_t at = place(ms, id);
    uint8_t key[KEY_LEN];
    must(is_there(ms, at, id));
    store_u64_big(key, id);
    pending_delete(&s->pending, TABLE_MEMBER, slice_of(key, sizeof(key)));
    free_row(ms->v[at]);
    ms->n--;
    memmove(&ms->v[at], &ms->v[at + 1], (ms->n - at) * sizeof(struct member_row *));
    note_removed(s, id);
}

/* ---- Changes ---- */

static bool has_url(const struct pb_member *m, struct slice url)
{
    for (size_t i = 0; i < m->peer_urls_n; i++)
        if (slice_eq(m->peer_urls[i], url))
            return true;
    return false;
}

/* Return true if another member has one of m's peer URLs. */
static bool collides(const struct members *ms, const struct pb_member *m)
{
    for (size_t i = 0; i < ms->n; i++)
        for (size_t k = 0; ms->v[i]->m.id != m->id && k < m->peer_urls_n; k++)
            if (has_url(&ms->v[i]->m, m->peer_urls[k]))
                return true;
    return false;
}

static size_t count(const struct members *ms, bool learners)
{
    size_t n = 0;
    for (size_t i = 0; i < ms->n; i++)
        n += ms->v[i]->m.is_learner == learners;
    return n;
}

size_t members_voters(const struct members *ms, uint64_t ids[MEMBERS_MAX])
{
    size_t n = 0;
    for (size_t i = 0; i < ms->n; i++)
        if (!ms->v[i]->m.is_learner)
            ids[n++] = ms->v[i]->m.id;
    return n;
}

static enum etcd_error validate_limits(const struct members *ms,
                                       const struct pb_member_change_request *r)
{
    bool full = ms->n == MEMBERS_MAX;
    if (r->member->is_learner)
        return full || count(ms, true) >= r->max_learners ? ETCD_TOO_MANY_LEARNERS : ETCD_OK;
    return full ? ETCD_REQUEST_TOO_MANY_REQUESTS : ETCD_OK;
}

/* Check a change as etcd does, in the same order. */
static enum etcd_error validate_change(const struct members *ms, uint32_t field,
                                       const struct pb_member_change_request *r)
{
    const struct pb_member *known = members_find(ms, r->member->id);
    /* A removed member may have lost its data and its Raft votes, so it can rejoin only with a new
     * ID. */
    if (members_was_removed(ms, r->member->id))
        return ETCD_MEMBER_NOT_FOUND;
    if (field == RAFT_REQUEST_MEMBER_REMOVE) {
        if (known && !known->is_learner && count(ms, false) == 1)
            return ETCD_MEMBER_NOT_ENOUGH_STARTED;
        return known ? ETCD_OK : ETCD_MEMBER_NOT_FOUND;
    }
    bool adds = field == RAFT_REQUEST_MEMBER_ADD;
    if (field == RAFT_REQUEST_MEMBER_PROMOTE && known)
        return known->is_learner ? ETCD_OK : ETCD_MEMBER_NOT_LEARNER;
    if (adds && known)
        return ETCD_MEMBER_EXIST;
    if (!adds && !known)
        return ETCD_MEMBER_NOT_FOUND;
    if (collides(ms, r->member))
        return ETCD_PEER_URL_EXIST;
    return adds ? validate_limits(ms, r) : ETCD_OK;
}

/* Remove all other members (--force-new-cluster). One entry does this, so that a crash cannot leave
 * it half done. If this member is a learner, it is promoted, because no other voter remains. */
static void drop_others(struct state *s, uint64_t self)
{
    const struct pb_member *known = members_find(&s->members, self);
    if (known && known->is_learner) {
        struct pb_member voter = *known;
        voter.is_learner = false;
        put(s, &voter);
    }
    for (size_t i = s->members.n; i-- > 0;)
        if (s->members.v[i]->m.id != self)
            drop(s, s->members.v[i]->m.id);
}

static enum rc begin(struct state *s, const struct raft_request *r)
{
    struct pb_member_begin_request first;
    enum rc rc = wire_decode(&wire_member_begin_request, r->body, &s->arena, &first);
    for (size_t i = 0; rc == RC_OK && i < first.members_n && s->members.n < MEMBERS_MAX; i++)
        put(s, &first.members[i]);
    return rc;
}

/* Apply the entry in which a member publishes its name and client URLs. */
static enum rc describe(struct state *s, const struct raft_request *r)
{
    struct pb_cluster_member_attr_set_request said;
    enum rc rc = wire_decode(&wire_cluster_member_attr_set_request, r->body, &s->arena, &said);
    if (rc != RC_OK)
        return rc;
    const struct pb_member *known = members_find(&s->members, said.member_id);
    if (!known || !said.member_attributes)
        return RC_OK;
    struct pb_member m = *known;
    m.name = said.member_attributes->name;
    m.client_urls = said.member_attributes->client_urls;
    m.client_urls_n = said.member_attributes->client_urls_n;
    put(s, &m);
    return RC_OK;
}

static void carry_out(struct state *s, uint32_t field, struct pb_member *member)
{
    const struct pb_member *known = members_find(&s->members, member->id);
    if (field == RAFT_REQUEST_MEMBER_REMOVE) {
        drop(s, member->id);
        return;
    }
    struct pb_member m = known ? *known : *member;
    if (field == RAFT_REQUEST_MEMBER_PROMOTE)
        m.is_learner = false;
    if (field == RAFT_REQUEST_MEMBER_UPDATE) {
        m.peer_urls = member->peer_urls;
        m.peer_urls_n = member->peer_urls_n;
    }
    put(s, &m);
}

enum rc member_dispatch(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    struct pb_member_change_request change;
    s->members.changes++;
    if (r->field == RAFT_REQUEST_MEMBER_BEGIN)
        return begin(s, r);
    if (r->field == RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET)
        return describe(s, r);
    enum rc rc = wire_decode(&wire_member_change_request, r->body, &s->arena, &change);
    if (rc != RC_OK)
        return rc;
    if (!change.self || (!change.member && r->field != RAFT_REQUEST_MEMBER_ALONE))
        return RC_MALFORMED;
    if (r->field == RAFT_REQUEST_MEMBER_ALONE)
        drop_others(s, change.self->id);
    /* If no member is stored, add the proposing member. This happens at the first membership
     * change, and when a removed member uses --force-new-cluster. */
    if (s->members.n == 0)
        put(s, change.self);
    if (r->field == RAFT_REQUEST_MEMBER_ALONE)
        return RC_OK;
    reply->error = validate_change(&s->members, r->field, &change);
    if (reply->error == ETCD_OK)
        carry_out(s, r->field, change.member);
    return RC_OK;
}

/* ---- Loading, freeing and exporting ---- */

struct load {
    struct state *s;
    enum rc rc;
};

static bool load_one(void *arg, struct slice key, struct slice value)
{
    struct load *l = arg;
    struct members *ms = &l->s->members;
    if (key.n == KEY_LEN + 1 && key.p[KEY_LEN] == REMOVED) {
        remember(ms, load_u64_big(key.p));
        return true;
    }
    struct member_row *row = make_row(value);
    bool sound = row && key.n == KEY_LEN && load_u64_big(key.p) == row->m.id;
    if (sound && ms->n < MEMBERS_MAX) {
        insert_row(ms, row);
        return true;
    }
    l->rc = sound ? RC_LIMIT : RC_CORRUPT;
    if (row)
        free_row(row);
    return false;
}

enum rc members_restore(struct state *s, struct err *err)
{
    struct load l = {.s = s};
    enum rc rc = storage_scan(s->opt.storage, TABLE_MEMBER, (struct slice){0}, load_one, &l);
    rc = rc == RC_OK ? l.rc : rc;
    return rc == RC_OK ? RC_OK
                       : err_set(err, rc, "the stored member list is damaged (%s)", rc_text(rc));
}

void members_fini(struct state *s)
{
    for (size_t i = 0; i < s->members.n; i++)
        free_row(s->members.v[i]);
    free(s->members.removed);
}

struct storage_op members_row(const struct pb_member *m, struct arena *arena)
{
    AUTO(buf_fini) struct buf row = {0};
    uint8_t *key = arena_alloc(arena, KEY_LEN);
    wire_encode(&wire_member, m, &row);
    store_u64_big(key, m->id);
    return (struct storage_op){TABLE_MEMBER, STORAGE_PUT, slice_of(key, KEY_LEN),
                               arena_copy(arena, buf_slice(&row))};
}

struct storage_op members_removed_row(uint64_t id, struct arena *arena)
{
    struct slice key = removed_key(id, arena_alloc(arena, KEY_LEN + 1));
    return (struct storage_op){TABLE_MEMBER, STORAGE_PUT, key, SLICE_LIT("removed")};
}

uint64_t members_hash(const struct members *ms, uint64_t h)
{
    for (size_t i = 0; i < ms->n; i++)
        h = fnv_hash(h, buf_slice(&ms->v[i]->encoded));
    return h;
}
