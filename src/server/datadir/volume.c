#include "server/datadir/volume.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "db/lmdb/store.h"
#include "db/wal/wal.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/* Disk space for a new database: what the storage layer preallocates, plus room for the first
 * data. */
#define DB_BYTES (STORE_ROOM_FIRST_BYTES + (8u << 20))

/* Return the longest leading part of the path that exists. The caller frees the result. */
static char *nearest(const char *path)
{
    struct stat st;
    char *dir = mem_strdup(path);
    while (stat(dir, &st)) {
        char *slash = strrchr(dir, '/');
        if (!slash) {
            free(dir);
            return mem_strdup(".");
        }
        slash[slash == dir] = '\0';
    }
    return dir;
}

static enum rc check(const char *path, const char *dir, uint64_t need, struct err *err)
{
    struct statvfs st;
    if (statvfs(dir, &st) || st.f_blocks == 0) /* the free space is unknown, so skip the check */
        return RC_OK;
    uint64_t free_bytes = (uint64_t)st.f_bavail * st.f_frsize;
    if (free_bytes >= need)
        return RC_OK;
    return err_set(
        err, RC_NO_SPACE,
        "%s: no space left for a new database: it needs %llu MiB, but only %llu MiB are free", path,
        (unsigned long long)need >> 20, (unsigned long long)free_bytes >> 20);
}

enum rc volume_check(const char *db, const char *log, uint64_t request_bytes, struct err *err)
{
    AUTO(mem_free_at) char *db_dir = nearest(db);
    AUTO(mem_free_at) char *log_dir = nearest(log);
    struct stat one;
    struct stat other;
    bool same = stat(db_dir, &one) == 0 && stat(log_dir, &other) == 0 && one.st_dev == other.st_dev;
    uint64_t db_bytes = DB_BYTES;
    uint64_t log_bytes = WAL_DISK_BYTES;
    /* With a large --max-request-bytes, a new database preallocates more space, and each of the two
     * WAL segments is larger too. */
    if (request_bytes > STORE_ROOM_FIRST_BYTES / STORE_ROOM_REQUESTS) {
        uint64_t entry = min_u64(request_bytes, WAL_ENTRY_BYTES_MAX);
        db_bytes += STORE_ROOM_BYTES - STORE_ROOM_FIRST_BYTES;
        log_bytes += 2 * (entry + entry / 8);
    }
    enum rc rc = check(db, db_dir, db_bytes + (same ? log_bytes : 0), err);
    return rc == RC_OK && !same ? check(log, log_dir, log_bytes, err) : rc;
}

enum rc volume_check_database(const char *dir, uint64_t bytes, struct err *err)
{
    /* The extra space that a database of this size preallocates. */
    uint64_t growth = min_u64(4 * bytes, STORE_ROOM_BYTES - STORE_ROOM_FIRST_BYTES);
    return check(dir, dir, DB_BYTES + growth + bytes, err);
}

enum rc volume_check_log(const char *dir, struct err *err)
{
    if (check(dir, dir, WAL_DISK_BYTES, NULL) == RC_OK)
        return RC_OK;
    return err_set(err, RC_NO_SPACE,
                   "moat's WAL needs %llu MiB of free disk space in %s; free some space",
                   WAL_DISK_BYTES >> 20, dir);
}
