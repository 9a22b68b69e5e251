/* probe - `moat probe`: checks the command line, runs the probe that the URL selects, and prints
 * the report. */
#include "cmd/probe/probe.h"

#include "access/probe/target.h"
#include "cmd/common/cmd.h"
#include "cmd/probe/inner.h"
#include "core/base/text.h"

const char probe_about[] =
    "Logs in to one server with your own credential, and reports what that credential\n"
    "can really do. Nothing on the server is changed. With --access, the result is\n"
    "compared with an access file.\n\n"
    "The URL is https://HOST:PORT, http://HOST:PORT or unix://PATH for moat and etcd,\n"
    "and ssh://ACCOUNT@HOST[:PORT] for moat hub and sshd.\n"
    "Lists, ranges and wildcards of hosts or ports are not accepted.\n\n"
    "Exit status: 0 nothing beyond the file, 1 a right beyond the file, 2 could not tell.";

const struct flag probe_flags[] = {
    {"access", FLAG_STRING, NULL, "access file to compare with; - for standard input"},
    {"strict", FLAG_BOOL, NULL,
     "also fail on rights that the server lacks, or that no access file can remove"},
    {"cert", FLAG_STRING, NULL, "client certificate file"},
    {"key", FLAG_STRING, NULL, "private key file for --cert"},
    {"cacert", FLAG_STRING, NULL,
     "file of trusted CA certificates (default: servers.pem or ca.pem next to --cert)"},
    {"insecure-skip-tls-verify", FLAG_BOOL, NULL, "do not verify the server's certificate"},
    {"user", FLAG_STRING, NULL, "NAME[:PASSWORD] to log in with; prompts for a missing password"},
    {"password", FLAG_STRING, NULL, "password for --user, whose value is then only the name"},
    {"command-timeout", FLAG_DURATION, "30s", "timeout for each attempt"},
    {"ssh-id", FLAG_STRING, NULL, "SSH private key file (default: the SSH agent and ~/.ssh)", 'i'},
    {"ssh-hostkey", FLAG_STRING, NULL, "public key of the SSH host (default: use known_hosts)"},
    {"ssh-option", FLAG_STRINGS, NULL, "ssh_config setting, such as UserKnownHostsFile=FILE", 'o',
     .unsplit = true},
    {"ssh-config", FLAG_STRING, NULL, "ssh_config file to read (default: none)", 'F'},
    {"reach", FLAG_STRINGS, NULL, "with ssh://, also try to connect to this one address",
     .unsplit = true},
    {"listen", FLAG_STRINGS, NULL, "with ssh://, also try to listen on this one address",
     .unsplit = true},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

/* Returns 0, or the exit status after a usage error. */
static int check_command_line(const struct cli *cli)
{
    const char *access = flag_given(&cli->flags, "access");
    if (cli->args.n == 0 && !flag_given(&cli->flags, "ssh-config"))
        return cli_usage_error(cli, "the server is missing: give its URL, such as "
                                    "https://HOST:2379");
    if (cli->args.n > 1)
        return cli_usage_error(cli, "moat probe checks one server, but got %zu arguments",
                               cli->args.n);
    if (!cmd_wants_json(cli, &(bool){0}))
        return 2;
    /* An unset shell variable must not turn the comparison off. */
    if (flag_changed(&cli->flags, "access") && (!access || !*access))
        return cli_usage_error(cli, "--access is empty: give the path of an access file");
    if (flag_bool(&cli->flags, "strict") && !access)
        return cli_usage_error(cli, "--strict needs --access FILE");
    if (flag_duration(&cli->flags, "command-timeout") < (int64_t)NS_PER_MS)
        return cli_usage_error(cli, "--command-timeout must be at least 1ms");
    return 0;
}

/* A flag that the probe would ignore must not look as if it had been tested. */
static int check_flags_fit(const struct cli *cli, bool ssh)
{
    static const char *const for_ssh[] = {"ssh-id", "ssh-hostkey", "ssh-option", "ssh-config",
                                          "reach",  "listen",      NULL};
    static const char *const for_etcd[] = {"cert", "key",      "cacert", "insecure-skip-tls-verify",
                                           "user", "password", NULL};
    for (const char *const *name = ssh ? for_etcd : for_ssh; *name; name++)
        if (flag_changed(&cli->flags, *name))
            return cli_usage_error(cli, "--%s %s", *name,
                                   ssh ? "does not apply to an SSH server: use "
                                         "ssh://ACCOUNT@HOST -i KEY"
                                       : "needs a URL of the form ssh://ACCOUNT@HOST[:PORT]");
    return 0;
}

static int print_report(const struct cli *cli, const struct probe_report *report)
{
    bool strict = flag_bool(&cli->flags, "strict");
    struct buf out = {0};
    if (strcmp(flag_string(&cli->flags, "write-out"), "json") == 0)
        probe_report_json(report, strict, &out);
    else
        probe_report_text(report, strict, &out);
    cli_print(&out, stdout);
    return probe_report_status(report, strict);
}

static int run_probe(struct cli *cli, const char *url, const struct access_file *file)
{
    AUTO(probe_report_fini)
    struct probe_report report = {.url = url, .file = file ? file->path : NULL};
    struct blocking_loop loop;
    struct err err = {0};
    if (blocking_loop_init(&loop, &err) != RC_OK)
        return cli_fail(PROBE_EXIT_UNDECIDED, "%s", err.text);
    const struct probe_command c = {
        cli, url, file, &loop, (uint64_t)flag_duration(&cli->flags, "command-timeout") / NS_PER_MS};
    int status =
        probe_target_is_ssh(url) ? probe_command_ssh(&c, &report) : probe_command_etcd(&c, &report);
    blocking_loop_fini(&loop);
    return status != 0 ? status : print_report(cli, &report);
}

int moat_probe(struct cli *cli)
{
    AUTO(access_file_fini) struct access_file file = {0};
    AUTO(arena_fini) struct arena arena = {0};
    struct err err = {0};
    int status = check_command_line(cli);
    if (status != 0)
        return status;
    const char *config = flag_given(&cli->flags, "ssh-config");
    const char *alias = config && strchr(config, '/') ? strrchr(config, '/') + 1 : config;
    const char *url = cli->args.n > 0 ? arena_string(&arena, text_trim(slice_str(cli->args.v[0])))
                                      : arena_printf(&arena, "ssh://%s", alias);
    const char *access = flag_given(&cli->flags, "access");
    status = check_flags_fit(cli, probe_target_is_ssh(url));
    if (status != 0)
        return status;
    if (probe_target_check(url, &err) != RC_OK)
        return cli_usage_error(cli, "%s", err.text);
    if (access && access_file_read(access, &file, &err) != RC_OK)
        return cli_fail(PROBE_EXIT_UNDECIDED, "%s", err.text);
    return run_probe(cli, url, access ? &file : NULL);
}
