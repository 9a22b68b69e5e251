/* ca_overlap - does trusting one file of CAs also admit the certificates of another file's CAs? */
#ifndef MOAT_CORE_CRYPTO_CA_OVERLAP_H
#define MOAT_CORE_CRYPTO_CA_OVERLAP_H

#include "core/base/buf.h"

/* Both are PEM text. True if a certificate in `others` is in `trusted`, or is signed by one that
 * is. Blocks that cannot be read are skipped. */
bool ca_overlap(struct slice trusted, struct slice others);

#endif
