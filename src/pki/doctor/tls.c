#include "pki/doctor/tls.h"

#include "core/base/must.h"
#include "core/diag/cert_text.h"
#include "core/diag/pem_rules.h"
#include "pki/doctor/cert_rules.h"
#include "pki/doctor/name.h"

#include <stdio.h>

#define WORD(to, ...) snprintf((to), sizeof(to), __VA_ARGS__)

struct link_subject {
    const struct doctor_case *c;
    bool own_good; /* no problem was found in the local certificate and key */
};

/* ---- Choosing the next probe ---- */

static bool is_http(const struct probe *plain)
{
    return plain->reply == PROBE_REPLY_EXPECTED;
}

enum probe_mode doctor_next_probe(const struct doctor_link *link)
{
    const struct probe *tls = &link->tries[PROBE_TLS];
    const struct probe *loose = &link->tries[PROBE_LOOSE];
    const struct probe *plain = &link->tries[PROBE_PLAIN];
    if (tls->state == PROBE_UNREACHABLE || plain->state == PROBE_UNREACHABLE ||
        loose->state == PROBE_UNREACHABLE || tls->handshake_done || tls->cert_requested)
        return PROBE_MODE_COUNT;
    if (!link->secure && plain->state == PROBE_NOT_TRIED)
        return PROBE_PLAIN;
    if (tls->state == PROBE_NOT_TRIED)
        return link->secure || !is_http(plain) ? PROBE_TLS : PROBE_MODE_COUNT;
    if (!link->secure || loose->state != PROBE_NOT_TRIED || plain->state != PROBE_NOT_TRIED ||
        tls->reply == PROBE_REPLY_OTHER_PROTOCOL)
        return PROBE_MODE_COUNT;
    return tls->reply != PROBE_REPLY_NONE ? PROBE_LOOSE : PROBE_PLAIN;
}

/* ---- Rules for the connection ---- */

static const struct probe *tls_of(const void *subject)
{
    const struct link_subject *s = subject;
    return &s->c->link->tries[PROBE_TLS];
}

static const struct probe *plain_of(const void *subject)
{
    const struct link_subject *s = subject;
    return &s->c->link->tries[PROBE_PLAIN];
}

static const struct probe *loose_of(const void *subject)
{
    const struct link_subject *s = subject;
    return &s->c->link->tries[PROBE_LOOSE];
}

static bool is_secure(const void *subject)
{
    const struct link_subject *s = subject;
    return s->c->link->secure;
}

static bool is_unreachable(const void *subject, struct rule_values *w)
{
    const struct probe *first = is_secure(subject) ? tls_of(subject) : plain_of(subject);
    WORD(w->got, "%s", first->why);
    return first->state == PROBE_UNREACHABLE;
}

/* Fill in the placeholders of the rule's message: {got} is the plaintext URL scheme, and {want} is
 * the TLS scheme. */
static void set_schemes(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    WORD(w->got, "%s", s->c->host ? "http://" : "unix://, without certificate files");
    WORD(w->want, "%s", s->c->host ? "https://" : "unixs://");
}

static bool is_plaintext(const void *subject, struct rule_values *w)
{
    set_schemes(subject, w);
    return is_secure(subject) &&
           (tls_of(subject)->reply == PROBE_REPLY_OTHER_PROTOCOL || is_http(plain_of(subject)));
}

static bool is_encrypted(const void *subject, struct rule_values *w)
{
    const struct probe *tls = tls_of(subject);
    set_schemes(subject, w);
    return !is_secure(subject) && tls->reply == PROBE_REPLY_EXPECTED;
}

static bool is_foreign(const void *subject, struct rule_values *w)
{
    (void)w;
    return !is_secure(subject) && plain_of(subject)->reply == PROBE_REPLY_OTHER_PROTOCOL;
}

static bool is_silent(const void *subject, struct rule_values *w)
{
    const struct probe *tls = tls_of(subject);
    (void)w;
    return tls->state != PROBE_NOT_TRIED && tls->reply == PROBE_REPLY_NONE &&
           plain_of(subject)->reply == PROBE_REPLY_NONE;
}

static bool speaks_old_version(const void *subject, struct rule_values *w)
{
    const struct probe *loose = loose_of(subject);
    WORD(w->got, "%s", loose->handshake_done ? loose->protocol : "");
    return strcmp(w->got, "TLSv1") == 0 || strcmp(w->got, "TLSv1.1") == 0;
}

static bool has_weak_cipher(const void *subject, struct rule_values *w)
{
    const struct probe *loose = loose_of(subject);
    WORD(w->got, "%s", loose->handshake_done ? loose->cipher : "");
    return loose->handshake_done;
}

/* Return true if the server requested a client certificate and then rejected the connection. */
static bool has_refused(const struct probe *tls)
{
    return tls->cert_requested && !tls->accepted && tls->state != PROBE_TIMED_OUT;
}

static void list_authorities(const struct probe *tls, char *out, size_t max)
{
    size_t n = 0;
    snprintf(out, max, "a CA that the server trusts");
    for (int i = 0; i < sk_X509_NAME_num(tls->authorities) && n < max; i++) {
        char name[256];
        cert_text_name(sk_X509_NAME_value(tls->authorities, i), name, sizeof(name));
        n += (size_t)snprintf(out + n, max - n, "%s%s", i ? ", or " : "", name);
    }
}

static bool wants_certificate(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    list_authorities(tls_of(subject), w->want, sizeof(w->want));
    return !s->c->cert && !s->c->key && has_refused(tls_of(subject));
}

/* Return true if the server rejected the client certificate, and none of the certificate's issuers
 * is in the server's list of acceptable CAs. */
static bool wants_other_issuer(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    const struct probe *tls = tls_of(subject);
    const STACK_OF(X509) *chain = s->c->cert ? s->c->cert->certs : NULL;
    if (!s->own_good || !has_refused(tls) || !tls->authorities || sk_X509_num(chain) < 1)
        return false;
    for (int i = 0; i < sk_X509_num(chain); i++)
        for (int k = 0; k < sk_X509_NAME_num(tls->authorities); k++)
            if (X509_NAME_cmp(X509_get_issuer_name(sk_X509_value(chain, i)),
                              sk_X509_NAME_value(tls->authorities, k)) == 0)
                return false;
    cert_text_name(X509_get_issuer_name(sk_X509_value(chain, 0)), w->got, sizeof(w->got));
    list_authorities(tls, w->want, sizeof(w->want));
    return true;
}

static bool refuses_certificate(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    const struct probe *tls = tls_of(subject);
    WORD(w->got, "%s",
         tls->alert ? SSL_alert_desc_string_long(tls->alert) : "the server closed the connection");
    return s->own_good && s->c->cert && has_refused(tls);
}

static bool is_broken(const void *subject, struct rule_values *w)
{
    const struct probe *tls = tls_of(subject);
    WORD(w->got, "%s",
         tls->alert    ? SSL_alert_desc_string_long(tls->alert)
         : tls->why[0] ? tls->why
                       : "the server closed the connection");
    return tls->state != PROBE_NOT_TRIED && !tls->handshake_done && !tls->cert_requested;
}

static bool lacks_http2(const void *subject, struct rule_values *w)
{
    const struct probe *tls = tls_of(subject);
    WORD(w->got, "%s", tls->alpn[0] ? tls->alpn : "no protocol");
    return tls->handshake_done && strcmp(tls->alpn, "h2") != 0;
}

static bool wastes_files(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    (void)w;
    return !is_secure(subject) && (s->c->cert || s->c->key || s->c->cacert);
}

static const struct diag_rule link_rules[] = {
    {"link-unreachable", is_unreachable, "cannot connect: {got}",
     "a server must be listening at the URL's address",
     "start the server, or correct the URL to match the server's --listen-client-urls", 1,
     .last = true},
    {"link-plaintext", is_plaintext, "the client uses TLS, but the server does not",
     "the URL's scheme must match the server's --listen-client-urls",
     "use {got}, or start the server with {want} in --listen-client-urls and with --cert-file and "
     "--key-file",
     1, .last = true},
    {"link-encrypted", is_encrypted, "the server uses TLS, but the client does not",
     "the URL's scheme must match the server's --listen-client-urls", "use {want} in the URL", 1,
     .last = true},
    {"link-foreign", is_foreign, "the service at this address responds with neither HTTP nor TLS",
     "an etcd server must be listening at the URL's address",
     "correct the URL to match the server's --listen-client-urls", 1, .last = true},
    {"link-silent", is_silent, "the connection was accepted, but no response arrived",
     "a server must respond to the client's first message",
     "check whether the server is hung, or whether the address is a proxy or tunnel with no server "
     "behind it",
     1, .last = true},
    {"link-version", speaks_old_version,
     "the newest protocol version that the server supports is {got}",
     "TLS 1.2 or later is required; earlier versions are insecure (RFC 8996)",
     "upgrade the server, or enable TLS 1.2 on it (--tls-min-version, --tls-max-version)", 1,
     .last = true},
    {"link-cipher", has_weak_cipher,
     "the server and the client have no cipher suite in common; the server's best suite is {got}",
     "the client and the server must share a secure cipher suite",
     "remove --cipher-suites from the server, or add ECDHE suites to it", 1, .last = true},
    {"link-wants-certificate", wants_certificate,
     "the server requires a client certificate, and none was given",
     "a server with --client-cert-auth accepts only clients that present a certificate",
     "pass --cert and --key, with a certificate issued by {want}", 1, .last = true},
    {"link-other-issuer", wants_other_issuer,
     "the server rejected the client certificate, which was issued by {got}",
     "a server accepts only client certificates from the CAs in its --trusted-ca-file",
     "use a certificate issued by {want}", 1, .last = true},
    {"link-refused", refuses_certificate, "the server rejected the client certificate: {got}",
     "a client certificate must chain to a CA in the server's --trusted-ca-file, include its "
     "intermediate CAs, not be revoked, and have a name that the server allows",
     "check the server's log for the reason", 1, .last = true},
    {"link-broken", is_broken, "the TLS handshake failed: {got}",
     "the client and the server must complete a TLS handshake",
     "check the server's log for the reason", 1, .last = true},
    {"link-http2", lacks_http2, "the server negotiated {got} instead of HTTP/2",
     "gRPC requires HTTP/2, negotiated with ALPN (h2, RFC 7301)",
     "if there is a proxy in front of the server, enable HTTP/2 on the proxy", 1, .warning = true},
    {"link-unprotected", wastes_files,
     "the certificate files are not used, because http:// does not use TLS",
     "TLS is used only with https:// URLs", "use https:// if the server supports TLS", 1,
     .warning = true},
};

/* ---- Rules that involve several files ---- */

static bool is_half(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    const struct doctor_case *c = s->c;
    WORD(w->got, "--%s", c->cert ? "cert" : "key");
    WORD(w->want, "--%s", c->cert ? "key" : "cert");
    return !c->cert != !c->key;
}

/* Return true if one of the CRLs applies to a certificate in the chain. */
static bool is_covered(const struct doctor_case *c, const STACK_OF(X509) *chain)
{
    for (int i = 0; i < sk_X509_CRL_num(c->crl->crls); i++)
        for (int k = 0; k < sk_X509_num(chain); k++)
            if (crl_covers(sk_X509_CRL_value(c->crl->crls, i), sk_X509_value(chain, k),
                           c->cacert ? c->cacert->certs : NULL))
                return true;
    return false;
}

static bool is_foreign_list(const void *subject, struct rule_values *w)
{
    const struct link_subject *s = subject;
    const struct doctor_case *c = s->c;
    const STACK_OF(X509) *own = c->cert ? c->cert->certs : NULL;
    const STACK_OF(X509) *served = c->link ? c->link->tries[PROBE_TLS].chain : NULL;
    const STACK_OF(X509) *any = sk_X509_num(served) > 0 ? served : own;
    for (const struct doctor_case *pair = c->next; pair; pair = pair->next)
        if (c->crl && pair->cert && sk_X509_num(pair->cert->certs) > 0 &&
            is_covered(c, pair->cert->certs))
            return false;
    if (!c->crl || sk_X509_CRL_num(c->crl->crls) < 1 || sk_X509_num(any) < 1 ||
        (sk_X509_num(own) > 0 && is_covered(c, own)) || is_covered(c, any))
        return false;
    cert_text_name(X509_CRL_get_issuer(sk_X509_CRL_value(c->crl->crls, 0)), w->got, sizeof(w->got));
    cert_text_name(X509_get_issuer_name(sk_X509_value(any, 0)), w->want, sizeof(w->want));
    return true;
}

static const struct diag_rule half_rules[] = {
    {"pair-half", is_half, "{got} was given without {want}",
     "a certificate can be used only together with its private key", "also pass {want}", 1},
};

static const struct diag_rule list_rules[] = {
    {"crl-foreign", is_foreign_list,
     "the revocation list was issued by {got} and does not cover certificates from other CAs",
     "a certificate is checked against the revocation list of its own issuer (RFC 5280 6.3)",
     "use the revocation list issued by {want}", 1},
};

/* ---- Running all checks ---- */

static bool check_file(int64_t now_s, const struct pem_file *f, const struct pem_file *other,
                       struct rule_report *out)
{
    return f && pem_rules_check_file(&(struct file_subject){f, other, now_s}, out);
}

static X509_STORE *store_of(const struct pem_file *cacert)
{
    X509_STORE *store = X509_STORE_new();
    must(store);
    for (int i = 0; i < sk_X509_num(cacert->certs); i++)
        must(X509_STORE_add_cert(store, sk_X509_value(cacert->certs, i)) == 1);
    return store;
}

/* Return true if any of the certificates matches the host. One match is enough, because the other
 * certificates may be for other names. */
static bool has_host(const struct doctor_case *c)
{
    for (const struct doctor_case *pair = c; pair; pair = pair->next)
        if (pair->cert && sk_X509_num(pair->cert->certs) > 0 &&
            name_check(sk_X509_value(pair->cert->certs, 0), c->host) == NAME_MATCHES)
            return true;
    return false;
}

/* Check a local certificate and its key. Returns false if there is a problem. */
static bool check_own_pair(const struct doctor_case *pair, struct doctor_chain *shown,
                           struct rule_report *out)
{
    const struct pem_file *cert = pair->cert;
    bool readable = check_file(shown->now_s, cert, pair->key, out);
    bool key = check_file(shown->now_s, pair->key, cert, out);
    bool good = readable || !cert;
    if (readable && key)
        good = pem_rules_check_pair(&(struct file_subject){cert, pair->key, shown->now_s}, out);
    if (readable && good) {
        shown->where = cert->path;
        shown->chain = cert->certs;
        good = doctor_check_chain(shown, out);
    }
    return good && (key || !pair->key);
}

/* When a server has several certificates, each certificate needs its own key. */
static void check_pair_complete(const struct doctor_case *pair, struct rule_report *out)
{
    const struct pem_file *any = pair->cert ? pair->cert : pair->key;
    (void)rule_apply(half_rules, ARRAY_LEN(half_rules), 1, &(struct link_subject){.c = pair},
                     any->path, out);
}

void doctor_examine_tls(const struct doctor_case *c, struct rule_report *out)
{
    bool cacert = check_file(c->now_s, c->cacert, NULL, out);
    (void)check_file(c->now_s, c->crl, NULL, out);
    X509_STORE *trusted = cacert ? store_of(c->cacert) : NULL;
    struct link_subject subject = {.c = c, .own_good = true};
    /* When a server is probed, do not verify the client certificate against --cacert, because the
     * server may trust different CAs. */
    struct doctor_chain shown = {.now_s = c->now_s,
                                 .server = c->server,
                                 .ca = c->ca,
                                 .host = c->server && !(c->next && has_host(c)) ? c->host : NULL,
                                 .trusted = c->link ? NULL : trusted,
                                 .cacert = c->cacert,
                                 .system = c->system,
                                 .crl = c->crl};
    for (const struct doctor_case *pair = c; pair; pair = pair->next) {
        subject.own_good &= check_own_pair(pair, &shown, out);
        if (c->next && c->key)
            check_pair_complete(pair, out);
    }
    if (c->link) {
        subject.own_good &=
            rule_apply(half_rules, ARRAY_LEN(half_rules), 1, &subject, c->link->url, out);
        (void)rule_apply(link_rules, ARRAY_LEN(link_rules), 1, &subject, c->link->url, out);
    }
    if (c->link && c->link->secure && sk_X509_num(c->link->tries[PROBE_TLS].chain) > 0) {
        shown.where = DOCTOR_SERVED_CHAIN;
        shown.chain = c->link->tries[PROBE_TLS].chain;
        shown.server = true;
        shown.host = c->host;
        shown.nameless = !c->host;
        shown.trusted = c->cacert ? trusted : c->system;
        (void)doctor_check_chain(&shown, out);
    }
    if (c->crl)
        (void)rule_apply(list_rules, ARRAY_LEN(list_rules), 1, &subject, c->crl->path, out);
    X509_STORE_free(trusted);
}
