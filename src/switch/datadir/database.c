/* database - reads the log position, the cluster's state and the members from etcd's database. */
#include "switch/datadir/inner.h"

#include "core/base/fd.h"
#include "core/base/value.h"
#include "core/base/wr.h"
#include "db/snapshot/member_json.h"
#include "switch/entries/v2.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

struct reading {
    struct etcd_database *db;
    struct arena *arena;
    struct slice bucket;
    enum rc rc;
};

static void read_ids(struct json_lex *l, uint64_t ids[RAFTPB_MEMBERS_MAX], size_t *n)
{
    bool negative;
    for (bool first = true; json_each(l, "[]", &first);) {
        struct slice id = json_number(l);
        if (*n == RAFTPB_MEMBERS_MAX || id.n == 0 ||
            !json_number_whole(id, &negative, &ids[(*n)++]))
            l->failed = RC_CORRUPT;
    }
}

static enum rc read_conf(struct slice json, struct raftpb_conf_state *conf)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct json_lex l = {.all = json};
    for (bool first = true; json_each(&l, "{}", &first);) {
        struct slice name = json_name(&l, &scratch);
        if (slice_is(name, "voters"))
            read_ids(&l, conf->voters, &conf->voter_n);
        else if (slice_is(name, "learners"))
            read_ids(&l, conf->learners, &conf->learner_n);
        else
            json_skip(&l, &scratch);
    }
    return l.failed == RC_OK ? RC_OK : RC_CORRUPT;
}

static enum rc read_row(const struct reading *r, struct slice key, struct slice value)
{
    static const char enabled[] = "\"enabled\":true";
    struct etcd_database *db = r->db;
    struct etcd_members *ms = &db->members;
    if (slice_is(r->bucket, "members")) {
        if (ms->n == MEMBERS_MAX)
            return RC_LIMIT;
        return member_json_parse(value, r->arena, &ms->v[ms->n++], NULL) ? RC_OK : RC_CORRUPT;
    }
    if (slice_is(r->bucket, "members_removed")) {
        uint64_t id;
        if (value_digits(key, 16, UINT64_MAX, &id) != RC_OK)
            return RC_CORRUPT;
        buf_append_u64(&ms->removed, id);
    } else if (slice_is(r->bucket, "alarm")) {
        struct pb_alarm_member alarm;
        if (wire_decode(&wire_alarm_member, key, r->arena, &alarm) != RC_OK)
            return RC_CORRUPT;
        db->corrupt |= alarm.alarm == PB_ALARM_TYPE_CORRUPT;
        if (alarm.alarm == PB_ALARM_TYPE_NOSPACE)
            etcd_alarms_set(&db->no_space, alarm.member_id, true);
    } else if (slice_is(key, "confState")) {
        return read_conf(value, &db->conf);
    } else if (slice_is(key, "consistent_index") || slice_is(key, "term")) {
        if (value.n != sizeof(uint64_t))
            return RC_CORRUPT;
        *(slice_is(key, "term") ? &db->term : &db->index) = load_u64_big(value.p);
    } else if (slice_is(key, "clusterVersion")) {
        db->version = entries_minor_version(value);
    } else if (slice_is(key, "downgrade")) {
        db->downgrades = value.n > 0 && memmem(value.p, value.n, enabled, strlen(enabled));
    }
    return RC_OK;
}

/* The row is copied, because a running etcd may overwrite it while it is parsed. */
static bool on_row(void *arg, struct slice key, struct slice value)
{
    struct reading *r = arg;
    r->rc = read_row(r, arena_copy(r->arena, key), arena_copy(r->arena, value));
    return r->rc == RC_OK;
}

static void read_bucket(struct reading *r, const char *name)
{
    struct bbolt_bucket bucket;
    if (r->rc != RC_OK)
        return;
    r->bucket = slice_str(name);
    enum rc rc = bbolt_find(&r->db->file, r->bucket, &bucket);
    if (rc == RC_OK)
        rc = bbolt_rows(&r->db->file, &bucket, on_row, r);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        r->rc = rc;
}

enum rc etcd_database_parse(struct etcd_database *db, struct slice in, struct arena *arena)
{
    struct reading r = {.db = db, .arena = arena, .rc = bbolt_open(in, &db->file)};
    struct bbolt now;
    read_bucket(&r, "meta");
    read_bucket(&r, "cluster");
    read_bucket(&r, "alarm");
    if (db->version >= 6) {
        read_bucket(&r, "members");
        read_bucket(&r, "members_removed");
    }
    if (r.rc != RC_OK)
        return r.rc;
    return bbolt_open(in, &now) == RC_OK && now.txid == db->file.txid ? RC_OK : RC_AGAIN;
}

enum rc etcd_database_open(struct etcd_database *db, const char *path, struct arena *arena,
                           struct err *err)
{
    struct stat st = {0};
    etcd_database_close(db);
    AUTO(fd_close_at) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    enum rc rc = fd >= 0 && fstat(fd, &st) == 0 ? RC_OK : rc_of_errno(errno);
    if (rc == RC_OK && st.st_size > 0) {
        void *map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fd, 0);
        if (map == MAP_FAILED)
            rc = rc_of_errno(errno);
        else
            *db = (struct etcd_database){.path = path, .map = map, .map_bytes = (size_t)st.st_size};
    }
    if (rc == RC_OK)
        rc = etcd_database_parse(db, slice_of(db->map, db->map_bytes), arena);
    if (rc == RC_OK)
        return rc;
    if (rc == RC_LIMIT)
        return err_set(err, rc, TOO_MANY_MEMBERS, MEMBERS_MAX);
    return err_set(err, rc, "cannot read etcd's database %s: %s; %s", path, rc_text(rc),
                   rc == RC_PERMISSION ? "run moat as the user that runs etcd"
                                       : "if etcd cannot start either, " REPLACE_FIX);
}

void etcd_database_close(struct etcd_database *db)
{
    if (db->map)
        munmap(db->map, db->map_bytes);
    buf_fini(&db->members.removed);
    *db = (struct etcd_database){0};
}

void etcd_alarms_set(struct etcd_alarms *alarms, uint64_t id, bool active)
{
    for (size_t i = alarms->n; i-- > 0;)
        if (alarms->ids[i] == id)
            alarms->ids[i] = alarms->ids[--alarms->n];
    if (active && alarms->n < ARRAY_LEN(alarms->ids))
        alarms->ids[alarms->n++] = id;
}
