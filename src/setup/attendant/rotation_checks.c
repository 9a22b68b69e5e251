/* rotation_checks - finds out whether the members and the clients have followed a rotation. */
#include "core/x509/signed_text.h"
#include "etcd/client/outbound_route.h"
#include "pki/ca/machines.h"
#include "pki/ca/rotate.h"
#include "pki/doctor/dial.h"
#include "pki/doctor/trust.h"
#include "setup/attendant/inner.h"
#include "setup/mailbox/newcomer.h"
#include "setup/profile/renew.h"
#include "wire/mailbox.h"

#include <inttypes.h>
#include <stdlib.h>

#define DIAGNOSE_MS 1000u

/* ---- Members ---- */

static enum rc diagnose_through(struct turn *t, struct blocking_loop *loop,
                                const struct pb_member *m, struct slice clients_of_ca,
                                struct pb_diagnose_response *out)
{
    const struct tls_options files = identity_options(&t->a->identity);
    AUTO(calls_fini) struct calls c = {0};
    struct tls *tls = m->client_urls_n > 0 ? client_tls_new(&files, &(struct err){0}) : NULL;
    if (!tls)
        return RC_NOT_FOUND;
    c.timeout_ms = outbound_route_timeout_ms(m->client_urls[0], DIAGNOSE_MS);
    c.client = client_new(
        loop, &(struct client_options){.endpoints = m->client_urls, .endpoints_n = 1, .tls = tls});
    enum rc rc = calls_run_in(&c, METHOD_DIAGNOSE, &(struct pb_diagnose_request){clients_of_ca},
                              &t->calls.arena, out);
    client_free(c.client);
    return rc;
}

/* A member whose host key is unknown here may have an open port. */
enum rc rotation_diagnose(struct turn *t, const struct pb_member *m, struct slice clients_of_ca,
                          struct pb_diagnose_response *out)
{
    CA_CALLER_SCOPE;
    struct blocking_loop *loop = ssh_url_loop(t);
    enum rc rc = diagnose_through(t, loop, m, clients_of_ca, out);
    return rc == RC_OK || loop == &t->a->loop
               ? rc
               : diagnose_through(t, &t->a->loop, m, clients_of_ca, out);
}

/* Returns 0 if the member does not answer. */
static int64_t clock_offset_s(struct turn *t, const struct pb_member *m)
{
    struct pb_diagnose_response seen;
    enum rc rc = rotation_diagnose(t, m, SLICE_LIT(""), &seen);
    return rc == RC_OK ? calls_now_s() - seen.time_ns / (int64_t)NS_PER_S : 0;
}

/* A member that is down can be waited for. A member that only its peers can reach
 * would block the rotation for ever. */
static const char *explain_silence(struct turn *t, const struct pb_member *m, unsigned phase,
                                   struct slice url)
{
    bool runs = false;
    if (phase != ROTATION_PREPARE)
        return turn_printf(
            t, "does not answer at %.*s: start or remove it%s", (int)url.n, url.p,
            t->a->ssh.io ? ". If it runs, restart moat-ca.service, to copy its SSH host key" : "");
    if (members_is_connected(t, m->id, &runs) != RC_OK || !runs)
        return NULL;
    return turn_printf(
        t,
        "is connected to the cluster, but does not answer this machine at %.*s: "
        "open its peer and client ports, or fix the SSH login and restart moat-ca.service",
        (int)url.n, url.p);
}

/* Check the URL that verifies its clients with the CAs of this role. */
static const char *check_url(struct turn *t, const struct ca_dir *ca, const struct pb_member *m,
                             unsigned phase, enum ca_role role)
{
    AUTO(probe_fini) struct probe seen = {0};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint to = {0};
    const struct slice url = role == CA_ROLE_MEMBERS ? m->peer_urls[0] : m->client_urls[0];
    fetch_endpoint_parse(url, &to);
    if (!to.tls)
        return NULL;
    const struct probe_options opt = {.host = to.host, .out = &seen};
    struct blocking_loop *loop = ssh_url_loop(t);
    probe_server(loop, &to, &opt);
    if (!seen.handshake_done && loop != &t->a->loop) {
        probe_fini(&seen);
        seen = (struct probe){0};
        probe_server(&t->a->loop, &to, &opt);
    }
    if (!seen.handshake_done)
        return explain_silence(t, m, phase, url);
    if (phase == ROTATION_PREPARE)
        return NULL;
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++) {
        enum trust trust = trust_in(&seen, slice_str(one->pem));
        bool old = rotation_is_old(ca, one);
        if (!old && one->role == role && trust != TRUST_YES && trust != TRUST_NO_CLIENT_AUTH)
            return "does not trust the new CAs yet: upgrade it, or see its log";
        if (old && phase >= ROTATION_ISSUERS && trust_is_issuer(&seen, slice_str(one->pem)))
            return "does not present its new certificate yet: see its log, and use --keep if it "
                   "was adopted";
        if (old && phase == ROTATION_RETIRE && trust == TRUST_YES)
            return "still trusts the old CAs: see its log";
    }
    return NULL;
}

static const char *check_member(struct turn *t, const struct ca_dir *ca, const struct pb_member *m,
                                unsigned phase)
{
    CA_CALLER_SCOPE;
    const char *why = m->peer_urls_n > 0 ? check_url(t, ca, m, phase, CA_ROLE_MEMBERS) : NULL;
    if (!why && m->client_urls_n > 0)
        why = check_url(t, ca, m, phase, CA_ROLE_TLS);
    if (!why && phase != ROTATION_RETIRE && llabs(clock_offset_s(t, m)) > NEWCOMER_CLOCK_S_MAX)
        why = turn_printf(t,
                          "and the CA's machine have clocks that differ by more than %d s: correct "
                          "the wrong clock",
                          NEWCOMER_CLOCK_S_MAX);
    return why;
}

static bool is_recorded(struct machines list, const struct pb_member *member)
{
    for (const struct machine *m = list.v; m < list.v + list.n; m++)
        if (m->member_id == member->id && !m->adopted && !m->revoked)
            return true;
    return false;
}

/* A thief of the old CA can add members. --force does not wait for those, as long as the recorded
 * members are a quorum. */
const char *rotation_check_members(struct turn *t, const struct ca_dir *ca,
                                   const struct rotation_file *f)
{
    const struct machines list = machines_list(ca, &t->calls.arena);
    const struct pb_member *end = t->members.members + t->members.members_n;
    const char *all = "";
    size_t voters = 0;
    for (const struct pb_member *m = t->members.members; m < end; m++)
        voters += !m->is_learner && is_recorded(list, m);
    for (const struct pb_member *m = t->members.members; m < end; m++) {
        if (f->force && 2 * voters > t->a->voters && !is_recorded(list, m))
            continue;
        const char *why = check_member(t, ca, m, f->phase);
        const char *name = m->name.n > 0 ? arena_string(&t->calls.arena, m->name)
                                         : turn_printf(t, "%" PRIx64, m->id);
        if (why)
            all = turn_printf(t, "%s%sthe member %s %s", all, *all ? "; " : "", name, why);
    }
    return all;
}

/* ---- Clients ---- */

/* A confirmation from an earlier rotation names a certificate of an old CA. */
static bool is_confirmation(const struct ca_dir *ca, const struct issued *own, struct slice text)
{
    for (const struct issued *i = own; i < ca->issued.v + ca->issued.n; i++)
        if (i->key == own->key && !rotation_is_old(ca, ca_issuer_of(ca, i)) &&
            slice_has_prefix(signed_text_body(text), slice_str(i->cert)))
            return signed_text_verify_any(RENEW_CONFIRM_LABEL, slice_str(i->cert), text);
    return false;
}

enum rc rotation_check_clients(struct turn *t, const struct ca_dir *ca, struct rotation_file *f)
{
    const struct rotation_clients list = rotation_list(ca, f, (struct texts){0}, &t->calls.arena);
    struct pb_range_response keys = {0};
    enum rc rc = calls_get_prefix(&t->calls, MAILBOX_RENEWED_PREFIX, false, &keys);
    for (const struct rotation_client *c = list.v; c < list.v + list.n && rc == RC_OK; c++) {
        if (c->confirmed || (c->fate != ROTATION_UNCONFIRMED && c->fate != ROTATION_MISSED))
            continue;
        const char *key = turn_printf(t, MAILBOX_RENEWED_PREFIX "%.*s", MACHINE_ID_LEN, c->id);
        struct slice text = calls_find(&keys, key).value;
        bool confirmed = text.n > 0 && is_confirmation(ca, c->cert, text);
        rc = accounts_lend_key(&t->calls, c->user, key, !confirmed);
        if (rc == RC_OK && confirmed)
            f->confirmed = turn_printf(t, "%s%s ", f->confirmed, c->cert->key->hash);
    }
    return calls_explain(&t->calls, rc, "collect the clients' confirmations", t->err);
}

enum rc rotation_forget_clients(struct turn *t, const struct ca_dir *ca)
{
    const struct machines list = machines_list(ca, &t->calls.arena);
    enum rc rc = RC_OK;
    for (const struct machine *m = list.v; m < list.v + list.n && rc == RC_OK; m++)
        if (m->client)
            rc = accounts_lend_key(
                &t->calls, m->user,
                turn_printf(t, MAILBOX_RENEWED_PREFIX "%.*s", MACHINE_ID_LEN, m->id), false);
    if (rc == RC_OK)
        rc = calls_delete(&t->calls, MAILBOX_RENEWED_PREFIX, true);
    return calls_explain(&t->calls, rc, "delete the clients' confirmations", t->err);
}
