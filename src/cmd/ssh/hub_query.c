/* hub_query - the commands `moat hub check`, `explain`, `who-can` and `graph`, which analyze a
 * hub's configuration files (ssh/policy/survey.h). */
#include "cmd/ssh/hub.h"
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "ssh/hub/inquiry.h"
#include "ssh/policy/graph.h"
#include "ssh/policy/question.h"
#include "ssh/proto/cert.h"

#include <stdio.h>

#define NAMES_SHOWN 3 /* maximum account names on one line of `hub explain` */

enum { YES, NO, TROUBLE }; /* exit statuses, like those of grep */

/* Collect the -o settings. The flag parser splits values at commas, so "Ciphers=a,b" arrives as
 * "Ciphers=a" and "b". Join such pieces again. */
static void take_settings(const struct flag_value *given, struct hub_options *opt)
{
    const char **settings = arena_alloc(&opt->arena, (given->list_n + 1) * sizeof(*settings));
    size_t n = 0;
    for (size_t i = 0; i < given->list_n; i++) {
        const char *part = given->list[i];
        if (n > 0 && !strpbrk(part, "= "))
            part = arena_printf(&opt->arena, "%s,%s", settings[--n], part);
        settings[n++] = part;
    }
    opt->args.options = settings;
    opt->args.n_options = n;
}

static enum rc load(const struct cli *cli, struct slice certificate, struct hub_inquiry *q)
{
    const char *from = flag_given(&cli->flags, "from");
    if (from && !ip_is_address(from))
        return err_set(&q->err, RC_INVALID, "--from must be an IP address, not \"%s\"", from);
    q->opt = hub_options_of(cli);
    take_settings(flag_strings(&cli->flags, "option"), &q->opt);
    bool expected = flag_changed(&cli->flags, "control") || flag_changed(&cli->flags, "state-dir");
    return hub_inquiry_load(q, expected, certificate, from);
}

/* ---- hub check ---- */

static void print_notes(const struct sshconf_notes *notes, size_t counts[SSHCONF_SEVERITIES])
{
    static const char *const weights[] = {"note", "warning", "error"};
    char where[SSHCONF_WHERE_MAX];
    for (const struct sshconf_note *n = notes->first; n; n = n->next) {
        printf("%s: %s: %s\n", sshconf_where(n->at, where), weights[n->severity], n->text);
        counts[n->severity]++;
    }
}

static void print_count(size_t n, const char *noun, const char *end)
{
    printf("%zu %s%s%s", n, noun, n == 1 ? "" : "s", end);
}

static int fail_check(const struct hub_inquiry *q)
{
    AUTO(sshconf_notes_fini) struct sshconf_notes faults = {0};
    char where[SSHCONF_WHERE_MAX];
    cli_fail(NO, "%s", q->err.text);
    if (q->config_is_bad)
        sshconf_server_faults(&q->opt.args, &faults);
    for (const struct sshconf_note *n = faults.first; n && (n = n->next);)
        cli_fail(NO, "%s: %s", sshconf_where(n->at, where), n->text);
    return NO;
}

int moat_hub_check(struct cli *cli)
{
    AUTO(hub_inquiry_fini) struct hub_inquiry q = {.checks = true};
    size_t counts[SSHCONF_SEVERITIES] = {0};
    size_t keys = 0;
    if (cli->args.n > 0)
        return cli_usage_error(
            cli, "hub check accepts no arguments: specify the files with -f and --policy");
    if (load(cli, (struct slice){0}, &q) != RC_OK || hub_check_host_keys(q.server, &q.err) != RC_OK)
        return fail_check(&q);
    hub_review_finish(&q.survey, q.server);
    print_notes(&q.server->notes, counts);
    print_notes(&q.survey.notes, counts);
    for (const struct permit_survey_key *k = q.survey.keys; k; k = k->next)
        keys += !k->refusal;
    print_count(keys, "key", ", ");
    print_count(counts[SSHCONF_DEAD], "error", ", ");
    print_count(counts[SSHCONF_WARNING], "warning", "\n");
    return counts[SSHCONF_DEAD] > 0 ? NO : YES;
}

/* ---- hub explain ---- */

/* Return the fingerprint of the public key that `word` specifies. Try `word` as a file name with
 * ".pub" appended, then as a file name, then as the text of a key. If no key is found, return
 * `word`. */
static const char *read_key(const char *word, struct buf *blob, char out[SSH_FINGERPRINT_MAX])
{
    struct ssh_key key;
    word += strncmp(word, "key:", 4) == 0 ? 4 : 0;
    AUTO(buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *beside = mem_printf("%s.pub", word);
    if (atomic_file_read(beside, &text, NULL) != RC_OK &&
        atomic_file_read(word, &text, NULL) != RC_OK)
        buf_append_str(&text, word);
    if (ssh_line_read(buf_slice(&text), blob, NULL) != RC_OK)
        buf_clear(blob);
    bool is_key = blob->n > 0 && ssh_key_within(buf_slice(blob), &key, NULL) == RC_OK;
    return is_key ? ssh_key_fingerprint(&key, out) : word;
}

static bool has_name(const struct permit_survey_key *k, const char *name)
{
    return strcmp(name, k->name) == 0 || (k->record && strcmp(name, k->record->name) == 0);
}

bool hub_find_keys(const struct cli *cli, const char *word, struct buf *out)
{
    AUTO(hub_inquiry_fini) struct hub_inquiry q = {.opt = hub_options_of(cli), .checks = true};
    AUTO(buf_fini) struct buf blob = {0};
    char fingerprint[SSH_FINGERPRINT_MAX];
    word = read_key(word, &blob, fingerprint);
    if (strncmp(word, "SHA256:", 7) == 0) {
        buf_append(out, word, strlen(word) + 1);
        return false;
    }
    if (hub_inquiry_load(&q, false, (struct slice){0}, NULL) != RC_OK)
        return true;
    for (const struct permit_survey_key *k = q.survey.keys; k; k = k->next)
        if (has_name(k, word))
            buf_append(out, k->login.fingerprint, strlen(k->login.fingerprint) + 1);
    return true;
}

/* Return whether `k` is the key that the user asked about. With --user, `k` must also belong to
 * that account.
 *
 * `word` is a fingerprint or a key name, or NULL if the user gave a certificate. A certificate
 * matches only its own entry, not an authorized_keys line with the same public key. */
static bool matches_query(const struct cli *cli, const struct permit_survey_key *k,
                          const char *word)
{
    const char *user = flag_given(&cli->flags, "user");
    if (user && strcmp(user, k->login.account) != 0)
        return false;
    return word ? strcmp(word, k->login.fingerprint) == 0 || has_name(k, word) : k->offered;
}

static void add_answer(const struct permit_survey_key *k, const struct permit_verdict *v,
                       struct buf *out)
{
    char where[SSHCONF_WHERE_MAX];
    buf_printf(out, "%s %s %s\n%s\nkey %s (%s) in account %s\n", v->allowed ? "allowed" : "refused",
               sshconf_where(v->at, where), v->rule, v->text, k->login.fingerprint, k->name,
               k->login.account);
    if (v->allowed && k->login.options.cert_authority && !k->offered)
        buf_append_str(out, "This result applies to logins with certificates signed by this CA, "
                            "not to the CA key itself.\n");
}

/* Return the reason why the key is refused, without the account name. */
static const char *cause_of(const struct permit_survey_key *k)
{
    static const char mark[] = " not allowed because ";
    const char *at = strstr(k->refusal, mark);
    return at ? at + strlen(mark) : k->refusal;
}

/* Append the output of `hub explain` for the keys that cannot log in. Accounts that are refused for
 * the same reason share one line. Without this grouping, an authorized_keys file that applies to
 * all accounts would produce output for every system account. Each grouped entry of `keys` is set
 * to NULL. */
static void add_shut_out(const struct permit_survey *s, const struct permit_survey_key **keys,
                         size_t n, struct buf *out)
{
    char where[SSHCONF_WHERE_MAX];
    for (size_t i = 0; i < n; i++) {
        AUTO(buf_fini) struct buf names = {0};
        const struct permit_survey_key *k = keys[i];
        size_t alike = 0;
        if (!k)
            continue;
        /* Group the accounts that are refused for the same reason as `k`. Skip this while `out` is
         * empty, because the output must begin with a full explanation for one account. */
        for (size_t j = i; out->n > 0 && j < n; j++) {
            if (!keys[j] || !sshconf_at_eq(keys[j]->refused_at, k->refused_at) ||
                strcmp(cause_of(keys[j]), cause_of(k)) != 0)
                continue;
            if (++alike <= NAMES_SHOWN)
                buf_printf(&names, "%s%s", alike > 1 ? ", " : "", keys[j]->login.account);
            keys[j] = NULL;
        }
        struct permit_opening o;
        permit_survey_open(s, k, &(struct address){0}, &o);
        if (alike < 2)
            add_answer(k, &o.verdict, out);
        else
            buf_printf(out, "refused %s login denied for %zu other accounts (%.*s%s): %s\n",
                       sshconf_where(k->refused_at, where), alike, (int)names.n,
                       (const char *)names.p, alike > NAMES_SHOWN ? ", ..." : "", cause_of(k));
    }
}

int moat_hub_explain(struct cli *cli)
{
    AUTO(hub_inquiry_fini) struct hub_inquiry q = {0};
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf allowed = {0};
    AUTO(buf_fini) struct buf refused = {0};
    AUTO(buf_fini) struct buf shut_out = {0}; /* pointers to the keys that cannot log in */
    struct permit_question target = {0};
    char fingerprint[SSH_FINGERPRINT_MAX];
    if (cli->args.n != 2)
        return cli_usage_error(
            cli, "expected a key and an address, such as: id_ed25519.pub localhost:8001");
    const char *word = read_key(cli->args.v[0], &blob, fingerprint);
    bool certified = ssh_is_cert(buf_slice(&blob));
    if (load(cli, slice_of(blob.p, certified ? blob.n : 0), &q) != RC_OK ||
        permit_question_parse(&q.survey, cli->args.v[1], &target, &q.err) != RC_OK)
        return cli_fail(TROUBLE, "%s", q.err.text);

    for (const struct permit_survey_key *k = q.survey.keys; k; k = k->next) {
        if (!matches_query(cli, k, certified ? NULL : word))
            continue;
        struct permit_verdict v = permit_question_answer(&q.survey, k, &target);
        if (k->refusal)
            buf_append(&shut_out, &k, sizeof(void *));
        else
            add_answer(k, &v, v.allowed ? &allowed : &refused);
    }
    if (allowed.n + refused.n + shut_out.n == 0) {
        struct sshconf_at at = q.server->rules.authorized_keys_file.at;
        const char *config = q.opt.args.file ? q.opt.args.file : SSHCONF_SERVER_FILE;
        char quoted[TEXT_QUOTED_MAX];
        printf("refused %s:%u AuthorizedKeysFile\n"
               "no authorized_keys line matches %s. Specify the key by fingerprint, file, public "
               "key line or comment; \"moat hub check\" lists unusable lines\n",
               at.line ? at.file : config, at.line, text_quote(slice_str(word), quoted));
    }
    AUTO(buf_fini) struct buf out = {0};
    buf_append_slice(&out, buf_slice(&allowed));
    buf_append_slice(&out, buf_slice(&refused));
    add_shut_out(&q.survey, (void *)shut_out.p, shut_out.n / sizeof(void *), &out);
    cli_print(&out, stdout);
    return allowed.n > 0 ? YES : NO;
}

/* ---- hub who-can and hub graph ---- */

/* Warn about invalid configuration lines, because the keys in them are missing from the result. */
static void warn_of_lines(const struct permit_survey *s)
{
    char where[SSHCONF_WHERE_MAX];
    for (const struct sshconf_note *n = s->notes.first; n; n = n->next)
        if (n->severity != SSHCONF_NOTE)
            fprintf(stderr, "%s: warning: %s\n", sshconf_where(n->at, where), n->text);
}

/* Append one line for the key if it may reach the target. The line lists all accounts through which
 * the key has access. */
static void add_line(const struct permit_survey *s, const struct permit_survey_key *key,
                     const struct permit_question *t, struct buf *out)
{
    struct permit_verdict v = permit_question_answer(s, key, t);
    AUTO(buf_fini) struct buf accounts = {0};
    char where[SSHCONF_WHERE_MAX];
    for (const struct permit_survey_key *k = permit_survey_keys_like(s, key->login.fingerprint);
         v.allowed && k; k = k->alike) {
        if (strcmp(k->login.fingerprint, key->login.fingerprint) != 0 ||
            !permit_question_answer(s, k, t).allowed)
            continue;
        if (accounts.n == 0 && k != key)
            return;
        buf_printf(&accounts, "%c%s", accounts.n ? ',' : ' ', k->login.account);
    }
    if (accounts.n > 0)
        buf_printf(out, "%s%.*s %s %s %s\n", key->login.fingerprint, (int)accounts.n,
                   (const char *)accounts.p, key->name == key->login.fingerprint ? "-" : key->name,
                   sshconf_where(v.at, where), v.rule);
}

int moat_hub_who_can(struct cli *cli)
{
    AUTO(hub_inquiry_fini) struct hub_inquiry q = {0};
    AUTO(buf_fini) struct buf out = {0};
    struct permit_question target = {0};
    if (cli->args.n != 2 || strcmp(cli->args.v[0], "reach") != 0)
        return cli_usage_error(cli, "expected the word `reach` followed by a tunnel endpoint, such "
                                    "as: moat hub who-can reach tun/localhost:8001");
    if (load(cli, (struct slice){0}, &q) != RC_OK ||
        permit_question_parse(&q.survey, cli->args.v[1], &target, &q.err) != RC_OK)
        return cli_fail(TROUBLE, "%s", q.err.text);
    for (const struct permit_survey_key *k = q.survey.keys; k; k = k->next)
        add_line(&q.survey, k, &target, &out);
    warn_of_lines(&q.survey);
    cli_print(&out, stdout);
    if (permit_question_public(&q.survey, &target))
        fprintf(stderr, "Without a key: %s.\n", permit_question_public(&q.survey, &target));
    if (!target.account[0] && !q.opt.args.strict &&
        permit_question_endpoint(&q.survey, &target, NULL))
        fputs("This address is the name of a tunnel endpoint on the hub. For keys that reach a "
              "real service at the same address through a wildcard or PermitOpen, see \"moat hub "
              "graph\".\n",
              stderr);
    return YES;
}

int moat_hub_graph(struct cli *cli)
{
    AUTO(hub_inquiry_fini) struct hub_inquiry q = {0};
    AUTO(buf_fini) struct buf out = {0};
    const char *format = flag_bool(&cli->flags, "svg") ? "svg" : flag_string(&cli->flags, "format");
    if (cli->args.n > 0 || (strcmp(format, "svg") != 0 && strcmp(format, "text") != 0))
        return cli_usage_error(cli, "hub graph accepts no arguments and writes to standard output; "
                                    "--format must be text or svg");
    if (load(cli, (struct slice){0}, &q) != RC_OK)
        return cli_fail(TROUBLE, "%s", q.err.text);
    warn_of_lines(&q.survey);
    if (strcmp(format, "svg") == 0)
        permit_graph_svg(&q.survey, &out);
    else
        permit_graph_text(&q.survey, &out);
    cli_print(&out, stdout);
    return YES;
}
