#include "net/tls/failure.h"

#include "core/base/ip.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/crypto/system.h"
#include "core/crypto/x509.h"
#include "net/tls/inner.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

/* Return Go's error text for an alert with which the peer rejects a certificate, or NULL for other
 * alerts. */
static const char *refusal_text(int alert)
{
    switch (alert) {
    case SSL_AD_BAD_CERTIFICATE:
        return "remote error: tls: bad certificate";
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
        return "remote error: tls: unsupported certificate";
    case SSL_AD_CERTIFICATE_REVOKED:
        return "remote error: tls: revoked certificate";
    case SSL_AD_CERTIFICATE_EXPIRED:
        return "remote error: tls: expired certificate";
    case SSL_AD_CERTIFICATE_UNKNOWN:
        return "remote error: tls: unknown certificate";
    case SSL_AD_UNKNOWN_CA:
        return "remote error: tls: unknown certificate authority";
    case SSL_AD_CERTIFICATE_REQUIRED:
        return "remote error: tls: certificate required";
    default:
        return NULL;
    }
}

const char *tls_reason(void)
{
    const char *refusal = refusal_text(ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET);
    if (refusal && ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL)
        return refusal;
    const char *text = ERR_reason_error_string(ERR_peek_error());
    return text ? text : "unknown error";
}

/* ---- Recording the ClientHello ---- */

/* Decode a list of big-endian 16-bit numbers, and return their count. */
static size_t read_numbers(const unsigned char *p, size_t n, uint16_t out[HELLO_LISTS])
{
    size_t i = 0;
    for (; i < n / 2 && i < HELLO_LISTS; i++)
        out[i] = (uint16_t)(p[2 * i] << 8 | p[2 * i + 1]);
    return i;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the type is OpenSSL's */
static int on_hello(SSL *ssl, int *alert, void *arg)
{
    struct handshake *s = SSL_get_app_data(ssl);
    struct hello *h = &s->hello;
    const unsigned char *p;
    size_t n;
    (void)alert;
    (void)arg;
    pairs_on_hello(&s->credentials->pairs, ssl);
    /* Send no session ticket to a client that lacks the psk_key_exchange_modes extension (RFC 8446
     * 4.2.9), such as most Go clients. A ticket costs as much CPU time as a small request. */
    if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_psk_kex_modes, &p, &n) != 1)
        SSL_set_num_tickets(ssl, 0);
    n = SSL_client_hello_get0_ciphers(ssl, &p);
    h->cipher_n = read_numbers(p, n, h->ciphers);
    h->version_n = 0;
    if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_versions, &p, &n) == 1 && n > 0) {
        h->version_n = read_numbers(p + 1, n - 1, h->versions);
        return SSL_CLIENT_HELLO_SUCCESS;
    }
    /* Without the supported_versions extension, the client supports all versions up to
     * legacy_version. */
    for (unsigned v = SSL_client_hello_get0_legacy_version(ssl); v >= TLS1_VERSION; v--)
        if (v <= TLS1_2_VERSION && h->version_n < HELLO_LISTS)
            h->versions[h->version_n++] = (uint16_t)v;
    return SSL_CLIENT_HELLO_SUCCESS;
}

void hello_listen(SSL_CTX *ctx)
{
    SSL_CTX_set_client_hello_cb(ctx, on_hello, NULL);
}

static void append_numbers(struct buf *out, const uint16_t *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        buf_printf(out, "%s%x", i ? " " : "[", v[i]);
    buf_append_str(out, n ? "]" : "[]");
}

/* ---- Errors in the peer's certificate ---- */

static void append_time(struct buf *out, const ASN1_TIME *time)
{
    struct tm t;
    if (ASN1_TIME_to_tm(time, &t) == 1)
        buf_printf(out, "%04d-%02d-%02dT%02d:%02d:%02dZ", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday,
                   t.tm_hour, t.tm_min, t.tm_sec);
}

static void append_now(struct buf *out)
{
    ASN1_TIME *now = X509_gmtime_adj(NULL, 0);
    must(now); /* fails only if out of memory */
    append_time(out, now);
    ASN1_TIME_free(now);
}

static void append_serial(struct buf *out, const X509 *x)
{
    const ASN1_INTEGER *serial = X509_get0_serialNumber(x);
    for (int i = 0; i < ASN1_STRING_length(serial); i++)
        buf_printf(out, "%02x", ASN1_STRING_get0_data(serial)[i]);
}

static X509 *culprit_of(const struct verdict *v)
{
    return sk_X509_value(v->path, v->depth);
}

static enum tls_fault certificate_fault(const struct verdict *v, struct buf *text)
{
    const X509 *x = culprit_of(v);
    bool early = v->cause == TLS_CAUSE_NOT_YET_VALID;
    if (v->cause == TLS_CAUSE_REVOKED) {
        buf_append_str(text, "transport: certificate serial ");
        append_serial(text, x);
        buf_append_str(text, " revoked");
        return TLS_FAULT_REVOKED;
    }
    if (v->cause == TLS_CAUSE_NOT_ALLOWED) {
        buf_append_str(text, "client certificate authentication failed");
        return TLS_FAULT_NOT_ALLOWED;
    }
    buf_append_str(text, "tls: failed to verify certificate: x509: ");
    if (v->cause == TLS_CAUSE_UNKNOWN_CA || v->cause == TLS_CAUSE_OTHER_CA_KEY) {
        buf_append_str(text, "certificate signed by unknown authority");
        return TLS_FAULT_UNKNOWN_CA;
    }
    if (v->cause == TLS_CAUSE_USAGE) {
        buf_append_str(text, "certificate specifies an incompatible key usage");
        return TLS_FAULT_USAGE;
    }
    if (v->cause == TLS_CAUSE_EXPIRED || early) {
        buf_append_str(text, "certificate has expired or is not yet valid: current time ");
        append_now(text);
        buf_append_str(text, early ? " is before " : " is after ");
        append_time(text, early ? X509_get0_notBefore(x) : X509_get0_notAfter(x));
        return TLS_FAULT_EXPIRED;
    }
    buf_append_str(text, X509_verify_cert_error_string(v->error));
    return TLS_FAULT_CERTIFICATE;
}

/* Append a client's error message for a server certificate that it has rejected. */
static void explain_server(const struct handshake *s, const struct tls_cert_info *shown,
                           struct buf *text)
{
    const struct verdict *v = &s->verdict;
    buf_append_str(text, "the server's certificate is not ");
    if (v->cause == TLS_CAUSE_DOMAIN)
        buf_printf(text,
                   "valid for %s, the domain of --discovery-srv: add the domain to the "
                   "certificate, or specify a CA file and --discovery-srv-require-domain=false",
                   s->opt->domain);
    else if (v->cause == TLS_CAUSE_NOT_ALLOWED && s->opt->clients.name_count > 0)
        buf_printf(text, "allowed by --peer-cert-allowed-cn: its subject is %s", shown->subject);
    else if (v->cause == TLS_CAUSE_NOT_ALLOWED)
        buf_printf(text, "allowed by --peer-cert-allowed-hostname: it is valid for [%s]",
                   shown->hosts);
    else
        buf_printf(text, "trusted: %s", X509_verify_cert_error_string(v->error));
    if (v->cause == TLS_CAUSE_OTHER_CA_KEY)
        buf_append_str(text, " (a trusted CA has the issuer's name, but a different key)");
    if (v->cause == TLS_CAUSE_UNKNOWN_CA && !text_is_set(s->opt->cacert) && !system_ca_file())
        buf_append_str(
            text, " (this system has no CA bundle; install ca-certificates, or set SSL_CERT_FILE)");
    if (v->depth > 0)
        buf_printf(text, " (the problem is in the certificate of the CA %s)", shown->subject);
}

const char *failure_of_open(enum tls_cause cause, bool server)
{
    if (cause == TLS_CAUSE_REVOKED)
        return server ? "the client's certificate is revoked"
                      : "the server's certificate is revoked";
    if (cause == TLS_CAUSE_EXPIRED)
        return server ? "the client's certificate has expired"
                      : "the server's certificate has expired";
    return server ? "the CA of the client's certificate is no longer trusted"
                  : "the CA of the server's certificate is no longer trusted";
}

/* ---- Why a client rejected the server's certificate ---- */

static enum tls_cause cause_by_dates(const X509 *x)
{
    if (x509_compare_with_now(X509_get0_notAfter(x)) < 0)
        return TLS_CAUSE_EXPIRED;
    return x509_compare_with_now(X509_get0_notBefore(x)) > 0 ? TLS_CAUSE_NOT_YET_VALID
                                                             : TLS_CAUSE_NONE;
}

/* Infer why the client rejected the server's certificate. Go clients send "bad certificate" for
 * every cause, so also inspect the certificate that was presented. */
static enum tls_cause cause_of_alert(const struct handshake *s, const SSL *ssl)
{
    int alert = ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET;
    const char *host = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    const struct pair *own = &s->credentials->pairs.v[0];
    for (size_t i = 1; i < s->credentials->pairs.n; i++)
        if (s->credentials->pairs.v[i].cert == SSL_get_certificate(ssl))
            own = &s->credentials->pairs.v[i];
    if (alert == TLS1_AD_UNKNOWN_CA)
        return TLS_CAUSE_UNKNOWN_CA;
    if (alert == SSL3_AD_CERTIFICATE_REVOKED)
        return TLS_CAUSE_REVOKED;
    enum tls_cause cause = cause_by_dates(own->cert);
    for (int i = 0; !cause && i < sk_X509_num(own->chain); i++)
        cause = cause_by_dates(sk_X509_value(own->chain, i));
    if (cause)
        return cause;
    if (alert == SSL3_AD_CERTIFICATE_EXPIRED)
        return TLS_CAUSE_CLOCK;
    if (alert == SSL3_AD_UNSUPPORTED_CERTIFICATE ||
        !(X509_get_extended_key_usage(own->cert) & (XKU_SSL_SERVER | XKU_ANYEKU)))
        return TLS_CAUSE_USAGE;
    return host && !x509_is_for(own->cert, host) ? TLS_CAUSE_HOST : TLS_CAUSE_NONE;
}

/* ---- Protocol errors ---- */

static enum tls_fault protocol_fault(const struct hello *h, struct buf *text)
{
    int reason = ERR_GET_REASON(ERR_peek_error());
    switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        buf_append_str(text, "tls: client didn't provide a certificate");
        return TLS_FAULT_NO_CERTIFICATE;
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_UNEXPECTED_MESSAGE:
    case SSL_R_BAD_PACKET_LENGTH:
    case SSL_R_RECORD_LENGTH_MISMATCH:
    case SSL_R_LENGTH_MISMATCH:
        buf_append_str(text, "tls: first record does not look like a TLS handshake");
        return TLS_FAULT_PLAINTEXT;
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
    case SSL_R_UNKNOWN_PROTOCOL:
        buf_append_str(text, "tls: client offered only unsupported versions: ");
        append_numbers(text, h->versions, h->version_n);
        return TLS_FAULT_VERSION;
    case SSL_R_NO_SHARED_CIPHER:
    case SSL_R_NO_CIPHERS_SPECIFIED:
        buf_append_str(text, "tls: no cipher suite supported by both client and server; client "
                             "offered: ");
        append_numbers(text, h->ciphers, h->cipher_n);
        return TLS_FAULT_CIPHER;
    default:
        break;
    }
    /* OpenSSL reports a peer's alert as the alert number plus SSL_AD_REASON_OFFSET. */
    if (reason > SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256) {
        int alert = reason - SSL_AD_REASON_OFFSET;
        buf_printf(text, "remote error: tls: %s", SSL_alert_desc_string_long(alert));
        /* RFC 8446 6: the alerts from bad_certificate to certificate_unknown are adjacent. */
        bool distrust = alert == TLS1_AD_UNKNOWN_CA ||
                        (alert >= SSL3_AD_BAD_CERTIFICATE && alert <= SSL3_AD_CERTIFICATE_UNKNOWN);
        return distrust ? TLS_FAULT_DISTRUST : TLS_FAULT_OTHER;
    }
    buf_printf(text, "tls: %s", tls_reason());
    return TLS_FAULT_OTHER;
}

struct tls_failure failure_of(const struct handshake *s, const SSL *ssl, struct buf *text,
                              struct tls_cert_info *shown)
{
    const struct verdict *v = &s->verdict;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    bool plaintext = ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER;
    struct tls_failure f = {.server_name = name ? name : "",
                            .shown = v->cause ? shown : NULL,
                            .cause = v->cause,
                            .of_ca = v->depth > 0};
    if (v->cause)
        failure_show(culprit_of(v), shown);
    if (s->opt->server)
        f.fault = v->cause ? certificate_fault(v, text) : protocol_fault(&s->hello, text);
    else if (v->cause)
        explain_server(s, shown, text);
    else
        buf_printf(text, "the TLS handshake failed: %s%s", tls_reason(),
                   plaintext ? " (if the server does not use TLS, use http://)" : "");
    if (f.fault == TLS_FAULT_DISTRUST)
        f.cause = cause_of_alert(s, ssl);
    buf_append_u8(text, '\0');
    f.why = (const char *)text->p;
    return f;
}

/* ---- Describing a certificate ---- */

static void show_hosts(const X509 *x, char *out, size_t cap)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    size_t n = 0;
    out[0] = '\0';
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && n + 1 < cap; i++) {
        int type;
        const ASN1_STRING *s = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
        bool text = type == GEN_DNS || type == GEN_URI || type == GEN_EMAIL;
        if (!text && type != GEN_IPADD)
            continue; /* the value need not be an ASN1_STRING */
        /* The peer controls this length, so an IP address entry can have a size other than 4 or 16
         * bytes. */
        int length = ASN1_STRING_length(s);
        char ip[IP_TEXT_MAX];
        if (type == GEN_IPADD && !ip_write(slice_of(ASN1_STRING_get0_data(s), (size_t)length), ip))
            snprintf(ip, sizeof(ip), "?");
        n += (size_t)snprintf(out + n, cap - n, "%s%.*s", n ? " " : "",
                              text ? length : (int)strlen(ip),
                              text ? (const char *)ASN1_STRING_get0_data(s) : ip);
    }
    GENERAL_NAMES_free(names);
}

static void show_time(const ASN1_TIME *time, char *out, size_t cap)
{
    struct buf text = {0};
    append_time(&text, time);
    snprintf(out, cap, "%.*s", (int)text.n, (const char *)text.p);
    buf_fini(&text);
}

void failure_show(const X509 *x, struct tls_cert_info *out)
{
    x509_name(X509_get_subject_name(x), out->subject, sizeof(out->subject));
    x509_name(X509_get_issuer_name(x), out->issuer, sizeof(out->issuer));
    show_hosts(x, out->hosts, sizeof(out->hosts));
    show_time(X509_get0_notBefore(x), out->from, sizeof(out->from));
    show_time(X509_get0_notAfter(x), out->until, sizeof(out->until));
}
