"""A library for LD_PRELOAD that delays moat's syncs, as a disk does that other programs keep busy."""

import preload

SOURCE = b"""
#define _GNU_SOURCE
#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int listens;
static _Atomic unsigned syncs;

int listen(int fd, int backlog)
{
    listens = strcmp(program_invocation_short_name, "moat") == 0;
    return (int)syscall(SYS_listen, fd, backlog);
}

/* The first syncs after the start are the slowest, because the first requests race with them. */
int fdatasync(int fd)
{
    if (listens && gettid() != getpid()) {
        unsigned number = syncs++;
        if (number < 2 || number % 16 == 0)
            usleep(number < 2 ? 150000 : 15000);
    }
    return (int)syscall(SYS_fdatasync, fd);
}
"""

DATABASE_SOURCE = b"""
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd)
{
    char thread[16];
    if (prctl(PR_GET_NAME, thread) == 0 && strcmp(thread, "moat-store") == 0)
        usleep(150000);
    return (int)syscall(SYS_fdatasync, fd);
}
"""


def database_environment(directory):
    """Like environment, but delay every sync of the database, and none of the WAL."""
    return preload.environment(directory + "/slow-database.so", DATABASE_SOURCE)


def environment(directory):
    """Build the library in that directory, and return the variables that load it."""
    return preload.environment(directory + "/slow-syncs.so", SOURCE)
