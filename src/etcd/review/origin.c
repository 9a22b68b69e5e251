#include "etcd/review/origin.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/account.h"
#include "core/os/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES 4096u

/* ---- Command line and environment ---- */

bool origin_is_stream(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode);
}

int origin_read(const char *path, struct buf *out)
{
    struct stat st;
    if (origin_is_stream(path))
        return EINVAL;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return errno;
    int error = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) ? 0 : EINVAL;
    for (ssize_t n = 1; error == 0 && n > 0;) {
        buf_reserve(out, READ_BYTES);
        n = read(fd, out->p + out->n, READ_BYTES);
        out->n += n > 0 ? (size_t)n : 0;
        error = n < 0 ? errno : out->n > ORIGIN_TEXT_MAX ? EFBIG : 0;
    }
    close(fd);
    return error;
}

void origin_append(struct origin *o, struct origin_words *to, struct slice word)
{
    to->v = mem_realloc(to->v, (to->n + 2) * sizeof(*to->v));
    to->v[to->n++] = arena_string(&o->arena, word);
    to->v[to->n] = NULL;
}

static size_t find_variable(const struct origin_words *env, struct slice name)
{
    size_t i = 0;
    while (i < env->n &&
           !(slice_has_prefix(slice_str(env->v[i]), name) && env->v[i][name.n] == '='))
        i++;
    return i;
}

/* Read a value up to the end of its line. Quotes and backslashes can continue it. */
static void take_value(struct slice *rest, struct buf *out)
{
    uint8_t quote = 0;
    size_t start = out->n;
    size_t end = start; /* without trailing blanks */
    while (rest->n > 0) {
        uint8_t c = rest->p[0];
        *rest = slice_skip(*rest, 1);
        bool blank = !quote && (c == ' ' || c == '\t' || c == '\r');
        if (c == '\n' && !quote)
            break;
        if (c == '\\' && quote != '\'' && rest->n > 0) {
            if (rest->p[0] != '\n')
                buf_append_u8(out, rest->p[0]);
            *rest = slice_skip(*rest, 1);
        } else if (quote ? c == quote : (c == '"' || c == '\'') && out->n == start) {
            quote = quote ? 0 : c;
        } else if (!blank || out->n > start) {
            buf_append_u8(out, c);
        }
        end = blank ? end : out->n;
    }
    out->n = end;
}

void origin_append_variables(struct origin *o, struct origin_words *to, struct slice text)
{
    while (text.n > 0) {
        struct slice line = slice_before(text, '\n');
        struct slice left = slice_before(line, '=');
        struct slice name = text_trim_blanks(left);
        if (left.n == line.n || name.n == 0 || slice_has_byte(name, '\0') || name.p[0] == '#' ||
            name.p[0] == ';') {
            (void)slice_take_until(&text, '\n');
            continue;
        }
        AUTO(buf_fini) struct buf entry = {0};
        text = slice_skip(text, left.n + 1);
        buf_append_slice(&entry, name);
        buf_append_u8(&entry, '=');
        take_value(&text, &entry);
        size_t at = find_variable(to, name);
        if (at < to->n)
            to->v[at] = arena_string(&o->arena, buf_slice(&entry));
        else
            origin_append(o, to, buf_slice(&entry));
    }
}

const char *origin_variable(const struct origin_words *env, struct slice name)
{
    size_t at = find_variable(env, name);
    return at < env->n ? env->v[at] + name.n + 1 : NULL;
}

const char *origin_flag(const struct origin *o, const char *name)
{
    const char *value = NULL;
    size_t n = strlen(name);
    for (size_t i = 1; i < o->args.n; i++) {
        const char *word = o->args.v[i];
        size_t dashes = strspn(word, "-");
        if (dashes == 0 || dashes > 2 || strncmp(word + dashes, name, n) != 0)
            continue;
        if (word[dashes + n] == '=')
            value = word + dashes + n + 1;
        else if (word[dashes + n] == '\0')
            value = i + 1 < o->args.n ? o->args.v[i + 1] : "";
    }
    return value;
}

/* ---- A process ---- */

void origin_init(struct origin *o)
{
    char cwd[PATH_MAX];
    *o = (struct origin){.root = "", .uid = geteuid(), .groups = {getegid()}, .group_count = 1};
    o->args.v = mem_zalloc(sizeof(char *));
    o->env.v = mem_zalloc(sizeof(char *));
    o->cwd = getcwd(cwd, sizeof(cwd)) ? arena_string(&o->arena, slice_str(cwd)) : NULL;
}

void origin_fini(struct origin *o)
{
    free(o->args.v);
    free(o->env.v);
    arena_fini(&o->arena);
    *o = (struct origin){0};
}

static char *proc_path(const struct origin *o, const char *name)
{
    return o->pid == getpid() ? mem_printf("/proc/self/%s", name)
                              : mem_printf("/proc/%d/%s", (int)o->pid, name);
}

static bool read_proc(const struct origin *o, const char *name, struct buf *out)
{
    AUTO(mem_free_at) char *path = proc_path(o, name);
    return origin_read(path, out) == 0;
}

static bool read_words(struct origin *o, const char *name, struct origin_words *to)
{
    AUTO(buf_fini) struct buf text = {0};
    bool read = read_proc(o, name, &text);
    for (struct slice rest = buf_slice(&text); read && rest.n > 0;)
        origin_append(o, to, slice_take_until(&rest, '\0'));
    return read;
}

/* The lines Uid and Gid have the real ID, and then the effective one. */
static void read_account(struct origin *o)
{
    AUTO(buf_fini) struct buf text = {0};
    (void)read_proc(o, "status", &text);
    buf_append_u8(&text, '\0');
    char *uid = strstr((char *)text.p, "\nUid:");
    char *gid = strstr((char *)text.p, "\nGid:");
    char *at = strstr((char *)text.p, "\nGroups:");
    if (!uid || !gid || !at)
        return;
    (void)strtoul(uid + strlen("\nUid:"), &uid, 10);
    (void)strtoul(gid + strlen("\nGid:"), &gid, 10);
    o->uid = (uid_t)strtoul(uid, NULL, 10);
    o->groups[0] = (gid_t)strtoul(gid, NULL, 10);
    at += strlen("\nGroups:");
    while (o->group_count < ORIGIN_GROUPS_MAX && strspn(at + strspn(at, " \t"), "0123456789") > 0)
        o->groups[o->group_count++] = (gid_t)strtoul(at, &at, 10);
}

static void read_directories(struct origin *o)
{
    AUTO(mem_free_at) char *cwd = proc_path(o, "cwd");
    AUTO(mem_free_at) char *root = proc_path(o, "root");
    char dir[PATH_MAX];
    char top[PATH_MAX];
    ssize_t dir_n = readlink(cwd, dir, sizeof(dir));
    ssize_t top_n = readlink(root, top, sizeof(top));
    o->cwd = NULL;
    if (dir_n <= 0 || top_n <= 0)
        return;
    struct slice seen = slice_of(dir, (size_t)dir_n);
    if (top_n > 1 && slice_has_prefix(seen, slice_of(top, (size_t)top_n))) /* after chroot */
        seen = slice_skip(seen, (size_t)top_n);
    o->cwd = arena_string(&o->arena, seen);
    o->root = arena_string(&o->arena, slice_str(root));
}

/* A process that was started by hand is in the control group of some other service, such as
 * ssh.service, which a suggested command must not restart. */
static void read_unit(struct origin *o)
{
    AUTO(buf_fini) struct buf text = {0};
    (void)read_proc(o, "cgroup", &text);
    for (struct slice rest = buf_slice(&text); rest.n > 0 && !o->unit;) {
        const char *line = arena_string(&o->arena, slice_take_until(&rest, '\n'));
        const char *name = strrchr(line, '/');
        if (!name || !slice_has_suffix(slice_str(name), SLICE_LIT(".service")) ||
            (strncmp(name, "/moat", 5) != 0 && strncmp(name, "/etcd", 5) != 0))
            continue;
        o->unit = name + 1;
        o->user_unit = strstr(line, "/user@");
    }
}

/* A file is the source of the environment if the process has its first ETCD_ variable. Debian's
 * file has only comments at first. */
static bool is_env_file(struct origin *o, const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    struct origin_words set = {0};
    size_t i = 0;
    if (origin_read(path, &text) != 0)
        return false;
    origin_append_variables(o, &set, buf_slice(&text));
    while (i < set.n && strncmp(set.v[i], "ETCD_", 5) != 0)
        i++;
    const char *first = i < set.n ? set.v[i] : NULL;
    const char *own = first ? origin_variable(&o->env, slice_before(slice_str(first), '=')) : NULL;
    free(set.v);
    if (own && strcmp(own, strchr(first, '=') + 1) == 0)
        return true;
    return o->unit && strcmp(o->unit, "etcd.service") == 0 &&
           strcmp(path, "/etc/default/etcd") == 0;
}

static void find_files(struct origin *o)
{
    static const char *const env_files[] = {"/etc/default/etcd", "/etc/etcd/etcd.conf",
                                            "/etc/etcd.env", "/etc/default/moat"};
    AUTO(buf_fini) struct buf manifest = {0};
    const char *urls = origin_flag(o, "listen-peer-urls");
    for (size_t i = 0; i < ARRAY_LEN(env_files) && !o->env_file; i++)
        o->env_file = is_env_file(o, env_files[i]) ? env_files[i] : NULL;
    if (urls && *urls && origin_read(ORIGIN_MANIFEST, &manifest) == 0 &&
        memmem(manifest.p, manifest.n, urls, strlen(urls)))
        o->manifest = ORIGIN_MANIFEST;
}

bool origin_of_process(struct origin *o, pid_t pid)
{
    origin_init(o);
    o->pid = pid;
    if (!read_words(o, "cmdline", &o->args) || o->args.n == 0)
        return false;
    if (pid == getpid()) { /* a process that holds keys may not read its own /proc/PID/environ */
        for (char **entry = environ; *entry; entry++)
            origin_append(o, &o->env, slice_str(*entry));
    } else {
        o->env_unknown = !read_words(o, "environ", &o->env);
        read_account(o);
        read_directories(o);
    }
    read_unit(o);
    find_files(o);
    return true;
}

/* ---- Files ---- */

/* Replace *path with its parent directory. Returns false at the top. */
static bool go_up(char **path)
{
    char *parent = os_disk_parent(*path);
    bool moved = strcmp(parent, *path) != 0;
    free(*path);
    *path = parent;
    return moved;
}

/* A missing file is judged by the nearest directory that exists. */
static bool is_same_below_root(const struct origin *o, const char *path)
{
    AUTO(mem_free_at) char *at = mem_strdup(path);
    do {
        AUTO(mem_free_at) char *inside = mem_printf("%s%s", o->root, at);
        struct stat theirs;
        struct stat ours;
        if (stat(inside, &theirs) == 0)
            return stat(at, &ours) == 0 && ours.st_dev == theirs.st_dev &&
                   ours.st_ino == theirs.st_ino;
    } while (go_up(&at));
    return true;
}

char *origin_path(const struct origin *o, const char *path)
{
    if (*path != '/' && !o->cwd)
        return NULL;
    const char *dir = *path == '/' ? "" : o->cwd;
    const char *slash = *path == '/' || strcmp(dir, "/") == 0 ? "" : "/";
    path += strncmp(path, "./", 2) == 0 ? 2 : 0;
    AUTO(mem_free_at) char *whole = mem_printf("%s%s%s", dir, slash, path);
    return mem_printf("%s%s", *o->root && !is_same_below_root(o, whole) ? o->root : "", whole);
}

static bool mode_allows(const struct origin *o, const char *path, int access_mode)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return true;
    unsigned shift = st.st_uid == o->uid ? 6 : 0;
    for (size_t i = 0; shift == 0 && i < o->group_count; i++)
        shift = o->groups[i] == st.st_gid ? 3 : 0;
    return (st.st_mode >> shift & (unsigned)access_mode) == (unsigned)access_mode;
}

bool origin_may(const struct origin *o, const char *path, int access_mode)
{
    if (o->uid == geteuid())
        return access(path, access_mode) == 0 || errno != EACCES;
    if (o->uid == 0)
        return true;
    AUTO(mem_free_at) char *at = mem_strdup(path);
    bool may = mode_allows(o, at, access_mode);
    while (may && go_up(&at) && strcmp(at, o->root) != 0)
        may = mode_allows(o, at, X_OK);
    return may;
}

void origin_account(const struct origin *o, char *out, size_t max)
{
    AUTO(os_account_fini) struct os_account a = {0};
    if (os_account_find_uid(o->uid, &a, NULL) == RC_OK)
        snprintf(out, max, "%s", a.name);
    else
        snprintf(out, max, "%u", (unsigned)o->uid);
}
