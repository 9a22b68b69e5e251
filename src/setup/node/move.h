/* move - gives the member on this machine another address. It keeps its ID and its data. */
#ifndef MOAT_SETUP_NODE_MOVE_H
#define MOAT_SETUP_NODE_MOVE_H

#include "setup/node/node.h"

/* If --address differs from a member's address, or a move was interrupted, move the member and
 * leave its server running. read_passphrase is as in struct init_options, or NULL; it fills
 * `passphrase` if the CA on this machine needs one. */
MUST_USE enum rc move_if_wanted(struct node *n,
                                enum rc (*read_passphrase)(struct setup *, bool, struct buf *),
                                struct buf *passphrase);

#endif
