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
#define MEMORY_FD 1000 /* or as high as possible: no program starts with that descriptor open */

/* A program that uses a table holds a lock on its first byte. */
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

/* Keep the table file empty: LMDB treats that as an error. When we have closed it, the next program
 * creates it again. */
static int guard_open(const char *table, int *guard)
{
    int fd = table_open(table);
    if (fd < 0 && unlink(table) == 0) /* another user's, or the link of a start that was killed */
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

/* Create a file in memory, and the path by which this process finds it. For other processes the
 * path must lead nowhere: they would take whatever is there for the table, and write to it. */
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
    /* LMDB always uses the same path for its table, so for a moment that path is a link to the file
     * in memory. If that is impossible (no /proc, no symbolic links, another program was quicker)
     * the table is an ordinary file. */
    int fd = memory_open(memory, sizeof(memory));
    bool linked = fd >= 0 && access(memory, R_OK | W_OK) == 0 && symlink(memory, table) == 0;
    code = mdb_env_open(env, path, flags, FILE_MODE);
    if ((linked ? rename(aside, table) : unlink(aside)) && !code)
        code = errno;
    if (fd >= 0)
        close(fd);
    return code;
}
