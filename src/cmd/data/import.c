#include "cmd/data/import.h"

#include "cmd/common/cmd.h"
#include "core/cli/progress.h"
#include "etcd/conf/source.h"
#include "server/datadir/convert.h"
#include "server/run/etcd_peers.h"
#include "setup/import/import_live.h"
#include "setup/import/import_v2.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum rc import_bump(const struct flag_values *flags, struct restore_options *opt, struct err *err)
{
    /* These two flags do not exist in `etcdctl snapshot restore`, and flag_uint and flag_bool abort
     * on an unknown flag. flag_changed does not abort, so call it first. */
    bool bump = flag_changed(flags, "bump-revision") && flag_uint(flags, "bump-revision") > 0;
    bool mark = flag_changed(flags, "mark-compacted") && flag_bool(flags, "mark-compacted");
    if (mark != bump)
        return err_set(err, RC_INVALID,
                       mark ? "--mark-compacted cannot be used without --bump-revision"
                            : "--mark-compacted required if --bump-revision > 0");
    if (bump && flag_uint(flags, "bump-revision") > INT64_MAX)
        return err_set(err, RC_LIMIT, "--bump-revision exceeds the largest possible revision");
    opt->import.bump_revision = bump ? flag_uint(flags, "bump-revision") : 0;
    return RC_OK;
}

static enum rc load_conf(int argc, char *const *argv, struct conf *conf, struct err *err)
{
    enum conf_action action = CONF_RUN;
    enum rc rc = conf_load_import(argc, argv, environ, conf, &action, err);
    if (rc == RC_OK && action != CONF_RUN)
        rc = err_set(err, RC_MALFORMED,
                     "a server flag such as --help or --version cannot be used with moat import");
    return rc;
}

enum rc import_with_flags(int argc, char *const *argv, struct restore_options *opt,
                          struct import_result *out, struct err *err)
{
    struct conf conf = {0};
    AUTO(buf_fini) struct buf warnings = {0};
    struct progress progress;
    enum rc rc = load_conf(argc, argv, &conf, err);
    progress_begin(&progress, "Importing", NULL, 0);
    opt->import.progress = progress_report;
    opt->import.arg = &progress;
    opt->warnings = &warnings;
    bool converts = rc == RC_OK && opt->may_convert && convert_applies(conf.data_dir, opt->path);
    if (converts)
        rc = etcd_peers_check_stopped(opt->path, err);
    if (rc == RC_OK)
        rc = (converts ? convert_run : restore_snapshot)(&conf, opt, out, err);
    progress_clear();
    if (rc == RC_OK)
        import_print_data_dir(&conf);
    if (rc == RC_OK && converts)
        fprintf(stderr, "etcd's files are kept in %s/" CONVERT_BACKUP "\n", conf.data_dir);
    if (rc == RC_OK && warnings.n > 0)
        fwrite(warnings.p, 1, warnings.n, stderr);
    opt->warnings = NULL;
    opt->import.progress = NULL;
    opt->import.arg = NULL;
    conf_fini(&conf);
    return rc;
}

/* Return the first flag in `names` that was given, or NULL if none was. */
static const char *first_given(const struct flag_values *flags, const char *const *names)
{
    while (*names && !flag_changed(flags, *names))
        names++;
    return *names;
}

static int run_v2(const struct cli *cli, struct tls_options from_files)
{
    const struct flag_values *flags = &cli->flags;
    const struct flag_value *hidden = flag_strings(flags, "v2-hidden");
    const char *to = flag_given(flags, "to");
    const struct tls_options to_files = {.cacert = flag_given(flags, "to-cacert"),
                                         .cert = flag_given(flags, "to-cert"),
                                         .key = flag_given(flags, "to-key")};
    const struct import_v2_options opt = {
        .from = {flag_given(flags, "from"), flag_given(flags, "from-user"), from_files},
        .to = {to, flag_given(flags, "to-user"), to_files},
        .ssh = bastion_options_of(flags),
        .hidden = hidden->list,
        .hidden_n = hidden->list_n};
    AUTO(conf_fini) struct conf conf = {0};
    struct err err = {0};
    if (to && cli->args.n > 0)
        return cli_usage_error(cli,
                               "%s applies to a data directory and cannot be used with --to, which "
                               "imports into a running server",
                               cli->args.v[0]);
    enum rc rc = to ? RC_OK : load_conf((int)cli->args.n, cli->args.v, &conf, &err);
    int failure = rc == RC_MALFORMED ? 2 : 1;
    if (rc == RC_OK)
        rc = import_v2(&conf, &opt, &err);
    if (rc != RC_OK)
        fprintf(stderr, "moat: %s\n", err.text[0] ? err.text : rc_text(rc));
    else if (!to)
        import_print_data_dir(&conf);
    return rc == RC_OK ? 0 : failure;
}

int moat_import(struct cli *cli)
{
    static const char *const only_v2[] = {"v2-hidden", "to",     "to-user", "to-cacert",
                                          "to-cert",   "to-key", NULL};
    static const char *const only_v3[] = {"snapshot", "skip-hash-check", "bump-revision",
                                          "mark-compacted", NULL};
    const struct flag_values *flags = &cli->flags;
    struct restore_options opt = {.path = flag_given(flags, "snapshot"),
                                  .may_convert = true,
                                  .skip_hash_check = flag_bool(flags, "skip-hash-check")};
    const struct tls_options files = {.cacert = flag_given(flags, "from-cacert"),
                                      .cert = flag_given(flags, "from-cert"),
                                      .key = flag_given(flags, "from-key")};
    struct import_live_options live = {
        .from = flag_given(flags, "from"),
        .who = connect_settings_of(flag_given(flags, "from-user"), files),
        .until_caught_up = flag_bool(flags, "until-level"),
    };
    live.who.ssh = bastion_options_of(flags);
    struct import_result r;
    struct err err = {0};
    if (!opt.path == !live.from)
        return cli_usage_error(cli, "either --snapshot FILE or --from URL is needed");
    bool v2 = flag_bool(flags, "v2");
    const char *stray = first_given(flags, v2 ? only_v3 : only_v2);
    if (stray)
        return cli_usage_error(cli, "--%s %s --v2", stray,
                               v2 ? "cannot be used with" : "can only be used with");
    if (v2)
        return run_v2(cli, files);
    AUTO(conf_fini) struct conf conf = {0};
    enum rc rc = import_bump(flags, &opt, &err);
    if (rc == RC_OK && live.from)
        rc = load_conf((int)cli->args.n, cli->args.v, &conf, &err);
    if (rc == RC_OK)
        rc = opt.path ? import_with_flags((int)cli->args.n, cli->args.v, &opt, &r, &err)
                      : import_live(&conf, &live, &r, &err);
    if (rc != RC_OK) {
        fprintf(stderr, "moat: %s\n", err.text[0] ? err.text : rc_text(rc));
        return rc == RC_MALFORMED ? 2 : 1;
    }
    printf("imported %s: revision %" PRId64 ", %" PRIu64 " stored revisions, %" PRIu64
           " leases, %" PRIu64 " users, %" PRIu64 " roles, %" PRIu64 " alarms; authentication is "
           "%s\nnow start moat server on this data directory; in a cluster, --initial-cluster must "
           "name all members\n",
           opt.path ? opt.path : live.from, r.revision, r.revisions, r.leases, r.users, r.roles,
           r.alarms, r.auth_enabled ? "on" : "off");
    return 0;
}
