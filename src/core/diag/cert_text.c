#include "core/diag/cert_text.h"

#include "core/base/slice.h"
#include "core/crypto/x509.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DAY_S 86400

void cert_text_name(const X509_NAME *name, char *out, size_t max)
{
    x509_name(name, out, max);
    if (!*out)
        snprintf(out, max, "a certificate without a subject");
}

int64_t cert_text_seconds_until(const ASN1_TIME *t, int64_t now_s)
{
    return x509_seconds(t) - now_s;
}

void cert_text_date(const ASN1_TIME *t, int64_t now_s, char *out, size_t max)
{
    int64_t seconds = cert_text_seconds_until(t, now_s);
    int64_t days = llabs(seconds) / DAY_S;
    ASN1_GENERALIZEDTIME *full = ASN1_TIME_to_generalizedtime(t, NULL);
    const char *text = full ? (const char *)ASN1_STRING_get0_data(full) : "";
    if (strlen(text) < 14) /* YYYYMMDDhhmmss */
        snprintf(out, max, "an invalid time");
    else
        snprintf(out, max, "%.4s-%.2s-%.2s %.2s:%.2s:%.2s UTC (%s%" PRId64 " day%s%s)", text,
                 text + 4, text + 6, text + 8, text + 10, text + 12, seconds > 0 ? "in " : "", days,
                 days == 1 ? "" : "s", seconds > 0 ? "" : " ago");
    ASN1_GENERALIZEDTIME_free(full);
}
