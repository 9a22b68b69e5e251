/* invite - `moat invite`, which creates a join token and waits until the token has been used. */
#include "cmd/pki/invitations.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/process.h"
#include "core/text/shell_quote.h"
#include "pki/trust/route.h"
#include "setup/attendant/attendant.h"
#include "setup/authority/authority.h"
#include "setup/profile/places.h"
#include "setup/profile/profile.h"
#include "setup/tunnel/client_invite.h"
#include "setup/tunnel/print.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

struct invite {
    struct pki pki;
    struct arena arena;
    struct setup s;
    struct attendant_options options;
    struct attendant *attendant;
    const char *id; /* the invitation whose progress is shown; NULL until its token is printed */
    /* The output that the CA's machine returned, if the command was forwarded there. Progress lines
     * that occur in this text are not printed again. */
    const char *printed;
    int stop_fd;
};

/* ---- The command line ---- */

static bool has_hub_flags(const struct flag_values *f)
{
    return flag_changed(f, "address") || flag_changed(f, "for") || flag_changed(f, "hub") ||
           flag_changed(f, "key");
}

static const char *find_misuse(const struct flag_values *f)
{
    bool member = flag_bool(f, "member") || flag_changed(f, "replace") || flag_bool(f, "standby");
    bool user = flag_changed(f, "user");
    int actions = member + user + flag_bool(f, "list") + flag_changed(f, "cancel");
    bool limited = flag_changed(f, "read") || flag_changed(f, "write") || flag_changed(f, "may");
    if (!user && (limited || flag_bool(f, "root")))
        return "--read, --write, --may and --root need --user NAME";
    if (actions == 0)
        return "specify what to invite with --member or --user NAME, or use --list or --cancel ID";
    if (actions > 1)
        return "use only one of --member (with --replace or --standby), --user, --list and "
               "--cancel";
    if (!user && flag_bool(f, "ssh"))
        return "--ssh needs --user NAME; a member's token always has its cluster's route";
    if (!flag_bool(f, "ssh") && has_hub_flags(f))
        return "--address, --for, --hub and --key need --ssh";
    if (flag_changed(f, "for") && flag_duration(f, "for") < (int64_t)NS_PER_S)
        return "--for must be a duration such as 8h or 90d";
    if (!member && flag_changed(f, "host"))
        return "--host needs --member";
    if (flag_bool(f, "root") && limited)
        return "--root grants all rights, so it cannot be used with --read, --write or --may";
    if (flag_duration(f, "valid") < (int64_t)NS_PER_S ||
        flag_duration(f, "valid") / (int64_t)NS_PER_S > INVITATION_VALID_S_MAX)
        return "--valid must be from 1s to 30d";
    return NULL;
}

/* Return the name of a flag that was given with an empty value, or NULL. Such flags are rejected,
 * because an unset shell variable could make an invitation broader than intended. */
static const char *find_empty(const struct flag_values *f)
{
    static const char *const texts[] = {"user",   "host",    "replace", "cancel",
                                        "ca-dir", "address", "hub",     "key"};
    static const char *const lists[] = {"read", "write", "may"};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (flag_changed(f, texts[i]) && text_trim(slice_str(flag_string(f, texts[i]))).n == 0)
            return texts[i];
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        if (flag_changed(f, lists[i]) && flag_strings(f, lists[i])->list_n == 0)
            return lists[i];
    return NULL;
}

static const char *find_unknown_task(const struct flag_values *f)
{
    const struct flag_value *tasks = flag_strings(f, "may");
    for (size_t i = 0; i < tasks->list_n; i++) {
        struct slice task = text_trim(slice_str(tasks->list[i]));
        AUTO(mem_free_at) char *word = mem_printf("%.*s", (int)task.n, (const char *)task.p);
        if (!accounts_task_role(word))
            return tasks->list[i];
    }
    return NULL;
}

static char *read_word(struct invite *v, const char *flag)
{
    return arena_string(&v->arena, text_trim(slice_str(flag_string(&v->pki.cli->flags, flag))));
}

static struct texts read_patterns(struct invite *v, const char *flag)
{
    const struct flag_value *given = flag_strings(&v->pki.cli->flags, flag);
    const char **patterns = arena_alloc(&v->arena, (given->list_n + 1) * sizeof(*patterns));
    for (size_t i = 0; i < given->list_n; i++)
        patterns[i] = arena_string(&v->arena, text_trim(slice_str(given->list[i])));
    return (struct texts){patterns, given->list_n};
}

static struct invitation_terms read_terms(struct invite *v)
{
    const struct flag_values *f = &v->pki.cli->flags;
    int64_t valid_s = pki_seconds(v->pki.cli, "valid");
    int64_t for_s = pki_seconds(v->pki.cli, "for");
    char *host = read_word(v, "host");
    size_t n = strlen(host);
    if (n > 2 && host[0] == '[' && host[n - 1] == ']') {
        host[n - 1] = '\0';
        host++;
    }
    return (struct invitation_terms){.kind = flag_changed(f, "user") ? TOKEN_USER : TOKEN_MEMBER,
                                     .valid_s = for_s > 0 && for_s < valid_s ? for_s : valid_s,
                                     .user = read_word(v, "user"),
                                     .rights = {flag_bool(f, "root"), read_patterns(v, "read"),
                                                read_patterns(v, "write"), read_patterns(v, "may")},
                                     .host = host,
                                     .inviter = read_word(v, "inviter"),
                                     .replace = read_word(v, "replace"),
                                     .standby = flag_bool(f, "standby"),
                                     .voter =
                                         flag_changed(f, "standby") && !flag_bool(f, "standby")};
}

/* ---- Output ---- */

/* With -w json, progress goes to standard error, so that standard output contains only the JSON. */
static FILE *progress_stream(const struct invite *v)
{
    return v->pki.json ? stderr : stdout;
}

static void on_event(void *arg, const struct attendant_event *e)
{
    const struct invite *v = arg;
    if (e->kind == ATTENDANT_TROUBLE)
        fprintf(stderr, "moat: %s\n", e->text);
    else if (e->kind == ATTENDANT_RECOVERED ||
             (e->kind == ATTENDANT_PROGRESS && v->id && strcmp(e->invitation, v->id) == 0))
        fprintf(progress_stream(v), "%s\n", e->text);
    fflush(stdout);
}

/* Append the SSH flags that `moat init` was given, because a new member needs them too. `moat init`
 * saved them with this user's connection settings. */
static void append_ssh_flags(const struct invite *v, struct buf *out)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(mem_free_at) char *dir = places_absolute(v->pki.dir);
    if (profile_read(&p, NULL, NULL) != RC_OK || strcmp(p.settings.ca_dir, dir) != 0)
        return;
    const char *const flags[][2] = {{"--ssh-url", p.settings.ssh_url},
                                    {"--ssh-id", p.settings.ssh_id},
                                    {"--ssh-hostkey", p.settings.ssh_hostkey}};
    for (size_t i = 0; i < ARRAY_LEN(flags) && *p.settings.ssh_url; i++) {
        AUTO(mem_free_at) char *word = shell_word(flags[i][1]);
        if (*flags[i][1])
            buf_printf(out, " %s %s", flags[i][0], word);
    }
}

static void append_route(struct inviter *hub, const char *key_file, struct buf *out)
{
    const struct tunnel_token *t = &hub->token;
    struct setup *s = hub->s;
    if (key_file)
        buf_printf(out,
                   " --ssh-url %s@%s --ssh-hostkey '%s' --ssh-id PRIVATE_KEY_FILE\n\n"
                   "That command creates the user and its certificate. The SSH key already works.\n"
                   "For OpenSSH, add this to ~/.ssh/known_hosts:\n\n%s\nThen run:\n\n  %s",
                   t->hub.account, setup_word(s, t->hub.address), t->hub.key,
                   tunnel_token_known_hosts(t, &s->arena), print_ssh_command(s, t, key_file));
    buf_printf(
        out,
        "\n\nThe hub at %s is the only route that `moat join` sets up, with the SSH key %s.\n"
        "The client therefore depends on this machine, and cannot connect while it is down.\n"
        "To avoid that, first move the cluster to port 22: run `moat join --ssh` on each member.\n"
        "The certificate also works without the hub, wherever a member is reachable.",
        t->hub.address, t->name);
}

static void print_token(const struct invite *v, const struct invitation *i, struct inviter *hub)
{
    const char *key_file = flag_given(&v->pki.cli->flags, "key");
    const struct tunnel_token *t = &hub->token;
    struct buf out = {0};
    char until[EVENT_TIME_LEN + 1];
    event_time(i->expires_s, until);
    if (v->pki.json) {
        struct json_writer w = {&out, JSON_PROTO};
        invitations_put_json(&w, i, v->pki.now_s, true);
        if (t->name)
            JSON_PUT(&w, "hub", STR(t->hub.address), "account", STR(t->hub.account), "name",
                     STR(t->name), "known_hosts", STR(tunnel_token_known_hosts(t, &hub->s->arena)));
        if (key_file)
            JSON_PUT(&w, "command", STR(print_ssh_command(hub->s, t, key_file)));
        json_finish_line(&w);
    } else {
        buf_printf(&out, "Invitation %s is for ", i->id);
        invitations_describe(&i->terms, &out);
        buf_printf(&out,
                   ".\nRun this on the %s's machine before %s. The token is a secret, and works "
                   "once.\n\n  moat join %s",
                   i->terms.kind == TOKEN_MEMBER ? "new member" : "client", until, i->token);
        if (i->terms.kind == TOKEN_MEMBER)
            append_ssh_flags(v, &out);
        if (t->name)
            append_route(hub, key_file, &out);
        buf_append_str(&out, "\n\n");
    }
    cli_print(&out, stdout);
    fflush(stdout);
}

static void print_how_to_continue(const struct invite *v, const char *situation)
{
    AUTO(mem_free_at) char *dir = shell_word(v->pki.dir);
    fprintf(progress_stream(v),
            "%s moat-ca.service or a running `moat init` answers the join. If neither is "
            "running, run on the CA's machine:\n  moat pki attend%s%s\n",
            situation, v->attendant ? " --dir " : "", v->attendant ? dir : "");
}

/* Warn about patterns that end with a slash. Users often mean a prefix, but only a trailing
 * asterisk makes a pattern a prefix. */
static void warn_about_slashes(const char *flag, struct texts patterns)
{
    for (size_t i = 0; i < patterns.n; i++) {
        if (!slice_has_suffix(slice_str(patterns.v[i]), SLICE_LIT("/")))
            continue;
        AUTO(mem_free_at) char *prefix = mem_printf("%s*", patterns.v[i]);
        AUTO(mem_free_at) char *given = shell_word(patterns.v[i]);
        AUTO(mem_free_at) char *meant = shell_word(prefix);
        fprintf(stderr,
                "moat: --%s %s covers only that one key; for all keys below it, use --%s %s\n",
                flag, given, flag, meant);
    }
}

static void print_members(const struct invite *v, size_t voters, size_t learners)
{
    fprintf(progress_stream(v), "The cluster has %zu %s and %zu %s.\n", voters,
            voters == 1 ? "voter" : "voters", learners, learners == 1 ? "learner" : "learners");
    if (voters == 0 || voters % 2 != 0)
        return;
    fprintf(progress_stream(v),
            "%zu voters tolerate no more failures than %zu. To add another member, run: moat "
            "invite --member\n",
            voters, voters - 1);
    /* After a member was replaced, suggest --replace again, because more members may have been
     * lost, for example in a loss of quorum. A plain `moat invite --member` would not revoke their
     * certificates. */
    if (flag_changed(&v->pki.cli->flags, "replace"))
        fprintf(progress_stream(v),
                "If another member was lost too, run this instead, which revokes its "
                "certificates: moat invite --member --replace NAME\n");
}

/* ---- The actions ---- */

static enum rc open_attendant(struct invite *v)
{
    enum rc rc = pki_ask_passphrase_if_needed(&v->pki);
    v->stop_fd = process_catch_stop();
    v->options = (struct attendant_options){.dir = v->pki.dir,
                                            .passphrase = (const char *)v->pki.passphrase.p,
                                            .stop_fd = v->stop_fd,
                                            .report = on_event,
                                            .arg = v};
    return rc == RC_OK ? attendant_new(&v->options, &v->attendant, &v->pki.err) : rc;
}

/* Poll the CA service on the CA's machine until the invitation is finished. Timeouts are retried,
 * so the wait survives a restart of that service or of the cluster. */
static enum rc await_remotely(struct invite *v, size_t *voters, size_t *learners)
{
    struct request r = {REQUEST_PROGRESS, .subject = v->id};
    for (;;) {
        struct request_answer a = {0};
        enum rc rc = pki_request(&v->pki, &r, v->stop_fd, &a);
        if (rc == RC_TIMEOUT) {
            v->pki.err = (struct err){0};
            continue;
        }
        if (rc != RC_OK)
            return rc;
        for (size_t k = 0; k < a.history.n; k++)
            if (!strstr(v->printed, a.history.v[k]))
                on_event(v, &(struct attendant_event){ATTENDANT_PROGRESS, v->id, a.history.v[k]});
        r.seen = a.seen;
        *voters = (size_t)a.voters;
        *learners = (size_t)a.learners;
        if (a.finished)
            return *a.err ? err_set(&v->pki.err, RC_END, "%s", a.err) : RC_OK;
    }
}

static enum rc await_use(struct invite *v, enum token_kind kind)
{
    size_t voters = 0;
    size_t learners = 0;
    fprintf(progress_stream(v), "Waiting for the token to be used. Ctrl-C ends the wait, and the "
                                "token stays valid.\n");
    fflush(stdout);
    enum rc rc = v->attendant ? attendant_run(v->attendant, (struct texts){&v->id, 1},
                                              BLOCKING_FOREVER, &v->pki.err)
                              : await_remotely(v, &voters, &learners);
    if (v->attendant)
        attendant_count_members(v->attendant, &voters, &learners);
    if (rc == RC_OK && kind == TOKEN_MEMBER)
        print_members(v, voters, learners);
    if (rc != RC_CANCELED)
        return rc;
    print_how_to_continue(v, "The wait was interrupted, and the invitation continues.");
    return RC_OK;
}

static enum rc invite_at_hub(struct invite *v, struct inviter *hub, struct invitation *i)
{
    const struct cli *cli = v->pki.cli;
    const struct inviter_terms terms = {.address = flag_given(&cli->flags, "address"),
                                        .key_file = flag_given(&cli->flags, "key"),
                                        .valid_s = pki_seconds(cli, "valid"),
                                        .for_s = pki_seconds(cli, "for")};
    int output = pki_pause(&v->pki);
    *hub = client_inviter(hub->s, flag_given(&cli->flags, "hub"));
    enum rc rc = client_invite(hub, terms, &v->options, i);
    pki_resume(&v->pki, output);
    if (rc == RC_OK)
        return RC_OK;
    (void)!attendant_cancel(v->attendant, i->id, &(bool){false}, &(struct err){0});
    return err_set(&v->pki.err, rc, "%s", hub->s->err.text);
}

/* `has_route` means that the cluster's clients connect through the members' own sshd, and every
 * join token lists those SSH servers. In that case, reject the flags that configure access through
 * a hub (moat's SSH server). */
static enum rc check_route(struct invite *v, bool has_route)
{
    const struct flag_values *f = &v->pki.cli->flags;
    if (has_route && has_hub_flags(f))
        return err_set(&v->pki.err, RC_INVALID,
                       "--address, --for, --hub and --key are for a hub, but this cluster's "
                       "clients connect through the members' own sshd: leave the flag out");
    return RC_OK;
}

static enum rc create(struct invite *v)
{
    AUTO(inviter_fini) struct inviter hub = inviter_of(&v->s, (struct hub_options){0});
    const struct invitation_terms terms = read_terms(v);
    struct invitation i;
    const bool has_route = authority_has_route(v->pki.dir);
    enum rc rc = check_route(v, has_route);
    if (rc == RC_OK)
        rc = open_attendant(v);
    if (rc == RC_OK)
        rc = attendant_invite(v->attendant, &terms, &i, &v->pki.err);
    if (rc == RC_OK && !has_route && flag_bool(&v->pki.cli->flags, "ssh"))
        rc = invite_at_hub(v, &hub, &i);
    if (rc != RC_OK)
        return rc;
    v->id = i.id;
    warn_about_slashes("read", terms.rights.read);
    warn_about_slashes("write", terms.rights.write);
    rc = attendant_report_progress(v->attendant, &v->pki.err);
    print_token(v, &i, &hub);
    if (rc == RC_OK && !hub.given_key && !flag_bool(&v->pki.cli->flags, "no-wait"))
        return *terms.inviter ? RC_OK : await_use(v, terms.kind);
    if (!v->pki.json)
        print_how_to_continue(v, "This command does not wait.");
    return rc;
}

/* Return the invitation ID from the value of --cancel. The value may be the ID, the join token, or
 * the invitation's name as shown by `moat pki list`. */
static const char *read_id(struct invite *v)
{
    AUTO(token_fini) struct token token = {0};
    char *id = read_word(v, "cancel");
    struct tunnel_token outer;
    bool is_wrapped = tunnel_token_parse(slice_str(id), &v->arena, &outer, NULL) == RC_OK;
    if (token_parse(slice_str(is_wrapped ? outer.cluster : id), &token, NULL) == RC_OK)
        return arena_string(&v->arena, slice_str(token.id));
    if (strstr(id, TOKEN_PREFIX) || token_version(slice_str(id)))
        /* The token is malformed but still secret. Return a placeholder, so that it is never
         * printed. */
        return TOKEN_PREFIX "...";
    for (char *c = id; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    size_t n = strlen(ACCOUNTS_INVITATION_PREFIX);
    return strncmp(id, ACCOUNTS_INVITATION_PREFIX, n) == 0 ? id + n : id;
}

static enum rc cancel(struct invite *v)
{
    const char *id = read_id(v);
    bool published = false;
    enum rc rc = open_attendant(v);
    if (rc == RC_OK)
        rc = attendant_cancel(v->attendant, id, &published, &v->pki.err);
    if (rc != RC_OK)
        return rc;
    struct buf out = {0};
    if (v->pki.json)
        JSON_WRITE(&out, JSON_PROTO, "id", STR(id), "cancelled", BOOL(true), "published",
                   BOOL(published));
    else
        buf_printf(&out, "The invitation %s is cancelled, and its token %s", id,
                   published ? "grants nothing."
                             : "can no longer enrol a machine. The cluster was not reached, so the "
                               "token can still connect to the members. The next attendant that "
                               "reaches the cluster deletes the token's user and revokes its "
                               "certificate.");
    buf_append_u8(&out, '\n');
    cli_print(&out, stdout);
    fflush(stdout);
    AUTO(invitations_fini) struct invitations all = {0};
    rc = invitations_load(v->pki.dir, &all, &v->pki.err);
    const struct invitation *i = invitations_find(&all, id);
    int output = pki_pause(&v->pki);
    if (i && *i->hub_key)
        v->pki.exit_status = client_revoke(&v->options, i->hub_key);
    pki_resume(&v->pki, output);
    return rc;
}

static enum rc forward(struct invite *v)
{
    struct flag_values *f = &v->pki.cli->flags;
    AUTO(token_fini) struct token token = {0};
    const char *output = "";
    /* --cancel may hold a secret token. Replace it with the invitation's ID, because the request to
     * the CA's machine is not encrypted. */
    if (flag_changed(f, "cancel"))
        (void)!flag_value_set(flag_find(f, SLICE_LIT("cancel")), read_id(v), NULL);
    AUTO(profile_fini) struct profile own = {0};
    if (profile_read(&own, NULL, NULL) == RC_OK && route_read(own.dir, &v->arena).active)
        /* Remove --ssh from the forwarded command. This cluster's clients connect through the
         * members' own sshd, and every join token lists those SSH servers even without the flag. */
        flag_find(f, SLICE_LIT("ssh"))->changed = false;
    enum rc rc = pki_forward(&v->pki, REQUEST_INVITE, &output);
    if (rc != RC_OK || v->pki.exit_status || flag_bool(f, "no-wait") || flag_bool(f, "list"))
        return rc;
    for (const char *at = output; (at = strstr(at, TOKEN_PREFIX)); at++) {
        if (token_parse(slice_of(at, strcspn(at, " \"\n")), &token, NULL) != RC_OK)
            continue;
        v->printed = arena_string(&v->arena, slice_str(output));
        v->id = arena_string(&v->arena, slice_str(token.id));
        v->stop_fd = process_catch_stop();
        return await_use(v, token.kind);
    }
    return RC_OK;
}

int moat_invite(struct cli *cli)
{
    struct invite v = {.s = {.options.dir = "", .cli = cli}, .stop_fd = -1};
    const char *misuse = find_misuse(&cli->flags);
    const char *empty = find_empty(&cli->flags);
    const char *unknown = find_unknown_task(&cli->flags);
    int status = 0;
    if (cli->args.n > 0)
        return cli_usage_error(cli,
                               "unexpected argument \"%s\": name a user with --user, and put a "
                               "pattern in quotation marks, as in --write '/service/*'",
                               cli->args.v[0]);
    if (empty)
        return cli_usage_error(cli, "--%s is empty", empty);
    if (misuse)
        return cli_usage_error(cli, "%s", misuse);
    if (unknown)
        return cli_usage_error(
            cli, "unknown task \"%s\": --may accepts snapshot, compact and inspect", unknown);
    if (!pki_begin(&v.pki, cli, 0, 0, &status))
        return status;
    bool remote = pki_ca_is_elsewhere(&v.pki);
    enum rc rc = remote ? forward(&v) : pki_require_cluster_ca(&v.pki, "ca-dir");
    if (rc == RC_OK && !remote)
        rc = flag_bool(&cli->flags, "list")        ? invitations_print(&v.pki)
             : flag_changed(&cli->flags, "cancel") ? cancel(&v)
                                                   : create(&v);
    attendant_free(v.attendant);
    arena_fini(&v.arena);
    if (v.stop_fd >= 0)
        close(v.stop_fd);
    status = pki_end(&v.pki, rc);
    cli_print(&v.s.advice, stderr);
    setup_free(&v.s);
    return status;
}
