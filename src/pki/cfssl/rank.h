/* rank - decides which of two certification paths `cfssl bundle` prefers. */
#ifndef MOAT_PKI_CFSSL_RANK_H
#define MOAT_PKI_CFSSL_RANK_H

#include "core/x509/path.h"

/* Compare two paths: the result is positive if a is better, negative if b is better, and otherwise
 * 0. The flavor "optimal" prefers the shortest path, then the latest expiry, then the strongest
 * algorithms. The flavor "ubiquitous" first prefers algorithms that old clients support, and CAs
 * that expire late. */
int rank_paths(const struct pki_path *a, const struct pki_path *b, bool ubiquitous);

/* Return the earliest expiry time of any certificate in the path, in seconds since 1970. */
int64_t rank_expiry_s(const struct pki_path *path);

/* Return whether old clients support all signature digests, or all key types, in the path. */
bool rank_has_old_digests(const struct pki_path *path);
bool rank_has_old_keys(const struct pki_path *path);

#endif
