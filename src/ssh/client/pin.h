/* pin - parses a pinned host key from the command line: a base64 key blob, a line of a .pub or
 * known_hosts file, or a "SHA256:…" fingerprint. */
#ifndef MOAT_SSH_CLIENT_PIN_H
#define MOAT_SSH_CLIENT_PIN_H

#include "ssh/proto/key.h"

struct pin {
    char fingerprint[SSH_FINGERPRINT_MAX];
    const struct ssh_key_type *type; /* NULL if the key type is unknown */
};

/* Parse a pinned key. For invalid base64, err gives the offset of the first bad byte, counted from
 * 0 as in Go. */
MUST_USE enum rc pin_parse(const char *text, struct pin *out, struct err *err);

#endif
