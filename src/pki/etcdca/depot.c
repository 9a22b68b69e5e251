#include "pki/etcdca/depot.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "core/os/lock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENDING_LEN (sizeof(".host.crt") - 1)

static char *path_of(const char *dir, const char *host, const char *ending)
{
    return host ? mem_printf("%s/%s.host.%s", dir, host, ending)
                : mem_printf("%s/ca.%s", dir, ending);
}

char *depot_path(const char *dir, const char *host, enum depot_file file)
{
    static const char *const endings[] = {"crt", "csr", "key"};
    char *path = path_of(dir, host, endings[file]);
    /* early versions of etcd-ca used the suffix priv.key */
    char *old = file == DEPOT_KEY ? path_of(dir, host, "priv.key") : NULL;
    bool is_old = old && access(path, F_OK) != 0 && access(old, F_OK) == 0;
    free(is_old ? path : old);
    return is_old ? old : path;
}

enum rc depot_check_absent(const char *dir, const char *host, enum depot_file file, struct err *err)
{
    struct stat st;
    AUTO(mem_free_at) char *path = depot_path(dir, host, file);
    return lstat(path, &st) != 0
               ? RC_OK
               : err_set(err, RC_EXISTS, "%s already exists and was not changed.", path);
}

static enum rc add_part(struct atomic_file_set *files, const char *dir, const char *host,
                        const struct depot_part *part, struct err *err)
{
    bool secret = part->file == DEPOT_KEY;
    AUTO(mem_free_at) char *path = depot_path(dir, host, part->file);
    enum rc rc = depot_check_absent(dir, host, part->file, err);
    if (rc == RC_OK)
        rc = atomic_file_set_add(files, path, part->bytes,
                                 secret ? ATOMIC_FILE_SECRET : ATOMIC_FILE_PUBLIC, err);
    /* Use the same modes as the original etcd-ca. A host's key is group-readable, so that a
     * server's group can use it. */
    mode_t mode = !secret ? 0444 : host ? 0440 : 0400;
    if (rc == RC_OK && chmod(files->v[files->n - 1].part, mode) != 0)
        rc = err_set(err, rc_of_errno(errno), "%s cannot be made read-only", path);
    return rc;
}

enum rc depot_write(const char *dir, const char *host, const struct depot_part *parts, size_t n,
                    struct err *err)
{
    struct atomic_file_set files = {0};
    AUTO(fd_close_at) int lock = -1;
    enum rc rc = atomic_file_make_dir(dir, err);
    if (rc == RC_OK) /* the lock stops other writers from creating the same files */
        rc = lock_take_dir(dir, LOCK_TURN_MS, &lock, err);
    for (size_t i = 0; i < n && rc == RC_OK; i++)
        rc = add_part(&files, dir, host, &parts[i], err);
    if (rc == RC_OK)
        rc = atomic_file_set_commit(&files, err);
    atomic_file_set_fini(&files);
    return rc;
}

static bool is_hosts(const char *name)
{
    size_t n = strlen(name);
    const char *end = n > ENDING_LEN ? name + n - ENDING_LEN : "";
    return strcmp(end, ".host.crt") == 0 || strcmp(end, ".host.csr") == 0;
}

enum rc depot_hosts(const char *dir, struct pki_list *out, struct err *err)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(dir);
    if (names.rc != RC_OK)
        return err_set(err, names.rc, "%s cannot be read: %s", dir, rc_text(names.rc));
    for (size_t i = 0; i < names.n; i++) {
        if (!is_hosts(names.v[i]))
            continue;
        struct slice name = slice_of(names.v[i], strlen(names.v[i]) - ENDING_LEN);
        if (out->n == 0 || !slice_eq(slice_str(out->v[out->n - 1].text), name))
            pki_list_add(out, 0, name);
    }
    return RC_OK;
}
