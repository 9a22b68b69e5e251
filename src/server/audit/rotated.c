#include "server/audit/rotated.h"

#include "core/base/mem.h"
#include "core/os/dir_names.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

void audit_names_add(struct audit_names *names, const char *path)
{
    names->v = mem_realloc(names->v, (names->n + 1) * sizeof(*names->v));
    names->v[names->n++] = mem_strdup(path);
}

void audit_names_fini(struct audit_names *names)
{
    for (size_t i = 0; i < names->n; i++)
        free(names->v[i]);
    free(names->v);
    *names = (struct audit_names){0};
}

void audit_rotated_names(const char *path, struct audit_names *out)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    size_t len = strlen(name);
    AUTO(mem_free_at) char *dir = mem_printf("%.*s.", (int)(name - path), path);
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(dir);
    for (size_t i = 0; i < names.n; i++) {
        const char *other = names.v[i];
        if (len > 0 && strncmp(other, name, len) == 0 && other[len] && strchr(".-_", other[len])) {
            AUTO(mem_free_at) char *rotated = mem_printf("%s%s", path, other + len);
            struct stat st;
            if (stat(rotated, &st) == 0 && S_ISREG(st.st_mode))
                audit_names_add(out, rotated);
        }
    }
}
