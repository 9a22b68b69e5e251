#include "cmd/ssh/hub.h"

#include "cmd/common/cmd.h"
#include "core/base/mem.h"
#include "core/cli/help.h"
#include "ssh/hub/inquiry.h"
#include "ssh/hub/keygen.h"
#include "ssh/policy/question.h"

#include <getopt.h>
#include <stdio.h>

/* `moat hub` accepts sshd's options. They are parsed with getopt, because moat's usual parser would
 * treat -h (a host key) as help, and would split values at commas. */
#define SWITCHES ":46C:DE:TVc:def:g:h:o:p:qt"
enum { POLICY = 256, STRICT, STATE_DIR, CONTROL, METRICS, HELP };
static const struct option words[] = {
    {"config", required_argument, NULL, 'f'},
    {"policy", required_argument, NULL, POLICY},
    {"strict-openssh", no_argument, NULL, STRICT},
    {"state-dir", required_argument, NULL, STATE_DIR},
    {"control", required_argument, NULL, CONTROL},
    {"metrics", required_argument, NULL, METRICS},
    {"help", no_argument, NULL, HELP},
    {0},
};

struct line {
    struct hub_options opt;
    struct buf settings, ports, host_keys; /* arrays of string pointers */
    const char *connection;
    bool test, print, help, version;
};

static void line_fini(struct line *l)
{
    hub_options_fini(&l->opt);
    buf_fini(&l->settings);
    buf_fini(&l->ports);
    buf_fini(&l->host_keys);
}

static void append_pointer(struct buf *list, const char *text)
{
    buf_append(list, &text, sizeof(text));
}

static const char *const *all_of(const struct buf *list, size_t *n)
{
    *n = list->n / sizeof(const char *);
    return (const void *)list->p;
}

static void apply_switch(struct line *l, int letter, const char *value)
{
    struct hub_options *opt = &l->opt;
    const struct {
        int letter;
        bool *flag;
        const char **text;
        struct buf *list;
        const char *setting; /* the equivalent sshd_config setting */
    } rows[] = {
        {'4', .setting = "AddressFamily inet"},
        {'6', .setting = "AddressFamily inet6"},
        {'D', &opt->foreground},
        {'E', .text = &opt->log_file},
        {'T', &l->print},
        {'V', &l->version},
        {'c', .setting = "HostCertificate"},
        {'d', &opt->foreground},
        {'d', &opt->log_to_stderr, .setting = "LogLevel DEBUG"},
        {'e', &opt->log_to_stderr},
        {'f', .text = &opt->args.file},
        {'g', .setting = "LoginGraceTime"},
        {'h', .list = &l->host_keys},
        {'o', .list = &l->settings},
        {'p', .list = &l->ports},
        {'q', .setting = "LogLevel QUIET"},
        {'t', &l->test},
        {POLICY, .text = &opt->policy},
        {STRICT, &opt->args.strict},
        {STATE_DIR, .text = &opt->state_dir},
        {CONTROL, .text = &opt->control},
        {METRICS, .text = &opt->metrics},
        {HELP, &l->help},
    };
    if (letter == 'C')
        l->connection =
            l->connection ? arena_printf(&l->opt.arena, "%s,%s", l->connection, value) : value;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (rows[i].letter != letter)
            continue;
        if (rows[i].flag)
            *rows[i].flag = true;
        if (rows[i].text)
            *rows[i].text = value;
        if (rows[i].list)
            append_pointer(rows[i].list, value);
        if (rows[i].setting)
            append_pointer(&l->settings,
                           value ? arena_printf(&l->opt.arena, "%s %s", rows[i].setting, value)
                                 : rows[i].setting);
    }
}

/* Parse the command line into `l`. Returns 0, or an exit status after printing the error. */
static int parse(const struct cli *cli, struct line *l)
{
    AUTO(mem_free_at) char **argv = mem_calloc(cli->args.n + 2, sizeof(*argv));
    struct sshconf_server_args *args = &l->opt.args;
    int argc = (int)cli->args.n + 1;
    argv[0] = (char[]){"hub"};
    memcpy(argv + 1, cli->args.v, cli->args.n * sizeof(*argv));
    optind = 0;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has started yet */
    for (int letter; (letter = getopt_long(argc, argv, SWITCHES, words, NULL)) != -1;) {
        if (letter == ':' && optopt != 'h')
            return cli_usage_error(cli, "%s needs a value", argv[optind - 1]);
        if (letter == '?' && optopt > 0 && optopt < POLICY)
            return cli_usage_error(cli, "unknown option -%c", optopt);
        if (letter == '?')
            return cli_usage_error(cli, "unknown flag: %s", argv[optind - 1]);
        apply_switch(l, letter == ':' ? HELP : letter, optarg);
    }
    if (optind < argc)
        return cli_unknown_command(cli, argv[optind]);
    if (l->connection && !l->print)
        return cli_usage_error(cli, "-C can only be used with -T");
    args->options = all_of(&l->settings, &args->n_options);
    args->ports = all_of(&l->ports, &args->n_ports);
    args->host_keys = all_of(&l->host_keys, &args->n_host_keys);
    return 0;
}

struct hub_options hub_options_of(const struct cli *cli)
{
    struct hub_options opt = {.args.file = flag_given(&cli->flags, "config"),
                              .args.strict = flag_bool(&cli->flags, "strict-openssh"),
                              .policy = flag_given(&cli->flags, "policy"),
                              .state_dir = flag_given(&cli->flags, "state-dir"),
                              .control = flag_given(&cli->flags, "control")};
    hub_options_complete(&opt);
    return opt;
}

int moat_hub(struct cli *cli)
{
    AUTO(line_fini) struct line l = {0};
    AUTO(buf_fini) struct buf text = {0};
    int status = parse(cli, &l);
    if (status != 0)
        return status;
    if (l.help)
        help_print(cli->program, cli->name, cli->command, &text);
    else if (l.version)
        buf_append_str(&text, "moat " MOAT_VERSION "\n");
    if (text.n > 0) {
        cli_print(&text, stdout);
        return 0;
    }
    if (l.test || l.print)
        return hub_test(&l.opt, l.print, l.connection);
    bool placed = l.opt.state_dir || l.opt.control;
    hub_options_complete(&l.opt);
    if (!placed && hub_admin_finds_hub(l.opt.control))
        hub_options_use_alternate_paths(&l.opt);
    return hub_run(&l.opt);
}

int moat_hub_connect(struct cli *cli)
{
    AUTO(hub_inquiry_fini) struct hub_inquiry q = {.opt = hub_options_of(cli)};
    struct permit_question t = {0};
    if (cli->args.n != 1)
        return cli_usage_error(cli, "expected one tunnel endpoint, such as tun/localhost:8001");
    const char *name = cli->args.v[0];
    if (enrol_name_is_valid(name) && hub_admin_finds_hub(q.opt.control) &&
        hub_inquiry_load(&q, true, (struct slice){0}, NULL) == RC_OK &&
        permit_question_parse(&q.survey, name, &t, NULL) == RC_OK)
        name = arena_printf(&q.opt.arena, "%s/localhost:%u", t.account, t.name.port);
    return hub_admin_connect(q.opt.control, name, &q.err) == RC_OK ? 0
                                                                   : cli_fail(1, "%s", q.err.text);
}

static int admin_request(const struct cli *cli, const char *verb, const char *name)
{
    AUTO(hub_options_fini) struct hub_options opt = hub_options_of(cli);
    AUTO(buf_fini) struct buf answer = {0};
    struct err err = {0};
    if (hub_admin_request(opt.control, verb, name, &answer, &err) != RC_OK)
        return cli_fail(1, "%s", err.text);
    struct slice rest = buf_slice(&answer);
    /* In the answer to `release`, the lines after the first are warnings. Print them to standard
     * error. */
    if (strcmp(verb, "release") == 0 && slice_take_until(&rest, '\n').n > 0) {
        fwrite(rest.p, 1, rest.n, stderr);
        answer.n -= rest.n;
    }
    cli_print(&answer, stdout);
    return 0;
}

int moat_hub_release(struct cli *cli)
{
    if (cli->args.n != 1)
        return cli_usage_error(cli, "expected one tunnel endpoint, such as tun/localhost:8001");
    return admin_request(cli, "release", cli->args.v[0]);
}

int moat_hub_status(struct cli *cli)
{
    bool json;
    if (cli->args.n > 0)
        return cli_usage_error(cli, "hub status accepts no arguments");
    if (!cmd_wants_json(cli, &json))
        return 2;
    return admin_request(cli, json ? "status-json" : "status", "");
}

int moat_hub_keygen(struct cli *cli)
{
    AUTO(buf_fini) struct buf line = {0};
    struct err err = {0};
    if (cli->args.n != 1 || !*cli->args.v[0] || strcmp(cli->args.v[0], "-") == 0)
        return cli_usage_error(cli, "expected the name of one key file");
    if (hub_keygen(cli->args.v[0], &line, &err) != RC_OK)
        return cli_fail(1, "%s", err.text);
    cli_print(&line, stdout);
    return 0;
}
