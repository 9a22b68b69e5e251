/* Read-only queries on the state machine, used in this folder and by higher layers. */
#include "core/base/compare.h"
#include "db/state/inner.h"
#include "db/v2store/rows.h"

struct auth *state_auth(struct state *s)
{
    return s->auth;
}

size_t state_unflushed_bytes(const struct state *s)
{
    return kv_unflushed_bytes(s->kv) + pending_bytes(&s->pending) + v2_unsaved_bytes(s->v2);
}

bool state_over_quota(const struct state *s, size_t new_bytes)
{
    if (s->quota <= 0)
        return false;
    uint64_t held = s->used_bytes + state_unflushed_bytes(s) + new_bytes;
    return held >= (uint64_t)s->quota;
}

bool state_can_delete(const struct state *s, uint64_t keys)
{
    return keys <= STATE_DELETES_FREE ||
           keys * STATE_TOMBSTONE_BYTES + state_unflushed_bytes(s) + STATE_COMPACTION_BYTES <=
               s->room_bytes;
}

bool state_congested(const struct state *s)
{
    return s->flush.broken || state_unflushed_bytes(s) >= STATE_UNFLUSHED_MAX >> s->reserve_shift;
}

unsigned state_reserve_shift(const struct state *s)
{
    return s->reserve_shift;
}

void state_sizes(const struct state *s, struct storage_stats *out)
{
    const size_t page = 4096; /* etcd's sizes are multiples of a page */
    storage_stats(s->opt.storage, out);
    out->used_bytes = s->used_bytes + state_unflushed_bytes(s) / page * page;
    out->file_bytes = max_u64(out->file_bytes, out->used_bytes);
}

bool state_swept(const struct state *s, int64_t revision)
{
    return kv_swept(s->kv, revision);
}

struct kv *state_kv(struct state *s)
{
    return s->kv;
}

struct leases *state_leases(struct state *s)
{
    return &s->leases;
}

struct lessor *state_lessor(struct state *s)
{
    return &s->lessor;
}

uint64_t state_applied(const struct state *s)
{
    return s->applied;
}

uint64_t state_flushed(const struct state *s)
{
    return s->flush.kept;
}

struct pb_response_header state_header(const struct state *s, uint64_t raft_term)
{
    return (struct pb_response_header){.cluster_id = s->opt.cluster_id,
                                       .member_id = s->opt.member_id,
                                       .revision = kv_revision(s->kv),
                                       .raft_term = raft_term};
}
