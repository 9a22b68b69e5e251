#include "pki/cfssl/bundle_json.h"

#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/text/json_write.h"
#include "core/x509/extras.h"
#include "pki/cfssl/commands.h"
#include "pki/cfssl/rank.h"

#define SOON_S        (30 * 86400L)
#define ED25519_BYTES 32 /* cfssl reports this size in bytes, and all others in bits */

/* Bits of the field status.code in the JSON output. */
enum { STATUS_EXPIRING = 1, STATUS_NOT_UBIQUITOUS = 2 };

/* These warnings use cfssl's exact wording, because scripts match them. */
static const char sha2_warning[] =
    "The bundle contains certificates signed with advanced hash functions such as SHA2, which are "
    "problematic for certain operating systems, e.g. Windows XP SP2.";
static const char ecdsa_warning[] =
    "The bundle contains ECDSA signatures, which are problematic for certain operating systems, "
    "e.g. Windows XP, Android 2.2 and Android 2.3.";
static const char metadata_warning[] =
    "Unable to measure bundle ubiquity: No platform metadata present.";

/* Write the items of one kind as a JSON array, or null if there are none. */
static void add_list(struct json_writer *w, const char *name, const struct pki_list *list,
                     unsigned kind)
{
    json_begin_array(w, name);
    for (size_t i = 0; i < list->n; i++)
        if (list->v[i].kind == kind)
            json_put_value(w, NULL, STR(list->v[i].text));
    json_end_or_null(w);
}

static struct slice without_last_newline(const struct buf *pem)
{
    return slice_of(pem->p, pem->n - (pem->n > 0));
}

static void add_certs(struct json_writer *w, const char *name, const struct pki_cert *const *v,
                      size_t n)
{
    AUTO(buf_fini) struct buf pem = {0};
    for (size_t i = 0; i < n; i++)
        pki_cert_write(v[i], &pem);
    JSON_PUT(w, name, BYTES(without_last_newline(&pem)));
}

static void add_name(struct json_writer *w, const char *name, const struct pki_list *attributes)
{
    static const char *const labels[PKI_ATTRIBUTES] = {
        [PKI_COUNTRY] = "Country",           [PKI_PROVINCE] = "Province",
        [PKI_LOCALITY] = "Locality",         [PKI_STREET] = "StreetAddress",
        [PKI_POSTAL_CODE] = "PostalCode",    [PKI_ORGANIZATION] = "Organization",
        [PKI_UNIT] = "OrganizationalUnit",   [PKI_COMMON_NAME] = "CommonName",
        [PKI_SERIAL_NUMBER] = "SerialNumber"};
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < attributes->n; i++) {
        const char *label = labels[attributes->v[i].kind];
        const char *value = pki_attribute_value(&attributes->v[i]);
        buf_printf(&text, "/%s=%s", label ? label : "", value ? value : "");
    }
    JSON_PUT(w, name, BYTES(buf_slice(&text)));
}

static void add_once(struct pki_list *hosts, const char *host)
{
    for (size_t i = 0; i < hosts->n; i++)
        if (strcmp(hosts->v[i].text, host) == 0)
            return;
    pki_list_add(hosts, PKI_DNS, slice_str(host));
}

static void add_hostnames(struct json_writer *w, const struct pki_template *leaf)
{
    struct pki_list hosts = {0};
    const char *name = pki_list_find(&leaf->subject, PKI_COMMON_NAME);
    if (name && *name)
        add_once(&hosts, name);
    for (size_t i = 0; i < leaf->names.n; i++)
        if (leaf->names.v[i].kind == PKI_DNS)
            add_once(&hosts, leaf->names.v[i].text);
    if (hosts.n > 0)
        add_list(w, "hostnames", &hosts, PKI_DNS);
    else
        JSON_PUT_RAW(w, "hostnames", "[]");
    pki_list_fini(&hosts);
}

static void add_key(struct json_writer *w, const struct bundle *b)
{
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct pki_key *its = pki_cert_key(b->path.v[0]);
    must(its);
    enum pki_key_type type = pki_key_type(its);
    unsigned size = type == PKI_ED25519 ? ED25519_BYTES : pki_key_bits(its);
    pki_key_free(its);
    if (b->key)
        pki_key_write(b->key, &pem);
    JSON_PUT(w, "key", BYTES(without_last_newline(&pem)), "key_size", U64(size));
    if (type == PKI_ED25519)
        JSON_PUT(w, "key_type", STR("Ed25519"));
    else
        JSON_PUT_RAW(w, "key_type", "\"%u-bit %s\"", size, type == PKI_RSA ? "RSA" : "ECDSA");
}

/* Collect the key IDs of the certificates that expire soon, and the message about them. */
static void find_expiring(const struct pki_path *path, int64_t now_s, struct pki_list *ids,
                          struct pki_list *messages)
{
    AUTO(buf_fini) struct buf places = {0};
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < path->n; i++) {
        if (pki_cert_not_after_s(path->v[i]) - now_s >= SOON_S)
            continue;
        struct slice id = pki_cert_key_id(path->v[i], false);
        buf_reserve(&text, 1);
        for (size_t k = 0; k < id.n; k++)
            buf_printf(&text, "%02X", id.p[k]);
        pki_list_add(ids, 0, buf_slice(&text));
        buf_clear(&text);
        buf_printf(&places, " #%zu", i + 1);
    }
    if (ids->n == 0)
        return;
    buf_printf(&text, "The bundle is expiring within 30 days.The expiring %s%.*s in the chain.",
               ids->n > 1 ? "certs are" : "cert is", (int)places.n, (const char *)places.p);
    pki_list_add(messages, 0, buf_slice(&text));
}

static bool differs_from_input(const struct pki_path *served, const struct pki_chain *given)
{
    for (size_t i = 0; i < served->n && i < given->n; i++)
        if (!pki_path_same(served->v[i], given->v[i]))
            return true;
    return served->n != given->n;
}

static void add_status(struct json_writer *w, const struct bundle *b, const struct pki_path *served,
                       int64_t now_s)
{
    struct pki_list ids = {0};
    struct pki_list messages = {0};
    find_expiring(&b->path, now_s, &ids, &messages);
    size_t about_expiry = messages.n;
    if (!rank_has_old_digests(&b->path))
        pki_list_add(&messages, 0, slice_str(sha2_warning));
    if (!rank_has_old_keys(&b->path))
        pki_list_add(&messages, 0, slice_str(ecdsa_warning));
    if (b->rooted)
        pki_list_add(&messages, 0, slice_str(metadata_warning));
    json_begin_object(w, "status");
    JSON_PUT(w, "rebundled", BOOL(differs_from_input(served, b->given)));
    add_list(w, "expiring_SKIs", &ids, 0);
    JSON_PUT_RAW(w, "untrusted_root_stores", "%s", b->rooted ? "[]" : "null");
    add_list(w, "messages", &messages, 0);
    JSON_PUT(w, "code",
             U64((about_expiry ? STATUS_EXPIRING : 0) |
                 (messages.n > about_expiry ? STATUS_NOT_UBIQUITOUS : 0)));
    json_end(w);
    pki_list_fini(&ids);
    pki_list_fini(&messages);
}

void bundle_json(const struct bundle *b, int64_t now_s, struct buf *out)
{
    const struct pki_cert *leaf = b->path.v[0];
    bool ocsp = pki_list_find(&b->leaf->urls, PKI_URL_OCSP);
    struct pki_path served = b->path;
    struct pki_list issuer = {0};
    /* Omit the root CA, which clients already have. Keep it only if the server needs it to staple
     * OCSP responses. */
    if (b->rooted && served.n > 1 && !(ocsp && !b->leaf->ca && served.n == 2))
        served.n--;
    pki_cert_issuer(leaf, &issuer);
    struct json_writer w = json_begin(out, JSON_GO);
    add_certs(&w, "bundle", served.v, served.n);
    JSON_PUT(&w, "crl_support", BOOL(pki_list_find(&b->leaf->urls, PKI_URL_CRL)));
    add_certs(&w, "crt", &leaf, 1);
    cfssl_put_time(&w, "expires", rank_expiry_s(&served));
    add_hostnames(&w, b->leaf);
    add_name(&w, "issuer", &issuer);
    AUTO(buf_fini) struct buf rest = {0};
    struct json_writer after_key = {&rest, JSON_GO, .comma = true};
    cfssl_put_time(&after_key, "leaf_expires", pki_cert_not_after_s(leaf));
    add_list(&after_key, "ocsp", &b->leaf->urls, PKI_URL_OCSP);
    JSON_PUT(&after_key, "ocsp_support", BOOL(ocsp));
    add_certs(&after_key, "root", &b->path.v[b->path.n - 1], b->rooted);
    JSON_PUT(&after_key, "signature", STR(cfssl_algorithm(leaf)));
    add_status(&after_key, b, &served, now_s);
    add_name(&after_key, "subject", &b->leaf->subject);
    /* Reserve space before adding the private key, because a later reallocation would leave a copy
     * of the key in freed memory. */
    secret_buf_reserve(out, rest.n + (b->key ? 2 * (size_t)pki_key_bits(b->key) + 1024 : 0));
    add_key(&w, b);
    buf_append_slice(out, buf_slice(&rest));
    json_finish(&w);
    pki_list_fini(&issuer);
}
