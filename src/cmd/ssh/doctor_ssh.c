/* doctor_ssh - `moat doctor ssh`. It reads OpenSSH's files with the parsers of `moat hub` (moat's
 * SSH server) and `moat tunnel` (its SSH client), and reports their warnings and errors. */
#include "cmd/common/cmd.h"
#include "core/base/mem.h"
#include "core/os/account.h"
#include "core/os/clock.h"
#include "ssh/config/client_review.h"
#include "ssh/config/findings.h"
#include "ssh/config/sshd_lint.h"
#include "ssh/policy/login.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum kind { SERVER, KEYS, HOSTS, CLIENT, KINDS };

static const struct {
    const char *flag;
    const char *mark;  /* a file is of this kind if its name contains this text */
    const char *usual; /* default path, absolute or relative to the home directory */
} kinds[KINDS] = {
    [SERVER] = {"sshd-config", "sshd", SSHCONF_SERVER_FILE},
    [KEYS] = {"authorized-keys", "authorized", ".ssh/authorized_keys"},
    [HOSTS] = {"known-hosts", "host", ".ssh/known_hosts"},
    [CLIENT] = {"ssh-config", "config", ".ssh/config"},
};

struct examination {
    const char *paths[KINDS];
    char **command; /* the arguments after "ssh"; NULL if no ssh command was given */
    bool for_hub;
    struct permit_account account;
    bool account_is_given; /* --user names an account that exists on this machine */
    struct sshconf_server *server;
    struct sshconf_files files;
    struct sshconf_notes notes;
    struct rule_report report;
    struct arena arena;
};

static void examination_fini(struct examination *e)
{
    permit_account_fini(&e->account);
    sshconf_server_free(e->server);
    sshconf_files_fini(&e->files);
    sshconf_notes_fini(&e->notes);
    rule_report_fini(&e->report);
    arena_fini(&e->arena);
}

/* ---- The files ---- */

static bool read_lines(struct examination *e, enum kind kind, const struct sshconf_owner *owner,
                       struct sshconf_lines *out)
{
    AUTO(buf_fini) struct buf text = {0};
    const char *path = e->paths[kind];
    struct err why = {0};
    if (!path)
        return false;
    if (sshconf_files_read(&e->files, path, owner, &text, &why) == RC_OK) {
        struct slice kept = arena_copy(&e->arena, buf_slice(&text));
        sshconf_lines_init_skipping(out, path, kept, &e->notes);
        if (kind != CLIENT || sshconf_lines_init(out, path, kept, &why) == RC_OK)
            return true;
    }
    sshconf_note(&e->notes, SSHCONF_DEAD, (struct sshconf_at){path}, "%s", why.text);
    return false;
}

static void find_leaks_of_rules(void *arg, const struct sshconf_rules *rules)
{
    struct examination *e = arg;
    sshd_lint_check(&(struct sshd_lint_case){rules}, &e->report);
}

static void examine_server(struct examination *e)
{
    struct sshconf_server_args args = {e->paths[SERVER] ? e->paths[SERVER] : "none",
                                       .for_sshd = !e->for_hub};
    struct err why = {0};
    if (sshconf_server_read(&args, &e->files, &e->server, &why) != RC_OK) {
        sshconf_note(&e->notes, SSHCONF_DEAD, (struct sshconf_at){args.file}, "%s", why.text);
        return;
    }
    sshconf_findings_add(&e->server->notes, &e->report);
    if (!e->for_hub && !e->paths[KEYS])
        sshconf_server_variants(e->server, &(struct sshconf_connection){0}, find_leaks_of_rules, e);
}

static bool has_several(struct sshconf_lines lines)
{
    size_t n = 0;
    for (struct slice line; n < 2 && sshconf_lines_next(&lines, &line);)
        n++;
    return n == 2;
}

/* Return whether the authorized_keys file is in the account's ~/.ssh. A file in any other directory
 * is assumed to be a copy, whose permissions do not matter. */
static bool keys_are_in_place(const struct examination *e)
{
    AUTO(mem_free_at) char *real = e->paths[KEYS] ? realpath(e->paths[KEYS], NULL) : NULL;
    AUTO(mem_free_at) char *folder = mem_printf("%s/.ssh/", e->account.home);
    return real && slice_has_prefix(slice_str(real), slice_str(folder));
}

/* Report the problems of the authorized_keys file as a whole, as opposed to those of a single line.
 * These problems are found only if sshd_config selects this file for the account. */
static void report_file(struct examination *e, const struct permit_keys *keys)
{
    AUTO(mem_free_at) char *given = realpath(e->paths[KEYS], NULL);
    for (const struct sshconf_note *n = permit_keys_notes(keys)->first; given && n; n = n->next) {
        AUTO(mem_free_at)
        char *real = n->at.file && n->at.line == 0 ? realpath(n->at.file, NULL) : NULL;
        if (real && strcmp(real, given) == 0)
            sshconf_note(&e->notes, n->severity, n->at, "%s", n->text);
    }
}

/* Test each line of authorized_keys with the code that `moat hub` uses for real logins. */
static void try_logins(struct examination *e, struct sshconf_lines lines)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct permit_keys *keys = permit_keys_new(e->server, &e->account, &files);
    bool in_place = keys_are_in_place(e);
    const struct permit_attempt attempt = {
        .local_port = e->server->n_listens > 0 ? e->server->listens[0].port : 0,
        .now_s = (uint64_t)os_clock_wall_ms() / 1000,
        .any_account = !e->account_is_given && !in_place};
    if (!in_place)
        report_file(e, keys);
    for (struct slice line; sshconf_lines_next(&lines, &line);) {
        struct sshconf_authorized parsed;
        struct err why = {0};
        if (sshconf_authorized_key(line, lines.at, false, &e->arena, &parsed, NULL) == RC_OK &&
            permit_keys_try_line(keys, attempt, line, &parsed, &why) != RC_OK)
            sshconf_note(&e->notes, SSHCONF_DEAD, lines.at, "no key can log in with this line: %s",
                         why.text);
    }
    permit_keys_free(keys);
}

static void examine_keys(struct examination *e)
{
    const struct permit_account *a = &e->account;
    struct sshconf_lines lines;
    struct sshconf_rules rules;
    if (e->server && e->server->strict_modes.value && keys_are_in_place(e))
        (void)read_lines(e, KEYS, &(struct sshconf_owner){a->uid, a->home}, &lines);
    if (!read_lines(e, KEYS, NULL, &lines))
        return;
    if (e->server)
        sshconf_server_rules(e->server,
                             &(struct sshconf_connection){a->name, a->groups, a->n_groups},
                             &e->arena, &rules);
    if (e->server && e->for_hub)
        try_logins(e, lines);
    struct sshd_lint_case c = {
        &rules, .has_no_shell = strstr(a->shell, "/nologin") || strstr(a->shell, "/false"),
        .has_neighbours = has_several(lines)};
    for (struct slice line; sshconf_lines_next(&lines, &line);) {
        struct err why = {0};
        if (sshconf_authorized_key(line, lines.at, !e->for_hub, &e->arena, &c.key, &why) != RC_OK) {
            sshconf_note(&e->notes, SSHCONF_DEAD, lines.at, "no key can log in with this line: %s",
                         why.text);
            continue;
        }
        sshconf_authorized_review(&c.key, &e->notes);
        if (e->server && !e->for_hub)
            sshd_lint_check(&c, &e->report);
    }
}

/* Report a UTF-8 byte-order mark. moat's parsers skip the mark, but OpenSSH's do not. */
static void find_byte_order_mark(struct examination *e, const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    if (path && sshconf_files_read(&e->files, path, NULL, &text, NULL) == RC_OK &&
        slice_has_prefix(buf_slice(&text), SLICE_LIT("\xef\xbb\xbf")))
        sshconf_note(&e->notes, SSHCONF_DEAD, (struct sshconf_at){path, 1},
                     "OpenSSH cannot parse this line because it starts with a byte-order mark: "
                     "save the file without one");
}

static void examine(struct examination *e)
{
    struct sshconf_lines lines;
    for (enum kind kind = e->for_hub ? HOSTS : SERVER; kind < KINDS; kind++)
        find_byte_order_mark(e, e->paths[kind]);
    examine_server(e);
    examine_keys(e);
    if (read_lines(e, CLIENT, NULL, &lines))
        sshconf_review_client(lines, e->command, &e->notes);
    if (read_lines(e, HOSTS, NULL, &lines))
        sshconf_review_known_hosts(lines, &e->notes);
    sshconf_findings_add(&e->notes, &e->report);
}

/* ---- The command line ---- */

static enum rc take_file(struct examination *e, const char *path, struct err *err)
{
    const char *slash = strrchr(path, '/');
    enum kind kind = 0;
    while (kind < KINDS && !strstr(slash ? slash : path, kinds[kind].mark))
        kind++;
    if (kind == KINDS)
        return err_set(err, RC_INVALID,
                       "cannot infer the type of %s from its name: put --sshd-config, "
                       "--authorized-keys, --ssh-config or --known-hosts before it",
                       path);
    if (e->paths[kind])
        return err_set(err, RC_INVALID, "%s and %s are the same type of file: check one at a time",
                       e->paths[kind], path);
    e->paths[kind] = path;
    return RC_OK;
}

static enum rc take_arguments(struct examination *e, const struct cli *cli, struct err *err)
{
    size_t n = 0;
    for (enum kind kind = 0; kind < KINDS; kind++)
        e->paths[kind] = flag_given(&cli->flags, kinds[kind].flag);
    for (size_t i = 0; i < cli->args.n; i++) {
        const char *word = cli->args.v[i];
        if (e->command)
            e->command[n++] = arena_string(&e->arena, slice_str(word));
        else if (strcmp(word, "ssh") == 0)
            e->command = arena_zalloc(&e->arena, cli->args.n * sizeof(char *));
        else if (take_file(e, word, err) != RC_OK)
            return RC_INVALID;
    }
    return RC_OK;
}

/* Look up the account. The account need not exist on this machine, because the files may come from
 * another machine. */
static void find_account(struct examination *e, const char *name)
{
    struct stat st;
    AUTO(os_account_fini) struct os_account owner = {0};
    e->account_is_given = name != NULL;
    if (!name && e->paths[KEYS] && stat(e->paths[KEYS], &st) == 0 &&
        os_account_find_uid(st.st_uid, &owner, NULL) == RC_OK)
        name = owner.name;
    if (permit_account_find(name, &e->account, NULL) == RC_OK)
        return;
    e->account = (struct permit_account){.home = "", .shell = ""};
    e->account.name = arena_string(&e->account.arena, slice_str(name ? name : "unknown"));
    e->account_is_given = false;
}

static bool has_files(const struct examination *e)
{
    return e->paths[SERVER] || e->paths[KEYS] || e->paths[HOSTS] || e->paths[CLIENT];
}

static void take_usual_files(struct examination *e, const char *home)
{
    for (enum kind kind = 0; kind < KINDS; kind++) {
        const char *usual = kinds[kind].usual;
        AUTO(mem_free_at)
        char *path = *usual == '/' ? mem_strdup(usual) : mem_printf("%s/%s", home, usual);
        if (access(path, F_OK) == 0)
            e->paths[kind] = arena_string(&e->arena, slice_str(path));
    }
}

int moat_doctor_ssh(struct cli *cli)
{
    AUTO(examination_fini) struct examination e = {.for_hub = flag_bool(&cli->flags, "hub")};
    const char *user = flag_given(&cli->flags, "user");
    const char *home = user ? NULL : getenv("HOME"); /* NOLINT(concurrency-mt-unsafe) */
    struct err err = {0};
    if (!cmd_wants_json(cli, &(bool){0}))
        return 2;
    if (take_arguments(&e, cli, &err) != RC_OK)
        return cli_usage_error(cli, "%s", err.text);
    find_account(&e, user);
    if (!has_files(&e))
        take_usual_files(&e, home ? home : e.account.home);
    if (e.command && !e.paths[CLIENT])
        e.paths[CLIENT] = "/dev/null";
    if (!has_files(&e))
        return cli_usage_error(cli,
                               "no SSH configuration files found in the default locations: specify "
                               "the files to check");
    examine(&e);
    return moat_doctor_print(cli, &e.report);
}
