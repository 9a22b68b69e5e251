/* pin - the one key that a host must have, as people give it on a command line: the base64 of its
 * blob, a line of a .pub file or of known_hosts, or a fingerprint "SHA256:…". */
#ifndef MOAT_SSH_CLIENT_PIN_H
#define MOAT_SSH_CLIENT_PIN_H

#include "ssh/proto/key.h"

struct pin {
    char fingerprint[SSH_FINGERPRINT_MAX];
    const struct ssh_key_type *type; /* NULL: it is not known */
};

/* err points at the first byte that cannot be base64, counted from 0 as Go does. */
MUST_USE enum rc pin_parse(const char *text, struct pin *out, struct err *err);

#endif
