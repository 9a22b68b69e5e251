#include "core/crypto/paths.h"

#include "core/base/must.h"

#include <openssl/x509v3.h>

/* ---- Building paths ---- */

struct walk {
    const struct paths_search *search;
    STACK_OF(X509) *path; /* does not own its certificates */
    unsigned steps;
};

static bool contains(const STACK_OF(X509) *list, const X509 *x)
{
    for (int i = 0; i < sk_X509_num(list); i++)
        if (X509_cmp(sk_X509_value(list, i), x) == 0)
            return true;
    return false;
}

/* Return the trusted certificates with this subject name, or NULL if there are none. The caller
 * frees the list and its certificates. */
static STACK_OF(X509) *trusted_named(X509_STORE *trusted, const X509_NAME *name)
{
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    int ok = ctx ? X509_STORE_CTX_init(ctx, trusted, NULL, NULL) : 0;
    must(ok == 1); /* fails only if out of memory */
    STACK_OF(X509) *found = X509_STORE_CTX_get1_certs(ctx, name);
    X509_STORE_CTX_free(ctx);
    return found;
}

bool paths_is_trusted(X509_STORE *trusted, X509 *x)
{
    STACK_OF(X509) *named = trusted_named(trusted, X509_get_subject_name(x));
    bool found = contains(named, x);
    sk_X509_pop_free(named, X509_free);
    return found;
}

/* Return whether the trust store marks the CA `x` as rejected for the purpose `use`. The mark is
 * attached to the store's copy of the CA certificate. A peer may send a different certificate for
 * the same CA, so match by subject name and public key. */
static bool is_rejected(X509_STORE *trusted, const X509 *x, int use)
{
    STACK_OF(X509) *named = trusted_named(trusted, X509_get_subject_name(x));
    bool rejected = false;
    for (int i = 0; i < sk_X509_num(named) && !rejected; i++) {
        X509 *copy = sk_X509_value(named, i);
        rejected = X509_check_trust(copy, use, 0) == X509_TRUST_REJECTED &&
                   EVP_PKEY_eq(X509_get0_pubkey(copy), X509_get0_pubkey(x)) == 1;
    }
    sk_X509_pop_free(named, X509_free);
    return rejected;
}

int paths_find_rejected(X509_STORE *trusted, const STACK_OF(X509) *path, int use)
{
    int at = sk_X509_num(path) - 1;
    while (at >= 0 && !is_rejected(trusted, sk_X509_value(path, at), use))
        at--;
    return at;
}

/* Return false if the authority key ID of `x` differs from the subject key ID of `issuer`. The path
 * search still tries such an issuer, after the likely ones, because a reissued CA certificate may
 * have a new ID for the same key. */
static bool is_likely_issuer(X509 *issuer, X509 *x)
{
    const ASN1_OCTET_STRING *wanted = X509_get0_authority_key_id(x);
    const ASN1_OCTET_STRING *id = X509_get0_subject_key_id(issuer);
    return !wanted || !id || ASN1_OCTET_STRING_cmp(wanted, id) == 0;
}

static bool extend(struct walk *w);

/* NOLINTNEXTLINE(misc-no-recursion): at most PATHS_LENGTH_MAX deep */
static bool try_issuers(struct walk *w, const STACK_OF(X509) *candidates, bool trusted, bool likely)
{
    X509 *last = sk_X509_value(w->path, sk_X509_num(w->path) - 1);
    for (int i = 0; i < sk_X509_num(candidates) && w->steps < PATHS_STEPS_MAX; i++) {
        X509 *issuer = sk_X509_value(candidates, i);
        if (X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(last)) != 0 ||
            is_likely_issuer(issuer, last) != likely || contains(w->path, issuer))
            continue;
        w->steps++;
        int length = sk_X509_push(w->path, issuer);
        must(length > 0); /* fails only if out of memory */
        bool done = trusted ? w->search->visit(w->search->arg, w->path) : extend(w);
        (void)sk_X509_pop(w->path);
        if (done)
            return true;
    }
    return false;
}

/* NOLINTNEXTLINE(misc-no-recursion): at most PATHS_LENGTH_MAX deep */
static bool extend(struct walk *w)
{
    int length = sk_X509_num(w->path);
    if (length == PATHS_LENGTH_MAX)
        return false;
    const X509_NAME *name = X509_get_issuer_name(sk_X509_value(w->path, length - 1));
    STACK_OF(X509) *named = trusted_named(w->search->trusted, name);
    const STACK_OF(X509) *offered = w->search->offered;
    bool done = try_issuers(w, named, true, true) || try_issuers(w, offered, false, true) ||
                try_issuers(w, named, true, false) || try_issuers(w, offered, false, false);
    sk_X509_pop_free(named, X509_free);
    return done;
}

bool paths_search(const struct paths_search *search, X509 *leaf)
{
    struct walk w = {.search = search, .path = sk_X509_new_null()};
    int length = w.path ? sk_X509_push(w.path, leaf) : 0;
    must(length == 1); /* fails only if out of memory */
    bool done = (paths_is_trusted(search->trusted, leaf) && search->visit(search->arg, w.path)) ||
                extend(&w);
    sk_X509_free(w.path);
    return done;
}

/* ---- Validating paths ---- */

/* OpenSSL has no API to validate a certificate path that the caller has built, so this verification
 * callback works around that. OpenSSL receives only the leaf, and reports that the issuer is
 * missing. The callback then appends the rest of the path and lets verification continue. All other
 * errors still fail the verification. */
static int supply_path(int ok, X509_STORE_CTX *ctx)
{
    STACK_OF(X509) *path = X509_STORE_CTX_get_app_data(ctx);
    int error = X509_STORE_CTX_get_error(ctx);
    if (ok || !path ||
        (error != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY &&
         error != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT))
        return ok;
    X509_STORE_CTX_set_app_data(ctx, NULL);
    X509_STORE_CTX_set_error(ctx, X509_V_OK);
    for (int i = 1; i < sk_X509_num(path); i++)
        if (X509_add_cert(X509_STORE_CTX_get0_chain(ctx), sk_X509_value(path, i),
                          X509_ADD_FLAG_UP_REF) != 1)
            return 0;
    return 1;
}

int paths_validate(STACK_OF(X509) *path, int security_level, int *depth)
{
    /* OpenSSL normally parses the extensions while it builds a path, but this path is already
     * built. X509_get_extension_flags triggers the parsing. */
    for (*depth = 0; *depth < sk_X509_num(path); ++*depth)
        if (X509_get_extension_flags(sk_X509_value(path, *depth)) & EXFLAG_INVALID)
            return X509_V_ERR_INVALID_EXTENSION;
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    int ok = ctx ? X509_STORE_CTX_init(ctx, NULL, sk_X509_value(path, 0), NULL) : 0;
    must(ok == 1 && X509_STORE_CTX_set_app_data(ctx, path) == 1); /* fails only if out of memory */
    X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(ctx);
    X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
    /* As in Go, name constraints do not apply to common names. */
    X509_VERIFY_PARAM_set_hostflags(param, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    X509_VERIFY_PARAM_set_auth_level(param, security_level);
    X509_STORE_CTX_set_verify_cb(ctx, supply_path);
    bool valid = X509_verify_cert(ctx) == 1 &&
                 sk_X509_num(X509_STORE_CTX_get0_chain(ctx)) == sk_X509_num(path);
    int error = X509_STORE_CTX_get_error(ctx);
    int at = X509_STORE_CTX_get_error_depth(ctx);
    X509_STORE_CTX_free(ctx);
    *depth = at > 0 && at < sk_X509_num(path) ? at : 0;
    if (valid)
        return X509_V_OK;
    return error != X509_V_OK ? error : X509_V_ERR_UNSPECIFIED;
}

bool paths_is_signed(const STACK_OF(X509) *path)
{
    /* Verify from the trusted CA down to the leaf. Each public key is then used only after its own
     * certificate was verified, so no time is spent on an untrusted key. */
    for (int i = sk_X509_num(path) - 1; i > 0; i--) {
        EVP_PKEY *key = X509_get0_pubkey(sk_X509_value(path, i));
        if (!key || X509_verify(sk_X509_value(path, i - 1), key) != 1)
            return false;
    }
    return true;
}
