#include "daemon/listen/tls_errors.h"

#include "core/base/metric.h"

#include <stdio.h>

/* For each kind of handshake failure: the command-line flag that is responsible for the rejection,
 * and the default advice to log. */
static const struct {
    const char *flag; /* without the prefix "--" or "--peer-"; NULL: no flag applies */
    const char *help;
} rules[TLS_FAULT_COUNT] = {
    [TLS_FAULT_SLOW] = {NULL, "the client did not complete the TLS handshake; a health check that "
                              "only opens a TCP connection also causes this"},
    [TLS_FAULT_PLAINTEXT] = {NULL,
                             "the client connected without TLS: use https:// in the client's URL"},
    [TLS_FAULT_VERSION] = {"tls-min-version",
                           "the client supports no TLS version between --tls-min-version and "
                           "--tls-max-version; versions below TLS 1.2 are never accepted"},
    [TLS_FAULT_CIPHER] =
        {"cipher-suites",
         "allow a cipher suite that the client offers and that matches this server's key type"},
    [TLS_FAULT_DISTRUST] =
        {"cert-file",
         "the client rejects this server's certificate: give the client the right CA (--cacert), "
         "and check that the certificate covers the address that the client connects to"},
    [TLS_FAULT_NO_CERTIFICATE] = {"client-cert-auth", "give the client a certificate (--cert, "
                                                      "--key)"},
    [TLS_FAULT_UNKNOWN_CA] = {"trusted-ca-file"},
    [TLS_FAULT_USAGE] = {"trusted-ca-file"},
    [TLS_FAULT_EXPIRED] = {"trusted-ca-file"},
    [TLS_FAULT_REVOKED] = {"crl-file"},
    [TLS_FAULT_NOT_ALLOWED] = {"cert-allowed"},
    [TLS_FAULT_ADDRESS] =
        {"skip-client-san-verification",
         "issue the peer a certificate that covers the address that it connects from"},
    [TLS_FAULT_CERTIFICATE] = {"trusted-ca-file"},
};

/* Advice for each cause of failure, depending on which certificate has the problem. */
static const struct {
    const char *client; /* for the client's certificate */
    const char *ca;     /* for a CA in the client's chain; NULL: use `client` */
    const char *server; /* for this server's certificate, which the client rejected */
} advice[TLS_CAUSE_COUNT] = {
    [TLS_CAUSE_UNKNOWN_CA] =
        {.client = "give the client a certificate from a trusted CA, followed by its intermediate "
                   "CAs, or add the client's CA to the trusted CA file",
         .server = "the client does not trust this server's CA: give it the right CA (--cacert), "
                   "and put any intermediate CAs after the server's certificate"},
    [TLS_CAUSE_OTHER_CA_KEY] = {.client =
                                    "a trusted CA has the issuer's name but a different key, "
                                    "perhaps because the CA was created again: issue a new "
                                    "certificate, or add the client's CA to the trusted CA file"},
    [TLS_CAUSE_WEAK] = {.client = "issue the certificate again with ECDSA, or RSA of at least 2048 "
                                  "bits, and SHA-256",
                        .ca = "this CA's key or digest is too weak: replace the CA with one that "
                              "uses ECDSA, or RSA of at least 2048 bits, and SHA-256"},
    [TLS_CAUSE_NOT_A_CA] =
        {.client = "this certificate is not allowed to sign other certificates in the client's "
                   "chain: issue it with CA:TRUE, keyCertSign and a sufficient path length"},
    [TLS_CAUSE_NAME_CONSTRAINTS] = {.client = "this certificate has a name that the name "
                                              "constraints of its CA do not permit: issue it "
                                              "without that name"},
    [TLS_CAUSE_MALFORMED] = {.client = "this certificate is malformed: issue a new certificate",
                             .ca = "this CA is malformed: issue this CA's certificate again"},
    [TLS_CAUSE_EXPIRED] =
        {.client = "renew the client's certificate, or correct this server's clock",
         .ca = "this CA has expired, not the client's certificate: renew the CA's certificate, or "
               "correct this server's clock",
         .server = "this server's certificate, or a CA in its file, has expired: renew it"},
    [TLS_CAUSE_NOT_YET_VALID] =
        {.client = "this certificate is not valid yet: check the clocks of this server and of the "
                   "machine that issued it",
         .server = "this server's certificate, or a CA in its file, is not valid yet: check the "
                   "clock of the machine that issued it"},
    [TLS_CAUSE_USAGE] =
        {.client = "issue a certificate with the extended key usage clientAuth; public CAs do not "
                   "include it",
         .ca =
             "this CA lacks the extended key usage clientAuth, so the certificates that it issues "
             "are not valid for clients: issue the CA again with clientAuth, or use another CA",
         .server = "this server's certificate and each CA in its chain must allow the extended key "
                   "usage serverAuth"},
    [TLS_CAUSE_REVOKED] =
        {.client = "this certificate is revoked: issue a new certificate",
         .ca = "the client's CA is revoked: issue the client a certificate from another CA",
         .server = "the client's revocation list contains this server's "
                   "certificate or its CA: issue a new certificate"},
    [TLS_CAUSE_HOST] = {.server = "this server's certificate does not cover the host name that the "
                                  "client requested (server-name): add that name to the "
                                  "certificate, or connect to a name that it covers"},
    [TLS_CAUSE_NOT_ALLOWED] = {.client = "the common name or host names of the client's "
                                         "certificate are not in the allowed list"},
    [TLS_CAUSE_CLOCK] =
        {.server = "the client reports an expired certificate, but this server's certificate is "
                   "valid: check both clocks, and whether the client's CA certificate has expired"},
};

static const char *help_for(const struct tls_failure *f)
{
    const char *help = advice[f->cause].client;
    if (f->fault == TLS_FAULT_DISTRUST)
        help = advice[f->cause].server;
    else if (f->of_ca && advice[f->cause].ca)
        help = advice[f->cause].ca;
    return help ? help : rules[f->fault].help;
}

/* Write the name of the flag that caused the rejection. On the client endpoint, the flags for
 * revocation lists and allowed names start with "--client-". */
static void name_flag(const struct tls_errors *r, enum tls_fault fault, char out[64])
{
    bool of_peers = r->flags[2] != '\0';
    bool longer = !of_peers && (fault == TLS_FAULT_REVOKED || fault == TLS_FAULT_NOT_ALLOWED);
    const char *end = fault != TLS_FAULT_NOT_ALLOWED ? ""
                      : r->rules->name_count > 0     ? "-cn"
                                                     : "-hostname";
    /* Without --client-cert-auth, it is --trusted-ca-file that makes the server require a client
     * certificate. The same holds for the --peer- flags. */
    bool by_ca = fault == TLS_FAULT_NO_CERTIFICATE && !r->rules->ask;
    if (fault == TLS_FAULT_CIPHER && r->suites)
        snprintf(out, 64, "%s", r->suites);
    else if (fault == TLS_FAULT_CIPHER || fault == TLS_FAULT_VERSION)
        snprintf(out, 64, "--%s", rules[fault].flag);
    else if (by_ca)
        snprintf(out, 64, "%strusted-ca-file", r->flags);
    else
        snprintf(out, 64, "%s%s%s%s", r->flags, longer ? "client-" : "", rules[fault].flag, end);
}

static void log_refusal(struct tls_errors *r, struct slice address, const struct tls_failure *f)
{
    static const struct tls_cert_info nobody;
    const struct tls_cert_info *x = f->shown ? f->shown : &nobody;
    char event[64];
    char flag[64] = "";
    struct log_pair pairs[12] = {{"remote-addr", BYTES(address)},
                                 {"server-name", STR(f->server_name)},
                                 {"error", STR(f->why)}};
    size_t n = 3;
    if (f->shown) {
        pairs[n++] = (struct log_pair){"subject", STR(x->subject)};
        pairs[n++] = (struct log_pair){"issuer", STR(x->issuer)};
        pairs[n++] = (struct log_pair){"valid-for", STR(x->hosts)};
        pairs[n++] = (struct log_pair){"valid-from", STR(x->from)};
        pairs[n++] = (struct log_pair){"valid-until", STR(x->until)};
    }
    if (rules[f->fault].flag) {
        name_flag(r, f->fault, flag);
        pairs[n++] = (struct log_pair){"rule", STR(flag)};
    }
    if (help_for(f))
        pairs[n++] = (struct log_pair){"help", STR(help_for(f))};
    snprintf(event, sizeof(event), "rejected connection on %s endpoint", r->endpoint);
    log_event(r->env->log, f->fault == TLS_FAULT_GONE ? LOG_DEBUG : LOG_WARN, event, pairs);
}

/* Rate-limit the log messages, so that repeated connection attempts cannot flood the log. */
static bool may_log(struct tls_errors *r)
{
    uint64_t count = log_window_add(&r->window, env_now_ns(r->env));
    if (count == 1 && r->window.previous > TLS_ERRORS_LINES_MAX)
        log_warn(r->env->log, "tls.more_refusals", "endpoint", STR(r->endpoint), "count",
                 U64(r->window.previous - TLS_ERRORS_LINES_MAX));
    return count <= TLS_ERRORS_LINES_MAX;
}

static void remember(struct tls_errors *r, struct slice address, const struct tls_failure *f)
{
    struct tls_refusal now = {.at_ns = env_now_ns(r->env), .help = help_for(f)};
    struct tls_refusal *slot = &r->recent[0];
    snprintf(now.address, sizeof(now.address), "%.*s", (int)address.n, (const char *)address.p);
    snprintf(now.why, sizeof(now.why), "%s", f->why);
    snprintf(now.hosts, sizeof(now.hosts), "%.255s", f->shown ? f->shown->hosts : "");
    for (struct tls_refusal *old = r->recent; old < r->recent + TLS_ERRORS_RECENT_MAX; old++) {
        bool same = strcmp(old->why, now.why) == 0 && strcmp(old->hosts, now.hosts) == 0;
        slot = same || old->at_ns < slot->at_ns ? old : slot;
        if (same)
            break;
    }
    *slot = now;
}

void tls_errors_add(struct tls_errors *r, struct slice address, const struct tls_failure *f)
{
    r->counts[f->fault]++;
    if (f->fault >= TLS_FAULT_PLAINTEXT)
        remember(r, address, f);
    if (may_log(r))
        log_refusal(r, address, f);
}

void tls_errors_metrics(const struct tls_errors *r, struct buf *out)
{
    static const char *const reasons[TLS_FAULT_COUNT] = {
        [TLS_FAULT_OTHER] = "other",
        [TLS_FAULT_GONE] = "gone",
        [TLS_FAULT_SLOW] = "slow",
        [TLS_FAULT_PLAINTEXT] = "plaintext",
        [TLS_FAULT_VERSION] = "version",
        [TLS_FAULT_CIPHER] = "cipher",
        [TLS_FAULT_DISTRUST] = "distrusted",
        [TLS_FAULT_NO_CERTIFICATE] = "no_certificate",
        [TLS_FAULT_UNKNOWN_CA] = "unknown_ca",
        [TLS_FAULT_USAGE] = "usage",
        [TLS_FAULT_EXPIRED] = "expired",
        [TLS_FAULT_REVOKED] = "revoked",
        [TLS_FAULT_NOT_ALLOWED] = "not_allowed",
        [TLS_FAULT_ADDRESS] = "address",
        [TLS_FAULT_CERTIFICATE] = "certificate",
    };
    for (size_t i = 0; i < TLS_FAULT_COUNT; i++) {
        char labels[64];
        snprintf(labels, sizeof(labels), "endpoint=\"%s\",reason=\"%s\"", r->endpoint, reasons[i]);
        metric_sample(out, "moat_tls_refused_total", labels, r->counts[i]);
    }
}
