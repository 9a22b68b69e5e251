#include "core/x509/path.h"

#include "core/base/must.h"
#include "core/x509/inner.h"

#include <openssl/err.h>

#define NAME_SHOWN_MAX 128 /* maximum bytes of a subject name in an error message */

struct walk {
    const struct pki_path_search *s;
    struct pki_path path;
    unsigned checks;
    enum pki_path_result result;
    struct err why;
};

bool pki_path_is_link(const struct pki_cert *cert, const struct pki_cert *issuer)
{
    int digest = NID_undef;
    /* X509_check_ca returns 1 if basicConstraints marks a CA, and 3 for an X.509 version 1 root. */
    int ca = X509_check_ca(pki_x509(issuer));
    EVP_PKEY *key = X509_get0_pubkey(pki_x509(issuer));
    bool link = (ca == 1 || ca == 3) && key &&
                X509_get_signature_info(pki_x509(cert), &digest, NULL, NULL, NULL) == 1 &&
                digest != NID_md5 && digest != NID_sha1 && X509_verify(pki_x509(cert), key) == 1;
    ERR_clear_error();
    return link;
}

bool pki_path_same(const struct pki_cert *a, const struct pki_cert *b)
{
    return X509_cmp(pki_x509(a), pki_x509(b)) == 0;
}

/* Record why a candidate certificate chain was rejected. The first reason is kept, unless it is the
 * vague PKI_PATH_NO_ISSUER, which any more specific reason replaces. */
static void note(struct walk *w, enum pki_path_result result, const X509_NAME *name,
                 const char *reason)
{
    char text[NAME_SHOWN_MAX] = "";
    if (w->result != PKI_PATH_NO_ISSUER || (result == PKI_PATH_NO_ISSUER && w->why.text[0]))
        return;
    X509_NAME_oneline(name, text, sizeof(text));
    w->result = result;
    w->why = (struct err){0};
    (void)err_set(&w->why, RC_INVALID, "%s: %s", text, reason);
}

static enum pki_path_result result_of(int error)
{
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return PKI_PATH_EXPIRED;
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION:
        return PKI_PATH_NAME;
    case X509_V_ERR_PATH_LENGTH_EXCEEDED:
        return PKI_PATH_LENGTH;
    case X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION:
        return PKI_PATH_EXTENSION;
    default:
        return PKI_PATH_NO_ISSUER;
    }
}

/* Validate w->path. OpenSSL is given only the certificates of this path, so it cannot choose a
 * different path. */
static void validate(struct walk *w)
{
    const struct pki_path *path = &w->path;
    STACK_OF(X509) *trusted = sk_X509_new_null();
    STACK_OF(X509) *between = sk_X509_new_null();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    must(trusted && between && ctx);
    for (size_t i = 1; i + 1 < path->n; i++)
        sk_X509_push(between, pki_x509(path->v[i]));
    sk_X509_push(trusted, pki_x509(path->v[path->n - 1]));
    int ok = X509_STORE_CTX_init(ctx, NULL, pki_x509(path->v[0]), between);
    must(ok == 1);
    X509_STORE_CTX_set0_trusted_stack(ctx, trusted);
    X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_set_time(ctx, 0, w->s->now_s);
    if (X509_verify_cert(ctx) == 1) {
        w->result = PKI_PATH_FOUND;
        w->s->found(w->s->arg, path);
    } else {
        int error = X509_STORE_CTX_get_error(ctx);
        const X509 *at = X509_STORE_CTX_get_current_cert(ctx);
        note(w, result_of(error), X509_get_subject_name(at ? at : pki_x509(path->v[0])),
             X509_verify_cert_error_string(error));
    }
    X509_STORE_CTX_free(ctx);
    sk_X509_free(between);
    sk_X509_free(trusted);
    ERR_clear_error();
}

/* Return true if the path already has a certificate with the subject and key of x. Such a
 * certificate belongs to the same CA, so adding x would create a loop. */
static bool is_in_path(const struct pki_path *path, const X509 *x)
{
    for (size_t i = 0; i < path->n; i++) {
        const X509 *other = pki_x509(path->v[i]);
        if (X509_subject_name_cmp(other, x) == 0 &&
            X509_PUBKEY_eq(X509_get_X509_PUBKEY(other), X509_get_X509_PUBKEY(x)) == 1)
            return true;
    }
    return false;
}

static bool can_follow(struct walk *w, const struct pki_cert *issuer)
{
    const struct pki_cert *last = w->path.v[w->path.n - 1];
    const X509_NAME *wanted = X509_get_issuer_name(pki_x509(last));
    if (X509_NAME_cmp(wanted, X509_get_subject_name(pki_x509(issuer))) != 0 ||
        is_in_path(&w->path, pki_x509(issuer)))
        return false;
    if (w->checks == PKI_PATH_CHECKS_MAX || w->path.n == PKI_PATH_MAX) {
        note(w, PKI_PATH_NO_ISSUER, wanted,
             "cannot build the certificate chain: too many certificates are possible issuers");
        return false;
    }
    w->checks++;
    if (pki_path_is_link(last, issuer))
        return true;
    note(w, PKI_PATH_NO_ISSUER, wanted,
         "a certificate with this issuer name was found, but it has a different key, is not a CA, "
         "or made an MD5 or SHA-1 signature");
    return false;
}

static void extend(struct walk *w)
{
    const struct pki_chain *pools[] = {w->s->trusted, w->s->intermediates[0],
                                       w->s->intermediates[1]};
    for (size_t p = 0; p < ARRAY_LEN(pools); p++) {
        for (size_t i = 0; pools[p] && i < pools[p]->n; i++) {
            if (!can_follow(w, pools[p]->v[i]))
                continue;
            w->path.v[w->path.n++] = pools[p]->v[i];
            if (p == 0)
                validate(w);
            else
                extend(w);
            w->path.n--;
        }
    }
    note(w, PKI_PATH_NO_ISSUER, X509_get_issuer_name(pki_x509(w->path.v[w->path.n - 1])),
         "this issuer is missing or is not trusted");
}

enum pki_path_result pki_path_find(const struct pki_path_search *s, const struct pki_cert *cert,
                                   struct err *err)
{
    struct walk w = {.s = s, .path = {{cert}, 1}, .result = PKI_PATH_NO_ISSUER};
    bool trusted = false;
    for (size_t i = 0; i < s->trusted->n; i++)
        trusted = trusted || pki_path_same(cert, s->trusted->v[i]);
    if (trusted)
        validate(&w);
    else
        extend(&w);
    ERR_clear_error();
    if (w.result != PKI_PATH_FOUND)
        (void)err_set(err, RC_INVALID, "%s", w.why.text);
    return w.result;
}
