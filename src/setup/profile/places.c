#include "setup/profile/places.h"

#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/os/account.h"
#include "core/os/disk.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

char *places_absolute(const char *path)
{
    AUTO(mem_free_at) char *cwd = *path == '/' ? NULL : getcwd(NULL, 0);
    while (path[0] == '.' && path[1] == '/')
        path += 1 + strspn(path + 1, "/");
    char *out = !cwd ? mem_strdup(path)
                     : mem_printf("%s/%s", strcmp(cwd, "/") == 0 ? "" : cwd,
                                  strcmp(path, ".") == 0 ? "" : path);
    for (size_t n = strlen(out); n > 1 && out[n - 1] == '/'; n--)
        out[n - 1] = '\0';
    return out;
}

static char *home_dir(void)
{
    const char *home = environment_get("HOME");
    AUTO(os_account_fini) struct os_account own = {0};
    if (home && *home)
        return places_absolute(home);
    if (os_account_find_uid(geteuid(), &own, NULL) != RC_OK)
        return NULL;
    return *own.home == '/' ? places_absolute(own.home) : NULL;
}

static char *xdg_dir(const char *variable, const char *below_home)
{
    const char *value = environment_get(variable);
    bool set = value && *value == '/';
    AUTO(mem_free_at) char *base = set ? places_absolute(value) : home_dir();
    if (!base)
        return NULL;
    return mem_printf("%s%s/moat", strcmp(base, "/") == 0 ? "" : base, set ? "" : below_home);
}

char *places_state_dir(void)
{
    return xdg_dir("XDG_STATE_HOME", "/.local/state");
}

char *places_client_dir(void)
{
    const char *dir = environment_get("MOAT_CLIENT_DIR");
    return dir && *dir ? places_absolute(dir) : xdg_dir("XDG_CONFIG_HOME", "/.config");
}

char *places_default_ca(void)
{
    if (geteuid() == 0)
        return mem_strdup(PLACES_SYSTEM_CA);
    AUTO(mem_free_at) char *state = places_state_dir();
    return state ? mem_printf("%s/ca", state) : NULL;
}

enum rc places_init(struct places *p, const char *dir, const char *name, struct err *err)
{
    bool given = dir && *dir;
    if (!given && geteuid() == 0) {
        *p = (struct places){.system = true,
                             .config = mem_strdup(PLACES_SYSTEM_CONFIG),
                             .pki = mem_strdup(PLACES_SYSTEM_PKI),
                             .data = mem_strdup(PLACES_SYSTEM_DATA),
                             .ca = mem_strdup(PLACES_SYSTEM_CA)};
        return RC_OK;
    }
    AUTO(mem_free_at) char *state = given ? NULL : places_state_dir();
    if (!given && !state)
        return err_set(err, RC_NOT_FOUND,
                       "cannot choose a directory for the member: this account has no home "
                       "directory; set HOME or pass --dir");
    char *own = given ? places_absolute(dir) : mem_printf("%s/%s", state, name);
    *p = (struct places){.dir = own,
                         .config = mem_printf("%s/moat.yaml", own),
                         .pki = mem_printf("%s/pki", own),
                         .data = mem_printf("%s/data", own),
                         .ca = mem_printf("%s/ca", given ? own : state)};
    return RC_OK;
}

void places_fini(struct places *p)
{
    free(p->dir);
    free(p->config);
    free(p->pki);
    free(p->data);
    free(p->ca);
    *p = (struct places){0};
}

bool places_has_plan(const char *data_dir)
{
    AUTO(mem_free_at) char *data = places_absolute(data_dir);
    bool system = strcmp(data, PLACES_SYSTEM_DATA) == 0;
    AUTO(mem_free_at) char *dir = os_disk_parent(system ? PLACES_SYSTEM_CONFIG : data);
    AUTO(mem_free_at) char *plan = mem_printf("%s/" PLACES_PLAN_FILE, dir);
    return access(plan, F_OK) == 0;
}
