#include "ssh/config/budget.h"

#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <time.h>

/* The CPU time budget of the glob(3) call that is running in this thread. It is thread-local
 * because glob's callbacks have no context argument. */
static _Thread_local struct sshconf_budget *globbing;

static uint64_t thread_cpu_ns(void)
{
    struct timespec t = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

void sshconf_budget_resume(struct sshconf_budget *b)
{
    if (b)
        b->counted_ns = thread_cpu_ns();
}

bool sshconf_budget_charge(struct sshconf_budget *b)
{
    if (!b)
        return true;
    uint64_t before_ns = b->counted_ns;
    b->counted_ns = thread_cpu_ns();
    b->used_ns += b->counted_ns - before_ns;
    return b->used_ns < b->max_ns;
}

static bool may_go_on(void)
{
    if (sshconf_budget_charge(globbing))
        return true;
    errno = ECANCELED;
    return false;
}

static void *open_directory(const char *path)
{
    return may_go_on() ? opendir(path) : NULL;
}

static struct dirent *read_directory(void *dir)
{
    return may_go_on() ? readdir(dir) : NULL; /* NOLINT(concurrency-mt-unsafe): private DIR */
}

static void close_directory(void *dir)
{
    closedir(dir);
}

static int stat_target(const char *path, struct stat *out)
{
    return may_go_on() ? stat(path, out) : -1;
}

static int stat_link(const char *path, struct stat *out)
{
    return may_go_on() ? lstat(path, out) : -1;
}

void sshconf_budget_glob(struct sshconf_budget *b, const char *pattern, struct buf *out)
{
    glob_t found = {.gl_opendir = open_directory,
                    .gl_readdir = read_directory,
                    .gl_closedir = close_directory,
                    .gl_stat = stat_target,
                    .gl_lstat = stat_link};
    sshconf_budget_resume(b);
    globbing = b;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): glob is unsafe only with GLOB_TILDE */
    if (glob(pattern, b ? GLOB_ALTDIRFUNC : 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc && (!b || i < b->matches_max); i++)
            buf_append(out, found.gl_pathv[i], strlen(found.gl_pathv[i]) + 1);
        globfree(&found);
    }
    globbing = NULL;
    (void)sshconf_budget_charge(b);
}
