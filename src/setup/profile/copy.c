#include "setup/profile/copy.h"

#include "core/base/fd.h"
#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "pki/trust/bundle.h"
#include "pki/trust/route_names.h"
#include "setup/profile/inner.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORED_CERT_FILE "stored-cert.pem" /* in a copy: the original's certificate */
#define AWAIT_POLL_MS    50
#define AWAIT_POLLS      100

enum worker_right { MAY_READ, MAY_REPLACE, MAY_DELETE }; /* each includes the previous one */

/* In the order in which a renewal writes them. */
static const struct {
    const char *name;
    enum worker_right right;
} files[PROFILE_COPY_FILES] = {
    {PROFILE_KEY_FILE, MAY_READ},     {PROFILE_SSH_KEY_FILE, MAY_READ},
    {PROFILE_LISTEN_FILE, MAY_READ},  {PROFILE_SERVERS_FILE, MAY_REPLACE},
    {TRUST_FILE, MAY_REPLACE},        {ROUTE_CERT_FILE, MAY_DELETE},
    {ROUTE_CA_FILE, MAY_DELETE},      {ROUTE_HOSTS_FILE, MAY_DELETE},
    {ROUTE_FILE, MAY_DELETE},         {PROFILE_CERT_FILE, MAY_REPLACE},
    {PROFILE_SETTINGS_FILE, MAY_READ}};

enum { CERT = PROFILE_COPY_FILES - 2, SETTINGS }; /* positions in `files` */

/* profile_read_file would check the rights of the real user, but a copy is read as another one. */
bool profile_copy_read_file(const char *path, struct buf *out)
{
    AUTO(fd_close_at) int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    if (fd < 0 || fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > ATOMIC_FILE_READ_MAX)
        return false;
    secret_buf_reserve(out, (size_t)st.st_size + 1);
    if (read(fd, out->p + out->n, (size_t)st.st_size) != st.st_size)
        return false;
    out->n += (size_t)st.st_size;
    return true;
}

static bool read_file(const char *dir, const char *name, bool (*may_follow)(const char *path),
                      struct buf *out)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    if (profile_copy_read_file(path, out))
        return true;
    AUTO(mem_free_at) char *real = may_follow && may_follow(path) ? realpath(path, NULL) : NULL;
    return real && profile_copy_read_file(real, out);
}

void profile_files_read(struct profile_files *f, const char *dir,
                        bool (*may_follow)(const char *path))
{
    f->hash = FNV_SEED;
    for (size_t i = 0; i < PROFILE_COPY_FILES; i++) {
        f->exists[i] = read_file(dir, files[i].name, may_follow, &f->text[i]);
        f->hash = fnv_hash(fnv_add(f->hash, f->exists[i]), buf_slice(&f->text[i]));
    }
}

void profile_files_fini(struct profile_files *f)
{
    for (size_t i = 0; i < PROFILE_COPY_FILES; i++)
        secret_buf_fini(&f->text[i]);
}

bool profile_files_settings(const struct profile_files *f, struct arena *arena,
                            struct profile_settings *out)
{
    return f->exists[SETTINGS] &&
           profile_parse(buf_slice(&f->text[SETTINGS]), arena, out, &(struct err){0}) == RC_OK;
}

enum rc profile_copy_update_file(const char *path, struct slice text, struct err *err)
{
    AUTO(secret_buf_fini) struct buf old = {0};
    if (profile_copy_read_file(path, &old) && slice_eq(buf_slice(&old), text))
        return RC_OK;
    return atomic_file_write(path, text, ATOMIC_FILE_SECRET, err);
}

static enum rc update_file(const char *dir, const char *name, struct slice text, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    return profile_copy_update_file(path, text, err);
}

static void delete_file(const char *dir, const char *name)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    (void)unlink(path);
}

enum rc profile_copy_write(const struct profile_files *f, const char *copy, const char *prefix,
                           struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf settings = {0};
    struct profile_settings s;
    if (profile_files_settings(f, &arena, &s) && (*s.ssh_id == '/' || *s.ssh_hostkey == '/')) {
        if (*s.ssh_id == '/')
            s.ssh_id = arena_printf(&arena, "%s%s", prefix, s.ssh_id);
        if (*s.ssh_hostkey == '/')
            s.ssh_hostkey = arena_printf(&arena, "%s%s", prefix, s.ssh_hostkey);
        profile_format(&s, &settings);
    }
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < PROFILE_COPY_FILES; i++) {
        const struct buf *text = i == SETTINGS && settings.n > 0 ? &settings : &f->text[i];
        if (f->exists[i])
            rc = update_file(copy, files[i].name, buf_slice(text), err);
        else
            delete_file(copy, files[i].name);
    }
    return rc == RC_OK ? update_file(copy, STORED_CERT_FILE, buf_slice(&f->text[CERT]), err) : rc;
}

/* Append the new text of client.yaml, or nothing if the members are the same. */
static void format_members(const struct profile_files *own, const struct profile_settings *members,
                           struct buf *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf before = {0};
    struct profile_settings s;
    if (!members || !profile_files_settings(own, &arena, &s))
        return;
    profile_format(&s, &before);
    s.endpoints = members->endpoints;
    s.endpoints_n = members->endpoints_n;
    s.learners = members->learners;
    s.learners_n = members->learners_n;
    profile_format(&s, out);
    if (slice_eq(buf_slice(&before), buf_slice(out)))
        buf_clear(out);
}

enum rc profile_copy_accept(const char *dir, const struct profile_files *own,
                            const struct profile_files *changed,
                            const struct profile_settings *members, struct err *err)
{
    struct new_file replaced[PROFILE_COPY_FILES];
    size_t n = 0;
    AUTO(buf_fini) struct buf settings = {0};
    format_members(own, members, &settings);
    for (size_t i = 0; i < PROFILE_COPY_FILES; i++) {
        struct slice text = buf_slice(i == SETTINGS ? &settings : &changed->text[i]);
        bool is_new = text.n > 0 && (i == SETTINGS || files[i].right >= MAY_REPLACE) &&
                      !slice_eq(text, buf_slice(&own->text[i]));
        if (is_new)
            replaced[n++] = (struct new_file){files[i].name, text, 0644};
    }
    enum rc rc = profile_replace_files(dir, replaced, n, err);
    for (size_t i = 0; rc == RC_OK && i < PROFILE_COPY_FILES; i++)
        if (files[i].right == MAY_DELETE && own->exists[i] && !changed->exists[i])
            delete_file(dir, files[i].name);
    return rc;
}

bool profile_is_copy(const char *dir)
{
    AUTO(buf_fini) struct buf stored = {0};
    return read_file(dir, STORED_CERT_FILE, NULL, &stored);
}

enum rc profile_copy_await(const char *dir, struct slice cert, struct err *err)
{
    for (int i = 0; i < AWAIT_POLLS; i++) {
        AUTO(buf_fini) struct buf stored = {0};
        if (!read_file(dir, STORED_CERT_FILE, NULL, &stored) || slice_eq(buf_slice(&stored), cert))
            return RC_OK;
        (void)poll(NULL, 0, AWAIT_POLL_MS);
    }
    return err_set(err, RC_IO,
                   "the new certificate could not be stored in %s; to see the cause, run `moat "
                   "join --renew` as root",
                   dir);
}
