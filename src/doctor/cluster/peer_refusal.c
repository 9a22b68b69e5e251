/* Finds out why members reject each other. A moat member reports its own errors. For etcd, the
 * cause is inferred from handshakes with the peer URLs: a member presents the same certificate to
 * the peers that it dials as to those that dial it. */
#include "doctor/cluster/inner.h"

#include "core/diag/cert_text.h"
#include "pki/doctor/cert_rules.h"

#include <openssl/x509v3.h>
#include <strings.h>

#define ONE_CA_FIX                                                                                 \
    "issue the peer certificates of %s and %s from one CA, and put that CA in the "                \
    "--peer-trusted-ca-file of every member"

const struct pb_peer_link *peer_link_of(const struct survey_member *m, uint64_t id)
{
    const struct pb_diagnose_response *d = m->answered ? m->server->diagnosis : NULL;
    for (size_t i = 0; d && i < d->peers_n; i++)
        if (d->peers[i].id == id)
            return d->peers[i].between_sites ? NULL : &d->peers[i];
    return NULL;
}

/* ---- What moat members report ---- */

/* Errors such as "Connection refused" only say that the peer is not there. */
static bool is_rejection(const char *error)
{
    static const char *const signs[] = {"tls", "certificate", "x509", "mismatch", "plaintext"};
    for (size_t i = 0; i < ARRAY_LEN(signs); i++)
        if (strcasestr(error, signs[i]))
            return true;
    return false;
}

static const char *advise(const struct exam *e, const char *error, const char *name,
                          const struct survey_member *other)
{
    const char *other_name = say_name(e, other->listed);
    if (strcasestr(error, "unknown authority") || strcasestr(error, "unknown CA") ||
        strcasestr(error, "local issuer"))
        return say(e, ONE_CA_FIX, name, other_name);
    if (strcasestr(error, "cluster ID mismatch"))
        return say(e,
                   "%s was first started with other --initial-* settings than %s; if its data is "
                   "not needed, stop it, move its data directory away, and start it with "
                   "--initial-cluster-state existing",
                   other_name, name);
    return say(e, "%s  # on the machine of %s; it checks that member's peer certificate",
               say_on_host(e, other, "moat doctor"), other_name);
}

static const char *explain_link(const struct exam *e, const char *name,
                                const struct pb_peer_link *link, const struct survey_member *other,
                                const char **fix)
{
    const char *other_name = say_name(e, other->listed);
    const char *error = say_text(e, link->error);
    *fix = exam_sshd_error(e, link) ? say_admit(e, other, error) : advise(e, error, name, other);
    if (!link->connected && is_rejection(error))
        return say(e, "%s cannot connect to %s: %s", name, other_name, error);
    if (!link->refused || (link->connected && other->answered && other->server->has_leader))
        return NULL;
    if (link->refused->help.n > 0)
        *fix = say_text(e, link->refused->help);
    return say(e, "%s rejects the connections of %s: %s", name, other_name,
               say_text(e, link->refused->error));
}

static const char *reported(const struct exam *e, const struct survey_member *by,
                            const struct survey_member *other, const char **fix)
{
    const struct pb_peer_link *link = peer_link_of(by, other->listed->id);
    return link ? explain_link(e, say_name(e, by->listed), link, other, fix) : NULL;
}

const char *peer_refusal_at(const struct exam *e, const struct survey_server *s, const char **fix)
{
    const char *cause = NULL;
    for (size_t i = 0; !cause && s->diagnosis && i < s->diagnosis->peers_n; i++) {
        const struct pb_peer_link *link = &s->diagnosis->peers[i];
        const struct pb_member listed = {.id = link->id, .name = link->name};
        if (link->between_sites) /* a stranger may have the other member's LAN address */
            continue;
        cause = explain_link(e, say_text(e, s->diagnosis->name), link,
                             &(struct survey_member){.listed = &listed}, fix);
    }
    return cause;
}

/* ---- What the handshakes show ---- */

static const struct probe *tls_of(const struct survey_member *m)
{
    return m->peer_link ? &m->peer_link->tries[PROBE_TLS] : NULL;
}

static const char *wrong_scheme(const struct exam *e, const struct survey_member *m,
                                const char **fix)
{
    const struct probe *tls = tls_of(m);
    if (!tls ||
        (m->peer_link->secure ? tls->reply != PROBE_REPLY_OTHER_PROTOCOL &&
                                    m->peer_link->tries[PROBE_PLAIN].reply != PROBE_REPLY_EXPECTED
                              : tls->reply != PROBE_REPLY_EXPECTED))
        return NULL;
    const char *url = say_text(e, slice_str(m->peer_link->url));
    *fix = say(e, "on %s, use the scheme of %s in --listen-peer-urls", say_name(e, m->listed), url);
    return say(e, "the peer URL of %s is %s, but the server there %s TLS", say_name(e, m->listed),
               url, m->peer_link->secure ? "does not use" : "uses");
}

static const char *faulty_certificate(const struct exam *e, const struct survey_member *m,
                                      const char **fix)
{
    const struct probe *tls = tls_of(m);
    struct rule_report found = {0};
    struct fetch_endpoint at;
    const char *cause = NULL;
    if (!tls || sk_X509_num(tls->chain) < 1)
        return NULL;
    fetch_endpoint_parse(slice_str(m->peer_link->url), &at);
    struct doctor_chain chain = {.where =
                                     say(e, "the --peer-cert-file of %s", say_name(e, m->listed)),
                                 .chain = tls->chain,
                                 .server = true,
                                 .host = at.host,
                                 .nameless = !at.host,
                                 .now_s = e->r->now_s};
    /* Without client certificates, as with --peer-auto-tls, the members may verify nothing. */
    if (tls->cert_requested && doctor_check_chain(&chain, &found)) {
        chain.server = false;
        (void)doctor_check_chain(&chain, &found);
    }
    for (size_t i = 0; !cause && i < found.n; i++) {
        if (found.v[i].rule->warning)
            continue;
        cause = say(e, "%s: %s", chain.where, found.v[i].cause);
        *fix = say(e, "%s: %s", chain.where, found.v[i].fix);
    }
    rule_report_fini(&found);
    fetch_endpoint_fini(&at);
    return cause;
}

static X509 *top_of(const struct probe *tls)
{
    return sk_X509_value(tls->chain, sk_X509_num(tls->chain) - 1);
}

static bool names_an_issuer(const struct probe *server, const STACK_OF(X509) *chain)
{
    for (int i = 0; i < sk_X509_num(chain); i++)
        for (int k = 0; k < sk_X509_NAME_num(server->authorities); k++)
            if (X509_NAME_cmp(X509_get_issuer_name(sk_X509_value(chain, i)),
                              sk_X509_NAME_value(server->authorities, k)) == 0)
                return true;
    return false;
}

/* Each member has made its own CA from the same request, and the server trusts only one. */
static bool has_namesake_ca(const struct probe *server, const struct probe *client)
{
    const ASN1_OCTET_STRING *a = X509_get0_authority_key_id(top_of(server));
    const ASN1_OCTET_STRING *b = X509_get0_authority_key_id(top_of(client));
    return a && b && ASN1_OCTET_STRING_cmp(a, b) != 0 &&
           sk_X509_NAME_num(server->authorities) == 1 && names_an_issuer(server, server->chain);
}

static const char *distrust(const struct exam *e, const struct survey_member *by,
                            const struct survey_member *other, const char **fix)
{
    const struct probe *server = tls_of(by);
    const struct probe *client = tls_of(other);
    char issuer[256];
    char trusted[256];
    if (!server || !client || sk_X509_num(server->chain) < 1 || sk_X509_num(client->chain) < 1 ||
        sk_X509_NAME_num(server->authorities) < 1)
        return NULL;
    bool named = names_an_issuer(server, client->chain);
    if (named && !has_namesake_ca(server, client))
        return NULL;
    const char *name = say_name(e, by->listed);
    const char *other_name = say_name(e, other->listed);
    cert_text_name(X509_get_issuer_name(top_of(client)), issuer, sizeof(issuer));
    cert_text_name(sk_X509_NAME_value(server->authorities, 0), trusted, sizeof(trusted));
    *fix = say(e, ONE_CA_FIX, name, other_name);
    return say(e, "the peer certificate of %s was issued by %s, but %s trusts %s%s", other_name,
               issuer, name, named ? "a different CA that is also named " : "", trusted);
}

const char *peer_refusal(const struct exam *e, const struct survey_member *m, const char **fix)
{
    const char *cause = wrong_scheme(e, m, fix);
    cause = cause ? cause : faulty_certificate(e, m, fix);
    for (size_t i = 0; !cause && i < e->r->members_n; i++) {
        const struct survey_member *other = &e->r->members[i];
        if (other == m)
            continue;
        cause = reported(e, other, m, fix);
        cause = cause ? cause : distrust(e, other, m, fix);
        cause = cause ? cause : distrust(e, m, other, fix);
    }
    for (size_t i = 0; !cause && i < e->r->members_n; i++)
        if (&e->r->members[i] != m)
            cause = reported(e, m, &e->r->members[i], fix);
    return cause;
}
