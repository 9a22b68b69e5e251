/* restore - the command line of `moat init --restore`. */
#include "cmd/backup/restore.h"
#include "cmd/setup/commands.h"

#include <unistd.h>

static const char *const selectors[] = {"revision", "time", "timeline"};
static const char *const others[] = {"key", "older-metadata", "scratch-dir"};

static const char *find_backup_flag(const struct flag_values *f)
{
    for (size_t i = 0; i < f->n; i++) {
        const char *name = f->v[i].flag->name;
        if (f->v[i].changed &&
            (strncmp(name, "s3-", 3) == 0 ||
             texts_contain((struct texts){selectors, ARRAY_LEN(selectors)}, name) ||
             texts_contain((struct texts){others, ARRAY_LEN(others)}, name)))
            return name;
    }
    return NULL;
}

int setup_check_restore(const struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    const char *source = flag_given(f, "restore");
    const char *flag = find_backup_flag(f);
    if (!source && (flag || flag_changed(f, "new-ca")))
        return cli_usage_error(cli, "--%s needs --restore", flag ? flag : "new-ca");
    if (!source)
        return 0;
    if (!*source)
        return cli_usage_error(cli, "--restore is empty");
    if (flag_bool(f, "adopt"))
        return cli_usage_error(cli, "--adopt cannot be used with --restore");
    bool is_snapshot = rebuild_is_snapshot(source);
    if (!is_snapshot && !flag_changed(f, "key"))
        return cli_usage_error(
            cli, "a backup needs --key, with the restore.key that `moat backup init` wrote");
    for (size_t i = 0; i < ARRAY_LEN(selectors) && is_snapshot; i++)
        if (flag_changed(f, selectors[i]) && access(source, F_OK) == 0)
            return cli_usage_error(cli, "--%s needs a backup, but %s is a snapshot file",
                                   selectors[i], source);
    return backup_restore_check_request(cli);
}

int setup_restore(const struct setup *s, struct init_options init)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct flag_values *f = &s->cli->flags;
    const struct rebuild_options opt = {flag_string(f, "restore"), flag_bool(f, "new-ca"),
                                        backup_restore_open, backup_restore_close};
    init.restores = arena_printf(&arena, "%s%s", opt.source, opt.new_ca ? " --new-ca" : "");
    for (const struct flag_value *v = f->v; v < f->v + f->n; v++)
        if (v->changed &&
            texts_contain((struct texts){selectors, ARRAY_LEN(selectors)}, v->flag->name))
            init.restores = arena_printf(&arena, "%s --%s %s", init.restores, v->flag->name,
                                         flag_value_text(v, &arena));
    return rebuild_cluster(s, &init, &opt);
}
