/* ca_overlap - checks whether trusting one CA file also trusts the CAs in another file. */
#ifndef MOAT_CORE_CRYPTO_CA_OVERLAP_H
#define MOAT_CORE_CRYPTO_CA_OVERLAP_H

#include "core/base/buf.h"

/* Return true if a certificate in `others` is in `trusted`, or is signed by a certificate in
 * `trusted`. Both arguments are PEM text. Unreadable blocks are skipped. */
bool ca_overlap(struct slice trusted, struct slice others);

#endif
