#include "db/snapshot/import.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/mvcc/kv.h"
#include "db/snapshot/live_rows.h"
#include "db/snapshot/rows.h"
#include "db/state/level.h"
#include "db/state/limits_document.h"
#include "db/state/meta.h"
#include "db/v2store/rows.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

struct import {
    const struct bbolt *file;
    const struct import_options *opt;
    struct storage *to;
    struct import_result result;
    struct err *err;
    enum rc rc;
    const char *bucket; /* the bucket being read, for error messages */
    struct arena arena; /* memory for the current batch */
    struct storage_op ops[IMPORT_BATCH_OPS];
    size_t n;
    size_t bytes;   /* size of the current batch */
    uint64_t total; /* bytes imported so far */
    int64_t swept;
    uint64_t term;
    bool has_limits;
    bool compacts; /* skip old revisions: import only the key rows in `live` */
    struct map live;
    struct v2_loader v2; /* validates the v2 rows as a server start would */
};

static bool commit(struct import *im)
{
    if (im->n > 0 && im->rc == RC_OK) {
        im->rc = storage_commit(im->to, im->ops, im->n);
        if (im->rc != RC_OK)
            err_set(im->err, im->rc, "cannot write the snapshot's data to the database: %s",
                    rc_text(im->rc));
    }
    if (im->opt->progress)
        im->opt->progress(im->opt->arg, im->total, bbolt_size(im->file) + im->opt->keys.bytes);
    arena_fini(&im->arena);
    im->n = 0;
    im->bytes = 0;
    return im->rc == RC_OK;
}

static bool add(struct import *im, enum table table, struct slice key, struct slice value)
{
    im->ops[im->n++] = (struct storage_op){
        .table = table,
        .change = table == TABLE_KEY ? STORAGE_APPEND : STORAGE_PUT,
        .key = key,
        .value = value,
    };
    im->bytes += key.n + value.n;
    im->total += key.n + value.n;
    return (im->n < IMPORT_BATCH_OPS && im->bytes < IMPORT_BATCH_BYTES) || commit(im);
}

static bool damaged(struct import *im, const char *what)
{
    im->rc = err_set(im->err, RC_CORRUPT, "the snapshot is damaged: in bucket \"%s\", %s",
                     im->bucket, what);
    return false;
}

static void *keep(struct import *im, size_t n)
{
    return arena_alloc(&im->arena, n);
}

/* ---- Keys ---- */

static bool import_key(void *arg, struct slice key, struct slice encoded)
{
    struct import *im = arg;
    struct revision rev = {0};
    bool tombstone;
    struct pb_key_value pair;
    if (revision_key_parse(key, &rev, &tombstone) != RC_OK || rev.main < 1)
        return damaged(im, "a key is not a valid revision");
    if (codec_key_value_parse(encoded, &pair) != RC_OK)
        return damaged(im, "a value is not a valid KeyValue");
    im->result.revision = rev.main;
    if (pair.key.n == 0) { /* written by etcdutl --bump-revision --mark-compacted */
        im->result.compacted = rev.main;
        return true;
    }
    if (encoded.n > INDEX_SIZE_MAX - 64)
        return damaged(im, "a value is too large");
    if (im->compacts && !live_rows_has(&im->live, pair.key, encoded))
        return true;
    uint8_t *stored = keep(im, encoded.n + STORED_CRC_LEN);
    memcpy(stored, encoded.p, encoded.n);
    store_u32(stored + encoded.n, crc32c(0, encoded));
    im->result.revisions++;
    return add(im, TABLE_KEY, key, slice_of(stored, encoded.n + STORED_CRC_LEN));
}

/* ---- The small buckets, whose rows are validated and then copied ---- */

static bool import_lease(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    struct pb_lease lease;
    if (wire_decode(&wire_lease, value, &im->arena, &lease) != RC_OK || key.n != 8 ||
        lease.id == 0 || load_u64_big(key.p) != (uint64_t)lease.id || lease.ttl < 0 ||
        lease.remaining_ttl < 0 || lease.remaining_ttl > lease.ttl)
        return damaged(im, "a row is not a valid lease");
    im->result.leases++;
    /* Clear the index of the granting entry. It refers to the old Raft log, and cannot be compared
     * with indexes of the new log. */
    AUTO(buf_fini) struct buf row = {0};
    lease.granted = 0;
    /* Keep the lease's owner only if the snapshot has per-user limits. Only then do older moat
     * releases refuse the database (import_limits). A member with an older release could drop the
     * owner, and would then disagree with the other members. */
    if (!im->has_limits)
        lease.owner = (struct slice){0};
    wire_encode(&wire_lease, &lease, &row);
    return add(im, TABLE_LEASE, key, arena_copy(&im->arena, buf_slice(&row)));
}

static bool import_alarm(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    struct pb_alarm_member m;
    if (wire_decode(&wire_alarm_member, key, &im->arena, &m) != RC_OK)
        return damaged(im, "a key is not a valid AlarmMember");
    im->result.alarms++;
    return add(im, TABLE_ALARM, key, value);
}

static bool import_named(struct import *im, enum table table, struct slice key, struct slice value,
                         struct slice name)
{
    if (!slice_eq(key, name))
        return damaged(im, "a row's key does not match the name in its value");
    uint8_t *number = keep(im, AUTH_ROW_KEY_LEN);
    store_u64_big(number, table == TABLE_AUTH_USER ? im->result.users : im->result.roles);
    return add(im, table, slice_of(number, AUTH_ROW_KEY_LEN), value);
}

static bool import_user(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    struct pb_user user;
    if (wire_decode(&wire_user, value, &im->arena, &user) != RC_OK)
        return damaged(im, "a value is not a valid User");
    im->result.users++;
    return import_named(im, TABLE_AUTH_USER, key, value, user.name);
}

/* Remove the role's permissions that have an empty key. etcd 3.4 can store such a permission, but
 * it allows nothing there, because etcd sorts the empty key last. moat sorts the empty key first,
 * so the permission would allow every key below range_end. This cannot be fixed in moat's
 * permission check, because members of all releases must authorize entries in the same way. */
static struct slice without_empty_keys(struct import *im, struct pb_role role, struct slice value)
{
    AUTO(buf_fini) struct buf row = {0};
    size_t n = role.key_permission_n;
    role.key_permission_n = 0;
    for (size_t i = 0; i < n; i++)
        if (role.key_permission[i].key.n > 0)
            role.key_permission[role.key_permission_n++] = role.key_permission[i];
    if (role.key_permission_n == n)
        return value;
    wire_encode(&wire_role, &role, &row);
    return arena_copy(&im->arena, buf_slice(&row));
}

static bool import_role(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    struct pb_role role;
    if (wire_decode(&wire_role, value, &im->arena, &role) != RC_OK)
        return damaged(im, "a value is not a valid Role");
    im->result.roles++;
    return import_named(im, TABLE_AUTH_ROLE, key, without_empty_keys(im, role, value), role.name);
}

static bool import_auth(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    bool enabled = slice_eq(key, SLICE_LIT("authEnabled"));
    if (!enabled && !slice_eq(key, SLICE_LIT("authRevision")))
        return damaged(im, "a key is unknown");
    if (value.n != (enabled ? 1 : 8))
        return damaged(im, "a value has the wrong length");
    if (enabled && im->opt->unlocks)
        return true;
    uint8_t *number = keep(im, 8);
    uint64_t revision = enabled ? 0 : load_u64_big(value.p);
    /* Raise an auth revision of 0 to 1, as etcd does when it starts. */
    if (!enabled && revision == 0)
        revision = 1;
    store_u64(number, enabled ? value.p[0] == 1 : revision);
    if (enabled)
        im->result.auth_enabled = value.p[0] == 1;
    return add(im, TABLE_META,
               enabled ? SLICE_LIT(META_AUTH_ENABLED) : SLICE_LIT(META_AUTH_REVISION),
               slice_of(number, 8));
}

static bool import_meta(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    bool swept = slice_eq(key, SLICE_LIT(META_SWEPT));
    struct revision rev = {0};
    bool tombstone;
    if (slice_is(key, "term")) {
        im->term = value.n == 8 ? load_u64_big(value.p) : 0;
        return im->term <= INT64_MAX / 2 || damaged(im, "the Raft term is invalid");
    }
    /* Skip the other rows, which describe etcd's log position and version. */
    if (!swept && !slice_eq(key, SLICE_LIT(META_COMPACTED)))
        return true;
    if (revision_key_parse(value, &rev, &tombstone) != RC_OK)
        return damaged(im, "the compaction revision is invalid");
    if (swept)
        im->swept = rev.main;
    if (rev.main > im->result.compacted)
        im->result.compacted = rev.main;
    return true;
}

static bool import_v2(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    if (!v2_load_row(&im->v2, key, value))
        return damaged(im, "a row is not a valid v2 store record");
    return add(im, TABLE_V2, key, value);
}

/* Import the per-user limits. Also set the cluster's feature level (db/state/level.h) to 4, so that
 * an older release refuses the database instead of ignoring the limits. The level_mark, which
 * identifies the log entry that raised the level, is zero because there is no such entry. */
static bool import_limits(void *arg, struct slice key, struct slice value)
{
    struct import *im = arg;
    struct pb_limits_set_request row;
    if (!slice_eq(key, SLICE_LIT(META_LIMITS)) ||
        limits_document_parse(value, &im->arena, &row) != RC_OK || row.version == 0 ||
        row.version > INT64_MAX)
        return damaged(im, "a row is not a valid limits document");
    AUTO(buf_fini) struct buf level = {0};
    im->has_limits = true;
    level_row_encode(LEVEL_4, (struct level_mark){0}, &level);
    return add(im, TABLE_META, SLICE_LIT(META_LEVEL), arena_copy(&im->arena, buf_slice(&level))) &&
           add(im, TABLE_META, key, value);
}

/* The buckets in the order of import, which need not be bbolt's order. */
static const struct {
    const char *name;
    bool (*row)(void *arg, struct slice key, struct slice value);
    bool needed;
} buckets[] = {
    {"key", import_key, true},
    {"meta", import_meta, true},
    {SNAPSHOT_LIMITS, import_limits, false}, /* must precede the leases */
    {"lease", import_lease, false},
    {"alarm", import_alarm, false},
    {"auth", import_auth, false},
    {"authUsers", import_user, false},
    {"authRoles", import_role, false},
    {SNAPSHOT_V2, import_v2, false},
};

static enum rc import_bucket(struct import *im, size_t which)
{
    struct bbolt_bucket bucket;
    im->bucket = buckets[which].name;
    if (im->opt->omits_moat && slice_has_prefix(slice_str(im->bucket), SLICE_LIT("moat_")))
        return RC_OK;
    if (im->opt->unlocks && buckets[which].row == import_alarm)
        return RC_OK;
    enum rc rc = bbolt_find(im->file, slice_str(im->bucket), &bucket);
    if (rc == RC_NOT_FOUND && !buckets[which].needed)
        return RC_OK;
    if (rc == RC_NOT_FOUND)
        return err_set(im->err, RC_FOREIGN,
                       "the file is not an etcd snapshot: it has no bucket \"%s\"", im->bucket);
    const struct import_keys *keys = &im->opt->keys;
    /* Find the rows that survive the compaction. This scan stops silently at a damaged row; the
     * import below reports the damage. */
    if (rc == RC_OK && im->compacts && buckets[which].row == import_key)
        rc = bbolt_rows(im->file, &bucket, live_rows_add, &im->live);
    if (rc == RC_OK && keys->each && buckets[which].row == import_key)
        keys->each(keys->source, import_key, im);
    else if (rc == RC_OK)
        rc = bbolt_rows(im->file, &bucket, buckets[which].row, im);
    if (rc == RC_OK)
        rc = im->rc;
    return rc == RC_OK ? RC_OK
                       : err_set(im->err, rc, "the snapshot's bucket \"%s\" cannot be read: %s",
                                 im->bucket, rc_text(rc));
}

/* Write the metadata rows, such as the current and the compacted revision. The applied index is 0,
 * so that the server starts a new Raft log. */
static bool import_marks(struct import *im)
{
    struct import_result *r = &im->result;
    if (r->revision < 1)
        r->revision = 1;
    /* If the newest revisions were deletions, a compaction may have removed their rows. The current
     * revision is still at least the compacted one. */
    if (r->revision < r->compacted)
        r->revision = r->compacted;
    if (im->opt->bump_revision > 0) {
        if (im->opt->bump_revision > (uint64_t)(INT64_MAX / 2 - r->revision)) {
            im->rc = err_set(im->err, RC_LIMIT,
                             "cannot apply --bump-revision: the new revision would be too large");
            return false;
        }
        r->revision += (int64_t)im->opt->bump_revision;
        r->compacted = r->revision;
    }
    uint8_t *p = keep(im, 56);
    memset(p, 0, 24);
    store_u64(p + 24, (uint64_t)r->revision);
    store_u64(p + 32, (uint64_t)r->compacted);
    store_u64(p + 40, (uint64_t)im->swept);
    store_u64(p + 48, im->term + IMPORT_TERM_STEP);
    return add(im, TABLE_META, SLICE_LIT(META_REVISION), slice_of(p + 24, 8)) &&
           add(im, TABLE_META, SLICE_LIT(META_COMPACTED), slice_of(p + 32, 8)) &&
           add(im, TABLE_META, SLICE_LIT(META_SWEPT), slice_of(p + 40, 8)) &&
           add(im, TABLE_META, SLICE_LIT(META_FIRST_TERM), slice_of(p + 48, 8)) &&
           add(im, TABLE_META, SLICE_LIT(META_CONF), (struct slice){0}) &&
           add(im, TABLE_META, SLICE_LIT(META_APPLIED), slice_of(p, 24)) && commit(im);
}

/* Check that a server could start on the imported database, by loading its keys. */
static enum rc try_restore(const struct import *im, struct env *env, struct err *err)
{
    struct kv_marks marks = {im->result.revision, im->result.compacted, im->swept};
    struct kv *kv = kv_new(env, im->to);
    storage_refresh(im->to);
    enum rc rc = kv_restore(kv, &marks, err);
    kv_free(kv);
    return rc;
}

enum rc snapshot_import(const struct bbolt *file, const struct import_options *opt, struct env *env,
                        struct storage *to, struct import_result *out, struct err *err)
{
    struct import *im = mem_zalloc(sizeof(*im));
    im->file = file;
    im->opt = opt;
    im->to = to;
    im->err = err;
    im->result.compacted = im->swept = -1;
    im->v2.store = v2_store_new(env->rng);
    /* --bump-revision marks all old revisions as compacted, so do not import them. They could
     * exceed the quota before the server has deleted them. */
    im->compacts = opt->bump_revision > 0 && !opt->keys.each;
    if (im->compacts)
        map_init(&im->live, env->rng);
    enum rc rc = RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(buckets) && rc == RC_OK; i++)
        rc = import_bucket(im, i);
    live_rows_fini(&im->live);
    if (v2_load_end(&im->v2) != RC_OK && rc == RC_OK)
        rc = err_set(err, RC_CORRUPT, "the snapshot is damaged: bucket \"%s\" is incomplete",
                     SNAPSHOT_V2);
    v2_store_free(im->v2.store);
    if (rc == RC_OK && !import_marks(im))
        rc = im->rc;
    if (rc == RC_OK && (rc = storage_sync(to)) != RC_OK)
        err_set(err, rc, "cannot sync the database: %s; check the disk and its free space",
                rc_text(rc));
    if (rc == RC_OK && !opt->skips_check)
        rc = try_restore(im, env, err);
    if (rc == RC_OK)
        *out = im->result;
    arena_fini(&im->arena);
    free(im);
    return rc;
}
