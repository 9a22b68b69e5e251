#include "daemon/log/rotate.h"

#include "net/io/workers.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

int rotate_open_file(const char *path)
{
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
}

void rotate_begin(struct rotate *r, int fd)
{
    struct stat st;
    r->bytes = fstat(fd, &st) == 0 && st.st_size > 0 ? (uint64_t)st.st_size : 0;
}

bool rotate_is_due(const struct rotate *r, size_t more)
{
    return r->rotated.path && r->bytes > 0 && r->bytes + more > r->bytes_max;
}

int rotate_now(struct rotate *r, int fd, struct timespec now)
{
    char aside[ROTATED_NAME_MAX];
    const char *path = r->rotated.path;
    rotated_name(&r->rotated, now, aside);
    if (rename(path, aside) != 0)
        return fd;
    int fresh = rotate_open_file(path);
    if (fresh < 0) {
        (void)!rename(aside, path);
        return fd;
    }
    close(fd);
    r->bytes = 0;
    if (r->started)
        sem_post(&r->due);
    return fresh;
}

static void *tidy(void *arg)
{
    struct rotate *r = arg;
    while (!r->stop) {
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        rotated_tidy(&r->rotated, now, &r->stop);
        sem_wait(&r->due);
    }
    return NULL;
}

int rotate_start(struct rotate *r)
{
    const struct rotated *b = &r->rotated;
    if (!b->path || (b->days_max == 0 && b->backups_max == 0 && !b->compress))
        return 0;
    sem_init(&r->due, 0, 0);
    int errnum = io_thread_start(&r->thread, tidy, r, "moat-log-tidy");
    r->started = errnum == 0;
    return errnum;
}

void rotate_stop(struct rotate *r)
{
    if (!r->started)
        return;
    r->stop = true;
    sem_post(&r->due);
    pthread_join(r->thread, NULL);
    r->started = false;
}
