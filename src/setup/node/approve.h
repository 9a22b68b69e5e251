/* approve - `moat join --trust`: the operator replaces this machine's pins, after the cluster has
 * got a new recovery key. */
#ifndef MOAT_SETUP_NODE_APPROVE_H
#define MOAT_SETUP_NODE_APPROVE_H

#include "pki/trust/bundle.h"
#include "setup/command/setup.h"

/* Read a bundle from the word of trust_word, from a file, or from standard input for "-". */
MUST_USE enum rc approve_read(struct setup *s, const char *given, struct trust_bundle *out);

/* Install the bundle in the account's members and client directories of its cluster, including the
 * one that --dir names. Nothing is written if one of them has a newer bundle. */
MUST_USE enum rc approve_bundle(struct setup *s, const struct trust_bundle *b);

#endif
