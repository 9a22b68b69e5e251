#include "db/lmdb/readers.h"

#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define FILE_MODE 0600
/* The in-memory file for LMDB's reader table gets this descriptor number, or the highest one
 * allowed. The number is high so that its /proc/self/fd path is unlikely to exist in other
 * processes. */
#define MEMORY_FD 1000

/* Lock the first byte of the reader table file, as LMDB does in every program that uses the table.
 * Returns 0 or an errno value. */
static int use(int fd, short type)
{
    struct flock first = {.l_type = type, .l_whence = SEEK_SET, .l_len = 1};
    if (fcntl(fd, F_SETLK, &first) == 0)
        return 0;
    return errno == EAGAIN || errno == EACCES ? EBUSY : errno;
}

static int table_open(const char *table)
{
    return open(table, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, FILE_MODE);
}

/* Open and lock the reader table file, and keep it empty. LMDB treats an empty, locked table as an
 * error, so other programs cannot open the database. After this process closes the file, the next
 * program initializes it again. */
static int guard_open(const char *table, int *guard)
{
    int fd = table_open(table);
    /* If the lock file cannot be opened, replace it. It may belong to another user, or be a symlink
     * that readers_open left behind when the process was killed. */
    if (fd < 0 && unlink(table) == 0)
        fd = table_open(table);
    if (fd < 0)
        return errno;
    int code = use(fd, F_WRLCK);
    if (!code)
        code = ftruncate(fd, 0) ? errno : use(fd, F_RDLCK);
    if (code)
        close(fd);
    else
        *guard = fd;
    return code;
}

/* Create an in-memory file for LMDB's reader table, and write its path, /proc/self/fd/N, to `name`.
 * Another LMDB program could follow a symlink to this path, and would then overwrite its own open
 * file N. N is therefore a high number that other processes are unlikely to use. */
static int memory_open(char *name, size_t n)
{
    long last = sysconf(_SC_OPEN_MAX) - 1;
    int low = memfd_create("moat-readers", MFD_CLOEXEC);
    int fd = fcntl(low, F_DUPFD_CLOEXEC, last < MEMORY_FD ? (int)last : MEMORY_FD);
    if (low >= 0)
        close(low);
    (void)snprintf(name, n, "/proc/self/fd/%d", fd);
    return fd;
}

int readers_open(MDB_env *env, const char *path, unsigned flags, int *guard)
{
    AUTO(mem_free_at) char *table = mem_printf("%s-lock", path);
    AUTO(mem_free_at) char *aside = mem_printf("%s.guard-lock", path);
    char memory[32];
    int code = guard_open(table, guard);
    if (code)
        return code;
    if (rename(table, aside))
        return errno;
    /* LMDB's path for the reader table is fixed, so briefly make that path a symlink to the
     * in-memory file. If this fails (no /proc, no symlinks, or another program created the path
     * first), LMDB uses an ordinary file. */
    int fd = memory_open(memory, sizeof(memory));
    bool linked = fd >= 0 && access(memory, R_OK | W_OK) == 0 && symlink(memory, table) == 0;
    code = mdb_env_open(env, path, flags, FILE_MODE);
    if ((linked ? rename(aside, table) : unlink(aside)) && !code)
        code = errno;
    if (fd >= 0)
        close(fd);
    return code;
}
