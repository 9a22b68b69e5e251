#include "setup/profile/profile.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/shell_quote.h"
#include "pki/trust/route_names.h"
#include "setup/profile/inner.h"
#include "setup/profile/places.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Anything but a regular file could block the reader. A path through a directory that this account
 * cannot search counts as missing: it is usually another account's HOME, left over from su. */
static enum rc check_file(const char *path, struct err *err)
{
    struct stat st;
    char text[128];
    if (stat(path, &st) != 0) {
        int error = errno;
        bool missing = error == ENOENT || error == ENOTDIR || error == EACCES;
        return err_set(err, missing ? RC_NOT_FOUND : rc_of_errno(error), "cannot read %s: %s", path,
                       strerror_r(error, text, sizeof(text)));
    }
    if (!S_ISREG(st.st_mode))
        return err_set(err, RC_INVALID, "cannot read %s: it is not a regular file", path);
    if (access(path, R_OK) != 0)
        return err_set(err, RC_PERMISSION, "cannot read %s: %s", path,
                       strerror_r(errno, text, sizeof(text)));
    return RC_OK;
}

enum rc profile_read_file(const char *dir, const char *name, struct buf *out, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    enum rc rc = check_file(path, err);
    return rc == RC_OK ? atomic_file_read(path, out, err) : rc;
}

enum rc profile_read_settings(const char *dir, struct arena *arena, struct profile_settings *out,
                              struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    enum rc rc = profile_read_file(dir, PROFILE_SETTINGS_FILE, &text, err);
    if (rc != RC_OK)
        return rc;
    if (profile_parse(buf_slice(&text), arena, out, &why) != RC_OK)
        return err_set(err, RC_MALFORMED, "%s/%s is damaged: %s", dir, PROFILE_SETTINGS_FILE,
                       why.text);
    return RC_OK;
}

static const char *path_of(struct profile *p, const char *name)
{
    return arena_printf(&p->arena, "%s/%s", p->dir, name);
}

void profile_choose_route(struct profile *p)
{
    const struct profile_settings *s = &p->settings;
    const char *hosts = path_of(p, ROUTE_HOSTS_FILE);
    p->routed = s->ssh_route && access(hosts, F_OK) == 0;
    if (p->routed)
        p->ssh = (struct tunnel_url){ROUTE_URL, hosts, p->key};
    else
        p->ssh = (struct tunnel_url){*s->ssh_url ? s->ssh_url : NULL, s->ssh_hostkey, s->ssh_id};
}

static const char *read_listen(struct profile *p)
{
    AUTO(buf_fini) struct buf text = {0};
    (void)!profile_read_file(p->dir, PROFILE_LISTEN_FILE, &text, NULL);
    return arena_string(&p->arena, slice_before(buf_slice(&text), '\n'));
}

enum rc profile_read(struct profile *p, const char *dir, struct err *err)
{
    AUTO(mem_free_at) char *path = dir ? places_absolute(dir) : places_client_dir();
    *p = (struct profile){0};
    if (!path)
        return err_set(err, RC_NOT_FOUND,
                       "there is no client directory: this account has no home directory, and "
                       "MOAT_CLIENT_DIR is not set");
    p->dir = arena_string(&p->arena, slice_str(path));
    p->cert = path_of(p, PROFILE_CERT_FILE);
    p->key = path_of(p, PROFILE_KEY_FILE);
    p->servers = path_of(p, PROFILE_SERVERS_FILE);
    p->listen = read_listen(p);
    enum rc rc = profile_read_settings(p->dir, &p->arena, &p->settings, err);
    if (rc == RC_OK)
        profile_choose_route(p);
    const char *const files[] = {p->cert, p->key, p->servers};
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(files); i++) {
        struct err why = {0};
        if (check_file(files[i], &why) == RC_PERMISSION)
            rc = err_set(err, RC_PERMISSION, "%s", why.text);
        else if (why.rc != RC_OK)
            rc = err_set(err, RC_CORRUPT, "the client directory is incomplete: %s", why.text);
    }
    return rc;
}

char *profile_enrolment_advice(const struct profile *p)
{
    AUTO(mem_free_at) char *usual = places_client_dir();
    AUTO(mem_free_at) char *user = shell_word(p->settings.user);
    return mem_printf("run `moat invite --user %s` on the machine with the CA (with --root if the "
                      "first invitation had it), and then the printed `moat join` command here%s",
                      user,
                      usual && strcmp(usual, p->dir) == 0 ? "" : ", with this directory as --dir");
}

enum rc profile_damaged(const struct profile *p, const struct err *why, struct err *err)
{
    if (why->rc == RC_PERMISSION)
        return err_set(err, RC_CORRUPT, "%s; run the command as the owner of the client directory",
                       why->text);
    if (p->settings.endpoints_n == 0)
        return err_set(err, RC_CORRUPT,
                       "%s; correct the file, or move %s away and enrol again with `moat invite "
                       "--user NAME` and `moat join`",
                       why->text, p->dir);
    AUTO(mem_free_at) char *advice = profile_enrolment_advice(p);
    return err_set(err, RC_CORRUPT, "%s; restore the file, or enrol again: %s", why->text, advice);
}

void profile_fini(struct profile *p)
{
    arena_fini(&p->arena);
    *p = (struct profile){0};
}

char *profile_find_ca(void)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(mem_free_at) char *dir = places_client_dir();
    struct profile_settings s;
    if (dir && profile_read_settings(dir, &arena, &s, NULL) == RC_OK && access(s.ca_dir, F_OK) == 0)
        return mem_strdup(s.ca_dir);
    char *ca = places_default_ca();
    if (ca && access(ca, F_OK) == 0)
        return ca;
    free(ca);
    return NULL;
}
