/* info - the cfssl commands certinfo (prints a certificate), info (prints a CA's certificate and
 * profile) and gencrl (generates a revocation list). */
#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/os/atomic_file.h"
#include "core/text/json_write.h"
#include "core/text/time_text.h"
#include "core/x509/crl.h"
#include "core/x509/extras.h"
#include "pki/cfssl/commands.h"
#include "pki/cfssl/sign.h"

#include <stdio.h>
#include <stdlib.h>

#define CRL_S (7 * 86400L) /* default validity period of a CRL */

/* ---- certinfo ---- */

/* Write the items whose kind is in the bit set `kinds` as a JSON array. If there are none, write
 * null if `always` is set, and otherwise omit the field. */
static void list(struct json_writer *w, const char *name, const struct pki_list *from,
                 uint32_t kinds, bool always)
{
    size_t n = 0;
    for (size_t i = 0; i < from->n; i++) {
        const char *value = pki_attribute_value(&from->v[i]);
        if (!(kinds & TO(from->v[i].kind)))
            continue;
        if (n++ == 0)
            json_begin_array(w, name);
        json_put_value(w, NULL, STR(value ? value : ""));
    }
    if (n > 0)
        json_end(w);
    else if (always)
        JSON_PUT_RAW(w, name, "null");
}

/* Write a subject or issuer name. The values of a repeated attribute are joined with commas. */
static void print_name(struct json_writer *w, const char *which, const struct pki_list *from)
{
    static const struct {
        const char *name;
        enum pki_attribute kind;
    } fields[] = {{"common_name", PKI_COMMON_NAME},  {"serial_number", PKI_SERIAL_NUMBER},
                  {"country", PKI_COUNTRY},          {"organization", PKI_ORGANIZATION},
                  {"organizational_unit", PKI_UNIT}, {"locality", PKI_LOCALITY},
                  {"province", PKI_PROVINCE},        {"street_address", PKI_STREET},
                  {"postal_code", PKI_POSTAL_CODE}};
    json_begin_object(w, which);
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        struct buf all = {0};
        for (size_t k = 0; k < from->n; k++) {
            if (from->v[k].kind != fields[i].kind)
                continue;
            if (fields[i].kind == PKI_COMMON_NAME || fields[i].kind == PKI_SERIAL_NUMBER)
                buf_clear(&all); /* keep only the last value */
            buf_printf(&all, "%s%s", all.n ? "," : "", from->v[k].text);
        }
        if (all.n > 0)
            JSON_PUT(w, fields[i].name, BYTES(buf_slice(&all)));
        buf_fini(&all);
    }
    list(w, "names", from, UINT32_MAX, false);
    json_end(w);
}

const char *cfssl_time(int64_t at_s, char out[CFSSL_TIME_MAX])
{
    return time_text(at_s, TIME_TEXT_RFC3339, out, CFSSL_TIME_MAX);
}

void cfssl_put_time(struct json_writer *w, const char *name, int64_t at_s)
{
    char text[CFSSL_TIME_MAX];
    JSON_PUT(w, name, STR(cfssl_time(at_s, text)));
}

static void print_key_id(struct json_writer *w, const char *name, struct slice id)
{
    struct buf text = {0};
    for (size_t i = 0; i < id.n; i++)
        buf_printf(&text, "%s%02X", i ? ":" : "", id.p[i]);
    JSON_PUT(w, name, BYTES(buf_slice(&text)));
    buf_fini(&text);
}

/* Translate OpenSSL's name of the signature algorithm to cfssl's name. */
const char *cfssl_algorithm(const struct pki_cert *cert)
{
    static const char *const names[][2] = {
        {"sha1WithRSAEncryption", "SHA1WithRSA"},
        {"sha256WithRSAEncryption", "SHA256WithRSA"},
        {"sha384WithRSAEncryption", "SHA384WithRSA"},
        {"sha512WithRSAEncryption", "SHA512WithRSA"},
        {"ecdsa-with-SHA1", "ECDSAWithSHA1"},
        {"ecdsa-with-SHA256", "ECDSAWithSHA256"},
        {"ecdsa-with-SHA384", "ECDSAWithSHA384"},
        {"ecdsa-with-SHA512", "ECDSAWithSHA512"},
        {"ED25519", "Ed25519"},
    };
    const char *name = pki_cert_algorithm(cert);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(names[i][0], name) == 0)
            return names[i][1];
    return "Unknown Signature";
}

static enum rc print_cert(struct cfssl *c, const char *path, struct json_writer *w)
{
    struct pki_cert *cert = NULL;
    struct pki_template t = {0};
    struct pki_list issuer = {0};
    struct buf text = {0};
    struct err err = {0};
    enum rc rc = sign_read_cert(c, path, &cert);
    if (rc == RC_OK && pki_cert_template(cert, &t, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_CERT_PARSE, "%s", err.text);
    if (rc == RC_OK) {
        pki_cert_issuer(cert, &issuer);
        print_name(w, "subject", &t.subject);
        print_name(w, "issuer", &issuer);
        pki_serial_write(slice_of(t.serial, t.serial_n), &text);
        JSON_PUT(w, "serial_number", BYTES(buf_slice(&text)));
        request_sort_hosts(&t.names);
        list(w, "sans", &t.names, TO(PKI_DNS) | TO(PKI_IP), false);
        cfssl_put_time(w, "not_before", t.life.from_s);
        cfssl_put_time(w, "not_after", t.life.to_s);
        JSON_PUT(w, "sigalg", STR(cfssl_algorithm(cert)));
        print_key_id(w, "authority_key_id", pki_cert_key_id(cert, true));
        print_key_id(w, "subject_key_id", pki_cert_key_id(cert, false));
        buf_clear(&text);
        pki_cert_write(cert, &text);
        JSON_PUT(w, "pem", BYTES(buf_slice(&text)));
    }
    buf_fini(&text);
    pki_list_fini(&issuer);
    pki_template_fini(&t);
    pki_cert_free(cert);
    return rc;
}

/* Print the subject and the alternative names of a CSR under cfssl's field names. cfssl's other
 * fields are omitted. */
static enum rc print_csr(struct cfssl *c, const char *path, struct json_writer *w)
{
    static const struct {
        const char *name;
        enum pki_attribute kind;
    } lists[] = {{"Country", PKI_COUNTRY},         {"Organization", PKI_ORGANIZATION},
                 {"OrganizationalUnit", PKI_UNIT}, {"Locality", PKI_LOCALITY},
                 {"Province", PKI_PROVINCE},       {"StreetAddress", PKI_STREET},
                 {"PostalCode", PKI_POSTAL_CODE}};
    struct pki_template t = {0};
    struct buf pem = {0};
    enum rc rc = sign_read_csr(c, path, &pem, &t, NULL);
    if (rc == RC_OK) {
        const char *name = pki_list_find(&t.subject, PKI_COMMON_NAME);
        const char *serial = pki_list_find(&t.subject, PKI_SERIAL_NUMBER);
        json_begin_object(w, "Subject");
        for (size_t i = 0; i < ARRAY_LEN(lists); i++)
            list(w, lists[i].name, &t.subject, TO(lists[i].kind), true);
        JSON_PUT(w, "SerialNumber", STR(serial ? serial : ""));
        JSON_PUT(w, "CommonName", STR(name ? name : ""));
        json_end(w);
        list(w, "DNSNames", &t.names, TO(PKI_DNS), true);
        list(w, "EmailAddresses", &t.names, TO(PKI_EMAIL), true);
        list(w, "IPAddresses", &t.names, TO(PKI_IP), true);
        list(w, "URIs", &t.names, TO(PKI_URI), true);
    }
    pki_template_fini(&t);
    buf_fini(&pem);
    return rc;
}

void cfssl_hint_domain(struct cfssl *c)
{
    if (cfssl_flag(c, "domain"))
        (void)err_set(
            &c->help, RC_INVALID,
            "-domain is not supported; use: openssl s_client -showcerts -connect HOST:443 "
            "</dev/null | cfssl %s -cert -",
            c->cli->command->path);
}

enum rc cfssl_certinfo(struct cfssl *c)
{
    const char *cert = cfssl_flag(c, "cert");
    const char *csr = cfssl_flag(c, "csr");
    struct buf out = {0};
    if (!cert && !csr) {
        cfssl_hint_domain(c);
        return cfssl_fail(c, CFSSL_PLAIN, "Must specify certinfo target through -cert or -csr");
    }
    struct json_writer w = {&out, JSON_GO, .indent = true};
    json_begin_object(&w, NULL);
    enum rc rc = cert ? print_cert(c, cert, &w) : print_csr(c, csr, &w);
    json_finish_line(&w);
    if (rc == RC_OK)
        fwrite(out.p, 1, out.n, stdout);
    buf_fini(&out);
    return rc;
}

/* ---- info ---- */

enum rc cfssl_info(struct cfssl *c)
{
    const char *profile = flag_string(c->flags, "profile");
    struct signer signer = {0};
    struct buf out = {0};
    enum rc rc = cfssl_signer_open(c, &signer);
    if (rc == RC_OK && signer.remote.url)
        rc = remote_info(c, &signer.remote, profile, &out);
    else if (rc == RC_OK)
        signer_info(c, &signer, profile, &out);
    if (rc == RC_OK)
        printf("%.*s\n", (int)out.n, (const char *)out.p);
    buf_fini(&out);
    cfssl_signer_close(&signer);
    return rc;
}

/* ---- gencrl ---- */

/* Remove the first line from *rest, and return it without surrounding white space. */
static struct slice take_line(struct slice *rest)
{
    return text_trim(slice_take_until(rest, '\n'));
}

enum digits { DIGITS_OTHER, DIGITS_DECIMAL, DIGITS_HEX };

/* Classify a word as decimal digits only, as hexadecimal digits with at least one letter, or as
 * neither. A word with a prefix or colons is DIGITS_OTHER. */
static enum digits digits_of(struct slice word)
{
    enum digits kind = DIGITS_DECIMAL;
    for (size_t i = 0; i < word.n; i++) {
        if (hex_digit(word.p[i]) < 0)
            return DIGITS_OTHER;
        if (hex_digit(word.p[i]) > 9)
            kind = DIGITS_HEX;
    }
    return word.n < 64 ? kind : DIGITS_OTHER;
}

/* Find the lines that are clearly hexadecimal numbers: they have at least one letter and no prefix.
 * Return their lengths as a bit set, in which bit N is set if such a line has N digits. */
static uint64_t hex_lengths(struct slice text)
{
    uint64_t lengths = 0;
    while (text.n > 0) {
        struct slice word = take_line(&text);
        lengths |= digits_of(word) == DIGITS_HEX ? (uint64_t)1 << word.n : 0;
    }
    return lengths;
}

/* Parse a serial number. Returns NULL on success, or an error text. `hex` is the result of
 * hex_lengths for the file.
 *
 * Reject a number without letters if the file also has a hexadecimal number of the same length. The
 * number could then be decimal or hexadecimal, and a wrong guess would leave a certificate
 * unrevoked. */
static const char *read_serial(struct slice word, uint64_t hex, struct pki_serial *out)
{
    enum digits kind = digits_of(word);
    if (kind == DIGITS_DECIMAL && hex >> word.n & 1)
        return "could be decimal, or hexadecimal like other lines of the file: write 0x before "
               "every hexadecimal number";
    AUTO(mem_free_at)
    char *text =
        mem_printf("%s%.*s", kind == DIGITS_HEX ? "0x" : "", (int)word.n, (const char *)word.p);
    if (!memchr(word.p, 0, word.n) && pki_serial_read(slice_str(text), out) == RC_OK && out->n > 0)
        return NULL;
    return "is not a valid serial number: write one per line, in decimal as `cfssl certinfo` "
           "prints it, or as `openssl x509 -noout -serial` prints it";
}

/* Read a file with one serial number per line. */
static enum rc read_revoked(struct cfssl *c, const char *path, struct pki_revoked **out, size_t *n)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err err = {0};
    if (atomic_file_read(path, &text, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_PLAIN, "%s", err.text);
    struct slice rest = buf_slice(&text);
    uint64_t hex = hex_lengths(rest);
    for (size_t line = 1; rest.n > 0; line++) {
        struct slice word = take_line(&rest);
        if (word.n == 0)
            continue;
        *out = mem_realloc(*out, (*n + 1) * sizeof(**out));
        struct pki_revoked *r = &(*out)[(*n)++];
        *r = (struct pki_revoked){.when_s = c->now_s};
        const char *why = read_serial(word, hex, &r->serial);
        char quoted[TEXT_QUOTED_MAX];
        if (why)
            return cfssl_fail(c, CFSSL_PLAIN, "%s:%zu: %s %s", path, line, text_quote(word, quoted),
                              why);
    }
    return RC_OK;
}

static enum rc read_life(struct cfssl *c, struct pki_life *out)
{
    uint64_t seconds = 0;
    struct err err = {0};
    if (c->cli->args.n > 3 &&
        value_uint(slice_str(c->cli->args.v[3]), VALUE_ONES, INT32_MAX, &seconds, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_PLAIN, "TIME, in seconds: %s", err.text);
    *out = (struct pki_life){c->now_s, c->now_s + (seconds ? (int64_t)seconds : CRL_S)};
    return RC_OK;
}

enum rc cfssl_gencrl(struct cfssl *c)
{
    const char *files[3] = {0};
    struct pki_revoked *revoked = NULL;
    struct pki_crl crl = {.number = (uint64_t)c->now_s};
    struct pki_cert *cert = NULL;
    struct pki_key *key = NULL;
    struct buf der = {0};
    struct buf text = {0};
    struct err err = {0};
    enum rc rc = RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(files) && rc == RC_OK; i++)
        rc = cfssl_argument(c, i, &files[i]);
    if (rc == RC_OK)
        rc = read_revoked(c, files[0], &revoked, &crl.n);
    if (rc == RC_OK)
        rc = sign_read_cert(c, files[1], &cert);
    if (rc == RC_OK)
        rc = sign_read_key(c, files[2], &key);
    if (rc == RC_OK)
        rc = read_life(c, &crl.life);
    crl.v = revoked;
    if (rc == RC_OK &&
        pki_crl_write(&crl, &(struct pki_issuer){cert, key}, false, &der, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_PLAIN, "%s", err.text);
    if (rc == RC_OK) {
        base64_encode(buf_slice(&der), &text);
        printf("%.*s\n", (int)text.n, (const char *)text.p);
    }
    free(revoked);
    pki_cert_free(cert);
    pki_key_free(key);
    buf_fini(&der);
    buf_fini(&text);
    return rc;
}
