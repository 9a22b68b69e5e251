/* keygen - creates the keys of the packaged hub and tunnels, which must not depend on OpenSSH's
 * ssh-keygen. The services do this before every start, so a key is never replaced. */
#ifndef MOAT_SSH_HUB_KEYGEN_H
#define MOAT_SSH_HUB_KEYGEN_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* Create an Ed25519 key unless path exists, and update PATH.pub. `line` must be empty, and gets the
 * contents of that file. err must not be NULL. */
MUST_USE enum rc hub_keygen(const char *path, struct buf *line, struct err *err);

#endif
