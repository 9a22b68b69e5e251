#include "pki/doctor/rotation.h"

#include "core/base/mem.h"
#include "pki/doctor/dial.h"
#include "pki/doctor/trust.h"

#include <stdlib.h>

#define DAY_S      86400
#define YOUNG_DAYS 30 /* rotating a CA that is newer than this requires --again */

/* ---- Checking whether the servers are ready ---- */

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

/* Return true if the probed URL verifies its clients with a CA other than the one being rotated.
 * There is one CA for clients and one for members, so an example is a client URL while the members'
 * CA is rotated. Such a URL cannot show whether the server trusts the new CA. Only the server
 * certificate at that URL can be checked. */
static bool serves_other_role(const struct ca_dir *a, const struct rotation_check *w,
                              const struct probe *seen)
{
    const struct rotation *r = &w->r;
    const struct ca *before = r->next ? r->signer : r->old;
    if (trust_in(seen, slice_str(r->next ? r->next->pem : r->signer->pem)) != TRUST_NO ||
        (before && trust_in(seen, slice_str(before->pem)) == TRUST_YES))
        return false;
    for (size_t i = 0; i < a->cas_n; i++)
        if (a->cas[i].role == CA_ROLE_MEMBERS &&
            trust_in(seen, slice_str(a->cas[i].pem)) == TRUST_YES)
            return true;
    /* The URL trusts an unknown CA. Assume that it is a client URL, which may use a third-party
     * CA. */
    return w->role == CA_ROLE_MEMBERS;
}

/* Return true if the server is ready for the next rotation step. `apart` is the result of
 * serves_other_role: the URL does not verify its clients with the CA that is being rotated. */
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

/* Probe one URL. The probe has its own event loop, so no callback can write to `seen` after this
 * function returns. */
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

static enum rc check_server(const struct ca_dir *a, struct rotation_check *w, const char *url,
                            bool *ready, const struct server_state **state, struct err *err)
{
    struct probe seen = {0};
    struct probe plain = {0};
    enum rc rc = probe_url(url, PROBE_TLS, &seen, err);
    if (rc == RC_OK && !seen.handshake_done)
        rc = probe_url(url, PROBE_PLAIN, &plain, err);
    *ready = is_server_ready(w, &seen, serves_other_role(a, w, &seen), state);
    if (plain.reply == PROBE_REPLY_EXPECTED) {
        *ready = true;
        *state = &plaintext;
        w->plain++;
    }
    bool confirmed = !w->r.next || trust_in(&seen, slice_str(w->r.next->pem)) == TRUST_YES;
    for (size_t i = 0; i < a->issued.n && *ready && confirmed; i++)
        if (a->issued.v[i].name && trust_is_named(&seen, a->issued.v[i].name))
            pki_list_add(&w->ready, 0, slice_str(a->issued.v[i].name));
    probe_fini(&seen);
    probe_fini(&plain);
    return rc;
}

static void add_server(struct rotation_check *w, struct rotation_server s)
{
    w->behind += !s.ready;
    w->servers[w->servers_n++] = s;
}

/* Report the members that have a valid intermediate CA in the CA directory, but that no probe has
 * confirmed as ready.
 *
 * A probe cannot identify the member behind a plaintext URL. So, until the new CA starts to sign,
 * assume that each plaintext URL belongs to one unconfirmed member. If that accounts for all of
 * them, report nothing. */
static void report_missing_members(const struct ca_dir *a, struct rotation_check *w, size_t urls)
{
    size_t members = 0;
    for (size_t i = 0; i < a->issued.n; i++) {
        const struct issued *is = &a->issued.v[i];
        if (!is->name || is->replaced || is->revoked_s || is->until_s <= a->now_s ||
            ca_issuer_of(a, is)->role != CA_ROLE_MEMBERS)
            continue;
        members++;
        if (!pki_list_contains(&w->ready, is->name))
            pki_list_add(&w->missing, 0, slice_str(is->name));
    }
    /* When the clients' CA is rotated, a plaintext URL proves little: it may be the peer URL of a
     * member whose client URL uses TLS. So count plaintext URLs as members only if the user gave at
     * least two URLs (client and peer) per member. */
    bool all_named = w->role == CA_ROLE_MEMBERS || urls >= 2 * members;
    bool excused = w->r.next && all_named && w->missing.n <= w->plain;
    for (size_t i = 0; i < w->missing.n && !excused; i++)
        add_server(w,
                   (struct rotation_server){"member", w->missing.v[i].text, &unconfirmed, false});
}

enum rc rotation_check_servers(const struct ca_dir *a, struct rotation_check *w, struct err *err)
{
    w->servers = mem_calloc(w->urls_n + a->issued.n + 1, sizeof(*w->servers));
    enum rc rc = RC_OK;
    for (size_t i = 0; i < w->urls_n && rc == RC_OK; i++) {
        const struct server_state *state = &trust_states[TRUST_NO_TLS];
        bool ready = false;
        rc = check_server(a, w, w->urls[i], &ready, &state, err);
        add_server(w, (struct rotation_server){"endpoint", w->urls[i], state, ready});
    }
    if ((w->role == CA_ROLE_MEMBERS || w->r.next) && w->urls_n > 0)
        report_missing_members(a, w, w->urls_n);
    return rc;
}

/* ---- Running a rotation step ---- */

static bool was_rotated_recently(const struct ca_dir *a, const struct rotation_check *w)
{
    struct pki_template t = {0};
    bool another = false;
    for (size_t i = 0; i < a->cas_n; i++)
        another = another || (a->cas[i].role == w->role && a->cas[i].retired);
    bool young = another && pki_cert_template(w->r.signer->chain.v[0], &t, NULL) == RC_OK &&
                 a->now_s - t.life.from_s < YOUNG_DAYS * (int64_t)DAY_S;
    pki_template_fini(&t);
    return young;
}

enum rc rotation_run_next_step(struct ca_dir *a, const struct rotation_check *w,
                               const char *passphrase, struct err *err)
{
    if (!w->r.next && !w->r.old)
        return was_rotated_recently(a, w) && !w->again
                   ? err_set(err, RC_EXISTS,
                             "the rotation to CA %s finished recently: to start another rotation, "
                             "add --again",
                             w->r.signer->id)
                   : rotation_begin(a, w->role, passphrase, err);
    if (w->urls_n == 0)
        return err_set(err, RC_INVALID,
                       "this step of the CA rotation must first check that all servers are ready: "
                       "give their client and peer URLs with --endpoints");
    if (w->behind > 0)
        return err_set(
            err, RC_INVALID,
            "%zu servers are not ready for the next step of the CA rotation; nothing was changed",
            w->behind);
    return w->r.next ? rotation_switch(a, w->role, err) : rotation_end(a, w->role, err);
}

void rotation_check_fini(struct rotation_check *w)
{
    pki_list_fini(&w->ready);
    pki_list_fini(&w->missing);
    free(w->servers);
}
