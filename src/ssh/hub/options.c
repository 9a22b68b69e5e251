#include "ssh/hub/options.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "ssh/enrol/records.h"

#include <glob.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *options_keep(struct hub_options *opt, char *text)
{
    const char *copy = arena_string(&opt->arena, slice_str(text));
    free(text);
    return copy;
}

static uint32_t hash_of(uint32_t before, const char *text)
{
    return (uint32_t)fnv_hash(before, slice_str(text));
}

static char *parent_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return mem_printf("%.*s.", slash ? (int)(slash + 1 - path) : 0, path);
}

/* Make a path absolute. Symlinks are resolved only in the directory part. The file itself may be a
 * symlink that gets a new target whenever the configuration is updated. */
static char *absolute(const char *path)
{
    AUTO(mem_free_at) char *parent = parent_of(path);
    AUTO(mem_free_at) char *dir = realpath(parent, NULL);
    const char *slash = strrchr(path, '/');
    if (!dir || strcmp(path, "none") == 0)
        return mem_strdup(path);
    return mem_printf("%s/%s", dir, slash ? slash + 1 : path);
}

static bool is_systems(const char *path)
{
    static const char *const targets[] = {"/etc/", "/usr/", "/proc/", "/dev/null", "/dev/stdin"};
    for (size_t i = 0; i < ARRAY_LEN(targets); i++)
        if (slice_has_prefix(slice_str(path), slice_str(targets[i])))
            return true;
    return path[0] != '/';
}

static bool can_have(const char *dir)
{
    AUTO(mem_free_at) char *parent = parent_of(dir);
    return access(access(dir, F_OK) == 0 ? dir : parent, W_OK) == 0;
}

static char *default_state(const char *file)
{
    AUTO(mem_free_at) char *config = absolute(file ? file : SSHCONF_SERVER_FILE);
    AUTO(mem_free_at) char *beside = mem_printf("%s.state", config);
    const char *home = getenv("HOME"); /* NOLINT(concurrency-mt-unsafe): no setenv calls */
    uint32_t hash = hash_of(0, config);
    if (!is_systems(config) && can_have(beside))
        return mem_strdup(beside);
    if (geteuid() == 0 &&
        (strcmp(config, SSHCONF_SERVER_FILE) == 0 || strcmp(config, HUB_SERVICE_CONFIG) == 0))
        return mem_strdup(ENROL_SYSTEM_HUB);
    if (geteuid() == 0)
        return mem_printf(ENROL_SYSTEM_HUB "/%08x", hash);
    if (home && access(home, W_OK) == 0)
        return mem_printf("%s/.local/state/moat-hub/%08x", home, hash);
    return mem_printf("/var/tmp/moat-hub-%u-%08x", geteuid(), hash);
}

void hub_options_complete(struct hub_options *opt)
{
    opt->config_path = opt->args.file ? options_keep(opt, absolute(opt->args.file)) : NULL;
    opt->policy_path = opt->policy ? options_keep(opt, absolute(opt->policy)) : NULL;
    if (!opt->state_dir)
        opt->state_dir = options_keep(opt, default_state(opt->args.file));
    opt->state_path = options_keep(opt, absolute(opt->state_dir));
    opt->args.enrolled = arena_printf(&opt->arena, "%s/" ENROL_DIR, opt->state_dir);
    if (!opt->control)
        opt->control = options_keep(opt, mem_printf("%s/control", opt->state_dir));
}

void hub_options_use_alternate_paths(struct hub_options *opt)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < opt->args.n_ports; i++)
        hash = hash_of(hash, opt->args.ports[i]);
    for (size_t i = 0; i < opt->args.n_options; i++)
        hash = hash_of(hash, opt->args.options[i]);
    opt->state_dir = options_keep(opt, mem_printf("%s/%08x", opt->state_dir, hash));
    opt->control = NULL;
    hub_options_complete(opt);
}

bool hub_options_use_enrolled(struct hub_options *opt)
{
    const char *own = arena_printf(&opt->arena, "%s/" HUB_OWN_CONFIG, opt->state_dir);
    const char *pattern = arena_printf(&opt->arena, "%s/*", opt->args.enrolled);
    glob_t found = {0};
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread is running yet */
    bool has_keys = glob(pattern, 0, NULL, &found) == 0;
    globfree(&found);
    if (!has_keys || opt->args.file)
        return has_keys;
    if (strcmp(opt->state_dir, ENROL_SYSTEM_HUB) == 0 && access(HUB_SERVICE_CONFIG, F_OK) == 0) {
        opt->args.file = HUB_SERVICE_CONFIG;
        opt->policy = opt->policy ? opt->policy : HUB_SERVICE_POLICY;
    } else if (access(own, F_OK) == 0) {
        opt->args.file = own;
    }
    return true;
}

void hub_options_fini(struct hub_options *opt)
{
    arena_fini(&opt->arena);
}

enum rc hub_options_make_state(const struct hub_options *opt, struct err *err)
{
    AUTO(mem_free_at) char *parent = parent_of(opt->state_dir);
    struct err why = {0};
    struct stat own;
    struct stat above;
    if (atomic_file_make_dir(opt->state_dir, &why) != RC_OK)
        return err_set(err, why.rc, "%s; choose another directory with --state-dir", why.text);
    if (lstat(opt->state_dir, &own) == 0 && stat(parent, &above) == 0 &&
        (own.st_uid == geteuid() || own.st_uid == 0 || !(above.st_mode & S_IWOTH))) {
        (void)!atomic_file_make_dir(opt->args.enrolled,
                                    NULL); /* ignore errors: a full disk must not stop the hub */
        return RC_OK;
    }
    return err_set(err, RC_PERMISSION,
                   "%s belongs to another user and is in a world-writable directory; remove it, or "
                   "choose another directory with --state-dir",
                   opt->state_dir);
}
