#include "db/state/level.h"

#include "core/base/rd.h"
#include "db/state/auth_inner.h"
#include "db/state/etcd_version.h"
#include "db/state/inner.h"
#include "db/state/meta.h"

#define SORTS_ROLES 1 /* last byte of an encoded struct level_raise, if sorts_roles is set */

void level_raise_encode(const struct level_raise *r, struct buf *out)
{
    buf_append_u32(out, r->level);
    buf_append_u64(out, r->mark);
    if (r->sorts_roles)
        buf_append_u8(out, SORTS_ROLES);
}

enum rc level_raise_decode(struct slice body, struct level_raise *out)
{
    struct rd r = {.in = body};
    struct level_raise raise;
    raise.level = rd_u32(&r);
    raise.mark = rd_u64(&r);
    raise.sorts_roles = r.in.n > 0;
    if (raise.sorts_roles && rd_u8(&r) != SORTS_ROLES)
        return RC_MALFORMED;
    if (rd_done(&r) != RC_OK || raise.level <= LEVEL_BASE || raise.mark == 0)
        return RC_MALFORMED;
    *out = raise;
    return RC_OK;
}

const char *level_release(unsigned level)
{
    static const char *const releases[LEVEL_NEWEST + 1] = {
        [LEVEL_BASE] = "0.2", [LEVEL_4] = "0.3", [LEVEL_5] = "0.4"};
    return level <= LEVEL_NEWEST ? releases[level] : NULL;
}

unsigned state_level(const struct state *s)
{
    return s->level.current ? s->level.current : LEVEL_BASE;
}

unsigned state_etcd_version(const struct state *s)
{
    return s->etcd_version;
}

struct etcd_flags *state_etcd_flags(struct state *s)
{
    return &s->etcd_flags;
}

struct level_mark state_level_mark(const struct state *s)
{
    return s->level.first;
}

void level_row_encode(unsigned level, struct level_mark first, struct buf *out)
{
    buf_append_u32(out, level);
    buf_append_u64(out, first.mark);
    buf_append_u64(out, first.index);
}

unsigned state_founding_level(const struct state *s)
{
    return s->level.founding;
}

void state_set_founding_level(struct state *s, unsigned level)
{
    struct buf row = {0};
    s->level.founding = level;
    buf_append_u32(&row, level);
    buf_append_u64(&row, s->opt.member_id);
    pending_put(&s->pending, TABLE_META, SLICE_LIT(META_FOUNDING_LEVEL), buf_slice(&row));
    buf_fini(&row);
}

static void set_level(struct state *s, unsigned level)
{
    s->level.current = level;
    if (level >= LEVEL_5)
        kv_checksum_revisions(s->kv);
}

enum rc level_dispatch(struct state *s, const struct raft_request *r)
{
    struct level_raise raise;
    struct buf row = {0};
    enum rc rc = level_raise_decode(r->body, &raise);
    if (rc != RC_OK || raise.level <= state_level(s))
        return rc;
    set_level(s, raise.level);
    if (s->etcd_version != 0)
        pending_delete(&s->pending, TABLE_META, SLICE_LIT(META_ETCD_VERSION));
    s->etcd_version = 0;
    if (raise.sorts_roles)
        auth_table_sort_permissions(&s->auth->roles);
    if (s->level.first.mark == 0)
        s->level.first = (struct level_mark){raise.mark, s->applied};
    level_row_encode(raise.level, s->level.first, &row);
    pending_put(&s->pending, TABLE_META, SLICE_LIT(META_LEVEL), buf_slice(&row));
    buf_fini(&row);
    return RC_OK;
}

static enum rc restore_current(struct state *s)
{
    struct rd r = {0};
    enum rc rc = storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_LEVEL), &r.in);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? RC_OK : rc;
    set_level(s, rd_u32(&r));
    s->level.first.mark = rd_u64(&r);
    s->level.first.index = rd_u64(&r);
    return rd_done(&r) == RC_OK && s->level.current > LEVEL_BASE ? RC_OK : RC_CORRUPT;
}

/* Load the feature level that this member supported when the cluster was bootstrapped. Ignore the
 * row if it has another member's ID, which happens if the database is a snapshot from the
 * leader. */
static enum rc restore_founding(struct state *s)
{
    struct rd r = {0};
    enum rc rc = storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_FOUNDING_LEVEL), &r.in);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? RC_OK : rc;
    unsigned level = rd_u32(&r);
    if (rd_u64(&r) == s->opt.member_id)
        s->level.founding = level;
    return rd_done(&r) == RC_OK ? RC_OK : RC_CORRUPT;
}

static enum rc restore_etcd_version(struct state *s)
{
    struct rd r = {0};
    enum rc rc = storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_ETCD_VERSION), &r.in);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? RC_OK : rc;
    s->etcd_version = rd_u32(&r);
    return rd_done(&r) == RC_OK ? RC_OK : RC_CORRUPT;
}

enum rc level_restore(struct state *s, struct err *err)
{
    enum rc rc = restore_current(s);
    if (rc == RC_OK)
        rc = restore_founding(s);
    if (rc == RC_OK)
        rc = restore_etcd_version(s);
    if (rc == RC_OK)
        return RC_OK;
    return err_set(err, rc, "the stored feature level is damaged (%s)", rc_text(rc));
}
