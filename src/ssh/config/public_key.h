/* public_key - reads a public key as people save or paste it. */
#ifndef MOAT_SSH_CONFIG_PUBLIC_KEY_H
#define MOAT_SSH_CONFIG_PUBLIC_KEY_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define SSHCONF_PUBLIC_KEY_MAX (64u << 10) /* bytes */

/* Return true if the value is meant as the key itself, and not as a path. */
bool sshconf_public_key_is_inline(struct slice value);

/* Append the blob of the only public key in the text, which is in OpenSSH's format or in that of
 * RFC 4716. The text may be UTF-16, and may have a byte-order mark, CRLF, comment lines, quotes and
 * wrapped lines. The error completes a sentence about the text ("contains a private key; ..."), and
 * never quotes the text. */
MUST_USE enum rc sshconf_public_key_parse(struct slice text, struct buf *blob, struct err *err);

#endif
