/* rank - which of two certification paths `cfssl bundle` prefers. */
#ifndef MOAT_PKI_CFSSL_RANK_H
#define MOAT_PKI_CFSSL_RANK_H

#include "core/x509/path.h"

/* Positive: a is better; negative: b is; 0: neither. The flavor "optimal" wants the shortest path,
 * then the one that expires last, then the strongest algorithms. "ubiquitous" first wants
 * algorithms that old clients support, and CAs that expire late. */
int rank_paths(const struct pki_path *a, const struct pki_path *b, bool ubiquitous);

/* When the first certificate of the path expires, in seconds since 1970. */
int64_t rank_expiry_s(const struct pki_path *path);

/* Whether old clients support all signature digests, and all key types, of the path. */
bool rank_has_old_digests(const struct pki_path *path);
bool rank_has_old_keys(const struct pki_path *path);

#endif
