/* Scores for how widely clients support an algorithm, used to rank certification paths. All scores
 * in this file must match cfssl's, so that `cfssl bundle` selects the same chains as the original
 * cfssl. */
#include "pki/cfssl/rank.h"

#include <string.h>
#include <time.h>

#define SUPPORT_ALL  100 /* SHA-1 and RSA */
#define SUPPORT_MOST 70  /* SHA-2, P-256 and P-384 */
#define SUPPORT_FEW  30  /* P-521 */

#define JULY_2012_S  1341100800
#define APRIL_2015_S 1427846400

typedef int64_t cert_score(const struct pki_cert *cert);

static int64_t digest_support(const struct pki_cert *cert)
{
    const char *name = pki_cert_algorithm(cert);
    if (strcasestr(name, "sha256") || strcasestr(name, "sha384") || strcasestr(name, "sha512"))
        return SUPPORT_MOST;
    return strcasestr(name, "sha1") ? SUPPORT_ALL : 0;
}

static int64_t digest_strength(const struct pki_cert *cert)
{
    int64_t support = digest_support(cert);
    return support == SUPPORT_MOST ? 100 : support == SUPPORT_ALL ? 10 : 0;
}

static enum pki_key_type key_of(const struct pki_cert *cert, unsigned *bits)
{
    struct pki_key *key = pki_cert_key(cert);
    enum pki_key_type type = key ? pki_key_type(key) : PKI_OTHER_KEY;
    *bits = key ? pki_key_bits(key) : 0;
    pki_key_free(key);
    return type;
}

static int64_t key_support(const struct pki_cert *cert)
{
    unsigned bits;
    enum pki_key_type type = key_of(cert, &bits);
    if (type == PKI_ECDSA)
        return bits == 256 || bits == 384 ? SUPPORT_MOST : bits == 521 ? SUPPORT_FEW : 0;
    return type == PKI_RSA && bits >= 1024 ? SUPPORT_ALL : 0;
}

static int64_t key_strength(const struct pki_cert *cert)
{
    unsigned bits;
    enum pki_key_type type = key_of(cert, &bits);
    if (type == PKI_ECDSA)
        return bits == 521 ? 140 : bits == 384 ? 120 : 100;
    if (type != PKI_RSA)
        return 0;
    return bits == 4096 ? 70 : bits == 3072 ? 50 : bits == 2048 ? 30 : 0;
}

static int64_t lowest(const struct pki_path *path, cert_score *score)
{
    int64_t low = INT64_MAX;
    for (size_t i = 0; i < path->n; i++) {
        int64_t one = score(path->v[i]);
        low = one < low ? one : low;
    }
    return low;
}

static int64_t mean(const struct pki_path *path, cert_score *score)
{
    int64_t sum = 0;
    for (size_t i = 0; i < path->n; i++)
        sum += score(path->v[i]);
    return path->n > 0 ? sum / (int64_t)path->n : 0;
}

/* Return true if all signatures use SHA-2. The last certificate is skipped, because verifiers do
 * not check the signature of a trusted root. */
static bool is_all_sha2(const struct pki_path *path)
{
    for (size_t i = 0; i + 1 < path->n; i++)
        if (digest_support(path->v[i]) != SUPPORT_MOST)
            return false;
    return true;
}

/* Return true if the validity period is within the CA/Browser Forum's limit. The limits are the
 * ones that cfssl uses. */
static bool has_allowed_life(const struct pki_cert *cert)
{
    struct pki_template t = {0};
    struct tm from;
    struct tm to;
    if (pki_cert_template(cert, &t, NULL) != RC_OK)
        return false;
    time_t from_s = t.life.from_s;
    time_t to_s = t.life.to_s;
    pki_template_fini(&t);
    gmtime_r(&from_s, &from);
    gmtime_r(&to_s, &to);
    int months =
        (to.tm_year - from.tm_year) * 12 + to.tm_mon - from.tm_mon + (to.tm_mday > from.tm_mday);
    return months <= (from_s >= APRIL_2015_S ? 39 : from_s >= JULY_2012_S ? 60 : 120);
}

/* Compare the validity periods of the two paths, certificate by certificate from the root down. A
 * positive result means that a is better. */
static int64_t compare_lives(const struct pki_path *a, const struct pki_path *b)
{
    int64_t order = 0;
    for (size_t i = 1; i <= a->n && i <= b->n && order == 0; i++) {
        const struct pki_cert *x = a->v[a->n - i];
        const struct pki_cert *y = b->v[b->n - i];
        order = has_allowed_life(x) - has_allowed_life(y);
        if (order == 0)
            order = pki_cert_not_after_s(x) - pki_cert_not_after_s(y);
    }
    return order;
}

int rank_paths(const struct pki_path *a, const struct pki_path *b, bool ubiquitous)
{
    const int64_t criteria[] = {
        ubiquitous ? is_all_sha2(a) - is_all_sha2(b) : 0,
        (int64_t)b->n - (int64_t)a->n,
        ubiquitous ? lowest(a, digest_support) - lowest(b, digest_support) : 0,
        ubiquitous ? lowest(a, key_support) - lowest(b, key_support) : 0,
        ubiquitous ? compare_lives(a, b) : 0,
        rank_expiry_s(a) - rank_expiry_s(b),
        mean(a, digest_strength) + mean(a, key_strength) - mean(b, digest_strength) -
            mean(b, key_strength),
    };
    for (size_t i = 0; i < ARRAY_LEN(criteria); i++)
        if (criteria[i] != 0)
            return criteria[i] > 0 ? 1 : -1;
    return 0;
}

int64_t rank_expiry_s(const struct pki_path *path)
{
    return lowest(path, pki_cert_not_after_s);
}

bool rank_has_old_digests(const struct pki_path *path)
{
    return lowest(path, digest_support) == SUPPORT_ALL;
}

bool rank_has_old_keys(const struct pki_path *path)
{
    return lowest(path, key_support) == SUPPORT_ALL;
}
