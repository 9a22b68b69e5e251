/* The fields of an unverified certificate, and a client's server name (SNI), for all inputs.
 *
 * OpenSSL decodes the certificate, and is assumed to return valid objects with any contents. */
#include "lib/buf.h"
#include "lib/streams_ip.h"

#define LOOP_append_serial_1 INDUCTION(i >= 0, HAVOC(i), havoc_buf(out))
#define LOOP_show_hosts_1                                                                          \
    INDUCTION(i >= 0 && n <= cap + INT32_MAX, HAVOC(i), HAVOC(n), __CPROVER_havoc_object(out))

#include "core/crypto/x509.c"
#include "net/tls/failure.c"

/* These get only OpenSSL's own objects. */
IGNORES(X509_get_ext_d2i, OPENSSL_sk_num, OPENSSL_sk_value, GENERAL_NAMES_free, ASN1_TIME_diff,
        BIO_free, X509_NAME_print_ex);

/* ---- OpenSSL ---- */

/* The one string that a proof reads. It need not be terminated. */
static ASN1_STRING string;

static const ASN1_STRING *any_asn1_string(void)
{
    string.length = (int)any_up_to(INT32_MAX);
    string.data = any_bytes(string.length);
    HAVOC(string.type);
    return &string;
}

int ASN1_STRING_length(const ASN1_STRING *s)
{
    return s->length;
}

int ASN1_STRING_type(const ASN1_STRING *s)
{
    return s->type;
}

const unsigned char *ASN1_STRING_get0_data(const ASN1_STRING *s)
{
    return s->data;
}

const ASN1_INTEGER *X509_get0_serialNumber(const X509 *x)
{
    return &string;
}

/* For the other types, the value need not be an ASN1_STRING, so the model returns NULL. */
void *GENERAL_NAME_get0_value(const GENERAL_NAME *name, int *type)
{
    HAVOC(*type);
    bool known = *type == GEN_EMAIL || *type == GEN_DNS || *type == GEN_URI || *type == GEN_IPADD;
    return known ? &string : NULL;
}

/* The year of an ASN.1 time has at most four digits. */
int ASN1_TIME_to_tm(const ASN1_TIME *time, struct tm *out)
{
    HAVOC(*out);
    out->tm_year = (int)any_up_to(9999) - 1900;
    out->tm_mon = (int)any_up_to(11);
    return any_bool();
}

const BIO_METHOD *BIO_s_mem(void)
{
    return NULL;
}

/* moat ends when memory runs out. */
BIO *BIO_new(const BIO_METHOD *method)
{
    return (BIO *)any_bytes(1);
}

/* BIO_get_mem_data. A memory BIO holds less than 2 GiB. */
long BIO_ctrl(BIO *bio, int command, long number, void *out)
{
    struct slice text = any_slice_of(any_up_to(INT32_MAX));
    *(const uint8_t **)out = text.p;
    return (long)text.n;
}

int X509_check_ip_asc(X509 *x, const char *address, unsigned flags)
{
    CHECK(is_terminated(address));
    return ANY(int);
}

int X509_check_host(X509 *x, const char *host, size_t n, unsigned flags, char **matched)
{
    CHECK(n == 0 && is_terminated(host));
    return ANY(int);
}

/* ---- The proofs ---- */

void prove_hosts(void)
{
    PLANTED("net/tls/failure.c", " && n + 1 < cap", "");
    PLANTED("net/tls/failure.c", "!text && type != GEN_IPADD", "false");
    char hosts[sizeof(((struct tls_cert_info *)0)->hosts)];
    any_asn1_string();
    show_hosts(NULL, hosts, sizeof(hosts));
    REACH(hosts[0] != '\0');
}

void prove_serial(void)
{
    PLANTED("net/tls/failure.c", "i < ASN1_STRING_length", "i <= ASN1_STRING_length");
    struct buf text = any_buf();
    any_asn1_string();
    append_serial(&text, NULL);
    REACH(text.n > 0);
}

void prove_time(void)
{
    PLANTED("core/crypto/x509.c", "ASN1_STRING_length(t) != length || ", "");
    const ASN1_TIME *time = any_asn1_string();
    char text[sizeof(((struct tls_cert_info *)0)->from)];
    int order = x509_compare_with_now(time);
    show_time(time, text, sizeof(text));
    REACH(order != 0);
}

void prove_name(void)
{
    PLANTED("core/crypto/x509.c", "(int)n, n > 0", "(int)max, n > 0");
    char subject[sizeof(((struct tls_cert_info *)0)->subject)];
    x509_name(NULL, subject, sizeof(subject));
    CHECK(is_string(subject));
    REACH(subject[0] != '\0');
}

void prove_server_name(void)
{
    PLANTED("core/base/ip.c", "n >= IP_TEXT_MAX", "n > IP_TEXT_MAX");
    bool matches = x509_is_for(NULL, any_string(OBJECT_MAX));
    REACH(matches);
}
