/* revoke - the commands `moat pki revoke` and `moat pki crl`. */
#include "pki/ca/revoke.h"
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/text/json_write.h"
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

/* An older copy of the directory learns of newer names from the cluster. */
static enum rc revoke_name(struct pki *p, const char *name, size_t *count)
{
    enum rc rc = RC_OK;
    if (p->of_cluster && !ca_find(&p->a, name)) {
        (void)!pki_publish(p, NULL);
        rc = pki_unlock(p);
    }
    return rc == RC_OK ? authority_revoke(&p->a, name, count, &p->err) : rc;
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
    enum rc rc = pki_unlock(&p);
    if (rc == RC_OK)
        rc =
            serial ? ca_revoke_serial(&p.a, serial, &count, &p.err) : revoke_name(&p, what, &count);
    p.publish = true;
    if (rc == RC_OK) {
        rc = ca_finish(&p.a, &p.err);
        bool listed = true;
        for (size_t i = 0; i < p.a.cas_n; i++)
            listed = listed && !p.a.cas[i].crl_outdated;
        if (listed) /* whatever else went wrong */
            print_lists(&p, count, what);
    }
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
