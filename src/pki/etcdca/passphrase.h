/* passphrase - gets the passphrase of a key from a string or by prompting at the terminal. If
 * standard input is a pipe or a file, each prompt reads one line from it.
 *
 * Each function appends the NUL-terminated passphrase to out, which the caller must wipe. */
#ifndef MOAT_PKI_ETCDCA_PASSPHRASE_H
#define MOAT_PKI_ETCDCA_PASSPHRASE_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* Use text as the passphrase. Returns RC_INVALID if it is longer than OpenSSL can read back. */
MUST_USE enum rc passphrase_from_text(struct slice text, struct buf *out, struct err *err);

MUST_USE enum rc passphrase_ask(const char *prompt, struct buf *out, struct err *err);

/* Prompt twice for a new passphrase, which may be empty. */
MUST_USE enum rc passphrase_new(struct buf *out, struct err *err);

#endif
