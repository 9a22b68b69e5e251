#include "app/refusals.h"

#include "base/metric.h"

#include <stdio.h>

/* What the rule behind a refusal comes from, and what helps. */
static const struct {
    const char *flag; /* without its beginning; NULL: none */
    const char *help;
} rules[TLS_FAULT_COUNT] = {
    [TLS_FAULT_SLOW] = {NULL, "it sent nothing, or too little; a health check that only connects "
                              "does so, too"},
    [TLS_FAULT_PLAINTEXT] = {NULL, "write https:// where this address is used"},
    [TLS_FAULT_VERSION] = {"tls-min-version", "the client has no version of TLS that this flag and "
                                              "--tls-max-version allow; below 1.2 none is spoken"},
    [TLS_FAULT_CIPHER] = {"cipher-suites", "allow a suite that the client offers, and that is for "
                                           "this server's kind of key"},
    [TLS_FAULT_DISTRUST] = {"cert-file", "the client does not trust this server's certificate: "
                                         "give it the right CA (--cacert)"},
    [TLS_FAULT_NO_CERTIFICATE] = {"client-cert-auth", "give the client a certificate (--cert, "
                                                      "--key)"},
    [TLS_FAULT_UNKNOWN_CA] = {"trusted-ca-file", "give the client a certificate of that CA, or add "
                                                 "its own CA to the file"},
    [TLS_FAULT_USAGE] = {"trusted-ca-file", "issue a certificate with the extended key usage "
                                            "clientAuth: public CAs no longer do"},
    [TLS_FAULT_EXPIRED] = {"trusted-ca-file", "renew the certificate, and look at both clocks"},
    [TLS_FAULT_REVOKED] = {"crl-file", "issue a new certificate"},
    [TLS_FAULT_NOT_ALLOWED] = {"cert-allowed", "its common name, or its hosts, are not among those "
                                               "that are allowed"},
    [TLS_FAULT_ADDRESS] = {"skip-client-san-verification",
                           "issue a certificate for the address that the peer comes from"},
    [TLS_FAULT_CERTIFICATE] = {"trusted-ca-file", "issue a new certificate"},
};

/* Of a client's list or hostnames the flag has "client-" in its name, too. */
static void name_flag(const struct refusals *r, enum tls_fault fault, char out[64])
{
    bool of_peers = r->flags[2] != '\0';
    bool longer = !of_peers && (fault == TLS_FAULT_REVOKED || fault == TLS_FAULT_NOT_ALLOWED);
    const char *end = fault != TLS_FAULT_NOT_ALLOWED ? ""
                      : r->conf->names.n > 0         ? "-cn"
                                                     : "-hostname";
    bool by_ca = fault == TLS_FAULT_NO_CERTIFICATE && !r->conf->ask; /* a CA asks for one, too */
    if (fault == TLS_FAULT_CIPHER && r->suites)
        snprintf(out, 64, "%s", r->suites);
    else if (fault == TLS_FAULT_CIPHER || fault == TLS_FAULT_VERSION)
        snprintf(out, 64, "--%s", rules[fault].flag);
    else if (by_ca)
        snprintf(out, 64, "%strusted-ca-file", r->flags);
    else
        snprintf(out, 64, "%s%s%s%s", r->flags, longer ? "client-" : "", rules[fault].flag, end);
}

static void log_refusal(struct refusals *r, struct slice address, const struct tls_failure *f)
{
    static const struct tls_shown nobody;
    const struct tls_shown *x = f->shown ? f->shown : &nobody;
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
    if (rules[f->fault].help)
        pairs[n++] = (struct log_pair){"help", STR(rules[f->fault].help)};
    snprintf(event, sizeof(event), "rejected connection on %s endpoint", r->endpoint);
    log_event(r->env->log, f->fault == TLS_FAULT_GONE ? LOG_DEBUG : LOG_WARN, event, pairs);
}

/* Whoever connects again and again must not fill the log. */
static bool may_log(struct refusals *r)
{
    uint64_t second = env_now_ns(r->env) / NS_PER_S;
    if (second != r->second) {
        if (r->lines > REFUSALS_LINES_MAX)
            log_warn(r->env->log, "tls.more_refusals", "endpoint", STR(r->endpoint), "count",
                     U64(r->lines - REFUSALS_LINES_MAX));
        r->second = second;
        r->lines = 0;
    }
    return ++r->lines <= REFUSALS_LINES_MAX;
}

void refusals_add(struct refusals *r, struct slice address, const struct tls_failure *f)
{
    r->counts[f->fault]++;
    if (may_log(r))
        log_refusal(r, address, f);
}

void refusals_metrics(const struct refusals *r, struct buf *out)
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
