/* ssh - `moat access ssh`, which writes the SSH rights of an access file as a server's files. */
#include "access/ssh/directory.h"
#include "cmd/access/access.h"
#include "cmd/access/input.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/json_write.h"
#include "core/text/shell_quote.h"

#include <stdlib.h>
#include <sys/stat.h>

const char access_ssh_about[] =
    "Writes the `ssh:` entries and the `hub:` section of an access file into DIR, for `moat hub`\n"
    "or for OpenSSH's sshd: ACCOUNT.authorized_keys for each account, sshd_config to include in\n"
    "the server's configuration, and the hub's policy.yaml. Removes the files of accounts that\n"
    "have left the access file, and never changes a file that it did not write. Writes nothing\n"
    "if a test fails. With --for sshd, it names what sshd cannot enforce.\n\n"
    "Exit status: 0 written, 1 a test fails, 2 invalid file or command line, or a write error.";

const struct flag access_ssh_flags[] = {
    {"for", FLAG_STRING, NULL, "the server that will read the files: hub or sshd"},
    {"out", FLAG_STRING, NULL, "directory for the files; created if necessary"},
    {"server-dir", FLAG_STRING, NULL, "absolute path of the files on the server (default: --out)"},
    ACCESS_FORMAT_FLAG,
};

struct request {
    enum access_ssh_server server;
    const char *dir;
    const char *server_dir; /* may be NULL */
    bool json;
};

static const char *const actions[] = {
    [ACCESS_SSH_UNCHANGED] = "unchanged", [ACCESS_SSH_CREATED] = "created",
    [ACCESS_SSH_UPDATED] = "updated",     [ACCESS_SSH_REMOVED] = "removed",
    [ACCESS_SSH_FOREIGN] = "foreign",
};

static bool parse_arguments(struct cli *cli, struct request *q)
{
    const char *server = flag_given(&cli->flags, "for");
    *q = (struct request){.dir = flag_given(&cli->flags, "out"),
                          .server_dir = flag_given(&cli->flags, "server-dir")};
    if (cli->args.n != 1)
        cli_usage_error(cli, "expected one access file, as in: moat access ssh access.yaml --for "
                             "hub --out DIR");
    else if (!server || (strcmp(server, "hub") != 0 && strcmp(server, "sshd") != 0))
        cli_usage_error(cli, "name the server that will read the files: --for hub or --for sshd");
    else if (!q->dir || !*q->dir || strcmp(q->dir, "-") == 0)
        cli_usage_error(cli, "name a directory for the files with --out DIR");
    else if (q->server_dir && *q->server_dir != '/')
        cli_usage_error(cli, "--server-dir must be an absolute path");
    else {
        q->server = strcmp(server, "hub") == 0 ? ACCESS_SSH_HUB : ACCESS_SSH_SSHD;
        return cmd_wants_json(cli, &q->json);
    }
    return false;
}

/* ---- Warnings ---- */

/* The server would ignore the keys, and say why only in its own log. */
static void check_modes(const char *dir)
{
    AUTO(mem_free_at) char *path = mem_strdup(dir);
    struct stat st;
    for (char *slash; *path && stat(path, &st) == 0 && (slash = strrchr(path, '/'));
         *slash = '\0') {
        if (!(st.st_mode & (S_IWGRP | S_IWOTH)) && (st.st_mode & S_IXOTH))
            continue;
        fprintf(stderr,
                "warning: the server may ignore the keys, because %s %s. Move the files to a "
                "directory such as /etc/ssh/moat, and name it with --server-dir\n",
                st.st_mode & S_IXOTH ? "StrictModes rejects the writable directory"
                                     : "other accounts cannot enter",
                path);
        return;
    }
}

static void warn_of_foreign_files(const struct request *q, const struct access_ssh_written *w)
{
    char name[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < w->n; i++)
        if (w->changes[i].action == ACCESS_SSH_FOREIGN)
            fprintf(stderr,
                    "warning: this command did not write %s in the output directory, and has left "
                    "it alone%s\n",
                    text_quote(slice_str(w->changes[i].name), name),
                    q->server == ACCESS_SSH_HUB ? "; the hub will accept its keys" : "");
}

/* The caller's own account matters only if the files are for this machine. */
static bool is_administrator(const struct request *q, const char *account)
{
    static const char *const variables[] = {"SUDO_USER", "USER"};
    for (size_t i = 0; !q->server_dir && i < ARRAY_LEN(variables); i++) {
        const char *name = secure_getenv(variables[i]);
        if (name && strcmp(name, account) == 0)
            return true;
    }
    return strcmp(account, "root") == 0;
}

/* sshd confines an account exactly as long as the generated sshd_config has its Match block. */
static void warn_of_accounts(const struct request *q, const struct access_ssh_written *w)
{
    for (size_t i = 0; i < w->n; i++) {
        const struct access_ssh_change *c = &w->changes[i];
        if (c->action == ACCESS_SSH_FOREIGN ||
            !slice_has_suffix(slice_str(c->name), SLICE_LIT(ACCESS_SSH_KEYS_SUFFIX)))
            continue;
        AUTO(mem_free_at) char *account = mem_strdup(c->name);
        char quoted[TEXT_QUOTED_MAX];
        account[strlen(account) - strlen(ACCESS_SSH_KEYS_SUFFIX)] = '\0';
        text_quote(slice_str(account), quoted);
        if (c->action == ACCESS_SSH_REMOVED)
            fprintf(stderr,
                    "warning: after a reload, sshd no longer restricts the account %s: its "
                    "password and the keys in its ~/.ssh/authorized_keys work again. Check them "
                    "before you reload sshd\n",
                    quoted);
        else if (is_administrator(q, account))
            fprintf(stderr,
                    "warning: these files can lock you out: after a reload, sshd gives the account "
                    "%s no shell, with any key or password. If you administer the server with "
                    "that account, name another account in the access file\n",
                    quoted);
    }
}

/* ---- Output ---- */

static void print_json(const struct access_ssh_rights *r, const struct access_ssh_written *written)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_GO);
    size_t n;
    const char *const *warnings = access_ssh_warnings(r, &n);
    JSON_PUT(&w, "server_dir", STR(written->server_dir));
    json_begin_array(&w, "files");
    for (size_t i = 0; i < written->n; i++)
        JSON_PUT_OBJECT(&w, NULL, "name", STR(written->changes[i].name), "action",
                        STR(actions[written->changes[i].action]));
    json_end(&w);
    json_begin_array(&w, "warnings");
    for (size_t i = 0; i < n; i++)
        json_put_value(&w, NULL, STR(warnings[i]));
    json_finish_line(&w);
    cli_print(&out, stdout);
}

static void print_steps_for_sshd(const struct access_ssh_written *w)
{
    size_t n = 0;
    for (size_t i = 0; i < w->n; i++) {
        const struct access_ssh_change *c = &w->changes[i];
        if (c->action == ACCESS_SSH_FOREIGN || c->action == ACCESS_SSH_REMOVED ||
            !slice_has_suffix(slice_str(c->name), SLICE_LIT(ACCESS_SSH_KEYS_SUFFIX)))
            continue;
        printf("%s%.*s", n++ ? ", " : "\nThese accounts will only forward ports: ",
               (int)(strlen(c->name) - strlen(ACCESS_SSH_KEYS_SUFFIX)), c->name);
    }
    if (n > 0)
        fputs(".\nThey lose their shell, password and other SSH keys.", stdout);
    puts("\nMake sure that this is the first line of sshd's configuration, and reload sshd:");
}

static void print_next_steps(const struct request *q, const struct access_ssh_written *w)
{
    AUTO(mem_free_at) char *policy = mem_printf("%s/" ACCESS_SSH_POLICY, w->server_dir);
    AUTO(mem_free_at) char *policy_word = shell_word(policy);
    const char *quote = strpbrk(w->server_dir, " #") ? "\"" : "";
    enum access_ssh_action config = w->changes[0].action;
    if (config == ACCESS_SSH_UNCHANGED)
        return;
    if (q->server == ACCESS_SSH_HUB)
        printf("\nThe hub will accept only these keys, so it must not share its configuration with "
               "sshd.\nStart the hub with --policy %s, and make this the first line of its "
               "configuration:\n",
               policy_word);
    else
        print_steps_for_sshd(w);
    printf("  Include %s%s/" ACCESS_SSH_CONFIG "%s\n", quote, w->server_dir, quote);
}

static void print_text(const struct request *q, const struct access_ssh_written *w)
{
    for (size_t i = 0; i < w->n; i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", q->dir, w->changes[i].name);
        char shown[ERR_TEXT_MAX];
        text_show(slice_str(path), shown, sizeof(shown));
        if (w->changes[i].action != ACCESS_SSH_FOREIGN)
            printf("%-9s %s\n", actions[w->changes[i].action], shown);
    }
    print_next_steps(q, w);
}

static int write_files(const struct request *q, const struct access_ssh_rights *r)
{
    AUTO(access_ssh_written_fini) struct access_ssh_written written = {0};
    struct err err = {0};
    size_t keys_n;
    umask(022); /* each account must be able to read its keys, and nobody else to write them */
    if (access_ssh_write(r, q->dir, q->server_dir, &written, &err) != RC_OK)
        return cli_fail(2, "%s", err.text);
    access_ssh_keys(r, &keys_n);
    if (keys_n == 0)
        fputs("warning: the access file has no ssh entries, so the files authorize no key\n",
              stderr);
    else if (!q->server_dir)
        check_modes(written.server_dir);
    warn_of_foreign_files(q, &written);
    if (q->server == ACCESS_SSH_SSHD)
        warn_of_accounts(q, &written);
    if (q->json)
        print_json(r, &written);
    else
        print_text(q, &written);
    return 0;
}

int moat_access_ssh(struct cli *cli)
{
    AUTO(access_input_close) struct access_input in = {0};
    struct request q;
    struct access_ssh_rights *sshd = NULL;
    if (!parse_arguments(cli, &q) ||
        !access_input_open_for_sshd(&in, cli->args.v[0],
                                    q.server == ACCESS_SSH_SSHD ? &sshd : NULL))
        return 2;
    int status = access_input_prove(&in);
    if (status == 0) {
        status = write_files(&q, sshd ? sshd : in.ssh);
    } else if (status == 1) {
        access_input_print_failures(&in, stderr);
        cli_fail(1, "no file was written, because a test of the access file fails");
    }
    access_ssh_free(sshd);
    return status;
}
