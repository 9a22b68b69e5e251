/* rotate - `moat pki rotate-ca`. Each run performs one step of a CA rotation, provided that all
 * servers are ready for that step. */
#include "pki/ca/rotate.h"
#include "cmd/pki/pki.h"
#include "core/text/json_write.h"
#include "pki/ca/revoke.h"
#include "pki/doctor/dial.h"
#include "pki/doctor/trust.h"
#include "setup/invite/authority.h"

#include <stdio.h>

#define DAY_S      86400
#define YOUNG_DAYS 30 /* so old a CA is not replaced by mistake */

/* What is to be rotated, and what servers have said of it. */
struct rotation_check {
    enum ca_role role;
    struct rotation r;
    struct pki_list ready; /* names of members that have shown that they are */
    size_t plain;          /* URLs that are served without TLS, where nobody is trusted by it */
    size_t behind;
    struct buf out; /* what each is like */
};

/* ---- What servers say ---- */

/* The state of an endpoint or a member during a rotation. */
struct server_state {
    const char *json; /* the value of "state" in JSON output, which scripts may match */
    const char *text; /* follows the URL or the name in simple output */
};

static const struct server_state trust_states[] = {
    [TRUST_YES] = {"trusts it", "trusts the new CA"},
    [TRUST_NO] = {"does not trust it yet", "does not trust the new CA yet"},
    [TRUST_UNKNOWN] = {"does not say whom it trusts", "does not report which CAs it trusts"},
    [TRUST_NO_CLIENT_AUTH] = {"asks nobody for a certificate",
                              "does not request client certificates"},
    [TRUST_NO_TLS] = {"gives no answer over TLS", "does not respond over TLS"},
};
static const struct server_state for_clients = {
    "is for clients", "is a client URL and does not use this CA to verify clients"};
static const struct server_state for_members = {
    "is for members", "is a peer URL and does not use this CA to verify peers"};
static const struct server_state old_certificate = {
    "still shows a certificate of the old CA", "still presents a certificate issued by the old CA"};
static const struct server_state plaintext = {"is served without TLS", "is served without TLS"};
static const struct server_state unconfirmed = {
    "is not heard of: name its client and peer URLs",
    "is not confirmed as ready: include its client and peer URLs in --endpoints"};

/* Does this URL ask for certificates of the other role? Then it cannot tell whom its server trusts
 * in this one, only what it shows. */
static bool serves_other_role(const struct pki *p, const struct rotation_check *w,
                              const struct probe *seen)
{
    const struct rotation *r = &w->r;
    const struct ca *before = r->next ? r->signer : r->old;
    if (trust_in(seen, slice_str(r->next ? r->next->pem : r->signer->pem)) != TRUST_NO ||
        (before && trust_in(seen, slice_str(before->pem)) == TRUST_YES))
        return false;
    for (size_t i = 0; i < p->a.cas_n; i++)
        if (p->a.cas[i].role == CA_ROLE_MEMBERS &&
            trust_in(seen, slice_str(p->a.cas[i].pem)) == TRUST_YES)
            return true;
    return w->role == CA_ROLE_MEMBERS; /* clients' CAs may be anybody's */
}

/* Is this server ready for the next step? */
static bool is_server_ready(const struct rotation_check *w, const struct probe *seen, bool apart,
                            const struct server_state **state)
{
    const struct rotation *r = &w->r;
    const struct server_state *others = w->role == CA_ROLE_MEMBERS ? &for_clients : &for_members;
    enum trust trust = trust_in(seen, slice_str(r->next ? r->next->pem : r->signer->pem));
    bool old = r->old && trust_is_issuer(seen, slice_str(r->old->pem));
    *state = old ? &old_certificate : apart ? others : &trust_states[trust];
    return !old && (apart || trust == TRUST_YES || trust == TRUST_NO_CLIENT_AUTH);
}

/* With a loop of its own, at whose end nothing is written to `seen` any more. */
static enum rc probe_url(const char *url, enum probe_mode mode, struct probe *seen, struct err *err)
{
    struct fetch_endpoint to = {0};
    struct blocking_loop loop;
    enum rc rc = blocking_loop_init(&loop, err);
    if (rc != RC_OK)
        return rc;
    fetch_endpoint_parse(slice_str(url), &to);
    probe_server(&loop, &to, &(struct probe_options){.mode = mode, .host = to.host, .out = seen});
    blocking_loop_fini(&loop);
    fetch_endpoint_fini(&to);
    return RC_OK;
}

static enum rc check_server(const struct pki *p, struct rotation_check *w, const char *url,
                            bool *ready, const struct server_state **state, struct err *err)
{
    struct probe seen = {0};
    struct probe plain = {0};
    enum rc rc = probe_url(url, PROBE_TLS, &seen, err);
    if (rc == RC_OK && !seen.handshake_done)
        rc = probe_url(url, PROBE_PLAIN, &plain, err);
    *ready = is_server_ready(w, &seen, serves_other_role(p, w, &seen), state);
    if (plain.reply == PROBE_REPLY_EXPECTED) {
        *ready = true;
        *state = &plaintext;
        w->plain++;
    }
    bool confirmed = !w->r.next || trust_in(&seen, slice_str(w->r.next->pem)) == TRUST_YES;
    for (size_t i = 0; i < p->a.issued.n && *ready && confirmed; i++)
        if (p->a.issued.v[i].name && trust_is_named(&seen, p->a.issued.v[i].name))
            pki_list_add(&w->ready, 0, slice_str(p->a.issued.v[i].name));
    probe_fini(&seen);
    probe_fini(&plain);
    return rc;
}

static void print_state(const struct pki *p, struct rotation_check *w, const char *kind,
                        const char *who, const struct server_state *state, bool ready)
{
    w->behind += !ready;
    if (!p->json) {
        buf_printf(&w->out, "%s %s\n", who, state->text);
        return;
    }
    buf_append_str(&w->out, w->out.n > 0 ? "," : "");
    JSON_WRITE(&w->out, JSON_PROTO, kind, STR(who), "state", STR(state->json), "ready",
               BOOL(ready));
}

/* The directory knows all members: name those that have not been heard. Until the next CA signs,
 * those that speak without TLS where it is to be trusted cannot be. */
static void report_missing_members(const struct pki *p, struct rotation_check *w, size_t urls)
{
    struct pki_list missing = {0};
    size_t members = 0;
    for (size_t i = 0; i < p->a.issued.n; i++) {
        const struct issued *is = &p->a.issued.v[i];
        if (!is->name || is->replaced || is->revoked_s || is->until_s <= p->now_s ||
            ca_issuer_of(&p->a, is)->role != CA_ROLE_MEMBERS)
            continue;
        members++;
        if (!pki_list_contains(&w->ready, is->name))
            pki_list_add(&missing, 0, slice_str(is->name));
    }
    /* Peer URLs often are plain. They excuse nobody until two URLs are named for each member. */
    bool all_named = w->role == CA_ROLE_MEMBERS || urls >= 2 * members;
    bool excused = w->r.next && all_named && missing.n <= w->plain;
    for (size_t i = 0; i < missing.n && !excused; i++)
        print_state(p, w, "member", missing.v[i].text, &unconfirmed, false);
    pki_list_fini(&missing);
}

static enum rc check_all_servers(struct pki *p, struct rotation_check *w)
{
    const struct flag_value *urls = flag_strings(&p->cli->flags, "endpoints");
    enum rc rc = RC_OK;
    for (size_t i = 0; i < urls->list_n && rc == RC_OK; i++) {
        const struct server_state *state = &trust_states[TRUST_NO_TLS];
        bool ready = false;
        rc = check_server(p, w, urls->list[i], &ready, &state, &p->err);
        print_state(p, w, "endpoint", urls->list[i], state, ready);
    }
    if ((w->role == CA_ROLE_MEMBERS || w->r.next) && urls->list_n > 0)
        report_missing_members(p, w, urls->list_n);
    return rc;
}

/* ---- Steps ---- */

static bool was_rotated_recently(const struct pki *p, const struct rotation_check *w)
{
    struct pki_template t = {0};
    bool another = false;
    for (size_t i = 0; i < p->a.cas_n; i++)
        another = another || (p->a.cas[i].role == w->role && p->a.cas[i].retired);
    bool young = another && pki_cert_template(w->r.signer->chain.v[0], &t, NULL) == RC_OK &&
                 p->now_s - t.life.from_s < YOUNG_DAYS * (int64_t)DAY_S;
    pki_template_fini(&t);
    return young;
}

/* Do the next step, if everybody is ready for it. */
static enum rc run_next_step(struct pki *p, const struct rotation_check *w)
{
    bool asked = flag_strings(&p->cli->flags, "endpoints")->list_n > 0;
    if (!w->r.next && !w->r.old)
        return was_rotated_recently(p, w) && !flag_bool(&p->cli->flags, "again")
                   ? err_set(&p->err, RC_EXISTS,
                             "the rotation to CA %s finished recently: to start another rotation, "
                             "add --again",
                             w->r.signer->id)
                   : rotation_begin(&p->a, w->role, (const char *)p->passphrase.p, &p->err);
    if (!asked)
        return err_set(&p->err, RC_INVALID,
                       "this step of the CA rotation must first check that all servers are ready: "
                       "give their client and peer URLs with --endpoints");
    if (w->behind > 0)
        return err_set(
            &p->err, RC_INVALID,
            "%zu servers are not ready for the next step of the CA rotation; nothing was changed",
            w->behind);
    return w->r.next ? rotation_switch(&p->a, w->role, &p->err)
                     : rotation_end(&p->a, w->role, &p->err);
}

/* A cluster distributes CRLs and clients' certificates, but never which CAs to trust: whoever can
 * write to its keys could otherwise add a CA. */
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
        buf_printf(out, "%s is the only trusted CA, and signs all certificates.\n", r->signer->id);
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
        buf_printf(
            out,
            "%u. On every client and member, run: moat join --renew\n   A client that has not "
            "done so is locked out by the next step of the rotation.\n",
            ++n);
    if (r->next || r->old)
        buf_printf(out,
                   "%u. Run this command again, with the client and peer URLs of all members in "
                   "--endpoints.\n",
                   ++n);
}

/* What is to be done now, by whom. */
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
    rotation_status(&p->a, w->role, &w->r);
    if (p->json) {
        struct json_writer json = json_begin(&out, JSON_PROTO);
        JSON_PUT(&json, "signs", STR(w->r.signer->id));
        if (w->r.next)
            JSON_PUT(&json, "next", STR(w->r.next->id));
        if (w->r.old)
            JSON_PUT(&json, "old", STR(w->r.old->id));
        JSON_PUT(&json, "left", U64(w->r.left));
        JSON_PUT_RAW(&json, "servers", "[%.*s]", (int)w->out.n, (const char *)w->out.p);
        json_finish_line(&json);
    } else {
        buf_append_slice(&out, buf_slice(&w->out));
        print_next(p, w, &out);
    }
    cli_print(&out, stdout);
}

int moat_pki_rotate(struct cli *cli)
{
    bool look_only = flag_bool(&cli->flags, "status");
    struct rotation_check w = {.role = flag_bool(&cli->flags, "members") ? CA_ROLE_MEMBERS
                                                                         : CA_ROLE_TLS};
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    enum rc rc = look_only ? pki_open(&p, CHAIN_LOG_READ) : pki_unlock(&p);
    bool unlocked = rc == RC_OK;
    if (rc == RC_OK && !ca_signer(&p.a, w.role))
        return pki_end(&p,
                       err_set(&p.err, RC_NOT_FOUND,
                               "%s has no member CA yet: run `moat pki init` to add one", p.dir));
    if (rc == RC_OK) {
        rotation_status(&p.a, w.role, &w.r);
        if (look_only || w.r.next || w.r.old) /* the first step concerns none of them */
            rc = check_all_servers(&p, &w);
    }
    if (rc == RC_OK && !look_only)
        rc = run_next_step(&p, &w);
    else if (rc == RC_OK && w.behind > 0)
        rc = err_set(&p.err, RC_INVALID,
                     "%zu servers are not ready for the next step of the CA rotation", w.behind);
    /* Also after a step that was refused: the one before may have been cut off. */
    if (!look_only && unlocked) {
        enum rc finished = ca_finish(&p.a, rc == RC_OK ? &p.err : NULL);
        rc = rc == RC_OK ? finished : rc;
    }
    if (ca_signer(&p.a, w.role))
        print(&p, &w);
    pki_list_fini(&w.ready);
    buf_fini(&w.out);
    return pki_end(&p, rc);
}
