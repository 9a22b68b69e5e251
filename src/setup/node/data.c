#include "setup/node/data.h"

#include "core/base/mem.h"
#include "core/os/dir_names.h"
#include "net/io/loop.h"
#include "server/datadir/facts.h"
#include "server/datadir/recover.h"
#include "setup/node/jobs.h"
#include "setup/node/paths.h"

#include <errno.h>
#include <unistd.h>

#define UNLOCK_TRIES    200
#define UNLOCK_QUIET    10 /* tries before the wait is reported */
#define UNLOCK_PAUSE_MS 50

const char *node_data_path(struct node *n)
{
    return setup_text(n->s, "%s/moat", n->places.data);
}

/* During a repair, a member has a WAL but no database. */
static enum rc check_locks(const struct datadir *dir, struct err *err)
{
    AUTO(mem_free_at) char *wal_lock = mem_printf("%s/lock", dir->wal);
    enum rc rc = path_check_lock(dir->db, err);
    return rc == RC_OK ? path_check_lock(wal_lock, err) : rc;
}

/* A member that has its WAL repairs a missing database. */
static bool has_wal(const struct datadir *dir)
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    if (access(dir->wal, F_OK) != 0)
        return false;
    if (io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, NULL) != RC_OK)
        return true;
    bool found = datadir_has_log(dir, io_loop_env(loop)->disk);
    io_loop_free(loop);
    return found;
}

bool node_data_exists(struct node *n)
{
    struct datadir dir = {0};
    bool exists = datadir_find(n->places.data, "", &dir, &(struct err){0}) != RC_OK || !dir.fresh ||
                  has_wal(&dir);
    datadir_fini(&dir);
    return exists;
}

static enum rc examine(const struct datadir *dir, struct env *env, enum node_data_state *out,
                       struct err *err)
{
    AUTO(inspect_close) struct inspection found = {0};
    enum rc rc = check_locks(dir, err);
    if (rc == RC_LOCKED) {
        *out = NODE_DATA_RUNNING;
        return RC_OK;
    }
    if (rc != RC_OK)
        return rc;
    if (dir->fresh) {
        *out = datadir_has_log(dir, env->disk) ? NODE_DATA_WRITTEN : NODE_DATA_NONE;
        return RC_OK;
    }
    rc = inspect_open_read_only(&found, env, dir, err);
    bool unwritten = found.unwritten && found.single && dir->layout == LAYOUT_MOAT;
    *out = unwritten ? NODE_DATA_UNWRITTEN : NODE_DATA_WRITTEN;
    return rc;
}

static enum rc examine_dir(const char *data, const char *wal, enum node_data_state *out,
                           struct err *err)
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    struct datadir dir = {0};
    enum rc rc = datadir_find(data, wal, &dir, err);
    if (rc == RC_OK)
        rc = io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, err);
    if (rc == RC_OK) {
        rc = examine(&dir, io_loop_env(loop), out, err);
        io_loop_free(loop);
    }
    datadir_fini(&dir);
    return rc;
}

enum rc node_data_examine(struct node *n, enum node_data_state *out)
{
    return node_data_examine_dir(n->places.data, "", out, &n->s->err);
}

struct examination {
    enum rc rc;
    enum node_data_state state;
    struct err why;
};

static void examine_as_owner(const char *const *args, struct buf *out)
{
    struct examination r = {0};
    r.rc = examine_dir(args[0], args[1], &r.state, &r.why);
    buf_append_slice(out, slice_of(&r, sizeof(r)));
}

const struct account_job job_examine_data = {"examine-data", 2, examine_as_owner};

static struct account find_owner(const char *data)
{
    static const char *const below[] = {".", "moat", "member", "moat/."};
    struct account owner = {0};
    for (size_t i = 0; i < ARRAY_LEN(below) && owner.uid == 0; i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", data, below[i]);
        owner = account_owning(path);
    }
    return owner;
}

enum rc node_data_examine_dir(const char *data, const char *wal, enum node_data_state *out,
                              struct err *err)
{
    const struct account owner = find_owner(data);
    if (owner.uid == 0)
        return examine_dir(data, wal, out, err);
    AUTO(buf_fini) struct buf answer = {0};
    AUTO(mem_free_at) char *data_path = places_absolute(data);
    AUTO(mem_free_at) char *wal_path = *wal ? places_absolute(wal) : mem_strdup("");
    struct examination r = {RC_IO};
    if (account_job_call(&owner, &job_examine_data, ARGV(data_path, wal_path), &answer) &&
        answer.n == sizeof(r))
        memcpy(&r, answer.p, sizeof(r));
    if (r.rc != RC_OK && !*r.why.text)
        return err_set(err, RC_IO, "cannot examine the data in %s as its owner", data);
    if (r.rc != RC_OK && r.rc != RC_PERMISSION)
        return err_set(err, r.rc, "%.*s", ERR_TEXT_MAX - 1, r.why.text);
    *out = r.rc == RC_OK ? r.state : NODE_DATA_WRITTEN; /* files that root has left may have data */
    return RC_OK;
}

static void summarize(const char *const *args, struct buf *out)
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    struct datadir dir = {0};
    struct inspect_summary summary = {0};
    if (datadir_find(args[0], "", &dir, &(struct err){0}) == RC_OK && !dir.fresh &&
        io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, NULL) == RC_OK) {
        summary = inspect_summarize(io_loop_env(loop), &dir);
        io_loop_free(loop);
    }
    datadir_fini(&dir);
    buf_append_slice(out, slice_of(&summary, sizeof(summary)));
}

const struct account_job job_summarize_data = {"summarize-data", 1, summarize};

struct inspect_summary node_data_summarize(struct node *n)
{
    const struct account owner = find_owner(n->places.data);
    AUTO(buf_fini) struct buf answer = {0};
    struct inspect_summary summary = {0};
    if (owner.uid == 0)
        summarize(ARGV(n->places.data), &answer);
    else if (!account_job_call(&owner, &job_summarize_data, ARGV(n->places.data), &answer))
        return summary;
    if (answer.n == sizeof(summary))
        memcpy(&summary, answer.p, sizeof(summary));
    return summary;
}

static bool is_other_file(const char *name)
{
    static const char *const own[] = {
        "db",        "db-lock", "db.unused", "db.unused-lock", "peer-addresses", "peer-contacts",
        "peer-keys", "wal"};
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        if (strcmp(name, own[i]) == 0)
            return false;
    return true;
}

const char *node_data_find_other_file(struct node *n)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(node_data_path(n));
    if (names.rc != RC_OK && errno == ENOTDIR)
        return node_data_path(n);
    for (size_t i = 0; i < names.n; i++)
        if (is_other_file(names.v[i]))
            return setup_text(n->s, "%s/%s", node_data_path(n), names.v[i]);
    return NULL;
}

bool node_data_is_copy(struct node *n)
{
    AUTO(datadir_fini) struct datadir dir = {0};
    account_enter(&n->account);
    const bool is_copy = datadir_find(n->places.data, "", &dir, &(struct err){0}) == RC_OK &&
                         facts_is_copy(dir.wal, n->plan.member_id);
    account_leave(&n->account);
    return is_copy;
}

bool node_data_is_in_use(struct node *n)
{
    struct datadir dir = {0};
    bool locked = datadir_find(n->places.data, "", &dir, &(struct err){0}) == RC_OK &&
                  check_locks(&dir, NULL) != RC_OK;
    datadir_fini(&dir);
    return locked;
}

bool node_data_await_unlocked(struct node *n)
{
    bool locked = node_data_is_in_use(n);
    for (int i = 0; i < UNLOCK_TRIES && locked; i++) {
        if (i == UNLOCK_QUIET)
            setup_say("A server is running on %s. Waiting up to %d s for it to exit.",
                      n->places.data, UNLOCK_TRIES * UNLOCK_PAUSE_MS / 1000);
        setup_sleep_ms(UNLOCK_PAUSE_MS);
        locked = node_data_is_in_use(n);
    }
    return !locked;
}
