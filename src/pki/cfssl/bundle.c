#include "pki/cfssl/bundle.h"

#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/crypto/system.h"
#include "core/os/atomic_file.h"
#include "pki/cfssl/bundle_json.h"
#include "pki/cfssl/commands.h"
#include "pki/cfssl/rank.h"
#include "pki/cfssl/sign.h"

#include <stdio.h>

enum flavor { FLAVOR_UBIQUITOUS, FLAVOR_OPTIMAL, FLAVOR_FORCE };

/* ---- Files ---- */

/* Read a file of CAs, which may be empty. kind is "root" or "intermediate". */
static enum rc read_pool(struct cfssl *c, const char *path, const char *kind, struct pki_chain *out)
{
    bool root = strcmp(kind, "root") == 0;
    AUTO(buf_fini) struct buf pem = {0};
    struct err err = {0};
    if (atomic_file_read(path, &pem, &err) != RC_OK)
        return cfssl_fail(c, root ? CFSSL_ROOT_READ : CFSSL_INTERMEDIATE_READ, "%s", err.text);
    if (text_trim_blanks(buf_slice(&pem)).n == 0 ||
        pki_chain_read(buf_slice(&pem), out, &err) == RC_OK)
        return RC_OK;
    (void)err_set(&c->help, RC_INVALID, "%s: %s", path, err.text);
    return cfssl_fail(c, root ? CFSSL_ROOT_PARSE : CFSSL_INTERMEDIATE_PARSE,
                      "Failed to parse %s certificate", kind);
}

enum rc bundler_open(struct cfssl *c, struct bundler *out)
{
    const char *roots = cfssl_flag(c, "ca-bundle");
    const char *intermediates = cfssl_flag(c, "int-bundle");
    enum rc rc = RC_OK;
    *out = (struct bundler){0};
    if (roots) {
        rc = read_pool(c, roots, "root", &out->roots);
    } else { /* missing system CAs are not an error here; the path search fails later */
        const char *file = system_ca_file();
        struct cfssl quiet = *c;
        if (file)
            (void)read_pool(&quiet, file, "root", &out->roots);
    }
    if (rc == RC_OK && intermediates)
        rc = read_pool(c, intermediates, "intermediate", &out->intermediates);
    return rc;
}

void bundler_close(struct bundler *b)
{
    pki_chain_fini(&b->roots);
    pki_chain_fini(&b->intermediates);
}

static enum rc read_certs(struct cfssl *c, struct slice pem, struct pki_chain *out)
{
    struct err err = {0};
    if (pki_chain_read(pem, out, &err) == RC_OK)
        return RC_OK;
    (void)err_set(&c->help, RC_INVALID,
                  "-cert: %s; convert DER, PKCS #7 or PKCS #12 to PEM with `openssl x509`, "
                  "`openssl pkcs7 -print_certs` or `openssl pkcs12`",
                  err.text);
    return pem.n > 0 && memmem(pem.p, pem.n, "-----BEGIN ", 11)
               ? cfssl_fail(c, CFSSL_CERT_PARSE, "Failed to parse certificate")
               : cfssl_fail(c, CFSSL_CERT_DECODE, "Failed to decode certificate");
}

/* ---- Certification paths ---- */

static bool is_in_order(const struct pki_chain *certs)
{
    for (size_t i = 0; i + 1 < certs->n; i++)
        if (!pki_path_is_link(certs->v[i], certs->v[i + 1]))
            return false;
    return true;
}

static void reverse(struct pki_chain *certs)
{
    for (size_t i = 0; i < certs->n / 2; i++) {
        struct pki_cert *first = certs->v[i];
        certs->v[i] = certs->v[certs->n - 1 - i];
        certs->v[certs->n - 1 - i] = first;
    }
}

/* Reverse the chain if the file lists it root first. Returns false if the certificates do not form
 * a chain in either order. */
static bool put_leaf_first(struct pki_chain *certs)
{
    if (is_in_order(certs))
        return true;
    reverse(certs);
    if (is_in_order(certs))
        return true;
    reverse(certs);
    return false;
}

struct choice {
    struct pki_path *best;
    bool ubiquitous;
};

static void keep_best_path(void *arg, const struct pki_path *path)
{
    struct choice *choice = arg;
    if (choice->best->n == 0 || rank_paths(path, choice->best, choice->ubiquitous) > 0)
        *choice->best = *path;
}

static enum rc refuse_path(struct cfssl *c, enum pki_path_result result, const struct err *why)
{
    static const struct {
        enum cfssl_code code;
        const char *text;
        const char *fix;
    } faults[] = {
        [PKI_PATH_NO_ISSUER] = {CFSSL_UNKNOWN_AUTHORITY, "certificate signed by unknown authority",
                                "; pass the root CA with -ca-bundle and the intermediate CAs with "
                                "-int-bundle (moat does not download issuers)"},
        [PKI_PATH_EXPIRED] = {CFSSL_EXPIRED, "certificate has expired or is not yet valid: ", ""},
        [PKI_PATH_NAME] = {CFSSL_NAME_FORBIDDEN,
                           "a root or intermediate certificate is not authorized to sign for this "
                           "name",
                           ""},
        [PKI_PATH_LENGTH] = {CFSSL_PATH_TOO_LONG,
                             "too many intermediates for path length constraint", ""},
        [PKI_PATH_EXTENSION] = {CFSSL_VERIFY, "unhandled critical extension", ""},
    };
    if (result == PKI_PATH_EXPIRED)
        return cfssl_fail(c, faults[result].code, "x509: %s%s", faults[result].text, why->text);
    (void)err_set(&c->help, RC_INVALID, "%s%s", why->text, faults[result].fix);
    return cfssl_fail(c, faults[result].code, "x509: %s", faults[result].text);
}

static enum rc check_dates(struct cfssl *c, const struct pki_life *life)
{
    char now[CFSSL_TIME_MAX];
    char limit[CFSSL_TIME_MAX];
    bool early = c->now_s < life->from_s;
    struct err why = {0};
    if (!early && c->now_s <= life->to_s)
        return RC_OK;
    (void)err_set(&why, RC_INVALID, "current time %s is %s %s", cfssl_time(c->now_s, now),
                  early ? "before" : "after", cfssl_time(early ? life->from_s : life->to_s, limit));
    return refuse_path(c, PKI_PATH_EXPIRED, &why);
}

static enum rc find_path(struct cfssl *c, const struct bundler *by, enum flavor flavor,
                         struct bundle *b)
{
    const struct pki_cert *leaf = b->given->v[0];
    struct choice choice = {&b->path, flavor == FLAVOR_UBIQUITOUS};
    struct pki_path_search search = {
        &by->roots, {&by->intermediates}, c->now_s, keep_best_path, &choice};
    struct err why = {0};
    if (pki_path_is_link(leaf, leaf))
        return cfssl_fail(c, CFSSL_SELF_SIGNED, "Certificate is self signed");
    enum rc rc = check_dates(c, &b->leaf->life);
    if (rc != RC_OK)
        return rc;
    enum pki_path_result result = pki_path_find(&search, leaf, &why);
    /* As in cfssl, use the CA certificates that follow the leaf in its file only if no path is
     * found without them. */
    if (result == PKI_PATH_NO_ISSUER && b->given->n > 1) {
        search.intermediates[1] = b->given;
        why = (struct err){0};
        result = pki_path_find(&search, leaf, &why);
    }
    b->rooted = true;
    return result == PKI_PATH_FOUND ? RC_OK : refuse_path(c, result, &why);
}

static enum rc force_path(struct cfssl *c, bool in_order, struct bundle *b)
{
    if (!in_order || b->given->n > PKI_PATH_MAX) {
        (void)err_set(&c->help, RC_INVALID,
                      "with -flavor force, the file must contain at most %d certificates, each "
                      "signed by the next one",
                      PKI_PATH_MAX);
        return cfssl_fail(c, CFSSL_VERIFY, "Unable to verify the certificate chain");
    }
    for (size_t i = 0; i < b->given->n; i++)
        b->path.v[b->path.n++] = b->given->v[i];
    return RC_OK;
}

/* ---- Bundling ---- */

static enum rc check_key(struct cfssl *c, const struct pki_cert *leaf, const struct pki_key *key)
{
    struct pki_key *its = pki_cert_key(leaf);
    bool known = its && pki_key_type(its) != PKI_OTHER_KEY;
    pki_key_free(its);
    if (!known)
        return cfssl_fail(c, CFSSL_KEY_TYPE, "Private key algorithm is not RSA or ECC or Ed25519");
    if (key && !pki_cert_matches_key(leaf, key))
        return cfssl_fail(c, CFSSL_KEY_MISMATCH, "Private key does not match public key");
    return RC_OK;
}

static enum rc build_bundle(struct cfssl *c, const struct bundler *by, enum flavor flavor,
                            struct slice pem, const struct pki_key *key, struct buf *out)
{
    struct pki_chain given = {0};
    struct pki_template leaf = {0};
    struct bundle b = {.given = &given, .leaf = &leaf, .key = key};
    struct err err = {0};
    enum rc rc = read_certs(c, pem, &given);
    if (rc != RC_OK)
        return rc;
    bool in_order = put_leaf_first(&given);
    rc = check_key(c, given.v[0], key);
    if (rc == RC_OK && pki_cert_template(given.v[0], &leaf, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_CERT_PARSE, "%s", err.text);
    if (rc == RC_OK)
        rc = flavor == FLAVOR_FORCE ? force_path(c, in_order, &b) : find_path(c, by, flavor, &b);
    if (rc == RC_OK)
        bundle_json(&b, c->now_s, out);
    pki_template_fini(&leaf);
    pki_chain_fini(&given);
    return rc;
}

enum rc bundler_answer(struct cfssl *c, const struct bundler *b, struct slice pem, struct buf *out)
{
    return build_bundle(c, b, FLAVOR_OPTIMAL, pem, NULL, out);
}

static enum flavor read_flavor(const struct cfssl *c)
{
    const char *name = flag_string(c->flags, "flavor");
    if (strcmp(name, "optimal") == 0)
        return FLAVOR_OPTIMAL;
    if (strcmp(name, "force") == 0)
        return FLAVOR_FORCE;
    if (*name && strcmp(name, "ubiquitous") != 0)
        cfssl_log(c, CFSSL_WARNING,
                  "-flavor \"%s\" is not ubiquitous, optimal or force; using ubiquitous", name);
    return FLAVOR_UBIQUITOUS;
}

enum rc cfssl_bundle(struct cfssl *c)
{
    const char *path = cfssl_flag(c, "cert");
    const char *key_path = cfssl_flag(c, "key");
    enum flavor flavor = read_flavor(c);
    AUTO(secret_buf_fini) struct buf pem = {0};
    AUTO(secret_buf_fini) struct buf key_pem = {0};
    AUTO(secret_buf_fini) struct buf out = {0};
    AUTO(bundler_close) struct bundler by = {0};
    struct pki_key *key = NULL;
    if (!path) {
        cfssl_hint_domain(c);
        return cfssl_fail(c, CFSSL_PLAIN, "Must specify bundle target through -cert or -domain");
    }
    enum rc rc = flavor == FLAVOR_FORCE ? RC_OK : bundler_open(c, &by);
    if (rc == RC_OK)
        rc = sign_read_source(c, path, CFSSL_CERT_READ, &pem);
    if (rc == RC_OK && key_path)
        rc = sign_read_source(c, key_path, CFSSL_KEY_READ, &key_pem);
    if (rc == RC_OK && key_path)
        rc = sign_parse_key(c, key_path, buf_slice(&key_pem), &key);
    if (rc == RC_OK)
        rc = build_bundle(c, &by, flavor, buf_slice(&pem), key, &out);
    if (rc == RC_OK)
        fwrite(out.p, 1, out.n, stdout);
    pki_key_free(key);
    return rc;
}
