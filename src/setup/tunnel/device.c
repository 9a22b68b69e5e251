#include "setup/tunnel/device.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "setup/node/paths.h"
#include "setup/profile/places.h"
#include "setup/service/service.h"
#include "setup/tunnel/hub_path.h"
#include "ssh/proto/private.h"

#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYSTEM_DIR   "/etc/moat/tunnels"
#define SYSTEM_HOMES "/var/lib/moat-tunnel"
/* Later releases recognize their files by this text, so it must not change. */
#define MARK "# Written by \"moat join\"."

static enum rc find_dir(struct setup *s, struct device *d)
{
    AUTO(mem_free_at)
    char *dir = *s->options.dir ? places_absolute(s->options.dir) : places_client_dir();
    *d = (struct device){s, .is_system = !*s->options.dir && geteuid() == 0, .dir = SYSTEM_DIR};
    if (d->is_system)
        d->account = account_for_service(s, "moat-tunnel");
    else if (dir)
        d->dir = setup_text(s, *s->options.dir ? "%s" : "%s/tunnels", dir);
    else
        return err_set(&s->err, RC_INVALID, "the account has no home directory; use --dir");
    return service_check_path(s, d->dir);
}

enum rc device_open(struct setup *s, const char *name, struct device *d)
{
    AUTO(buf_fini) struct buf json = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    if (find_dir(s, d) != RC_OK)
        return s->err.rc;
    d->name = name;
    d->config = setup_text(s, "%s/%s.conf", d->dir, name);
    d->known_hosts = setup_text(s, "%s/%s.known_hosts", d->dir, name);
    d->record = setup_text(s, "%s/%s.json", d->dir, name);
    d->home = d->is_system ? setup_text(s, SYSTEM_HOMES "/%s", name)
                           : setup_text(s, "%s/%s.state", d->dir, name);
    d->key = setup_text(s, "%s/.ssh/id_ed25519", d->home);
    d->share = setup_text(s, "%s/share", d->home);
    if (!enrol_name_is_valid(name))
        return err_set(&s->err, RC_INVALID, "invalid name \"%s\": " ENROL_NAME_RULE, name);
    bool has_config = atomic_file_read(d->config, &text, NULL) != RC_NOT_FOUND;
    bool has_record = atomic_file_read(d->record, &json, &why) != RC_NOT_FOUND;
    d->text = arena_string(&s->arena, buf_slice(&text));
    if (has_record && !tunnel_token_read_json(buf_slice(&json), &s->arena, &d->token))
        return err_set(&s->err, RC_CORRUPT, "cannot use %s: %s", d->record,
                       *why.text ? why.text : "it is damaged, or another program wrote it");
    if (has_config ? !has_record || !strstr(d->text, MARK)
                   : !has_record && access(d->key, F_OK) == 0)
        return err_set(&s->err, RC_EXISTS,
                       "%s belongs to another tunnel, which `moat join` did not set up",
                       has_config ? d->config : d->key);
    if (has_config)
        hub_path_read_config(s, d->config, &d->token);
    return RC_OK;
}

enum rc device_choose(struct setup *s, bool shares, struct device *d)
{
    struct texts names = {0};
    glob_t found = {0};
    if (find_dir(s, d) == RC_OK) /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is no thread */
        (void)glob(setup_text(s, "%s/*.json", d->dir), 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *name = arena_string(
            &s->arena, slice_before(slice_str(strrchr(found.gl_pathv[i], '/') + 1), '.'));
        if (device_open(s, name, d) == RC_OK && d->token.name && (d->token.shares || !shares) &&
            (!s->options.name || strcmp(name, s->options.name) == 0))
            texts_add(&names, &s->arena, name);
    }
    globfree(&found);
    setup_forget(s);
    if (names.n < 2)
        return names.n == 1 ? device_open(s, names.v[0], d) : RC_NOT_FOUND;
    for (size_t i = 0; i < names.n; i++)
        setup_advise(s, "  %s", setup_command(s, "name", names.v[i]));
    return err_set(&s->err, RC_INVALID, "this machine has several tunnels; choose one");
}

enum rc device_make_dirs(const struct device *d)
{
    static const char *const shared[] = {"/etc/moat", SYSTEM_DIR, SYSTEM_HOMES};
    struct setup *s = d->s;
    struct stat st;
    for (size_t i = 0; d->is_system && i < ARRAY_LEN(shared); i++)
        if (mkdir(shared[i], 0755) == 0)
            (void)chmod(shared[i], 0755); /* whatever the umask */
    if (!setup_can_write(s, d->dir))
        return err_set(&s->err, RC_PERMISSION, "cannot write to %s; choose a directory with --dir",
                       d->dir);
    if (lstat(d->home, &st) == 0 && !S_ISDIR(st.st_mode))
        return err_set(&s->err, RC_EXISTS, "%s is not a directory; move it away", d->home);
    return account_make_dir(&d->account, d->home, &s->err);
}

enum rc device_read_key(const struct device *d, const char *path, struct pki_key **out)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    account_enter(&d->account);
    enum rc rc = atomic_file_read(path, &text, &d->s->err);
    account_leave(&d->account);
    if (rc == RC_OK && (ssh_private_read(buf_slice(&text), NULL, out, NULL) != RC_OK ||
                        pki_key_type(*out) != PKI_ED25519))
        return err_set(&d->s->err, RC_CORRUPT, "%s is damaged; ask for a new token", path);
    return rc;
}

const char *device_config(const struct device *d, const char *forwards)
{
    struct setup *s = d->s;
    const char *text = setup_text(
        s,
        MARK " To delete this tunnel, run: moat tunnel remove %s\n"
             "IdentityFile \"%s\"\nIdentitiesOnly yes\nIdentityAgent none\nBatchMode yes\n"
             "UserKnownHostsFile \"%s\"\nGlobalKnownHostsFile none\n"
             "StrictHostKeyChecking yes\nUpdateHostKeys no\nExitOnForwardFailure yes\n"
             "SessionType none\n\n%s%s",
        d->name, d->key, d->known_hosts, hub_path_config(s, &d->token), forwards ? forwards : "");
    /* Keep the lines with other keywords, which the user has added. */
    const char *replaced = setup_text(s, "%sIgnoreUnknown \nProxyURL \n%s", text,
                                      forwards ? "LocalForward \nRemoteForward " : "");
    for (struct slice rest = slice_str(d->text); rest.n > 0;) {
        const char *line = arena_string(&s->arena, text_trim_space(slice_take_until(&rest, '\n')));
        const char *keyword = setup_text(s, "\n%.*s ", (int)strcspn(line, " \t="), line);
        if (*line && !strstr(line, MARK) && !strcasestr(replaced, keyword))
            text = setup_text(s, "%s%s\n", text, line);
    }
    return text;
}

/* The configuration has a proxy's password, which only the tunnel's account may read. */
static enum rc share_with_account(const struct device *d, const char *path)
{
    if (d->account.uid != 0 && (chown(path, 0, d->account.gid) != 0 || chmod(path, 0640) != 0))
        return err_set(&d->s->err, RC_IO, "cannot let %s read %s: %s", d->account.name, d->config,
                       strerrordesc_np(errno));
    return RC_OK;
}

enum rc device_write(struct device *d, const char *forwards)
{
    AUTO(atomic_file_set_fini) struct atomic_file_set files = {0};
    AUTO(buf_fini) struct buf json = {0};
    const char *config = device_config(d, forwards);
    bool is_secret = strchr(d->token.proxy, '@');
    struct setup *s = d->s;
    const char *hosts = hub_path_known_hosts(s, &d->token);
    if (*d->text && !strstr(d->text, "HostKeyAlias " HUB_PATH_ALIAS)) {
        struct tunnel_token old = d->token; /* its configuration must survive an interruption */
        hub_path_read_config(s, d->config, &old);
        hosts = setup_text(s, "%s%s", hosts, tunnel_token_known_hosts(&old, &s->arena));
    }
    d->token.seed = "";
    tunnel_token_write_json(&d->token, &json);
    s->changed |= strcmp(config, d->text) != 0;
    d->text = config;
    /* The record comes first, because a configuration without one counts as written by hand. */
    const char *const paths[] = {d->record, d->known_hosts, d->config};
    const struct slice texts[] = {buf_slice(&json), slice_str(hosts), slice_str(config)};
    mode_t mask = umask(022); /* the service's account reads these files */
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(paths); i++)
        rc = atomic_file_set_add(
            &files, paths[i], texts[i],
            is_secret && paths[i] == d->config ? ATOMIC_FILE_SECRET : ATOMIC_FILE_PUBLIC, &s->err);
    umask(mask);
    if (rc == RC_OK && is_secret)
        rc = share_with_account(d, files.v[files.n - 1].part);
    return rc == RC_OK ? atomic_file_set_commit(&files, &s->err) : rc;
}

enum rc device_delete(const struct device *d)
{
    const char *const paths[] = {d->home, d->config, d->known_hosts, d->record};
    path_remove_tree(d->home);
    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        if (remove(paths[i]) != 0 && errno != ENOENT)
            return err_set(&d->s->err, RC_IO, "cannot delete %s: %s", paths[i],
                           strerrordesc_np(errno));
    return RC_OK;
}
