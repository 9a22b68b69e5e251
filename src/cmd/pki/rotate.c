/* rotate - `moat pki rotate-ca`. Each run performs one step of a CA rotation, provided that all
 * servers are ready for that step. */
#include "cmd/pki/pki.h"
#include "core/text/json_write.h"
#include "pki/ca/revoke.h"
#include "pki/doctor/rotation.h"
#include "pki/trust/bundle.h"
#include "setup/attendant/rotation.h"
#include "setup/authority/authority.h"

#include <stdio.h>
#include <unistd.h>

#define ONLY_CA "%s is the only trusted CA, and signs all certificates.\n"

static void print_state(const struct pki *p, const struct rotation_server *s, struct buf *out)
{
    if (!p->json) {
        buf_printf(out, "%s %s\n", s->name, s->state->text);
        return;
    }
    buf_append_str(out, out->n > 0 ? "," : "");
    JSON_WRITE(out, JSON_PROTO, s->kind, STR(s->name), "state", STR(s->state->json), "ready",
               BOOL(s->ready));
}

/* Print the operator's next steps in a manual CA rotation, for a cluster that `moat init` created.
 * The operator must copy the CA files by hand. They can be distributed automatically only with
 * --recovery-key, because that key must sign the list of trusted CAs. */
static void print_next_for_cluster(const struct pki *p, const struct rotation_check *w,
                                   struct buf *out)
{
    const struct rotation *r = &w->r;
    bool members = w->role == CA_ROLE_MEMBERS;
    unsigned n = 0;
    if (r->next)
        buf_printf(out, "The new CA %s is trusted in addition to %s, but does not sign yet.\n",
                   r->next->id, r->signer->id);
    else if (r->old)
        buf_printf(out, "The new CA %s now signs, and %s is still trusted.\n", r->signer->id,
                   r->old->id);
    else
        buf_printf(out, ONLY_CA ROTATION_NEW_SNAPSHOT "\n", r->signer->id);
    if (r->old && !r->next && r->left > 0)
        buf_printf(out, "%u. Run here: moat pki renew --all\n", ++n);
    if (r->next || !r->old || members)
        buf_printf(out,
                   "%u. For each member NAME, copy %s/issued/NAME/*.pem into that member's "
                   "directory `pki` (/etc/moat/pki).\n",
                   ++n, p->dir);
    if (r->next || !r->old)
        buf_printf(out,
                   "%u. Copy %s/servers.pem into every client directory (~/.config/moat, and "
                   "/etc/moat/client on the members).\n",
                   ++n, p->dir);
    else if (!members)
        buf_printf(out,
                   "%u. On every client and member, as each account that has joined, run: moat "
                   "join --renew\n   A client that has not "
                   "done so is locked out by the next step of the rotation.\n",
                   ++n);
    if (r->next || r->old)
        buf_printf(out,
                   "%u. Run this command again, with the client and peer URLs of all members in "
                   "--endpoints.\n",
                   ++n);
}

/* Print what the operator must do next. */
static void print_next(const struct pki *p, const struct rotation_check *w, struct buf *out)
{
    const struct rotation *r = &w->r;
    const struct ca_names *names = &ca_names[w->role];
    const char *servers = w->role == CA_ROLE_MEMBERS ? "members" : "servers";
    if (authority_exists(p->dir))
        print_next_for_cluster(p, w, out);
    else if (r->next)
        buf_printf(
            out,
            "The new CA %s is trusted in addition to %s, but does not sign yet. Copy %s/%s to all "
            "%s and %s/servers.pem to all clients; then run this command again with --endpoints.\n",
            r->next->id, r->signer->id, p->dir, names->trusted, servers, p->dir);
    else if (r->old && r->left > 0)
        buf_printf(
            out,
            "The new CA %s now signs. %zu certificates are still from the old CA %s: run `moat pki "
            "renew --all`, deploy them, and then run this command again with --endpoints.\n",
            r->signer->id, r->left, r->old->id);
    else if (r->old)
        buf_printf(out,
                   "The new CA %s now signs, and has reissued all certificates. Deploy them to all "
                   "servers and clients, and then run this command again with --endpoints.\n",
                   r->signer->id);
    else
        buf_printf(out,
                   "%s is the only trusted CA, and signs all certificates. All %s need the current "
                   "%s/%s and %s, and all clients need servers.pem.\n",
                   r->signer->id, servers, p->dir, names->trusted, names->revoked);
}

static void print(const struct pki *p, struct rotation_check *w)
{
    struct buf out = {0};
    AUTO(buf_fini) struct buf servers = {0};
    for (size_t i = 0; i < w->servers_n; i++)
        print_state(p, &w->servers[i], &servers);
    rotation_status(&p->a, w->role, &w->r);
    if (p->json) {
        struct json_writer json = json_begin(&out, JSON_PROTO);
        JSON_PUT(&json, "signs", STR(w->r.signer->id));
        if (w->r.next)
            JSON_PUT(&json, "next", STR(w->r.next->id));
        if (w->r.old)
            JSON_PUT(&json, "old", STR(w->r.old->id));
        /* A cluster's CA can also be rotated automatically (--recovery-key). Report the phase
         * "none" to show that no automatic rotation is running. */
        if (authority_exists(p->dir))
            JSON_PUT(&json, "phase", STR("none"));
        JSON_PUT(&json, "left", U64(w->r.left));
        JSON_PUT_RAW(&json, "servers", "[%.*s]", (int)servers.n, (const char *)servers.p);
        json_finish_line(&json);
    } else {
        buf_append_slice(&out, buf_slice(&servers));
        if (authority_exists(p->dir) && flag_bool(&p->cli->flags, "status") && !w->r.next &&
            !w->r.old)
            buf_printf(&out, "No rotation is running. " ONLY_CA, w->r.signer->id);
        else
            print_next(p, w, &out);
    }
    cli_print(&out, stdout);
}

int moat_pki_rotate(struct cli *cli)
{
    bool look_only = flag_bool(&cli->flags, "status");
    const struct flag_value *urls = flag_strings(&cli->flags, "endpoints");
    struct rotation_check w = {.role = flag_bool(&cli->flags, "members") ? CA_ROLE_MEMBERS
                                                                         : CA_ROLE_TLS,
                               .urls = urls->list,
                               .urls_n = urls->list_n,
                               .again = flag_bool(&cli->flags, "again")};
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    if (pki_rotation_is_automatic(&p))
        return pki_rotate_cluster(&p);
    enum rc rc = look_only ? pki_open(&p, CHAIN_LOG_READ) : pki_unlock(&p);
    bool unlocked = rc == RC_OK;
    if (rc == RC_OK && !ca_signer(&p.a, w.role))
        return pki_end(&p,
                       err_set(&p.err, RC_NOT_FOUND,
                               "%s has no member CA yet: run `moat pki init` to add one", p.dir));
    if (rc == RC_OK && !look_only &&
        access(arena_printf(&p.a.arena, "%s/" TRUST_FILE, p.dir), F_OK) == 0)
        fputs("moat: this is the step-by-step rotation. To do or continue it automatically, run: "
              "moat pki rotate-ca --recovery-key FILE\n",
              stderr);
    if (rc == RC_OK) {
        rotation_status(&p.a, w.role, &w.r);
        /* Check that the servers are ready for the next step. Skip the check if this run starts a
         * new rotation, because the first step does not depend on the servers. */
        if (look_only || w.r.next || w.r.old)
            rc = rotation_check_servers(&p.a, &w, &p.err);
    }
    if (rc == RC_OK && !look_only)
        rc = rotation_run_next_step(&p.a, &w, (const char *)p.passphrase.p, &p.err);
    else if (rc == RC_OK && w.behind > 0)
        rc = err_set(&p.err, RC_INVALID,
                     "%zu servers are not ready for the next step of the CA rotation", w.behind);
    /* ca_finish updates the revocation lists and the other generated files. Call it even if this
     * step was refused, because an interrupted earlier run may have left them outdated. */
    if (!look_only && unlocked) {
        enum rc finished = ca_finish(&p.a, rc == RC_OK ? &p.err : NULL);
        rc = rc == RC_OK ? finished : rc;
    }
    if (ca_signer(&p.a, w.role))
        print(&p, &w);
    rotation_check_fini(&w);
    return pki_end(&p, rc);
}
