/* pem_load - rejects an unusable PEM file, with the cause and fix that `moat doctor tls` reports.
 *
 * Servers, proxies and clients check their PEM files with these functions, so they accept a file
 * exactly if `moat doctor tls` finds no error in its format. */
#ifndef MOAT_CORE_DIAG_PEM_LOAD_H
#define MOAT_CORE_DIAG_PEM_LOAD_H

#include "core/base/err.h"
#include "core/diag/pem_file.h"

/* Check that the whole PEM file was read and has the expected kind of content (certificate, key or
 * revocation list). Expiry and trust are not checked. Returns RC_NOT_FOUND if the file cannot be
 * opened or read, and RC_INVALID for any other problem. */
MUST_USE enum rc pem_load_check_file(const struct pem_file *f, struct err *err);
/* Check both files with pem_load_check_file, and check that the key matches the first
 * certificate. */
MUST_USE enum rc pem_load_check_pair(const struct pem_file *cert, const struct pem_file *key,
                                     struct err *err);

#endif
