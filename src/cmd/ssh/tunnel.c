/* tunnel - converts the command line of `moat tunnel`, or of moat invoked as ssh, into the options
 * of a tunnel. */
#include "ssh/client/tunnel.h"
#include "core/text/host_pattern.h"
#include "setup/tunnel/join.h"

#include "cmd/common/cmd.h"
#include "core/base/mem.h"
#include "core/cli/help.h"
#include "ssh/client/status.h"
#include "ssh/client/url.h"
#include "ssh/config/switches.h"
#include "ssh/proto/algorithms.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

struct call {
    const char *name; /* the name that the program was invoked as */
    bool as_ssh;
    struct arena arena;
    struct sshconf_switches switches;
    struct flag_values flags;
    struct tunnel_options opt;
    int parent; /* with -f, the pipe that tells the parent that the tunnel is ready */
    /* the host in the --seeds URLs, which replaces %h in --ssh-url; may be NULL */
    const char *seed_host;
};

static void call_fini(struct call *c)
{
    flag_values_fini(&c->flags);
    arena_fini(&c->arena);
}

PRINTF(1, 2) static int say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("", fmt, args);
    va_end(args);
    return TUNNEL_FAILED;
}

/* ---- The command line ---- */

static const struct command *tunnel_command(void)
{
    return command_at(&moat_program, "tunnel");
}

static bool has_value(const char *name)
{
    for (size_t i = 0; i < tunnel_command()->flags_n; i++)
        if (strcmp(name, tunnel_command()->flags[i].name) == 0)
            return tunnel_command()->flags[i].type != FLAG_BOOL;
    return false;
}

static enum rc parse_flags(struct call *c, size_t n, char **words, struct err *err)
{
    AUTO(flag_args_fini) struct flag_args rest = {0};
    command_flags(&moat_program, tunnel_command(), &c->flags);
    c->flags.own_words = true;
    enum rc rc = flag_values_parse(&c->flags, (int)n, words, &rest, err);
    if (rc == RC_OK && rest.n > 0)
        return err_set(err, RC_INVALID,
                       "unexpected argument \"%s\"; to select a control socket, use --control",
                       rest.v[0]);
    return rc;
}

static enum rc parse(struct call *c, char **words, struct err *err)
{
    enum rc rc = sshconf_switches_parse(words, has_value, &c->arena, &c->switches, err);
    const struct sshconf_texts *own = &c->switches.long_options;
    return rc == RC_OK ? parse_flags(c, own->n, (void *)own->at, err) : rc;
}

static int usage_error(const struct call *c, const char *why)
{
    return say("%s\nusage: %s %s\nRun '%s --help' for more.", why, c->name, tunnel_command()->args,
               c->name);
}

/* `seed` is the address of an etcd server from --seeds. If --ssh-url contains %h, the tunnel logs
 * in to that server's machine. In that case, save the seed's host name as the value of %h, and
 * change the host in `seed` to localhost. */
static enum rc take_seed_host(struct call *c, struct address *seed, struct err *err)
{
    if (seed->is_path || !host_pattern_in_url(flag_string(&c->flags, "ssh-url")))
        return RC_OK;
    if (c->seed_host && strcmp(c->seed_host, seed->name) != 0)
        return err_set(err, RC_INVALID,
                       "--ssh-url has %%h, and --seeds names both %s and %s, but a tunnel has one "
                       "SSH host: run one tunnel for each host",
                       c->seed_host, seed->name);
    c->seed_host = arena_string(&c->arena, slice_str(seed->name));
    if (!address_host_is_localhost(seed->name))
        snprintf(seed->name, sizeof(seed->name), "localhost");
    return RC_OK;
}

/* Add a local forward for each etcd URL in --seeds. Without --listen, the local port is the URL's
 * port, raised if necessary to exceed the previous local port. For example, three URLs with port
 * 2379 get 2379, 2380 and 2381. */
static enum rc add_seeds(struct call *c, struct err *err)
{
    const struct flag_value *seeds = flag_strings(&c->flags, "seeds");
    const struct flag_value *listens = flag_strings(&c->flags, "listen");
    unsigned port = 0;
    if (listens->list_n > seeds->list_n)
        return err_set(err, RC_INVALID, "--listen has more addresses than --seeds has URLs");
    for (size_t i = 0; i < seeds->list_n; i++) {
        char text[ADDRESS_TEXT_MAX];
        struct tunnel_seed seed;
        if (tunnel_seed_parse(seeds->list[i], &seed, err) != RC_OK ||
            take_seed_host(c, &seed.addr, err) != RC_OK)
            return RC_INVALID;
        if (seed.addr.is_path && i >= listens->list_n)
            return err_set(err, RC_INVALID,
                           "%s has no port: use --listen to choose a local address for it",
                           seeds->list[i]);
        port = seed.addr.port > port ? seed.addr.port : port + 1;
        AUTO(mem_free_at)
        char *here =
            i < listens->list_n ? mem_strdup(listens->list[i]) : mem_printf("127.0.0.1:%u", port);
        AUTO(mem_free_at)
        char *forward = seed.addr.is_path
                            ? mem_printf("%s:[%s]", here, seed.addr.name)
                            : mem_printf("%s:%s", here, address_format(&seed.addr, text));
        sshconf_switches_set(&c->switches, &c->arena, "LocalForward", forward);
        sshconf_switches_set(&c->switches, &c->arena, "ExitOnForwardFailure", "yes");
    }
    return RC_OK;
}

static enum rc resolve_first(struct call *c, struct sshconf_host **out, struct err *err)
{
    const struct tunnel_url url = {flag_given(&c->flags, "ssh-url"),
                                   flag_given(&c->flags, "ssh-hostkey"),
                                   flag_given(&c->flags, "ssh-id"), c->seed_host};
    struct sshconf_switches *s = &c->switches;
    if (url.url && s->query.destination)
        return err_set(err, RC_INVALID,
                       "both --ssh-url and \"%s\" specify the destination: use only one",
                       s->query.destination);
    if (!url.url && (url.hostkey || url.id))
        return err_set(err, RC_INVALID, "--ssh-hostkey and --ssh-id require --ssh-url");
    if (sshconf_query_read_pipe(&s->query, &c->arena, err) != RC_OK)
        return RC_INVALID;
    if (url.url || (flag_changed(&c->flags, "seeds") && !s->command))
        sshconf_switches_set(s, &c->arena, "SessionType", "none");
    return url.url ? tunnel_url_resolve(&url, &s->query, &c->arena, out, err)
                   : sshconf_host_resolve(&s->query, &c->arena, out, err);
}

static enum rc set_command(const struct call *c, struct sshconf_host *host, struct err *err)
{
    if (c->switches.command && host->remote_command)
        return err_set(err, RC_INVALID, "Cannot execute command-line and remote command.");
    if (c->switches.command)
        host->remote_command = c->switches.command;
    if (host->background && !host->remote_command && !host->no_session)
        return err_set(err, RC_INVALID,
                       "Cannot fork into background without a command to execute. To only forward "
                       "ports, add -N.");
    if (host->subsystem && !host->remote_command)
        return err_set(err, RC_INVALID, "You must specify a subsystem to invoke.");
    return RC_OK;
}

/* Resolve a destination given with --also. A destination with a colon is read as HOST:PORT, unless
 * ssh_config maps that whole text to another host name. */
static enum rc resolve_also(struct call *c, const char *destination, struct sshconf_host **out,
                            struct err *err)
{
    struct sshconf_query query = c->switches.query;
    query.options_behind = query.options.n;
    query.destination = destination;
    enum rc rc = sshconf_host_resolve(&query, &c->arena, out, err);
    if (rc != RC_OK || !strchr((*out)->alias, ':') || !strstr((*out)->hostname, (*out)->alias))
        return rc;
    query.has_port = true;
    return sshconf_host_resolve(&query, &c->arena, out, err);
}

static enum rc resolve_hosts(struct call *c, struct err *err)
{
    const struct flag_value *also = flag_strings(&c->flags, "also");
    struct sshconf_host **hosts =
        arena_alloc(&c->arena, (also->list_n + 1) * sizeof(struct sshconf_host *));
    enum rc rc = resolve_first(c, &hosts[0], err);
    for (size_t i = 0; rc == RC_OK && i < also->list_n; i++)
        rc = resolve_also(c, also->list[i], &hosts[i + 1], err);
    c->opt.hosts = hosts;
    c->opt.n_hosts = also->list_n + 1;
    for (size_t i = 0; rc == RC_OK && i < c->opt.n_hosts; i++)
        rc = set_command(c, hosts[i], err);
    return rc;
}

static enum rc take_permissions(struct call *c, struct err *err)
{
    const struct flag_value *given = flag_strings(&c->flags, "permit-remote-open");
    /* Treat an empty --permit-remote-open as "none". The empty value may come from an unset shell
     * variable, and an empty list would permit all targets. */
    if (given->changed && given->list_n == 0)
        sshconf_texts_add(&c->opt.permitted, &c->arena, "none");
    for (size_t i = 0; i < given->list_n; i++) {
        struct err why = {0};
        if (sshconf_forward_check_permission(given->list[i], &why) != RC_OK)
            return err_set(err, why.rc, "--permit-remote-open: %s", why.text);
        sshconf_texts_add(&c->opt.permitted, &c->arena, given->list[i]);
    }
    return RC_OK;
}

static enum rc take_options(struct call *c, struct err *err)
{
    struct tunnel_options *opt = &c->opt;
    const struct sshconf_host *host = opt->hosts[0];
    opt->stdio = c->switches.stdio;
    opt->reconnect = flag_changed(&c->flags, "reconnect")
                         ? flag_bool(&c->flags, "reconnect")
                         : (host->no_session && !opt->stdio) || opt->n_hosts > 1;
    if (opt->stdio && opt->reconnect)
        return err_set(
            err, RC_INVALID,
            "-W forwards a single connection and cannot be used with --reconnect or --also");
    if (opt->n_hosts > 1 && !opt->reconnect)
        return err_set(err, RC_INVALID, "--also cannot be used with --reconnect=false");
    /* By default, try the first connection only once if moat was invoked as ssh, or if -f or
     * ExitOnForwardFailure is set. Such callers expect an immediate failure if the host is
     * unreachable. */
    bool is_awaited = (c->as_ssh || host->background || host->exit_on_forward_failure) &&
                      opt->n_hosts == 1 && !flag_changed(&c->flags, "reconnect");
    opt->first_attempts = host->attempts ? host->attempts : is_awaited || !opt->reconnect;
    if (flag_duration(&c->flags, "wait") < 0)
        return err_set(err, RC_INVALID, "--wait must not be negative");
    opt->wait_ns = (uint64_t)flag_duration(&c->flags, "wait");
    if (!c->as_ssh || flag_changed(&c->flags, "ssh-try-loopback-names"))
        opt->names = flag_bool(&c->flags, "ssh-try-loopback-names") ? DIRECT_TRY : DIRECT_EXPLAIN;
    opt->proxy_protocol = flag_bool(&c->flags, "proxy-protocol");
    opt->control = flag_given(&c->flags, "control");
    return take_permissions(c, err);
}

/* ---- Running ---- */

/* Return whether any host in the jump chain from `first` up to, but not including, `end` has this
 * warning. */
static bool has_warning(const struct sshconf_host *first, const struct sshconf_host *end,
                        const char *warning)
{
    for (const struct sshconf_host *h = first; h != end; h = h->jump)
        for (size_t i = 0; i < h->warnings.n; i++)
            if (strcmp(h->warnings.at[i], warning) == 0)
                return true;
    return false;
}

static void print_notes(const struct call *c, const struct sshconf_host *host)
{
    bool is_open = c->opt.permitted.n == 0 && strcmp(host->permit_remote_open.at[0], "any") == 0;
    bool is_quiet = host->log_level < SSHCONF_LOG_INFO;
    for (const struct sshconf_host *h = host; h && h->log_level >= SSHCONF_LOG_ERROR; h = h->jump)
        for (size_t i = 0; i < h->warnings.n; i++)
            if (!has_warning(host, h, h->warnings.at[i]))
                say("Warning: %s", h->warnings.at[i]);
    if (is_quiet)
        return;
    for (size_t i = 0; i < host->notes.n; i++)
        say("Note: %s", host->notes.at[i]);
    if (host->no_session && !c->opt.stdio && c->switches.command)
        say("Note: with -N, the command \"%s\" is not run; to add a second host, use --also",
            c->switches.command);
    for (size_t i = 0; i < host->n_forwards; i++)
        if (is_open && host->forwards[i].remote && host->forwards[i].socks)
            say("Warning: this -R lets %s connect to any address that this machine can reach; "
                "restrict it with --permit-remote-open HOST:PORT",
                host->alias);
}

static void print_seeds(const struct sshconf_host *host)
{
    char here[ADDRESS_TEXT_MAX];
    char there[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < host->n_forwards && host->log_level >= SSHCONF_LOG_INFO; i++) {
        const struct sshconf_forward *f = &host->forwards[i];
        if (!f->remote && !f->socks)
            say("%s%s forwards to %s via %s",
                *f->listen.name || host->gateway_ports ? "" : "localhost",
                address_format(&f->listen, here), address_format(&f->target, there), host->alias);
    }
}

static bool redirect(int fd, const char *path, int flags)
{
    int file = open(path, flags | O_CLOEXEC, 0600);
    return file >= 0 && dup2(file, fd) >= 0 && close(file) == 0;
}

/* Called when the tunnel is ready. With -f, detach from the terminal and notify the parent. Also
 * redirect stdout and stderr to /dev/null, so that a caller that reads them until EOF does not
 * block until the tunnel exits. A stream stays open if it is still needed, for example by a remote
 * command. */
static void on_ready(void *arg)
{
    const struct call *c = arg;
    const struct sshconf_host *host = c->opt.hosts[0];
    if (flag_changed(&c->flags, "seeds"))
        print_seeds(host);
    if (!host->background)
        return;
    (void)setsid();
    (void)redirect(STDIN_FILENO, "/dev/null", O_RDONLY);
    if (host->no_session && !c->opt.stdio)
        (void)redirect(STDOUT_FILENO, "/dev/null", O_WRONLY);
    if (host->no_session && !c->switches.log_file && host->log_level < SSHCONF_LOG_DEBUG)
        (void)redirect(STDERR_FILENO, "/dev/null", O_WRONLY);
    if (write(c->parent, "", 1) < 0)
        say("Note: the process that started this tunnel has exited");
    close(c->parent);
}

/* Fork before starting the tunnel, because threads do not survive a fork. The child keeps the
 * terminal for its prompts until the tunnel is ready. */
static int run_in_background(struct call *c)
{
    int ends[2];
    char byte;
    pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (child < 0)
        return say("cannot go into the background: %s", strerrordesc_np(errno));
    close(ends[child == 0 ? 0 : 1]);
    c->parent = ends[1];
    if (child == 0)
        return tunnel_run(&c->opt);
    if (read(ends[0], &byte, 1) == 1)
        return 0;
    (void)waitpid(child, NULL, 0);
    return TUNNEL_FAILED;
}

static int run(struct call *c)
{
    const char *log = c->switches.log_file;
    struct buf text = {0};
    struct err err = {0};
    if (add_seeds(c, &err) != RC_OK || resolve_hosts(c, &err) != RC_OK ||
        take_options(c, &err) != RC_OK)
        return say("%s", err.text);
    if (log && !redirect(STDERR_FILENO, log, O_WRONLY | O_CREAT | O_APPEND))
        return say("Couldn't open logfile %s: %s", log, strerrordesc_np(errno));
    for (size_t i = 0; i < c->opt.n_hosts; i++)
        print_notes(c, c->opt.hosts[i]);
    if (c->switches.print) {
        sshconf_host_print(c->opt.hosts[0], &text);
        cli_print(&text, stdout);
        return 0;
    }
    c->opt.ready = on_ready;
    c->opt.arg = c;
    return c->opt.hosts[0]->background ? run_in_background(c) : tunnel_run(&c->opt);
}

/* ---- Help, status and other subcommands ---- */

static int show_help(void)
{
    struct buf text = {0};
    help_print(&moat_program, "moat", tunnel_command(), &text);
    cli_print(&text, stdout);
    return 0;
}

static int show_algorithms(const char *kind)
{
    static const char *const kinds[] = {[SSH_FOR_KEX] = "kex",
                                        [SSH_FOR_HOSTS] = "key",
                                        [SSH_FOR_USERS] = "key-sig",
                                        [SSH_FOR_CIPHER] = "cipher",
                                        [SSH_FOR_MAC] = "mac"};
    unsigned purpose = 0;
    while (strcmp(kind, kinds[purpose]) != 0)
        if (++purpose == ARRAY_LEN(kinds))
            return say("Unsupported query \"%s\": -Q accepts cipher, kex, key, key-sig or mac",
                       kind);
    for (size_t i = 0; ssh_algorithm(purpose, i); i++)
        puts(ssh_algorithm(purpose, i));
    return 0;
}

static int show_status(const struct call *c)
{
    const char *form = flag_string(&c->flags, "write-out");
    struct buf text = {0};
    struct err err = {0};
    bool json = strcmp(form, "json") == 0;
    bool strict = flag_bool(&c->flags, "strict");
    bool well;
    if (!json && strcmp(form, "simple") != 0)
        return cli_fail(2, "--write-out must be simple or json");
    enum rc rc = tunnel_status(flag_given(&c->flags, "control"), json, strict, &text, &well, &err);
    cli_print(&text, stdout);
    return rc == RC_OK ? !well && (strict || flag_bool(&c->flags, "check"))
                       : cli_fail(1, "%s", err.text);
}

static int remove_tunnel(struct cli *cli, struct call *c)
{
    AUTO(flag_args_fini) struct flag_args names = {0};
    struct setup s = {.cli = cli};
    command_flags(&moat_program, tunnel_command(), &c->flags);
    if (flag_values_parse(&c->flags, (int)cli->args.n - 1, cli->args.v + 1, &names, &s.err) !=
        RC_OK)
        return cli_usage_error(cli, "%s", s.err.text);
    if (flag_bool(&c->flags, "help"))
        return show_help();
    if (names.n != 1)
        return cli_usage_error(cli, "expected the name of one tunnel");
    s.options.dir = flag_string(&c->flags, "dir");
    return setup_end(&s, tunnel_remove(&s, names.v[0]));
}

int moat_tunnel(struct cli *cli)
{
    AUTO(call_fini) struct call c = {cli->program ? "moat tunnel" : cli->name, !cli->program};
    struct err err = {0};
    char **words = cli->args.v;
    if (!c.as_ssh && cli->args.n > 0 && strcmp(words[0], "remove") == 0)
        return remove_tunnel(cli, &c);
    bool is_status = !c.as_ssh && cli->args.n > 0 && strcmp(words[0], "status") == 0;
    if ((is_status ? parse_flags(&c, cli->args.n - 1, words + 1, &err) : parse(&c, words, &err)) !=
        RC_OK)
        return is_status ? cli_usage_error(cli, "%s", err.text) : usage_error(&c, err.text);
    if (flag_bool(&c.flags, "help"))
        return show_help();
    if (is_status)
        return show_status(&c);
    if (c.switches.version)
        return fprintf(stderr, "moat %s\n", MOAT_VERSION) < 0;
    if (c.switches.question)
        return show_algorithms(c.switches.question);
    if (!c.switches.query.destination && !flag_changed(&c.flags, "ssh-url"))
        return usage_error(&c, "the destination is missing");
    return run(&c);
}
