/* passphrase - a key's passphrase, given or asked for: at the terminal, or, where standard input is
 * a pipe or a file, answered by its lines.
 *
 * Each call appends it with a zero behind it. out is to be wiped. */
#ifndef MOAT_PKI_ETCDCA_PASSPHRASE_H
#define MOAT_PKI_ETCDCA_PASSPHRASE_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* RC_INVALID: it is longer than what OpenSSL would read again. */
MUST_USE enum rc passphrase_from_text(struct slice text, struct buf *out, struct err *err);

MUST_USE enum rc passphrase_ask(const char *prompt, struct buf *out, struct err *err);

/* Ask twice, for a new one. It may be empty. */
MUST_USE enum rc passphrase_new(struct buf *out, struct err *err);

#endif
