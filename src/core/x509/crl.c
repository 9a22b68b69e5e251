#include "core/x509/crl.h"

#include "core/base/must.h"
#include "core/crypto/x509.h"
#include "core/x509/inner.h"

#include <openssl/err.h>
#include <openssl/pem.h>

static ASN1_INTEGER *number_of(const uint8_t *p, size_t n)
{
    BIGNUM *number = BN_bin2bn(p, (int)n, NULL);
    ASN1_INTEGER *integer = BN_to_ASN1_INTEGER(number, NULL);
    must(integer);
    BN_free(number);
    return integer;
}

static void add_revoked(X509_CRL *list, const struct pki_revoked *r)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_INTEGER *serial = number_of(r->serial.p, r->serial.n);
    ASN1_TIME *when = ASN1_TIME_set(NULL, r->when_s);
    must(entry && when && X509_REVOKED_set_serialNumber(entry, serial) == 1 &&
         X509_REVOKED_set_revocationDate(entry, when) == 1);
    int ok = X509_CRL_add0_revoked(list, entry);
    must(ok == 1);
    ASN1_INTEGER_free(serial);
    ASN1_TIME_free(when);
}

static void add_extensions(X509_CRL *list, const struct pki_crl *crl, X509 *issuer)
{
    uint8_t bytes[8];
    for (unsigned i = 0; i < 8; i++)
        bytes[i] = (uint8_t)(crl->number >> (56 - 8 * i));
    ASN1_INTEGER *number = number_of(bytes, sizeof(bytes));
    int ok = X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0, 0);
    must(ok == 1);
    ASN1_INTEGER_free(number);
    if (!X509_get0_subject_key_id(issuer))
        return;
    AUTHORITY_KEYID *link = AUTHORITY_KEYID_new();
    link->keyid = ASN1_OCTET_STRING_dup(X509_get0_subject_key_id(issuer));
    ok = X509_CRL_add1_ext_i2d(list, NID_authority_key_identifier, link, 0, 0);
    must(ok == 1);
    AUTHORITY_KEYID_free(link);
}

enum rc pki_crl_write(const struct pki_crl *crl, const struct pki_issuer *issuer, bool pem,
                      struct buf *out, struct err *err)
{
    X509 *above = pki_x509(issuer->cert);
    if (!pki_cert_matches_key(issuer->cert, issuer->key))
        return err_set(err, RC_INVALID, "the CA's key does not match the CA's certificate");
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *from = ASN1_TIME_set(NULL, crl->life.from_s);
    ASN1_TIME *to = ASN1_TIME_set(NULL, crl->life.to_s);
    must(list && from && to && X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1 &&
         X509_CRL_set_issuer_name(list, X509_get_subject_name(above)) == 1 &&
         X509_CRL_set1_lastUpdate(list, from) == 1 && X509_CRL_set1_nextUpdate(list, to) == 1);
    for (size_t i = 0; i < crl->n; i++)
        add_revoked(list, &crl->v[i]);
    X509_CRL_sort(list);
    add_extensions(list, crl, above);
    enum rc rc = RC_OK;
    if (X509_CRL_sign(list, pki_evp(issuer->key), pki_digest_for(issuer->key)) <= 0)
        rc = err_set(err, RC_UNSUPPORTED, "cannot sign with the issuer's key: %s", pki_reason());
    if (rc == RC_OK) {
        BIO *bio = BIO_new(BIO_s_mem());
        int ok = pem ? PEM_write_bio_X509_CRL(bio, list) : i2d_X509_CRL_bio(bio, list);
        must(ok == 1);
        pki_take_bio(bio, out);
    }
    ASN1_TIME_free(from);
    ASN1_TIME_free(to);
    X509_CRL_free(list);
    return rc;
}

enum rc pki_crl_number(struct slice list, bool pem, const struct pki_cert *ca, uint64_t *out,
                       struct err *err)
{
    BIO *bio = pki_reader(list);
    X509_CRL *crl = pem ? PEM_read_bio_X509_CRL(bio, NULL, pki_no_passphrase, NULL)
                        : d2i_X509_CRL_bio(bio, NULL);
    EVP_PKEY *key = X509_get0_pubkey(pki_x509(ca));
    ASN1_INTEGER *number = NULL;
    uint64_t value = 0;
    if (crl && key && X509_CRL_verify(crl, key) == 1)
        number = X509_CRL_get_ext_d2i(crl, NID_crl_number, NULL, NULL);
    bool ok = number && ASN1_INTEGER_get_uint64(&value, number) == 1;
    ASN1_INTEGER_free(number);
    X509_CRL_free(crl);
    BIO_free(bio);
    ERR_clear_error();
    if (!ok)
        return err_set(err, RC_INVALID, "not a revocation list issued by this CA");
    *out = value;
    return RC_OK;
}

bool pki_crl_read_signed(struct slice pem, const struct pki_cert *ca, struct arena *arena,
                         struct pki_crl *out)
{
    uint64_t number = 0;
    if (pem.n == 0 || pki_crl_number(pem, true, ca, &number, NULL) != RC_OK)
        return false;
    BIO *bio = pki_reader(pem);
    X509_CRL *crl = PEM_read_bio_X509_CRL(bio, NULL, pki_no_passphrase, NULL);
    must(crl); /* pki_crl_number has just parsed the same text */
    const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(crl);
    const ASN1_TIME *next = X509_CRL_get0_nextUpdate(crl);
    int n = entries ? sk_X509_REVOKED_num(entries) : 0;
    struct pki_revoked *v = arena_zalloc(arena, ((size_t)n + 1) * sizeof(*v));
    *out = (struct pki_crl){
        .v = v,
        .life = {x509_seconds(X509_CRL_get0_lastUpdate(crl)), next ? x509_seconds(next) : 0},
        .number = number};
    for (int i = 0; i < n; i++) {
        const ASN1_INTEGER *serial =
            X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i));
        size_t length = (size_t)ASN1_STRING_length(serial);
        if (length == 0 || length > PKI_SERIAL_MAX)
            continue;
        memcpy(v[out->n].serial.p, ASN1_STRING_get0_data(serial), length);
        v[out->n++].serial.n = length;
    }
    X509_CRL_free(crl);
    BIO_free(bio);
    return true;
}
