#include "backup/output/restore_dirs.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/disk.h"
#include "etcd/conf/cluster.h"
#include "server/datadir/datadir.h"
#include "server/datadir/restore.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- The members ---- */

static void add_word(struct restore_member *m, const char *flag, const char *value)
{
    if (value)
        m->words[m->words_n++] = mem_printf("--%s=%s", flag, value);
}

static char *peer_urls_of(const struct conf_member *listed)
{
    struct buf text = {0};
    for (size_t i = 0; i < listed->peer_urls.n; i++)
        buf_printf(&text, "%s%s", i ? "," : "", listed->peer_urls.v[i].text);
    buf_append_u8(&text, 0);
    return (char *)text.p;
}

static bool is_top(const char *path)
{
    return strcmp(path, ".") == 0 || strcmp(path, "/") == 0;
}

static char *deepest_existing(const char *path)
{
    char *at = mem_strdup(path);
    while (access(at, F_OK) != 0 && !is_top(at)) {
        char *parent = os_disk_parent(at);
        free(at);
        at = parent;
    }
    return at;
}

/* Like etcdutl, ignore the ETCD_* variables. */
static enum rc load_member(struct restore_member *m, struct err *err)
{
    AUTO(datadir_fini) struct datadir dir = {0};
    char *const no_variables[] = {NULL};
    enum conf_action action;
    enum rc rc = conf_load(m->words_n, m->words, no_variables, &m->conf, &action, err);
    if (rc == RC_OK)
        rc = restore_check(&m->conf, err);
    if (rc == RC_OK)
        rc = datadir_find(m->conf.data_dir, m->conf.wal_dir, &dir, err);
    if (rc == RC_OK)
        m->existing = deepest_existing(dir.root);
    return rc;
}

/* `listed` is the member's entry in --initial-cluster, or NULL. */
static enum rc plan_member(struct restore_member *m, const struct restore_dirs_options *opt,
                           const struct conf_member *listed, bool below, struct err *err)
{
    static const char *const dirs[] = {"data-dir", "wal-dir"};
    const char *const paths[] = {opt->data_dir, opt->wal_dir};
    AUTO(mem_free_at) char *listed_urls = listed ? peer_urls_of(listed) : NULL;
    const char *urls = opt->initial_advertise_peer_urls;
    add_word(m, "name", listed ? listed->name : opt->name);
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        const char *dir = paths[i];
        if (!dir || !*dir)
            continue;
        const char *slash = dir[strlen(dir) - 1] == '/' ? "" : "/";
        AUTO(mem_free_at)
        char *path = below ? mem_printf("%s%s%s", dir, slash, listed->name) : mem_strdup(dir);
        add_word(m, dirs[i], path);
    }
    add_word(m, "initial-advertise-peer-urls", urls ? urls : listed_urls);
    add_word(m, "initial-cluster", opt->initial_cluster);
    add_word(m, "initial-cluster-token", opt->initial_cluster_token);
    return load_member(m, err);
}

static enum rc plan_all(struct restore_dirs *d, const struct restore_dirs_options *opt,
                        const struct conf_member *listed, size_t n, struct err *err)
{
    enum rc rc = RC_OK;
    if (opt->initial_advertise_peer_urls)
        return err_set(err, RC_INVALID,
                       "--initial-advertise-peer-urls describes one member: add --name to restore "
                       "that member, or remove the flag to restore all members");
    for (; d->n < n && rc == RC_OK; d->n++) {
        const char *name = listed[d->n].name;
        if (!*name || strchr(name, '/') || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
            return err_set(err, RC_INVALID,
                           "the member name \"%s\" cannot name a directory; restore each member "
                           "separately with --name",
                           name);
        rc = plan_member(&d->members[d->n], opt, &listed[d->n], true, err);
    }
    return rc;
}

enum rc restore_dirs_plan(struct restore_dirs *d, const struct restore_dirs_options *opt,
                          struct err *err)
{
    const char *cluster = opt->initial_cluster;
    const char *name = opt->name;
    struct conf_member *listed = NULL;
    const struct conf_member *own = NULL;
    size_t n = 0;
    char quoted[TEXT_QUOTED_MAX];
    struct err why = {0};
    enum rc rc = cluster ? conf_members_parse(slice_str(cluster), &listed, &n, &why) : RC_OK;
    if (rc != RC_OK)
        return err_set(err, rc, "invalid --initial-cluster %s; expected NAME=URL,NAME=URL: %s",
                       text_quote(slice_str(cluster), quoted), why.text);
    for (size_t i = 0; i < n; i++)
        if (strcmp(listed[i].name, name ? name : "default") == 0)
            own = &listed[i];
    d->members = mem_calloc(n + 1, sizeof(*d->members));
    if (!name && (n > 1 || (n == 1 && !own))) {
        rc = plan_all(d, opt, listed, n, err);
    } else {
        d->n = 1;
        d->partial = n > 1;
        rc = plan_member(&d->members[0], opt, own, false, err);
    }
    conf_members_free(listed, n);
    return rc;
}

void restore_dirs_fini(struct restore_dirs *d)
{
    for (size_t i = 0; i < d->n; i++) {
        struct restore_member *m = &d->members[i];
        conf_fini(&m->conf);
        while (m->words_n > 0)
            free(m->words[--m->words_n]);
        free(m->existing);
    }
    free(d->members);
    *d = (struct restore_dirs){0};
}

/* ---- Writing ---- */

struct writing {
    const struct restore_dirs *dirs;
    struct backup_reader *reader;
    size_t done; /* members that are complete */
    sigset_t before;
};

/* Only files of this restore, and directories that it has created and that are empty, are removed.
 * The database of an incomplete member may belong to somebody else. */
static void remove_member(const struct restore_member *m, bool complete)
{
    AUTO(datadir_fini) struct datadir dir = {0};
    if (datadir_find(m->conf.data_dir, m->conf.wal_dir, &dir, NULL) != RC_OK)
        return;
    AUTO(mem_free_at) char *lock = mem_printf("%s-lock", dir.part);
    unlink(complete ? dir.db : dir.part);
    unlink(lock);
    char *at = mem_strdup(dir.root);
    while (strcmp(at, m->existing) != 0 && !is_top(at)) {
        char *parent = os_disk_parent(at);
        rmdir(at);
        free(at);
        at = parent;
    }
    free(at);
}

static void remove_members(const struct writing *w)
{
    for (size_t i = 0; i <= w->done && i < w->dirs->n; i++)
        remove_member(&w->dirs->members[i], i < w->done);
}

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};

static bool is_stopped(void)
{
    sigset_t pending;
    sigpending(&pending);
    for (size_t i = 0; i < ARRAY_LEN(stop_signals); i++)
        if (sigismember(&pending, stop_signals[i]))
            return true;
    return false;
}

/* A signal that is ignored, as under nohup, stops nothing. */
static void hold_signals(sigset_t *before)
{
    sigset_t held;
    sigemptyset(&held);
    for (size_t i = 0; i < ARRAY_LEN(stop_signals); i++) {
        struct sigaction action;
        if (sigaction(stop_signals[i], NULL, &action) == 0 && action.sa_handler == SIG_DFL)
            sigaddset(&held, stop_signals[i]);
    }
    pthread_sigmask(SIG_BLOCK, &held, before);
}

static void on_import(void *arg, uint64_t done, uint64_t bytes)
{
    const struct writing *w = arg;
    if (is_stopped()) {
        sigset_t none;
        remove_members(w);
        sigemptyset(&none);
        pthread_sigmask(SIG_SETMASK, &none, NULL); /* the signal now ends the process */
    }
    backup_reader_report(
        w->reader, w->dirs->n > 1 ? "Writing the data directories" : "Writing the data directory",
        NULL, w->done * bytes + done, w->dirs->n * bytes);
}

static void each_key(const void *image, bool (*fn)(void *arg, struct slice key, struct slice value),
                     void *arg)
{
    backup_image_keys(image, fn, arg);
}

struct import_keys restore_dirs_keys(const struct backup_image *image)
{
    return (struct import_keys){each_key, image, backup_image_facts(image)->size};
}

enum rc restore_dirs_write(const struct restore_dirs *d, struct backup_reader *reader,
                           struct backup_image *image, uint64_t bump, struct err *err)
{
    struct writing w = {.dirs = d, .reader = reader};
    struct bbolt snapshot;
    const struct import_keys keys = restore_dirs_keys(image);
    const struct restore_options opt = {
        .snapshot = &snapshot,
        .import = {.bump_revision = bump, .keys = keys, .progress = on_import, .arg = &w}};
    enum rc rc = backup_image_map_without_keys(image, &snapshot, err);
    if (rc != RC_OK)
        return rc;
    hold_signals(&w.before);
    while (rc == RC_OK && w.done < d->n) {
        const struct conf *conf = &d->members[w.done].conf;
        struct import_result result;
        struct err why = {0};
        rc = restore_snapshot(conf, &opt, &result, &why);
        w.done += rc == RC_OK;
        if (rc != RC_OK) {
            datadir_advise(&why);
            err_set(err, rc, "cannot restore into %s: %s", conf->data_dir, why.text);
        }
    }
    if (rc != RC_OK || is_stopped())
        remove_members(&w);
    pthread_sigmask(SIG_SETMASK, &w.before, NULL);
    return rc;
}
