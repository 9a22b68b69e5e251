/* inner - what the files of switch/datadir share. */
#ifndef MOAT_SWITCH_DATADIR_INNER_H
#define MOAT_SWITCH_DATADIR_INNER_H

#include "db/bbolt/reader.h"
#include "db/state/members.h"
#include "switch/datadir/datadir.h"

#define ETCD_MINOR_OLDEST 4
#define ETCD_MINOR_NEWEST 7
#define V2_PATHS_MAX      1000u /* further v2 keys count as existing, even if they are deleted */
#define REPLACE_FIX       "remove this member and add it again, or restore a snapshot"
#define RESTORE_FIX       "after a restore, repeat it with `moat etcdutl snapshot restore`"
#define TOO_MANY_MEMBERS  "moat supports at most %u members; start etcd, and remove some members"

/* docs/internals/formats/datadir.md describes these files. */
struct switch_paths {
    const char *member, *snap, *db, *wal;
    const char *work, *cache, *kept_db, *finished;
    const char *backup, *backup_snap, *backup_wal;
};

struct etcd_members {
    struct pb_member v[MEMBERS_MAX];
    size_t n;
    struct buf removed; /* IDs, as u64 */
};

/* The members that have a NOSPACE alarm. */
struct etcd_alarms {
    uint64_t ids[MEMBERS_MAX];
    size_t n;
};

/* The v2 keys, users and roles that exist. */
struct etcd_v2_paths {
    struct slice v[V2_PATHS_MAX];
    size_t n;
    bool overflowed;
};

/* A mapped bbolt file of etcd. */
struct etcd_database {
    const char *path;
    void *map;
    size_t map_bytes;
    struct bbolt file;
    uint64_t index;
    uint64_t term; /* 0 before etcd 3.5 */
    int version;   /* the minor cluster version; 0 if unset, and -1 if it is not 3.N */
    bool downgrades;
    bool corrupt;
    struct etcd_alarms no_space;
    struct etcd_members members;   /* only from etcd 3.6 on; before that, the rows may be stale */
    struct raftpb_conf_state conf; /* as of the last change that etcd 3.5 or later has applied */
};

/* What etcd's files contain. All strings are in the arena. */
struct etcd_source {
    struct env *env;
    struct arena arena;
    struct switch_paths paths;
    struct etcd_wal *wal;
    struct etcd_database db;
    struct raftpb_conf_state snapshot_conf;
    uint64_t index;                /* the WAL continues the database after this entry */
    struct etcd_members members;   /* at `index` */
    struct etcd_members committed; /* at the commit index */
    struct buf disputed;           /* IDs, as u64, on which the member list and Raft disagree */
    uint64_t updated_learner;      /* a learner whose peer URLs the replayed entries change, or 0 */
    /* The fields below include uncommitted entries, which a single member will commit. */
    int version;
    bool raises_corrupt;
    struct etcd_alarms no_space;
    bool has_later_v2_write;
    uint64_t later_writes;
    struct etcd_v2_paths v2;
};

struct switch_dir {
    struct switch_dir_options opt;
    struct etcd_source source;
    struct file *db_lock;
    int wal_lock;
    bool locked;
    bool current;      /* moat's database need not be built */
    uint8_t stamp[16]; /* the transaction number and the index of etcd's member/snap/db */
};

/* paths.c */
struct switch_paths switch_paths(const char *data_dir, const char *wal_dir, struct arena *arena);
bool switch_path_exists(const char *path);
bool switch_has_file(const char *dir, const char *suffix);
/* Append the names in dir that end with the suffix, each followed by a NUL. */
MUST_USE enum rc switch_list(struct disk *disk, const char *dir, const char *suffix,
                             struct buf *names, struct err *err);

/* database.c */
/* Replace *db with the file at path. Returns RC_AGAIN if etcd has changed the file meanwhile. */
MUST_USE enum rc etcd_database_open(struct etcd_database *db, const char *path, struct arena *arena,
                                    struct err *err);
MUST_USE enum rc etcd_database_parse(struct etcd_database *db, struct slice in,
                                     struct arena *arena);
void etcd_database_close(struct etcd_database *db);
void etcd_alarms_set(struct etcd_alarms *alarms, uint64_t id, bool active);

/* snap_read.c */
/* Set s->snapshot_conf from a .snap file. Before etcd 3.6, also add to s->members and s->v2. */
MUST_USE enum rc etcd_snap_parse(struct etcd_source *s, struct slice in);
MUST_USE enum rc etcd_snap_read(struct etcd_source *s, uint64_t index, struct err *err);
void etcd_v2_add(struct etcd_source *s, struct slice path);
void etcd_v2_delete(struct etcd_source *s, struct slice path, bool recursive);

/* source.c */
/* Fill s from the open WAL and database. A running etcd's database may be ahead of the WAL. */
MUST_USE enum rc etcd_source_read(struct etcd_source *s, bool running, struct err *err);
/* Like etcd_source_read, but read the entries only if s->disputed is not empty. */
MUST_USE enum rc etcd_source_read_if_disputed(struct etcd_source *s);
/* Commit the rows for s->members and the cluster version. */
MUST_USE enum rc etcd_source_store(const struct etcd_source *s, struct storage *to);
void etcd_source_fini(struct etcd_source *s);
bool etcd_members_has_removed(const struct etcd_members *ms, uint64_t id);

/* voters.c */
/* Fill s->disputed. s->members must be the list from which the replay begins. */
void switch_compare_voters(struct etcd_source *s);
/* Refuse unless moat would count the same voters as etcd's Raft. Call this after the replay. */
MUST_USE enum rc switch_check_voters(const struct etcd_source *s, struct err *err);

/* inspect.c */
MUST_USE enum rc switch_check_source(const struct etcd_source *s, bool holds, struct err *err);
/* Call this only if etcd has run last. A member that is already swapped must always start. */
MUST_USE enum rc switch_check_space_alarm(const struct etcd_source *s, struct err *err);
MUST_USE enum rc switch_check_backup(const struct switch_paths *p, struct err *err);

/* cache.c */
/* Set d->current, and check that the database can be built otherwise. */
MUST_USE enum rc switch_cache_check(struct switch_dir *d, struct err *err);

/* lock_out.c */
enum rc switch_remove_work_dir(struct switch_dir *d, struct err *err);
/* Make paths.kept_db a second name of etcd's database. */
MUST_USE enum rc switch_keep_database(struct switch_dir *d, struct err *err);

#endif
