#include "cmd/setup/tunnels.h"

#include "cmd/setup/commands.h"
#include "cmd/ssh/hub.h"
#include "doctor/machine/machine.h"
#include "setup/tunnel/print.h"
#include "setup/tunnel/share.h"

#include <unistd.h>

const char hub_invite_about[] =
    "Prints a `moat join` command that enrols one device. Without -f, it starts this machine's\n"
    "hub if necessary. See INVITATIONS in moat-hub(8).\n\n"
    "  moat hub invite web --listen 8001    web offers a service as the hub's port 8001\n"
    "  moat hub invite ops --reach web      ops may connect to it\n"
    "  moat hub invite desk --share         desk invites its own guests with `moat share`\n"
    "  moat hub invite web --replace        a new device gets the name, port and rights";

const char share_about[] =
    "Prints a `moat join` command with which a guest reaches ports of this machine. The hub\n"
    "between them sees only ciphertext. This machine must have joined with a token from\n"
    "`moat hub invite NAME --share`. See moat-share(1).";

/* clang-format off */
#define INVITATION_FLAGS                                                                           \
    {"for", FLAG_DURATION, NULL, "end the access this long from now (default: never)"},            \
    {"key", FLAG_STRING, NULL, "enrol this .pub file, and print a command for OpenSSH's ssh"},     \
    {"list", FLAG_BOOL, NULL, "list the enrolled keys and the unused tokens"},                     \
    {"replace", FLAG_BOOL, NULL, "revoke the name's key now, and keep its rights for a new one"},  \
    {"valid", FLAG_DURATION, "1h", "how long the token is valid"},                                 \
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'}
/* clang-format on */

const struct flag hub_invite_flags[] = {
    INVITATION_FLAGS,
    {"account", FLAG_STRING, NULL, "account of all enrolled keys (default: moat-tunnel, or yours)"},
    {"address", FLAG_STRING, NULL, "HOST[:PORT] by which the device reaches the hub"},
    {"listen", FLAG_STRINGS, NULL, "the hub's port at which the device may offer a service"},
    {"publish", FLAG_BOOL, NULL, "make that port a real loopback port on the hub's machine"},
    {"reach", FLAG_STRINGS, NULL, "a device's name or HOST:PORT that the device may connect to"},
    {"share", FLAG_BOOL, NULL, "let the device invite guests with `moat share`"},
};

const struct flag share_flags[] = {
    INVITATION_FLAGS,
    {"dir", FLAG_STRING, NULL, "the directory that was given to `moat join`"},
    {"name", FLAG_STRING, NULL, "the tunnel, if several were invited with --share"},
    {"revoke", FLAG_STRING, NULL, "revoke this guest, and end its connections"},
    {"with", FLAG_STRING, NULL, "the name of the guest to invite"},
};

static struct inviter_terms common_terms(const struct flag_values *f, const char *name)
{
    return (struct inviter_terms){name, .key_file = flag_given(f, "key"),
                                  .replaces = flag_bool(f, "replace"),
                                  .valid_s = flag_duration(f, "valid") / (int64_t)NS_PER_S,
                                  .for_s = flag_duration(f, "for") / (int64_t)NS_PER_S};
}

static const char *find_misuse(const struct flag_values *f, const struct inviter_terms *t)
{
    if (t->valid_s < 1 || t->valid_s > ENROL_VALID_S_MAX)
        return "--valid must be from 1s to 30d";
    if (flag_changed(f, "for") && (t->for_s < 1 || t->for_s > INT32_MAX))
        return "--for must be a duration such as 8h or 90d";
    if (t->publishes && t->listen < 1024) /* the hub has dropped root's privileges */
        return "--publish needs --listen with a port of at least 1024";
    if (t->shares && (t->listen > 0 || t->reach.n > 0 || t->key_file))
        return "--share cannot be used with --listen, --reach or --key";
    if (!t->name && (t->listen > 0 || t->reach.n > 0 || t->shares || t->replaces || t->key_file))
        return "the name of the device to invite is missing";
    return NULL;
}

static void suggest_hub(void *arg, struct hub_inquiry *hub)
{
    struct setup *s = arg;
    if (hub->checks || slice_has_suffix(slice_str(hub->opt.state_dir), SLICE_LIT("/share")))
        return; /* it is stopped, or belongs to `moat share` */
    if (geteuid() == 0 && hub->account)
        return; /* an ordinary user must not keep root from starting the service */
    err_set(&s->err, RC_EXISTS, "another hub runs on this machine; select it, as its user:");
    const char *line = setup_command(s, "control", hub->opt.control);
    if (!hub->hub_runs) /* only its user can find the socket */
        line = setup_text(s, "%s  # with the hub's -f, if any", setup_command(s, NULL, NULL));
    const char *sudo = hub->account ? setup_text(s, "sudo -u %s ", hub->account) : "sudo ";
    setup_advise(s, "  %s%s", hub->hub_runs ? "" : sudo, line);
}

static enum rc invite(struct setup *s, const struct inviter_terms *terms)
{
    AUTO(inviter_fini) struct inviter v = inviter_of(s, hub_options_of(s->cli));
    const struct flag_values *f = &s->cli->flags;
    v.may_start =
        !flag_changed(f, "config") && !flag_changed(f, "state-dir") && !flag_changed(f, "control");
    if (v.may_start && !hub_admin_finds_hub(v.hub.opt.control) && inviter_open(&v) == RC_OK &&
        v.store.records.n == 0)
        machine_survey_hubs(suggest_hub, s);
    if (s->err.rc != RC_OK)
        return s->err.rc;
    if (!terms->name) {
        if (inviter_open(&v) == RC_OK)
            print_records(s, &v.store);
    } else if (inviter_prepare(&v, terms) == RC_OK && inviter_commit(&v) == RC_OK) {
        if (!v.hub.hub_runs)
            setup_say("Warning: no hub is running at %s. Start it before the device joins.",
                      v.hub.opt.control);
        print_invitation(&v, terms->key_file);
    }
    return s->err.rc;
}

static uint16_t parse_port(const char *text) /* returns 0 for anything else */
{
    struct flag_value v = {&(const struct flag){"listen", FLAG_UINT}};
    bool is_port =
        flag_value_set(&v, text, &(struct err){0}) == RC_OK && v.unsigned_number <= UINT16_MAX;
    return is_port ? (uint16_t)v.unsigned_number : 0;
}

int moat_hub_invite(struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    const struct flag_value *listen = flag_strings(f, "listen");
    const struct flag_value *reach = flag_strings(f, "reach");
    struct setup s = {.options.dir = "", .cli = cli};
    struct inviter_terms t = common_terms(f, cli->args.n > 0 ? cli->args.v[0] : NULL);
    t.address = flag_given(f, "address");
    t.account = flag_given(f, "account");
    t.listen = listen->list_n > 0 ? parse_port(listen->list[0]) : 0;
    t.reach = (struct texts){(const char *const *)reach->list, reach->list_n};
    t.publishes = flag_bool(f, "publish");
    t.shares = flag_bool(f, "share");
    if (!setup_choose_format(cli))
        return 2;
    if (cli->args.n + flag_bool(f, "list") != 1)
        return cli_usage_error(cli, "expected either the name of one device or --list");
    if (flag_changed(f, "listen") && t.listen == 0)
        return cli_usage_error(cli, "--listen must be a port from 1 to 65535");
    if (t.name && listen->list_n > 1)
        return cli_usage_error(cli,
                               "an invitation has only one --listen port; invite the device once "
                               "for each port, as in: moat hub invite %s-2 --listen %s",
                               t.name, listen->list[1]);
    if (t.name && t.listen == 0 && t.reach.n == 0 && !t.shares && !t.replaces)
        return cli_usage_error(
            cli, "specify the device's rights with --listen PORT, --reach NAME or --share");
    if (find_misuse(f, &t))
        return cli_usage_error(cli, "%s", find_misuse(f, &t));
    return setup_end(&s, invite(&s, &t));
}

int moat_hub_revoke(struct cli *cli)
{
    struct setup s = {.cli = cli};
    AUTO(inviter_fini) struct inviter v = inviter_of(&s, hub_options_of(cli));
    if (!setup_choose_format(cli))
        return 2;
    if (cli->args.n != 1)
        return cli_usage_error(cli, "expected one name; `moat hub invite --list` shows them");
    enum rc rc = inviter_revoke(&v, cli->args.v[0]);
    if (rc == RC_OK && *v.record.user && *v.record.key)
        setup_say("Its etcd user's certificates stay valid. To revoke all, run: moat pki revoke %s",
                  setup_word(&s, v.record.user));
    else if (rc == RC_OK && *v.record.user)
        setup_say("The token can still get a certificate. Also run: moat invite --cancel %s",
                  v.record.invitation);
    if (rc == RC_OK)
        print_removal(&s, cli->args.v[0]);
    if (rc == RC_NOT_FOUND)
        setup_advise(&s, "`moat hub invite --list` shows the names. To revoke a hand-written key, "
                         "delete its line.");
    return setup_end(&s, rc);
}

int moat_share(struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    struct setup s = {.options = {flag_given(f, "name"), .dir = flag_string(f, "dir")}, .cli = cli};
    struct inviter_terms t = common_terms(f, flag_given(f, "with"));
    const char *revoked = flag_given(f, "revoke");
    t.reach = (struct texts){(const char *const *)cli->args.v, cli->args.n};
    if (!setup_choose_format(cli))
        return 2;
    if ((t.name != NULL) + (revoked != NULL) + flag_bool(f, "list") != 1 ||
        (t.name && t.reach.n == 0 && !t.replaces))
        return cli_usage_error(cli, "expected PORT --with NAME, or --list, or --revoke NAME");
    if (find_misuse(f, &t))
        return cli_usage_error(cli, "%s", find_misuse(f, &t));
    enum rc rc = t.name    ? share_invite(&s, t)
                 : revoked ? share_revoke(&s, revoked)
                           : share_list(&s);
    if (rc == RC_OK && revoked)
        print_removal(&s, revoked);
    return setup_end(&s, rc);
}
