/* snap_read - reads a .snap file of etcd: the v2 store as JSON, in a Raft snapshot with a checksum.
 * The store has the members below /0, keys below /1, and users and roles below /2. */
#include "switch/datadir/inner.h"

#include "core/base/crc32c.h"
#include "core/base/value.h"
#include "core/base/wr.h"
#include "db/snapshot/member_json.h"
#include "wire/scan.h"

#include <inttypes.h>

#define SNAP_BYTES_MAX (1u << 30)

void etcd_v2_add(struct etcd_source *s, struct slice path)
{
    if (slice_is(path, "/2/enabled")) /* can be true only while the user root exists */
        return;
    for (size_t i = 0; i < s->v2.n && !s->v2.overflowed; i++)
        if (slice_eq(s->v2.v[i], path))
            return;
    if (s->v2.n == V2_PATHS_MAX)
        s->v2.overflowed = true;
    else
        s->v2.v[s->v2.n++] = arena_copy(&s->arena, path);
}

void etcd_v2_delete(struct etcd_source *s, struct slice path, bool recursive)
{
    for (size_t i = s->v2.n; i-- > 0 && !s->v2.overflowed;) {
        struct slice p = s->v2.v[i];
        if (slice_has_prefix(p, path) && (p.n == path.n || (recursive && p.p[path.n] == '/')))
            s->v2.v[i] = s->v2.v[--s->v2.n];
    }
}

static enum rc read_leaf(struct etcd_source *s, struct slice path, struct slice value)
{
    struct etcd_members *ms = &s->members;
    uint64_t id;
    if (!slice_has_prefix(path, SLICE_LIT("/0/"))) {
        etcd_v2_add(s, path);
        return RC_OK;
    }
    struct slice rest = slice_skip(path, strlen("/0/"));
    struct slice kind = slice_take_until(&rest, '/');
    if (slice_is(kind, "version"))
        return RC_OK;
    if (value_digits(slice_before(rest, '/'), 16, UINT64_MAX, &id) != RC_OK)
        return RC_CORRUPT;
    if (slice_is(kind, "removed_members")) {
        buf_append_u64(&ms->removed, id);
        return RC_OK;
    }
    /* Each member has two adjacent leaves: attributes and raftAttributes. */
    if (ms->n == 0 || ms->v[ms->n - 1].id != id) {
        if (ms->n == MEMBERS_MAX)
            return RC_LIMIT;
        ms->v[ms->n++] = (struct pb_member){.id = id};
    }
    return member_json_parse(value, &s->arena, &ms->v[ms->n - 1], NULL) ? RC_OK : RC_CORRUPT;
}

/* The store itself is read as a node whose only child is Root. */
static void read_node(struct etcd_source *s, struct json_lex *l, unsigned depth)
{
    AUTO(buf_fini) struct buf scratch = {0};
    AUTO(buf_fini) struct buf path = {0};
    AUTO(buf_fini) struct buf value = {0};
    bool is_leaf = false;
    if (depth > JSON_DEPTH_MAX)
        l->failed = RC_CORRUPT;
    for (bool first = true; json_each(l, "{}", &first);) {
        struct slice name = json_name(l, &scratch);
        if (slice_is(name, "Root")) {
            read_node(s, l, depth + 1);
        } else if (slice_is(name, "Path")) {
            buf_append_slice(&path, json_text(l, &scratch));
        } else if (slice_is(name, "Value")) {
            buf_append_slice(&value, json_text(l, &scratch));
        } else if (slice_is(name, "Children")) {
            is_leaf = json_peek(l) == 'n';
            for (bool first_child = true; json_each(l, "{}", &first_child);) {
                (void)json_name(l, &scratch);
                read_node(s, l, depth + 1);
            }
        } else {
            json_skip(l, &scratch);
        }
    }
    if (is_leaf && l->failed == RC_OK)
        l->failed = read_leaf(s, buf_slice(&path), buf_slice(&value));
}

enum rc etcd_snap_parse(struct etcd_source *s, struct slice in)
{
    struct scan_field crc = {0};
    struct scan_field data = {0};
    struct raftpb_snapshot snapshot;
    if (scan_next(&in, &crc) != RC_OK || crc.tag != SCAN_TAG(1, SCAN_VARINT) ||
        scan_next(&in, &data) != RC_OK || data.tag != SCAN_TAG(2, SCAN_BYTES) ||
        crc32c(0, data.bytes) != crc.value)
        return RC_CORRUPT;
    enum rc rc = raftpb_snapshot_decode(data.bytes, &snapshot);
    if (rc != RC_OK)
        return rc;
    s->snapshot_conf = snapshot.conf;
    struct json_lex l = {.all = snapshot.data};
    if (s->version < 6)
        read_node(s, &l, 0);
    return l.failed;
}

enum rc etcd_snap_read(struct etcd_source *s, uint64_t index, struct err *err)
{
    const char *path = arena_printf(&s->arena, "%s/%016" PRIx64 "-%016" PRIx64 ".snap",
                                    s->paths.snap, etcd_wal_term(s->wal, index), index);
    AUTO(buf_fini) struct buf bytes = {0};
    struct file *file = NULL;
    uint64_t size = 0;
    enum rc rc = disk_open(s->env->disk, path, DISK_READ, &file, NULL);
    if (rc == RC_OK)
        rc = file_size(file, &size);
    if (rc == RC_OK && (size == 0 || size > SNAP_BYTES_MAX))
        rc = RC_CORRUPT;
    if (rc == RC_OK)
        rc = file_pread(file, buf_extend(&bytes, size), size, 0, &bytes.n);
    file_close(file);
    if (rc == RC_OK)
        rc = etcd_snap_parse(s, buf_slice(&bytes));
    if (rc == RC_OK)
        return rc;
    if (rc == RC_LIMIT)
        return err_set(err, rc, TOO_MANY_MEMBERS, MEMBERS_MAX);
    return err_set(err, RC_CORRUPT,
                   "cannot read etcd's snapshot %s: %s; run etcd once with --snapshot-count=1, so "
                   "that it writes a new one",
                   path, rc_text(rc));
}
