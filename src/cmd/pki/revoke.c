/* revoke - the commands `moat pki revoke` and `moat pki crl`. */
#include "pki/ca/revoke.h"
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/text/json_write.h"
#include "core/text/shell_quote.h"
#include "setup/invite/attendant.h"
#include "setup/invite/authority.h"

#include <stdio.h>

/* The lists that are new. */
static void print_lists(const struct pki *p, size_t count, const char *what)
{
    struct buf out = {0};
    struct json_writer w = {&out, JSON_PROTO};
    if (p->json) {
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "revoked", U64(count));
        json_begin_array(&w, "lists");
    }
    if (!p->json && what)
        buf_printf(&out,
                   count ? "%s: %zu certificate(s) revoked\n"
                         : "%s: no certificates left to revoke\n",
                   what, count);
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

/* An older copy of the directory learns of newer certificates from the cluster. */
static enum rc unlock_for(struct pki *p, const char *what, bool is_serial)
{
    enum rc rc = pki_unlock(p);
    if (rc != RC_OK || !p->of_cluster ||
        (is_serial ? ca_find_serial(&p->a, what) : ca_find(&p->a, what)))
        return rc;
    (void)!pki_publish(p, NULL);
    return pki_unlock(p);
}

/* The invitations go first, so that none issues a certificate after the revocation. A failure to
 * cancel one is stored in `uncancelled`, and does not hold up the revocation. */
static enum rc revoke_name(struct pki *p, const char *name, size_t *count, struct err *uncancelled)
{
    size_t cancelled = 0;
    bool invites = authority_exists(p->dir);
    enum rc rc = invites ? pki_ask_passphrase_if_needed(p) : RC_OK;
    const struct attendant_options opt = {p->dir, (const char *)p->passphrase.p, .stop_fd = -1};
    if (rc == RC_OK && invites)
        uncancelled->rc = attendant_cancel_name(&opt, name, &cancelled, uncancelled);
    if (cancelled > 0)
        fprintf(p->json ? stderr : stdout, "%s: %zu invitation(s) cancelled\n", name, cancelled);
    if (rc == RC_OK)
        rc = unlock_for(p, name, false);
    if (rc != RC_OK || ((cancelled > 0 || uncancelled->rc != RC_OK) && !ca_find(&p->a, name)))
        return rc;
    return authority_revoke(&p->a, name, count, &p->err);
}

static enum rc revoke_serial(struct pki *p, const char *serial, size_t *count)
{
    enum rc rc = unlock_for(p, serial, true);
    if (rc == RC_OK)
        rc = ca_revoke_serial(&p->a, serial, flag_bool(&p->cli->flags, "force"), count, &p->err);
    if (rc == RC_OK && !ca_find_serial(&p->a, serial))
        fprintf(stderr,
                "moat: the hexadecimal serial number %s is unknown, so revoking it has an effect "
                "only if this CA signed the certificate elsewhere. " CA_MEMBER_SERIAL_HINT "\n",
                serial);
    return rc;
}

int moat_pki_revoke(struct cli *cli)
{
    const char *serial = flag_given(&cli->flags, "serial");
    const char *what = serial ? serial : cli->args.n > 0 ? cli->args.v[0] : NULL;
    struct pki p;
    int status = 0;
    size_t count = 0;
    if (!pki_begin(&p, cli, serial ? 0 : 1, serial ? 0 : 1, &status))
        return status;
    struct err uncancelled = {0};
    enum rc rc =
        serial ? revoke_serial(&p, serial, &count) : revoke_name(&p, what, &count, &uncancelled);
    p.publish = true;
    if (rc == RC_OK) {
        rc = ca_finish(&p.a, &p.err);
        bool listed = true;
        for (size_t i = 0; i < p.a.cas_n; i++)
            listed = listed && !p.a.cas[i].crl_outdated;
        if (listed) /* whatever else went wrong */
            print_lists(&p, count, what);
        const struct issued *known = serial ? ca_find_serial(&p.a, serial) : NULL;
        pki_warn_of_valid(&p, known ? known->name : what);
    }
    if (rc == RC_OK && uncancelled.rc != RC_OK)
        rc = err_set(&p.err, uncancelled.rc,
                     "an invitation for %s may still be open: %s. Then run this command again",
                     what, uncancelled.text);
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
    p.publish = true;
    if (rc == RC_OK)
        print_lists(&p, 0, NULL);
    return pki_end(&p, rc);
}
