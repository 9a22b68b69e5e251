/* etcdutl - etcdutl's commands, run as `moat etcdutl` or under the name etcdutl. They work on
 * snapshot files and on moat's data directories. Output and exit codes match etcdutl 3.7. Of
 * etcdutl's log lines, only those that scripts wait for are written. */
#include "cmd/common/cmd.h"
#include "cmd/common/complete.h"
#include "cmd/data/import.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/cli/table.h"
#include "core/text/gotext.h"
#include "daemon/log/logger.h"
#include "db/lmdb/store.h"
#include "db/snapshot/status.h"
#include "etcd/conf/source.h"
#include "server/datadir/datadir.h"
#include "server/datadir/etcd_source.h"
#include "server/run/announce.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EXIT_ERROR    1
#define EXIT_BAD_ARGS 128

static int fail(const struct err *err, enum rc rc)
{
    return cli_fail(EXIT_ERROR, "%s", err->text[0] ? err->text : rc_text(rc));
}

static void open_log(struct logger *l)
{
    enum rc rc = logger_open(l, &(struct logger_options){.level = LOG_INFO}, NULL);
    must(rc == RC_OK); /* cannot fail: no log file is opened */
}

static void warn_if_swapped(const char *path)
{
    if (etcd_source_was_swapped(path))
        fputs("warning: this member was swapped from etcd; unless etcd has been put back, the file "
              "lacks all writes since the swap. Use the file from `etcdctl snapshot save`\n",
              stderr);
}

/* ---- Formats ---- */

enum format { FORMAT_SIMPLE, FORMAT_JSON, FORMAT_TABLE, FORMAT_FIELDS, FORMAT_COUNT };

/* Parse --write-out. If the format is unknown, print an error and return false. */
static bool read_format(const struct cli *cli, enum format *out)
{
    static const char *const names[FORMAT_COUNT] = {"simple", "json", "table", "fields"};
    const char *name = flag_string(&cli->flags, "write-out");
    for (*out = 0; *out < FORMAT_COUNT; ++*out)
        if (strcmp(names[*out], name) == 0)
            return true;
    cli_fail(EXIT_ERROR, "%s not supported as output format", name);
    return false;
}

static void print_box(enum format format, struct text_table *b)
{
    struct buf out = {0};
    if (format == FORMAT_TABLE)
        table_draw(b, &out);
    else
        table_lines(b, &out);
    cli_print(&out, stdout);
    table_fini(b);
}

/* ---- snapshot status ---- */

static void print_status(enum format format, const struct snapshot_status *s)
{
    static const char *const head[] = {"HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"};
    int version_n = (int)s->version.n;
    const char *version = version_n ? (const char *)s->version.p : "";
    if (format == FORMAT_JSON) {
        printf("{\"hash\":%" PRIu32 ",\"revision\":%" PRId64 ",\"totalKey\":%" PRIu64
               ",\"totalSize\":%" PRIu64 ",\"version\":\"%.*s\"}\n",
               s->hash, s->revision, s->keys, s->size, version_n, version);
        return;
    }
    if (format == FORMAT_FIELDS) {
        printf("\"Hash\" : %" PRIu32 "\n\"Revision\" : %" PRId64 "\n\"Keys\" : %" PRIu64
               "\n\"Size\" : %" PRIu64 "\n\"Version\" : %.*s\n",
               s->hash, s->revision, s->keys, s->size, version_n, version);
        return;
    }
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    buf_printf(table_cell(&b), "%" PRIx32, s->hash);
    buf_printf(table_cell(&b), "%" PRId64, s->revision);
    buf_printf(table_cell(&b), "%" PRIu64, s->keys);
    go_size(s->size, table_cell(&b));
    buf_append_slice(table_cell(&b), s->version);
    print_box(format, &b);
}

static int run_status(struct cli *cli)
{
    struct restore_file file;
    struct snapshot_status s;
    struct err err = {0};
    enum format format;
    if (cli->args.n != 1)
        return cli_fail(EXIT_BAD_ARGS, "snapshot status requires exactly one argument");
    if (!read_format(cli, &format))
        return EXIT_ERROR;
    warn_if_swapped(cli->args.v[0]);
    enum rc rc = restore_open(cli->args.v[0], false, &file, &err);
    if (rc != RC_OK)
        return fail(&err, rc);
    rc = snapshot_status(&file.bbolt, &s, &err);
    if (rc == RC_OK)
        print_status(format, &s);
    restore_close(&file);
    return rc == RC_OK ? 0 : fail(&err, rc);
}

/* ---- hashkv ---- */

static void print_hash(enum format format, const struct kv_hash_value *h)
{
    static const char *const head[] = {"HASH", "HASH REVISION", "COMPACT REVISION"};
    if (format == FORMAT_JSON) {
        printf("{\"hash\":%" PRIu32 ",\"hashRevision\":%" PRId64 ",\"compactRevision\":%" PRId64
               "}\n",
               h->hash, h->revision, h->compacted);
        return;
    }
    if (format == FORMAT_FIELDS) {
        printf("\"Hash\" : %" PRIu32 "\n\"Hash revision\" : %" PRId64
               "\n\"Compact revision\" : %" PRId64 "\n",
               h->hash, h->revision, h->compacted);
        return;
    }
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    buf_printf(table_cell(&b), "%" PRIu32, h->hash);
    buf_printf(table_cell(&b), "%" PRId64, h->revision);
    buf_printf(table_cell(&b), "%" PRId64, h->compacted);
    print_box(format, &b);
}

static int run_hashkv(struct cli *cli)
{
    struct kv_hash_value value;
    enum format format;
    struct err err = {0};
    enum rc rc = RC_OK;
    if (cli->args.n != 1)
        return cli_usage_error(cli, "accepts 1 arg(s), received %zu", cli->args.n);
    if (!read_format(cli, &format))
        return EXIT_ERROR;
    warn_if_swapped(cli->args.v[0]);
    enum etcd_error e = restore_hash_kv(cli->args.v[0], flag_int(&cli->flags, "rev"), &value, &err);
    if (e == ETCD_COMPACTED || e == ETCD_FUTURE_REV)
        rc = err_set(&err, RC_INVALID, "%s", etcd_error_text(e) + strlen("etcdserver: "));
    else if (e != ETCD_OK)
        rc = RC_CORRUPT;
    if (e == ETCD_OK)
        print_hash(format, &value);
    return rc == RC_OK ? 0 : fail(&err, rc);
}

/* ---- snapshot restore ---- */

/* The restore flags that are also server flags. Flags that are not given get the server's
 * defaults. */
static const char *const server_flags[] = {
    "name",
    "data-dir",
    "wal-dir",
    "initial-cluster",
    "initial-cluster-token",
    "initial-advertise-peer-urls",
};

static enum rc log_members(int argc, char *const *argv, struct err *err)
{
    AUTO(conf_fini) struct conf conf = {0};
    AUTO(logger_fini) struct logger logger;
    enum conf_action action;
    open_log(&logger);
    enum rc rc = conf_load_import(argc, argv, environ, &conf, &action, err);
    if (rc == RC_OK)
        announce_restored(&conf, &logger.log);
    return rc;
}

static int run_restore(struct cli *cli)
{
    struct restore_options opt = {0};
    struct import_result r;
    struct err err = {0};
    char *words[ARRAY_LEN(server_flags) + 1] = {0};
    int n = 0;
    if (cli->args.n != 1)
        return cli_fail(EXIT_BAD_ARGS, "snapshot restore requires exactly one argument");
    opt.as_etcd = strcmp(cli->name, "etcdutl") == 0 || strcmp(cli->name, "etcdctl") == 0;
    opt.path = cli->args.v[0];
    opt.skip_hash_check = flag_bool(&cli->flags, "skip-hash-check");
    opt.salvage = flag_bool(&cli->flags, "salvage");
    if (flag_changed(&cli->flags, "from-wal-dir"))
        opt.from_wal_dir = flag_string(&cli->flags, "from-wal-dir");
    enum rc rc = import_bump(&cli->flags, &opt, &err);
    if (opt.salvage && !flag_changed(&cli->flags, "bump-revision"))
        opt.import.bump_revision = RESTORE_BUMP;
    for (size_t i = 0; i < ARRAY_LEN(server_flags); i++)
        if (flag_changed(&cli->flags, server_flags[i]))
            words[n++] =
                mem_printf("--%s=%s", server_flags[i], flag_string(&cli->flags, server_flags[i]));
    if (rc == RC_OK)
        rc = import_with_flags(n, words, &opt, &r, &err);
    if (rc == RC_OK)
        rc = log_members(n, words, &err);
    while (n > 0)
        free(words[--n]);
    if (rc != RC_OK)
        return fail(&err, rc);
    fprintf(stderr, "restored %s: revision %" PRId64 "\n", opt.path, r.revision);
    return 0;
}

/* ---- defrag, migrate ---- */

static int run_defrag(struct cli *cli)
{
    const char *dir = flag_string(&cli->flags, "data-dir");
    AUTO(datadir_fini) struct datadir paths = {0};
    struct err err = {0};
    enum rc rc = datadir_find(dir, "", &paths, &err);
    if (rc == RC_OK)
        rc = store_compact(paths.db, &err);
    if (rc != RC_OK)
        return cli_fail(EXIT_ERROR, "Failed to defragment etcd data[%s] (%s)", dir, err.text);
    AUTO(logger_fini) struct logger logger;
    open_log(&logger);
    log_info(&logger.log, "finished defragmenting directory", "path", STR(paths.db));
    return 0;
}

/* Parse the X or Y of a version "X.Y", up to three digits. Returns the error value 1000 if the text
 * does not start with a digit. */
static unsigned version_part(const char *text, const char **end)
{
    unsigned n = 0;
    const char *at = text;
    while (*at >= '0' && *at <= '9' && at - text < 3)
        n = n * 10 + (unsigned)(*at++ - '0');
    *end = at;
    return at > text ? n : 1000;
}

/* Check that the target version has the form "X.Y" and is at least 3.5, as etcdutl requires. */
static int check_target(const char *target)
{
    const char *dot = strchr(target, '.');
    const char *end;
    if (!dot || strchr(dot + 1, '.'))
        return cli_fail(EXIT_BAD_ARGS, "wrong target version format, expected \"X.Y\", got \"%s\"",
                        target);
    unsigned major = version_part(target, &end);
    bool fine = major < 1000 && end == dot;
    unsigned minor = version_part(dot + 1, &end);
    if (!fine || minor == 1000 || *end)
        return cli_fail(EXIT_BAD_ARGS,
                        "failed to parse target version: \"%s\" is not a valid version", target);
    if (major > 3 || (major == 3 && minor >= 5))
        return 0;
    return cli_fail(EXIT_BAD_ARGS, "target version \"%s\" not supported. Minimal \"3.5\"", target);
}

/* `etcdutl migrate` converts etcd's data to the storage format of another etcd version. moat uses
 * the same format whichever etcd version it reports, so this command changes nothing. It only
 * checks that the directory holds readable moat data, and that no server is using the directory. */
static int run_migrate(struct cli *cli)
{
    const char *target = flag_string(&cli->flags, "target-version");
    struct storage *storage = NULL;
    struct err err = {0};
    int code = check_target(target);
    if (code != 0)
        return code;
    AUTO(datadir_fini) struct datadir paths = {0};
    enum rc rc = datadir_find(flag_string(&cli->flags, "data-dir"), "", &paths, &err);
    const char *db = paths.db;
    if (rc == RC_OK && access(db, R_OK) < 0)
        rc = err_set(&err, RC_NOT_FOUND, "stat %s: %s", db, rc_text(rc_of_errno(errno)));
    if (rc == RC_OK)
        rc = store_open(&(struct store_options){.path = db, .read_only = true}, &storage, &err);
    storage_close(storage);
    if (rc != RC_OK)
        return fail(&err, rc);
    printf(
        "Nothing to migrate: moat uses the same data format for every etcd version, including %s.\n"
        "To move the data back to etcd, use a snapshot (etcdctl snapshot save).\n",
        target);
    return 0;
}

/* ---- Other commands, and the command table ---- */

static int run_version(struct cli *cli)
{
    (void)cli;
    printf("etcdutl version: %s\nAPI version: 3.7\nmoat version: %s\n", CONF_ETCD_VERSION,
           MOAT_VERSION);
    return 0;
}

static int run_completion(struct cli *cli)
{
    struct buf out = {0};
    complete_script(cli->args.v[0], &out);
    cli_print(&out, stdout);
    return 0;
}

static const struct flag hashkv_flags[] = {
    {"rev", FLAG_INT, NULL, "maximum revision to hash (default: latest revision)"},
};

static const struct flag defrag_flags[] = {
    {"data-dir", FLAG_STRING, NULL, "Required. Defragments a data directory not in use by etcd.",
     .required = true},
};

static const struct flag migrate_flags[] = {
    {"data-dir", FLAG_STRING, NULL, "Path to the etcd data dir", .required = true},
    {"target-version", FLAG_STRING, NULL,
     "Target etcd version to migrate contents of data dir. Minimal value 3.5. Format \"X.Y\" for "
     "example 3.6.",
     .required = true},
    {"force", FLAG_BOOL, NULL,
     "Ignore migration failure and forcefully override storage version. Not recommended."},
};

static const struct flag restore_flags[] = {
    {"data-dir", FLAG_STRING, NULL, "Path to the output data directory"},
    {"wal-dir", FLAG_STRING, NULL, "Path to the WAL directory (use --data-dir if none given)"},
    {"initial-cluster", FLAG_STRING, "default=http://localhost:2380",
     "Initial cluster configuration for restore bootstrap"},
    {"initial-cluster-token", FLAG_STRING, "etcd-cluster",
     "Initial cluster token for the etcd cluster during restore bootstrap"},
    {"initial-advertise-peer-urls", FLAG_STRING, "http://localhost:2380",
     "List of this member's peer URLs to advertise to the rest of the cluster"},
    {"name", FLAG_STRING, "default", "Human-readable name for this member"},
    /* etcdutl lacks the next two options. They are hidden, so that the help matches etcdutl's. */
    {"salvage", FLAG_BOOL, NULL, NULL},
    {"from-wal-dir", FLAG_STRING, NULL, NULL},
    {"skip-hash-check", FLAG_BOOL, NULL,
     "Ignore snapshot integrity hash value (required if copied from data directory)"},
    {"bump-revision", FLAG_UINT, NULL, "How much to increase the latest revision after restore"},
    {"mark-compacted", FLAG_BOOL, NULL,
     "Mark the latest revision after restore as the point of scheduled compaction (required if "
     "--bump-revision > 0, disallowed otherwise)"},
    {"initial-memory-map-size", FLAG_UINT, "10737418240",
     "Initial memory map size of the database in bytes. It uses the default value if not defined "
     "or defined to 0"},
};

static const struct flag global_flags[] = {
    {"timeout", FLAG_DURATION, "10s",
     "time to wait to obtain a file lock on db file, 0 to block indefinitely"},
    {"write-out", FLAG_STRING, "simple",
     "set the output format (fields, json, protobuf, simple, table)", 'w'},
};

static const struct cmd commands[] = {
    {"completion", "[bash|zsh|fish|powershell]", "Generate completion script",
     .is.choices = completion_shells, .run = run_completion},
    {"defrag", NULL, "Defragments the storage of the etcd", COMMAND_FLAGS(defrag_flags),
     .run = run_defrag},
    {"hashkv", "<filename>", "Prints the KV history hash of a given file",
     COMMAND_FLAGS(hashkv_flags), .run = run_hashkv},
    {"help", "[command]", "Help about any command", .run = cli_help},
    {"migrate", NULL,
     "Migrates schema of etcd data dir files to make them compatible with different etcd version",
     COMMAND_FLAGS(migrate_flags), .run = run_migrate},
    {"snapshot", NULL, "Manages etcd node snapshots"},
    {"snapshot restore", "<filename> --data-dir {output dir} [options]",
     "Restores an etcd member snapshot to an etcd directory", COMMAND_FLAGS(restore_flags),
     .run = run_restore},
    {"snapshot status", "<filename>", "Gets backend snapshot status of a given file",
     .run = run_status},
    {"version", NULL, "Prints the version of etcdutl", .run = run_version},
};

const struct program etcdutl_program = {
    .commands = &commands[0].is,
    .commands_n = ARRAY_LEN(commands),
    .row_size = sizeof(commands[0]),
    .flags = global_flags,
    .flags_n = ARRAY_LEN(global_flags),
    .etcds = true,
    .says_twice = true,
};

int moat_etcdutl(struct cli *cli)
{
    return cmd_main(&etcdutl_program, cli->program ? "moat etcdutl" : cli->name, (int)cli->args.n,
                    cli->args.v);
}

int etcdutl_offline(struct cli *cli)
{
    return cmd_run(command_at(&etcdutl_program, cli->command->path), cli);
}
