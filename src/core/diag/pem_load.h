/* pem_load - refuses a file that cannot be used, with the cause and the fix that `moat doctor tls`
 * reports. Servers, proxies and clients load their PEM files through these functions, so they
 * accept a file exactly if the doctor finds no error in its form. */
#ifndef MOAT_CORE_DIAG_PEM_LOAD_H
#define MOAT_CORE_DIAG_PEM_LOAD_H

#include "core/base/err.h"
#include "core/diag/pem_file.h"

/* Was the whole file read, and does it contain what its role requires? Expiry and trust are not
 * checked. RC_NOT_FOUND: the file cannot be opened or read. RC_INVALID: any other cause. */
MUST_USE enum rc pem_load_check_file(const struct pem_file *f, struct err *err);
/* The same for both files; also, the key must belong to the first certificate. */
MUST_USE enum rc pem_load_check_pair(const struct pem_file *cert, const struct pem_file *key,
                                     struct err *err);

#endif
