/* revoke - the commands `moat pki revoke` and `moat pki crl`. */
#include "pki/ca/revoke.h"
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/json_write.h"
#include "core/text/shell_quote.h"
#include "pki/trust/bundle.h"
#include "setup/attendant/revocation.h"
#include "setup/tunnel/client_invite.h"

#include <stdio.h>
#include <unistd.h>

/* Return whether the cluster stores a copy of the CA's list of issued and revoked certificates. It
 * does so only after `moat pki seal`. */
static bool shares_record(const struct pki *p)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" TRUST_FILE, p->dir);
    return p->of_cluster && access(path, F_OK) == 0;
}

/* Print the result of the revocation, and the revocation lists that this command generated. */
static void print_lists(const struct pki *p, const struct revocation *d, const char *what)
{
    struct buf out = {0};
    struct json_writer w = {&out, JSON_PROTO};
    if (p->json) {
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "revoked", U64(d->revoked), "changed",
                 BOOL(!what || d->revoked + d->cancelled + d->with_ssh.n > 0));
        if (d->name)
            JSON_PUT(&w, "scope", STR(shares_record(p) ? "cluster" : "directory"));
        if (what)
            pki_machines_json(p, d->invited, "invited", &w);
        json_begin_array(&w, "lists");
    }
    if (!p->json && what)
        buf_printf(&out,
                   d->revoked ? "%s: %zu certificate(s) revoked\n"
                              : "%s: no certificates left to revoke\n",
                   what, d->revoked);
    if (!p->json && d->invited.n > 0)
        buf_printf(&out, "%s has invited these machines, which stay valid. To revoke one, run:\n",
                   what);
    for (size_t k = 0; !p->json && k < d->invited.n; k++) {
        buf_printf(&out, "  moat pki revoke --machine %s  # %s from ", d->invited.v[k].id,
                   d->invited.v[k].user);
        text_append_shown(slice_str(d->invited.v[k].from), &out);
        buf_append_u8(&out, '\n');
    }
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++) {
        const struct ca *ca = ca_signer(&p->a, r);
        AUTO(mem_free_at) char *path = ca_path(&p->a, "%s", ca_names[r].revoked);
        char until[EVENT_TIME_LEN + 1];
        if (!pki_list_is_new(p, r))
            continue;
        event_time(ca->crl_until_s, until);
        if (p->json) {
            json_begin_object(&w, NULL);
            JSON_PUT(&w, "number", U64(ca->crl_number), "file", STR(path));
            pki_time(&w, "until", ca->crl_until_s);
            json_end(&w);
        } else if (p->of_cluster) {
            buf_printf(&out, "the revocation list %s is valid until %.10s\n", path, until);
        } else {
            buf_printf(&out, "the revocation list %s is valid until %.10s: copy it to all %s\n",
                       path, until,
                       r == CA_ROLE_MEMBERS
                           ? "members (--pki)"
                           : "servers (--client-crl-file, --peer-crl-file, --pki)");
        }
    }
    if (p->json)
        json_finish_line(&w);
    cli_print(&out, stdout);
}

void pki_warn_of_valid(const struct pki *p, const char *name)
{
    AUTO(mem_free_at) char *dir = shell_word(p->dir);
    fflush(stdout);
    for (int ssh = 0; ssh < 2; ssh++)
        if (ca_find_valid(&p->a, ssh ? &p->a.ssh : &p->a.issued, name))
            fprintf(stderr,
                    "moat: %s still has a valid %s certificate. To revoke it, run:\n"
                    "  moat pki %srevoke %s --dir %s\n",
                    name, ssh ? "SSH" : "TLS", ssh ? "ssh " : "", name, dir);
}

void pki_print_scope(const struct pki *p, bool compared)
{
    if (p->json)
        return;
    if (compared)
        printf("This covers the certificates that %s and the cluster know. If another copy of the "
               "CA has issued certificates that it has not published (while the cluster was "
               "unreachable, with `pki ssh`, or with moat 0.4), repeat the command there.\n",
               p->dir);
    else
        printf("This covers only the certificates that %s knows. If another copy of the CA has "
               "issued certificates, repeat the command there.\n",
               p->dir);
}

static enum rc revoke_in_cluster(struct pki *p, struct revocation *d)
{
    const struct attendant_options opt = {.dir = p->dir,
                                          .passphrase = (const char *)p->passphrase.p,
                                          .verified = true,
                                          .stop_fd = -1};
    ca_close(&p->a);
    enum rc rc = revocation_run(&opt, d, &p->err);
    int output = pki_pause(p);
    /* Also revoke the SSH keys that belong to the revoked machines or invitations. If that fails,
     * set the exit status but continue, so that the revocation lists are still published. */
    for (size_t k = 0; k < d->with_ssh.n; k++)
        p->exit_status |= client_revoke(&opt, d->with_ssh.v[k]);
    pki_resume(p, output);
    return rc == RC_OK ? pki_open(p, CHAIN_LOG_READ) : rc;
}

static enum rc revoke_any(struct pki *p, struct revocation *d)
{
    enum rc rc = pki_unlock(p);
    if (rc != RC_OK)
        return rc;
    if (p->of_cluster || d->machine)
        return revoke_in_cluster(p, d);
    return d->serial ? ca_revoke_serial(&p->a, d->serial, d->force, &d->revoked, &p->err)
                     : ca_revoke(&p->a, d->name, &d->revoked, &p->err);
}

static void print_revoked(const struct pki *p, const struct revocation *d, const char *what)
{
    const struct issued *known = d->serial ? ca_find_serial(&p->a, d->serial) : NULL;
    bool listed = true;
    if (d->cancelled > 0)
        fprintf(p->json ? stderr : stdout, "%s: %zu invitation(s) cancelled\n", what, d->cancelled);
    if (d->serial && !known)
        fprintf(stderr,
                "moat: the hexadecimal serial number %s is unknown, so revoking it has an effect "
                "only if this CA signed the certificate elsewhere. " CA_MEMBER_SERIAL_HINT "\n",
                d->serial);
    for (size_t i = 0; i < p->a.cas_n; i++)
        listed = listed && !p->a.cas[i].crl_outdated;
    if (listed || p->of_cluster) /* print the new revocation lists even if another step failed */
        print_lists(p, d, what);
    pki_warn_of_valid(p, known ? known->name : what);
}

int moat_pki_revoke(struct cli *cli)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct revocation d = {.name = cli->args.n > 0 ? cli->args.v[0] : NULL,
                           .machine = flag_given(&cli->flags, "machine"),
                           .serial = flag_given(&cli->flags, "serial"),
                           .force = flag_bool(&cli->flags, "force"),
                           .arena = &arena};
    const char *what = d.serial ? d.serial : d.machine ? d.machine : d.name;
    size_t args = d.serial || d.machine ? 0 : 1;
    struct pki p;
    int status = 0;
    if (d.serial && d.machine)
        return cli_usage_error(cli, "specify either --machine or --serial");
    if (d.name && args == 0)
        return cli_usage_error(cli, "--%s accepts one value and no name: omit \"%s\"",
                               d.serial ? "serial" : "machine", d.name);
    if (!pki_begin(&p, cli, args, args, &status))
        return status;
    enum rc rc = revoke_any(&p, &d);
    p.publish = p.revokes = true;
    if (rc == RC_OK) {
        rc = p.of_cluster ? RC_OK : ca_finish(&p.a, &p.err);
        print_revoked(&p, &d, what);
    }
    if (rc == RC_OK && d.name && d.incomplete.rc == RC_OK)
        pki_print_scope(&p, shares_record(&p));
    if (rc != RC_OK && d.incomplete.rc != RC_OK)
        fprintf(stderr, "moat: %s\n", d.incomplete.text);
    else if (d.incomplete.rc != RC_OK)
        rc = err_set(&p.err, d.incomplete.rc, "%s. Then run this command again", d.incomplete.text);
    /* If the revocation timed out, clear of_cluster, so that pki_end does not try to publish the
     * revocation lists in the cluster. That attempt would time out too. */
    p.of_cluster = p.of_cluster && rc != RC_TIMEOUT;
    return pki_end(&p, rc);
}

int moat_pki_crl(struct cli *cli)
{
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    enum rc rc = pki_unlock(&p);
    if (rc == RC_OK)
        rc = ca_renew_crls(&p.a, &p.err);
    p.publish = p.revokes = true;
    if (rc == RC_OK)
        print_lists(&p, &(struct revocation){0}, NULL);
    return pki_end(&p, rc);
}
