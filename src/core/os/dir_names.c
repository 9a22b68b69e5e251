#include "core/os/dir_names.h"

#include "core/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

static int is_entry(const struct dirent *e)
{
    return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

struct dir_names dir_names_read(const char *path)
{
    return dir_names_read_at(AT_FDCWD, path);
}

struct dir_names dir_names_read_at(int dir, const char *path)
{
    AUTO(mem_free_at) struct dirent **entries = NULL;
    /* sorts by bytes, because moat uses the C locale */
    int n = scandirat(dir, path, &entries, is_entry, alphasort);
    if (n < 0)
        return (struct dir_names){.rc = rc_of_errno(errno)};
    struct dir_names names = {mem_calloc((size_t)n + 1, sizeof(char *)), (size_t)n};
    for (size_t i = 0; i < names.n; i++) {
        names.v[i] = mem_strdup(entries[i]->d_name);
        free(entries[i]);
    }
    return names;
}

void dir_names_fini(struct dir_names *names)
{
    for (size_t i = 0; i < names->n; i++)
        free(names->v[i]);
    free(names->v);
    *names = (struct dir_names){0};
}
