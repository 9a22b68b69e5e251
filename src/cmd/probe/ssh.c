/* ssh - `moat probe` for SSH servers: turns the flags into the client's settings.
 *
 * No ssh_config is read unless -F names one, because a HostName line there would choose another
 * server than the one on the command line. */
#include "access/sshprobe/sshprobe.h"
#include "cmd/probe/inner.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/disk.h"
#include "pki/trust/route_names.h"
#include "setup/profile/profile.h"
#include "ssh/client/url.h"

#include <strings.h>
#include <unistd.h>

#define DIGITS "0123456789"

PRINTF(1, 2) static void say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("", fmt, args);
    va_end(args);
}

static void on_notice(const char *line)
{
    say("%s", line);
}

static bool is_single(const struct address *addr)
{
    const char *name = addr->name;
    if (addr->is_path)
        return name[0] == '/' && !strpbrk(name, "*?,") && !strstr(name, ":");
    /* "10.0.0.1-20" has the syntax of a host name, but means a range. */
    bool is_range = strchr(name, '-') && !name[strspn(name, DIGITS ".-")];
    return addr->port != 0 && !is_range && !strpbrk(name, "*?,{}\"'\\");
}

static enum rc add_extras(const struct flag_values *flags, bool listens, struct buf *extras,
                          struct err *err)
{
    const struct flag_value *given = flag_strings(flags, listens ? "listen" : "reach");
    for (size_t i = 0; i < given->list_n; i++) {
        char quoted[TEXT_QUOTED_MAX];
        struct ssh_forward f = {listens};
        struct slice word = text_trim(slice_str(given->list[i]));
        bool is_port = strspn((const char *)word.p, DIGITS) >= word.n;
        AUTO(mem_free_at)
        char *text =
            mem_printf("%s%.*s", is_port ? "localhost:" : "", (int)word.n, (const char *)word.p);
        if (address_parse(text, &f.addr, NULL) != RC_OK || !is_single(&f.addr))
            return err_set(err, RC_INVALID,
                           "--%s %s is not one address: expected HOST:PORT, PORT or unix:/PATH, "
                           "without lists, ranges or wildcards; repeat the flag for each address",
                           given->flag->name, text_quote(word, quoted));
        buf_append(extras, &f, sizeof(f));
    }
    return RC_OK;
}

/* For a cluster's forwarding account, the default key is the client directory's, and the members'
 * host keys are next to the key. Returns the key, or NULL. */
static const char *use_route(const char *key, struct sshconf_query *query, struct arena *arena)
{
    AUTO(profile_fini) struct profile profile = {0};
    if (!key && profile_read(&profile, NULL, NULL) == RC_OK)
        key = arena_string(arena, slice_str(profile.key));
    AUTO(mem_free_at) char *dir = key ? os_disk_parent(key) : NULL;
    const char *hosts = dir ? arena_printf(arena, "%s/" ROUTE_HOSTS_FILE, dir) : "";
    if (access(hosts, R_OK) == 0)
        sshconf_texts_add(&query->options, arena,
                          arena_printf(arena, "UserKnownHostsFile=\"%s\"", hosts));
    return key;
}

/* Returns NULL on failure. */
static struct sshconf_host *resolve(const struct probe_command *c, struct arena *arena,
                                    struct err *err)
{
    /* The first value of a setting wins, so -o overrides these. */
    static const char *const defaults[] = {"StrictHostKeyChecking=yes", "UpdateHostKeys=no",
                                           "AddKeysToAgent=no", "ClearAllForwardings=yes"};
    const struct flag_values *flags = &c->cli->flags;
    const struct flag_value *options = flag_strings(flags, "ssh-option");
    const char *config = flag_given(flags, "ssh-config");
    const struct tunnel_url url = {c->url, flag_given(flags, "ssh-hostkey")};
    struct sshconf_query query = {.destination =
                                      arena_string(arena, slice_of(c->url, strcspn(c->url, "?"))),
                                  .file = config ? config : "none"};
    struct sshconf_host *host = NULL;
    struct host_url parts;
    const char *pin = NULL;
    if (tunnel_url_parse(&url, arena, &parts, &pin, err) != RC_OK)
        return NULL;
    if (!pin && *parts.query) {
        err_set(err, RC_INVALID, "the URL's hostkey is empty");
        return NULL;
    }
    for (size_t i = 0; i < options->list_n; i++)
        sshconf_texts_add(&query.options, arena, options->list[i]);
    for (size_t i = 0; i < ARRAY_LEN(defaults); i++)
        sshconf_texts_add(&query.options, arena, defaults[i]);
    const char *key = flag_given(flags, "ssh-id");
    if (!config && strcmp(parts.user, ROUTE_ACCOUNT) == 0)
        key = use_route(key, &query, arena);
    query.options_behind = query.options.n; /* the URL's account and port override -o */
    if (sshconf_query_read_pipe(&query, arena, err) != RC_OK ||
        sshconf_host_resolve(&query, arena, &host, err) != RC_OK)
        return NULL;
    host->pinned_host_key = pin;
    /* The rights depend on the key, so no other key may log in when one is named. */
    if (key)
        tunnel_use_identity(host, key, arena);
    return host;
}

static int fail_with_lines(const char *why)
{
    struct slice rest = slice_str(why);
    struct slice line = slice_take_until(&rest, '\n');
    int status = cli_fail(PROBE_EXIT_UNDECIDED, "%.*s", (int)line.n, (const char *)line.p);
    while (rest.n > 0) {
        line = slice_take_until(&rest, '\n');
        say("%.*s", (int)line.n, (const char *)line.p);
    }
    return status;
}

int probe_command_ssh(const struct probe_command *c, struct probe_report *report)
{
    static const char *const names[] = {"ssh-id", "ssh-hostkey", "ssh-config"};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf extras = {0};
    AUTO(mem_free_at) char *why = NULL;
    const struct flag_values *flags = &c->cli->flags;
    struct err err = {0};
    /* An unset shell variable must not select another key, or drop a pin. */
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (flag_changed(flags, names[i]) && !*flag_string(flags, names[i]))
            return cli_usage_error(c->cli, "--%s is empty", names[i]);
    if (add_extras(flags, false, &extras, &err) != RC_OK ||
        add_extras(flags, true, &extras, &err) != RC_OK)
        return cli_usage_error(c->cli, "%s", err.text);
    const struct sshconf_host *host = resolve(c, &arena, &err);
    if (!host)
        return cli_fail(PROBE_EXIT_UNDECIDED, "%s", err.text);
    if (c->cli->args.n == 0 && strcasecmp(host->alias, host->hostname) == 0)
        return cli_usage_error(c->cli,
                               "the file has no HostName for all hosts: add the server's URL");
    if (strcasecmp(host->alias, host->hostname) != 0)
        probe_report_note(report, "%s stands for %s port %u", host->alias, host->hostname,
                          host->port);
    const struct sshprobe_options opt = {
        .loop = c->loop->io,
        .host = host,
        .file = c->file,
        .extras = (const void *)extras.p,
        .extras_n = extras.n / sizeof(struct ssh_forward),
        .timeout_ms = c->timeout_ms < UINT32_MAX ? (uint32_t)c->timeout_ms : UINT32_MAX,
        .notice = on_notice};
    return sshprobe_run(&opt, report, &why) == RC_OK ? 0 : fail_with_lines(why);
}
