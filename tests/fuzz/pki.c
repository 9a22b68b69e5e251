/* fuzz: core/x509 */
/* Any bytes as a certificate, or as a request for one, whose form is PEM: what can be read says
 * something that can be written, and is then read as the same. */
#include "core/base/base64.h"
#include "core/base/must.h"
#include "core/x509/cert.h"
#include "core/x509/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void wrap(const char *label, struct slice der, struct buf *out)
{
    buf_printf(out, "-----BEGIN %s-----\n", label);
    struct buf text = {0};
    base64_encode(der, &text);
    for (size_t at = 0; at < text.n; at += 64) {
        buf_append(out, text.p + at, text.n - at < 64 ? text.n - at : 64);
        buf_append_u8(out, '\n');
    }
    buf_printf(out, "-----END %s-----\n", label);
    buf_fini(&text);
}

static void must_be_same(const struct pki_list *a, const struct pki_list *b)
{
    must(a->n == b->n);
    for (size_t i = 0; i < a->n; i++)
        must(a->v[i].kind == b->v[i].kind && strcmp(a->v[i].text, b->v[i].text) == 0);
}

/* Sign what was read, by a key that is always the same. */
static void check_again(struct pki_template *t)
{
    static struct pki_key *key;
    struct pki_cert *cert = NULL;
    struct pki_template again = {0};
    if (!key)
        must(pki_key_new(PKI_ED25519, 0, &key, NULL) == RC_OK);
    if (pki_cert_issue(t, key, &(struct pki_issuer){.key = key}, &cert, NULL) != RC_OK)
        return;
    must(pki_cert_template(cert, &again, NULL) == RC_OK);
    must_be_same(&t->names, &again.names);
    must_be_same(&t->urls, &again.urls);
    must(t->usages == again.usages && t->ca == again.ca && t->path_len == again.path_len);
    pki_template_fini(&again);
    pki_cert_free(cert);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pki_template t = {0};
    struct pki_cert *cert = NULL;
    struct pki_key *key = NULL;
    struct buf pem = {0};
    bool request = size > 0 && data[0] & 1;
    if (size == 0)
        return 0;
    wrap(request ? "CERTIFICATE REQUEST" : "CERTIFICATE", slice_of(data + 1, size - 1), &pem);
    if (request ? pki_request_read(buf_slice(&pem), &t, &key, NULL) == RC_OK
                : pki_cert_read(buf_slice(&pem), &cert, NULL) == RC_OK &&
                      pki_cert_template(cert, &t, NULL) == RC_OK)
        check_again(&t);
    pki_template_fini(&t);
    pki_cert_free(cert);
    pki_key_free(key);
    buf_fini(&pem);
    return 0;
}
