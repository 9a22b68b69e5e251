#include "cmd/pki/pki.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/cli/prompt.h"
#include "core/os/atomic_file.h"
#include "core/os/clock.h"
#include "core/text/json_write.h"
#include "pki/ca/create.h"
#include "pki/ca/names.h"
#include "setup/authority/authority.h"
#include "setup/profile/profile.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LIFE_MIN_S     3600 /* minimum validity of a CA, the same as for its certificates */
#define CA_SOON_S      (90L * 86400) /* warn if a CA expires within this time */
#define PASSPHRASE_MAX 1024          /* bytes; OpenSSL's limit */

/* ---- Helpers for all pki commands ---- */

static int refuse_arguments(const struct cli *cli, size_t args_max)
{
    if (cli->args.n <= args_max)
        return cli_usage_error(cli, "an argument is missing");
    const char *hint = "";
    for (size_t i = 0; i < cli->flags.n; i++)
        if (cli->flags.v[i].changed && cli->flags.v[i].flag->type == FLAG_STRINGS)
            hint = "; separate the values of a list with commas, without spaces";
    return cli_usage_error(cli, "too many arguments: \"%s\" is not expected%s",
                           cli->args.v[args_max], hint);
}

/* Choose the CA directory. The flag is --dir, except in `moat invite`, where it is --ca-dir. That
 * avoids confusion with `moat init --dir`, which names the member's directory. */
static void choose_directory(struct pki *p)
{
    struct flag_values *flags = &p->cli->flags;
    bool invites = flag_find(flags, SLICE_LIT("ca-dir"));
    bool creates = flag_find(flags, SLICE_LIT("ca-key"));
    const char *flag = invites ? "ca-dir" : "dir";
    if (!flag_changed(flags, flag) && !creates && (invites || access(p->dir, F_OK) != 0))
        p->found = authority_find();
    p->dir = p->found ? p->found : p->dir;
}

static bool runs_elsewhere(struct pki *p, int *status)
{
    for (enum request_action a = 0; a < REQUEST_ACTIONS; a++) {
        AUTO(mem_free_at) char *path = mem_printf("pki %s", request_actions[a]);
        if (strcmp(p->cli->command->path, path) == 0 && pki_ca_is_elsewhere(p)) {
            *status = pki_end(p, pki_forward(p, a, NULL));
            return true;
        }
    }
    return false;
}

bool pki_begin(struct pki *p, struct cli *cli, size_t args_min, size_t args_max, int *status)
{
    const char *dir = flag_given(&cli->flags, "dir");
    dir = dir ? dir : flag_given(&cli->flags, "ca-dir");
    *p = (struct pki){.cli = cli,
                      .dir = dir ? dir : "pki",
                      .now_s = os_clock_wall_ms() / 1000,
                      .a.record.fd = -1};
    if (cli->args.n < args_min || cli->args.n > args_max)
        *status = refuse_arguments(cli, args_max);
    else if (!*p->dir)
        *status = cli_usage_error(cli, "--dir is empty");
    else if (!cmd_wants_json(cli, &p->json))
        *status = 2;
    else {
        choose_directory(p);
        return !runs_elsewhere(p, status);
    }
    return false;
}

struct texts pki_texts(const struct cli *cli, const char *flag)
{
    const struct flag_value *given = flag_strings(&cli->flags, flag);
    return (struct texts){(const char *const *)given->list, given->list_n};
}

int64_t pki_seconds(const struct cli *cli, const char *flag)
{
    return flag_duration(&cli->flags, flag) / NS_PER_S;
}

int pki_end(struct pki *p, enum rc rc)
{
    bool has_news =
        p->of_cluster && (pki_list_is_new(p, CA_ROLE_TLS) || pki_list_is_new(p, CA_ROLE_MEMBERS) ||
                          (p->publish && rc == RC_OK));
    bool unpublished = has_news && pki_publish_and_report(p) != RC_OK;
    bool disk_full = rc == RC_NO_SPACE && p->dir && authority_exists(p->dir);
    ca_close(&p->a);
    ca_owner_leave(&p->owner);
    secret_buf_fini(&p->passphrase);
    mem_free_at(&p->found);
    connect_close(&p->remote);
    if (rc == RC_OK)
        return p->exit_status ? p->exit_status : unpublished && p->publish;
    fflush(stdout);
    fprintf(stderr, "moat: %s\n", p->err.text[0] ? p->err.text : rc_text(rc));
    if (disk_full)
        fputs("Free some space on the CA's disk, and repeat this command.\n", stderr);
    if (disk_full && p->revokes)
        fputs("Until then, you can block a user with:\n  moat ctl user delete NAME\n", stderr);
    return 1;
}

enum rc pki_open(struct pki *p, enum chain_log_mode mode)
{
    if (pki_ca_is_elsewhere(p))
        return pki_require_cluster_ca(p, "dir");
    if (authority_is_superseded(p->dir))
        fprintf(stderr,
                "moat: warning: the CA in %s is superseded by a newer copy, so its contents are "
                "outdated. Move this directory away, and use the machine that has the CA now.\n",
                p->dir);
    pki_enter(p);
    return ca_open(&p->a, p->dir, mode, p->now_s, &p->err);
}

static enum rc unlock(struct pki *p)
{
    struct err why = {0};
    enum rc rc = RC_OK;
    if (!flag_changed(&p->cli->flags, "passphrase-file") && p->passphrase.n == 0) {
        rc = pki_open(p, CHAIN_LOG_WRITE);
        if (rc != RC_OK)
            return rc;
        rc = ca_unlock(&p->a, NULL, &why);
        if (rc != RC_PERMISSION)
            return rc == RC_OK ? RC_OK : err_set(&p->err, rc, "%s", why.text);
        ca_close(&p->a); /* release the CA's lock while prompting for the passphrase */
    }
    rc = p->passphrase.n > 0 ? RC_OK : pki_passphrase(p, PKI_CA_KEY, false, &p->passphrase);
    if (rc == RC_OK)
        rc = pki_open(p, CHAIN_LOG_WRITE);
    return rc == RC_OK ? ca_unlock(&p->a, (const char *)p->passphrase.p, &p->err) : rc;
}

/* Return how many certificate revocation lists (CRLs) have been generated so far by all CAs that
 * have this role. */
static uint64_t count_lists(const struct pki *p, enum ca_role role)
{
    uint64_t n = 0;
    for (size_t i = 0; i < p->a.cas_n; i++)
        n += p->a.cas[i].role == role ? p->a.cas[i].crl_number : 0;
    return n;
}

enum rc pki_unlock(struct pki *p)
{
    enum rc rc = unlock(p);
    if (rc != RC_OK)
        return rc;
    p->of_cluster = authority_exists(p->dir);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++) {
        const struct ca *ca = ca_signer(&p->a, r);
        char day[EVENT_TIME_LEN + 1];
        p->lists[r] = count_lists(p, r);
        if (!ca || ca->until_s - p->now_s >= CA_SOON_S)
            continue;
        event_time(ca->until_s, day);
        fprintf(stderr,
                "moat: the CA %s in %s expires on %.10s, and so do all certificates that it "
                "issued: %s\n",
                ca->id, p->dir, day,
                r == CA_ROLE_TLS
                    ? "replace the CA before then with `moat pki rotate-ca`"
                    : "replace the CA before then with `moat pki rotate-ca --members`");
    }
    return RC_OK;
}

bool pki_list_is_new(const struct pki *p, enum ca_role role)
{
    return count_lists(p, role) > p->lists[role];
}

void pki_time(struct json_writer *w, const char *name, int64_t at_s)
{
    char text[EVENT_TIME_LEN + 1];
    event_time(at_s, text);
    JSON_PUT(w, name, STR(text));
}

/* ---- Passphrases ---- */

/* Validate the first line of `line` as a passphrase, and append it to `out` with a terminating
 * NUL. */
static enum rc take_line(struct pki *p, struct slice line, struct buf *out)
{
    line = slice_before(line, '\n');
    line.n -= line.n > 0 && line.p[line.n - 1] == '\r';
    if (line.n == 0 || line.n >= PASSPHRASE_MAX || memchr(line.p, 0, line.n))
        return err_set(&p->err, RC_INVALID, "the passphrase must be 1 to %d bytes long",
                       PASSPHRASE_MAX - 1);
    secret_buf_reserve(out, line.n + 1);
    buf_append_slice(out, line);
    buf_append_u8(out, '\0');
    return RC_OK;
}

static enum rc prompt_passphrase(struct pki *p, const char *prompt, struct buf *out)
{
    char text[PASSPHRASE_MAX + 1];
    size_t n = 0;
    enum rc rc = prompt_secret(prompt, text, sizeof(text), &n);
    if (rc == RC_NOT_FOUND)
        return err_set(
            &p->err, rc,
            "cannot prompt for the passphrase without a terminal: use --passphrase-file");
    if (rc != RC_OK)
        return err_set(&p->err, rc, "no passphrase was given");
    rc = take_line(p, slice_of(text, n), out);
    secret_wipe(text, sizeof(text));
    return rc;
}

enum rc pki_passphrase(struct pki *p, const char *of, bool fresh, struct buf *out)
{
    AUTO(mem_free_at)
    char *prompt = mem_printf("%s of %s: ", fresh ? "New passphrase" : "Passphrase", of);
    const char *path = flag_given(&p->cli->flags, "passphrase-file");
    AUTO(secret_buf_fini) struct buf text = {0};
    if (path) {
        bool entered = p->owner.entered;
        ca_owner_leave(&p->owner);
        enum rc rc = atomic_file_read(path, &text, &p->err);
        if (entered)
            pki_enter(p);
        return rc == RC_OK ? take_line(p, buf_slice(&text), out) : rc;
    }
    enum rc rc = prompt_passphrase(p, prompt, out);
    if (rc != RC_OK || !fresh)
        return rc;
    rc = prompt_passphrase(p, "Repeat the passphrase: ", &text);
    if (rc == RC_OK && !slice_eq(buf_slice(&text), buf_slice(out)))
        rc = err_set(&p->err, RC_INVALID, "the passphrases do not match; nothing was changed");
    return rc;
}

/* ---- init ---- */

/* Append a line with a file's path and its purpose, in aligned columns. */
static void append_file_hint(const struct pki *p, struct buf *out, const char *file,
                             const char *what)
{
    buf_printf(out, "  %s/%-16s  %s\n", p->dir, file, what);
}

static void print_created(const struct pki *p, bool made)
{
    const struct ca *ca = ca_signer(&p->a, CA_ROLE_TLS);
    struct buf out = {0};
    char until[EVENT_TIME_LEN + 1];
    if (p->json) {
        struct json_writer w = json_begin(&out, JSON_PROTO);
        JSON_PUT(&w, "dir", STR(p->dir), "ca", STR(ca->id));
        pki_time(&w, "until", ca->until_s);
        JSON_PUT(&w, "made", BOOL(made));
        json_finish_line(&w);
        cli_print(&out, stdout);
        return;
    }
    event_time(ca->until_s, until);
    buf_printf(&out, "%s, valid until %.10s.\n\n",
               made ? "The CA is ready" : "The CA already exists", until);
    append_file_hint(p, &out, "ca.pem", "CA bundle that servers use to verify clients");
    append_file_hint(p, &out, "servers.pem", "CA bundle that clients use to verify servers");
    append_file_hint(p, &out, "ca",
                     "CA keys, which can issue any identity: keep them secret and back them up");
    append_file_hint(p, &out, "policy.yaml", "certificate profiles and validity periods");
    bool usual = !flag_changed(&p->cli->flags, "dir");
    buf_printf(&out, "\nNext: moat pki issue NAME --profile PROFILE --host HOST%s%s\n",
               usual ? "" : " --dir ", usual ? "" : p->dir);
    cli_print(&out, stdout);
}

static enum rc create(struct pki *p, struct create_options *opt)
{
    const struct flag_values *flags = &p->cli->flags;
    AUTO(secret_buf_fini) struct buf passphrase = {0};
    bool made = false;
    enum rc rc = RC_OK;
    if (flag_bool(flags, "passphrase") || flag_changed(flags, "passphrase-file")) {
        rc = pki_passphrase(p, PKI_CA_KEY, true, &passphrase);
        opt->passphrase = (const char *)passphrase.p;
    }
    struct err why = {0};
    pki_enter(p);
    if (rc == RC_OK)
        rc = ca_create(&p->a, p->dir, p->now_s, opt, &made, &why);
    if (rc == RC_PERMISSION && (opt->cert || p->a.cas_n > 0) && !opt->passphrase) {
        ca_close(&p->a);
        rc = pki_passphrase(p, PKI_CA_KEY, false, &passphrase);
        opt->passphrase = (const char *)passphrase.p;
        why = (struct err){0};
        if (rc == RC_OK)
            rc = ca_create(&p->a, p->dir, p->now_s, opt, &made, &why);
    }
    if (rc != RC_OK)
        return err_set(&p->err, rc, "%s", why.text);
    print_created(p, made);
    return RC_OK;
}

int moat_pki_init(struct cli *cli)
{
    const struct flag_values *flags = &cli->flags;
    const struct flag_value *hosts = flag_strings(flags, "permit");
    struct pki_list permitted = {0};
    struct rules_key key = {0};
    struct create_options opt = {.name = flag_given(flags, "name"),
                                 .life_s = pki_seconds(cli, "life"),
                                 .permitted = &permitted,
                                 .cert = flag_given(flags, "ca"),
                                 .cert_key = flag_given(flags, "ca-key")};
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    if (!opt.cert != !opt.cert_key)
        return cli_usage_error(cli, "--ca and --ca-key must be used together");
    if (opt.cert && (hosts->changed || flag_changed(flags, "key") || flag_changed(flags, "life") ||
                     flag_changed(flags, "name")))
        return cli_usage_error(cli, "--key, --life, --name and --permit apply only to a new CA and "
                                    "cannot be used with --ca");
    if (hosts->changed && hosts->list_n == 0)
        return cli_usage_error(cli, "--permit is empty: the CA would be trusted for all hosts");
    if (!opt.cert && opt.life_s < LIFE_MIN_S)
        return cli_usage_error(
            cli, "--life must be at least one hour (m means minutes; use 30d for a month)");
    for (size_t i = 0; i < hosts->list_n; i++)
        names_permit(&permitted, hosts->list[i]);
    enum rc rc = rules_key_parse(flag_string(flags, "key"), &key, &p.err);
    opt.key = flag_changed(flags, "key") ? &key : NULL;
    bool trust_issuers = flag_bool(flags, "trust-issuers");
    opt.trust_issuers = flag_changed(flags, "trust-issuers") ? &trust_issuers : NULL;
    if (rc == RC_OK)
        rc = create(&p, &opt);
    if (rc == RC_OK && pki_list_find(&permitted, PKI_IP))
        fprintf(stderr, "moat: warning: BoringSSL clients, such as Python's grpcio, reject this "
                        "CA's certificates that contain an IP address: give servers only DNS "
                        "names, or create a CA without --permit\n");
    pki_list_fini(&permitted);
    return pki_end(&p, rc);
}
