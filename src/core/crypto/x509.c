#include "core/crypto/x509.h"

#include "core/base/ip.h"
#include "core/base/must.h"

#include <openssl/x509v3.h>
#include <stdio.h>

#define DAY_S 86400

/* Use OpenSSL's time functions, so that this file does not need time.h and cannot read the system
 * clock by accident. */
int64_t x509_seconds(const ASN1_TIME *t)
{
    int days = 0;
    int seconds = 0;
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);
    must(epoch); /* fails only if out of memory */
    int rv = ASN1_TIME_diff(&days, &seconds, epoch, t);
    ASN1_TIME_free(epoch);
    return rv == 1 ? (int64_t)days * DAY_S + seconds : INT32_MIN;
}

void x509_name(const X509_NAME *name, char *out, size_t max)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *text;
    must(bio); /* fails only if out of memory */
    X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB);
    long n = BIO_get_mem_data(bio, &text);
    snprintf(out, max, "%.*s", (int)n, n > 0 ? text : "");
    BIO_free(bio);
}

bool x509_is_for(X509 *x, const char *host)
{
    const unsigned flags =
        X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
    char address[IP_TEXT_MAX];
    host = ip_without_zone(host, address);
    return ip_is_address(host) ? X509_check_ip_asc(x, host, 0) == 1
                               : X509_check_host(x, host, 0, flags, NULL) == 1;
}
