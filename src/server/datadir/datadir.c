#include "server/datadir/datadir.h"

#include "core/base/buf.h"
#include "core/base/mem.h"
#include "core/os/disk.h"
#include "core/text/shell_quote.h"
#include "db/wal/wal.h"
#include "server/datadir/volume.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define TEMPORARY "aside"

static bool exists(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0;
}

/* If stat fails for any reason other than a missing path, assume that the file has data. */
static bool is_missing_or_empty(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return errno == ENOENT || errno == ENOTDIR;
    return S_ISREG(st.st_mode) && st.st_size == 0;
}

static void set_paths(struct datadir *d, const char *data_dir, const char *wal_dir)
{
    bool etcds = d->layout == LAYOUT_ETCD;
    d->data = mem_strdup(data_dir);
    d->home = mem_printf("%s/%s", data_dir, etcds ? "member" : "moat");
    d->root = mem_printf("%s%s", d->home, etcds ? "/snap" : "");
    d->db = mem_printf("%s/db", d->root);
    d->part = mem_printf("%s/db.part", d->root);
    d->unused = mem_printf("%s/db.unused", d->root);
    d->damaged = mem_printf("%s/db.damaged", d->root);
    d->repairing = mem_printf("%s/db.repairing", d->root);
    d->wal_apart = *wal_dir;
    d->wal = d->wal_apart ? mem_strdup(wal_dir) : mem_printf("%s/wal", d->home);
    d->index = mem_printf("%s/index", d->root);
    d->contacts = mem_printf("%s/peer-contacts", d->root);
    d->sources = mem_printf("%s/peer-addresses", d->root);
    d->keys = mem_printf("%s/peer-keys", d->root);
    d->backups = mem_printf("%s/backup-reports", d->root);
    d->spool = mem_printf("%s/" TEMPORARY, d->root);
}

enum rc datadir_find_as(const char *data_dir, const char *wal_dir, bool as_etcd,
                        struct datadir *out, struct err *err)
{
    *out = (struct datadir){0};
    enum rc rc = layout_find(data_dir, wal_dir, &out->layout, err);
    if (out->layout == LAYOUT_NONE)
        out->layout = as_etcd ? LAYOUT_ETCD : LAYOUT_MOAT;
    set_paths(out, data_dir, wal_dir);
    out->fresh = is_missing_or_empty(out->db);
    return rc;
}

enum rc datadir_find(const char *data_dir, const char *wal_dir, struct datadir *out,
                     struct err *err)
{
    return datadir_find_as(data_dir, wal_dir, false, out, err);
}

void datadir_for_switch(const char *data_dir, const char *wal_dir, struct datadir *out)
{
    *out = (struct datadir){.layout = LAYOUT_ETCD};
    set_paths(out, data_dir, wal_dir);
    out->fresh = is_missing_or_empty(out->db);
}

static bool is_segment(const char *name)
{
    size_t n = strlen(name);
    return n > 4 && strcmp(name + n - 4, ".seg") == 0;
}

static void note_segment(void *arg, const char *name)
{
    *(bool *)arg |= is_segment(name);
}

static bool has_segment(struct disk *disk, const char *dir)
{
    bool any = false;
    return disk_list(disk, dir, note_segment, &any, NULL) == RC_OK && any;
}

bool datadir_has_log(const struct datadir *d, struct disk *disk)
{
    return has_segment(disk, d->wal);
}

bool datadir_log_continues(const struct datadir *d, struct env *env)
{
    return wal_has_advanced(env, d->wal);
}

enum rc datadir_check(const struct datadir *d, struct disk *disk, struct err *err)
{
    AUTO(mem_free_at) char *usual = mem_printf("%s/wal", d->home);
    if (datadir_has_log(d, disk))
        return RC_OK;
    if (has_segment(disk, usual))
        return err_set(err, RC_NOT_FOUND,
                       "%s contains no write-ahead log (WAL); this data directory has its WAL in "
                       "%s. Start without --wal-dir, or first move all WAL files to %s",
                       d->wal, usual, d->wal);
    if (d->fresh && exists(d->part))
        return err_set(err, RC_INVALID,
                       "%s was left by an interrupted restore: run the restore again, or remove "
                       "that file to start with an empty database",
                       d->part);
    return RC_OK;
}

enum rc datadir_check_log(const struct datadir *d, struct disk *disk, uint64_t index,
                          struct err *err)
{
    AUTO(mem_free_at) char *db = shell_word(d->db);
    if (index == 0 || datadir_has_log(d, disk))
        return RC_OK;
    return err_set(
        err, RC_NOT_FOUND,
        "%s contains no write-ahead log (WAL), but the data in %s needs it. Check --wal-dir, mount "
        "the WAL's volume, or put the WAL back. If the WAL is lost, recover all but the latest "
        "writes from %s: moat etcdutl snapshot restore %s --salvage --data-dir NEW",
        d->wal, d->root, d->db, db);
}

enum rc datadir_make(const struct datadir *d, struct disk *disk, struct err *err)
{
    AUTO(mem_free_at) char *parent = os_disk_parent(d->wal);
    enum rc rc = d->fresh && !datadir_has_log(d, disk)
                     ? volume_check(d->root, d->wal, d->request_bytes, err)
                     : RC_OK;
    if (rc == RC_OK)
        rc = os_disk_make_path(disk, d->home, err);
    if (rc == RC_OK && d->layout == LAYOUT_ETCD)
        rc = layout_complete(disk, d->data, !d->wal_apart, err);
    /* Sync the directory that holds the database before a WAL is created. An earlier start may have
     * been killed after creating the database but before this sync. A power loss could then leave a
     * WAL without a database, which would look like damage. */
    if (rc == RC_OK && exists(d->db) && !datadir_has_log(d, disk))
        rc = disk_sync_dir(disk, d->root, err);
    return rc == RC_OK ? os_disk_make_path(disk, parent, err) : rc;
}

static void note_oldest(void *arg, const char *name)
{
    char *oldest = arg;
    if (is_segment(name) && (!*oldest || strcmp(name, oldest) < 0))
        snprintf(oldest, DISK_NAME_MAX + 1, "%s", name);
}

enum rc datadir_remove_log(const struct datadir *d, struct disk *disk, struct err *err)
{
    enum rc rc = RC_OK;
    while (rc == RC_OK && exists(d->wal)) {
        char oldest[DISK_NAME_MAX + 1] = "";
        rc = disk_list(disk, d->wal, note_oldest, oldest, err);
        /* Make the removal of the previous file durable before removing the next one. Sync in the
         * first iteration too, because a crashed process may have removed a file. */
        if (rc == RC_OK)
            rc = disk_sync_dir(disk, d->wal, err);
        if (rc != RC_OK || !*oldest)
            break;
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", d->wal, oldest);
        rc = disk_unlink(disk, path, err);
    }
    return rc;
}

static void note_temporary(void *arg, const char *name)
{
    if (strncmp(name, TEMPORARY "-", sizeof(TEMPORARY)) == 0)
        buf_append(arg, name, strlen(name) + 1);
}

void datadir_sweep(const struct datadir *d, struct disk *disk)
{
    AUTO(buf_fini) struct buf names = {0};
    (void)disk_list(disk, d->root, note_temporary, &names, NULL);
    for (size_t at = 0; at < names.n;) {
        const char *name = (const char *)names.p + at;
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", d->root, name);
        (void)disk_unlink(disk, path, NULL); /* a file that remains only wastes space */
        at += strlen(name) + 1;
    }
}

static void add_advice(struct err *err, const char *text)
{
    size_t n = strlen(err->text);
    if (n > 0 && err->text[n - 1] == '.')
        n--;
    snprintf(err->text + n, sizeof(err->text) - n, "; %s", text);
}

void datadir_advise(struct err *err)
{
    static const struct {
        enum rc rc;
        const char *text;
    } advice[] = {
        {RC_NO_SPACE, "free some disk space, or use a data directory on another disk"},
        {RC_READ_ONLY, "make that file system writable, or use another data directory"},
        {RC_PERMISSION,
         "give the user that runs moat access to this path (chown), or use another data directory"},
    };
    for (size_t i = 0; i < ARRAY_LEN(advice); i++)
        if (advice[i].rc == err->rc)
            add_advice(err, advice[i].text);
}

void datadir_fini(struct datadir *d)
{
    free(d->data);
    free(d->home);
    free(d->root);
    free(d->db);
    free(d->part);
    free(d->unused);
    free(d->damaged);
    free(d->repairing);
    free(d->wal);
    free(d->index);
    free(d->sources);
    free(d->contacts);
    free(d->keys);
    free(d->spool);
    free(d->backups);
    *d = (struct datadir){0};
}
