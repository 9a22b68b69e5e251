#include "core/x509/extras.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/x509/inner.h"

#include <openssl/err.h>

/* ---- Items ---- */

static ASN1_OBJECT *parse_oid(const char *text)
{
    size_t n = strlen(text);
    bool dotted =
        n > 0 && strspn(text, "0123456789.") == n && text[n - 1] != '.' && !strstr(text, "..");
    ASN1_OBJECT *oid = dotted ? OBJ_txt2obj(text, 1) : NULL;
    ERR_clear_error();
    return oid;
}

bool pki_oid_is_valid(const char *text)
{
    ASN1_OBJECT *oid = parse_oid(text);
    bool valid = oid != NULL;
    ASN1_OBJECT_free(oid);
    return valid;
}

void pki_list_add_by_oid(struct pki_list *list, unsigned kind, const char *oid, struct slice value)
{
    AUTO(mem_free_at)
    char *text = mem_printf("%s=%.*s", oid, (int)value.n, value.n ? (const char *)value.p : "");
    pki_list_add(list, kind, slice_str(text));
}

bool pki_item_has_oid(const struct pki_item *item, const char *oid)
{
    return strcspn(item->text, "=#") == strlen(oid) && strncmp(item->text, oid, strlen(oid)) == 0;
}

static const char *value_of(const struct pki_item *item)
{
    const char *sign = strchr(item->text, '=');
    return sign ? sign + 1 : NULL;
}

const char *pki_attribute_value(const struct pki_item *item)
{
    return item->kind == PKI_OTHER_ATTRIBUTE ? value_of(item) : item->text;
}

ASN1_OBJECT *pki_item_oid(const struct pki_item *item)
{
    AUTO(mem_free_at) char *text = mem_printf("%.*s", (int)strcspn(item->text, "=#"), item->text);
    return parse_oid(text);
}

static char *oid_text(const ASN1_OBJECT *oid)
{
    int n = OBJ_obj2txt(NULL, 0, oid, 1);
    char *text = mem_zalloc(n > 0 ? (size_t)n + 1 : 1);
    if (n > 0)
        OBJ_obj2txt(text, n + 1, oid, 1);
    return text;
}

/* ---- Reading ---- */

/* Add an attribute whose value is a BIT STRING, such as x500UniqueIdentifier. The value is stored
 * as DER in hexadecimal, in the notation of RFC 4514 2.4. */
static void add_bits(const char *oid, const ASN1_BIT_STRING *value, struct pki_list *out)
{
    AUTO(buf_fini) struct buf text = {0};
    unsigned char *der = NULL;
    int n = i2d_ASN1_BIT_STRING(value, &der);
    buf_printf(&text, "%s#", oid);
    for (int i = 0; i < n; i++)
        buf_printf(&text, "%02x", der[i]);
    pki_list_add(out, PKI_OTHER_ATTRIBUTE, buf_slice(&text));
    OPENSSL_free(der);
}

void pki_decode_other_attribute(const X509_NAME_ENTRY *entry, struct pki_list *out)
{
    AUTO(mem_free_at) char *oid = oid_text(X509_NAME_ENTRY_get_object(entry));
    unsigned char *text = NULL;
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    int n = ASN1_STRING_to_UTF8(&text, value);
    if (ASN1_STRING_type(value) == V_ASN1_BIT_STRING)
        add_bits(oid, value, out);
    else if (n < 0 || (n > 0 && memchr(text, 0, (size_t)n)))
        pki_list_add(out, PKI_OTHER_ATTRIBUTE, slice_str(oid));
    else
        pki_list_add_by_oid(out, PKI_OTHER_ATTRIBUTE, oid, slice_of(text, (size_t)n));
    OPENSSL_free(text);
    ERR_clear_error();
}

void pki_decode_raw_extensions(const STACK_OF(X509_EXTENSION) *extensions, struct pki_list *out)
{
    for (int i = 0; i < sk_X509_EXTENSION_num(extensions); i++) {
        X509_EXTENSION *e = sk_X509_EXTENSION_value(extensions, i);
        const ASN1_OCTET_STRING *der = X509_EXTENSION_get_data(e);
        AUTO(mem_free_at) char *oid = oid_text(X509_EXTENSION_get_object(e));
        AUTO(buf_fini) struct buf text = {0};
        base64_encode(slice_of(ASN1_STRING_get0_data(der), (size_t)ASN1_STRING_length(der)), &text);
        pki_list_add_by_oid(out, X509_EXTENSION_get_critical(e) ? PKI_CRITICAL : PKI_NOT_CRITICAL,
                            oid, buf_slice(&text));
    }
}

/* ---- Writing ---- */

/* Add e to `all`, replacing any extension with the same OID, because RFC 5280 4.2 allows only one
 * instance of each. Frees e. */
static void replace(STACK_OF(X509_EXTENSION) **all, X509_EXTENSION *e)
{
    must(e);
    int at = X509v3_get_ext_by_OBJ(*all, X509_EXTENSION_get_object(e), -1);
    if (at >= 0)
        X509_EXTENSION_free(X509v3_delete_ext(*all, at));
    bool added = X509v3_add_ext(all, e, -1) != NULL;
    must(added);
    X509_EXTENSION_free(e);
}

enum rc pki_encode_raw_extensions(const struct pki_list *extensions, STACK_OF(X509_EXTENSION) **all,
                                  struct err *err)
{
    for (size_t i = 0; i < extensions->n; i++) {
        const struct pki_item *item = &extensions->v[i];
        AUTO(buf_fini) struct buf der = {0};
        bool decoded = value_of(item) && base64_decode(slice_str(value_of(item)), &der) == RC_OK;
        ASN1_OBJECT *oid = decoded ? pki_item_oid(item) : NULL;
        if (!oid)
            return err_set(err, RC_INVALID, "the extension %s cannot be encoded", item->text);
        ASN1_OCTET_STRING *value = ASN1_OCTET_STRING_new();
        int ok = value ? ASN1_OCTET_STRING_set(value, der.p, (int)der.n) : 0;
        must(ok == 1);
        replace(all, X509_EXTENSION_create_by_OBJ(NULL, oid, item->kind == PKI_CRITICAL, value));
        ASN1_OCTET_STRING_free(value);
        ASN1_OBJECT_free(oid);
    }
    return RC_OK;
}

static void add_qualifier(POLICYINFO *policy, const struct pki_item *item)
{
    bool statement = item->kind == PKI_POLICY_STATEMENT;
    POLICYQUALINFO *qualifier = POLICYQUALINFO_new();
    ASN1_STRING *text = ASN1_STRING_type_new(statement ? V_ASN1_IA5STRING : V_ASN1_UTF8STRING);
    int ok = qualifier && text ? ASN1_STRING_set(text, item->text, -1) : 0;
    must(ok == 1);
    qualifier->pqualid = OBJ_nid2obj(statement ? NID_id_qt_cps : NID_id_qt_unotice);
    if (statement) {
        qualifier->d.cpsuri = text;
    } else {
        qualifier->d.usernotice = USERNOTICE_new();
        must(qualifier->d.usernotice);
        qualifier->d.usernotice->exptext = text;
    }
    if (!policy->qualifiers)
        policy->qualifiers = sk_POLICYQUALINFO_new_null();
    sk_POLICYQUALINFO_push(policy->qualifiers, qualifier);
}

enum rc pki_encode_policies(const struct pki_list *policies, STACK_OF(X509_EXTENSION) **all,
                            struct err *err)
{
    CERTIFICATEPOLICIES *list = sk_POLICYINFO_new_null();
    POLICYINFO *policy = NULL;
    enum rc rc = RC_OK;
    for (size_t i = 0; i < policies->n && rc == RC_OK; i++) {
        const struct pki_item *item = &policies->v[i];
        ASN1_OBJECT *oid = item->kind == PKI_POLICY ? parse_oid(item->text) : NULL;
        if (oid) {
            policy = POLICYINFO_new();
            must(policy);
            policy->policyid = oid;
            sk_POLICYINFO_push(list, policy);
        } else if (item->kind != PKI_POLICY && policy) {
            add_qualifier(policy, item);
        } else {
            rc = err_set(err, RC_INVALID, "the policy \"%s\" is not an OID", item->text);
        }
    }
    if (rc == RC_OK && policy)
        replace(all, X509V3_EXT_i2d(NID_certificate_policies, 0, list));
    CERTIFICATEPOLICIES_free(list);
    return rc;
}
