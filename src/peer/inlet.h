/* inlet - a connection from another member, on which it speaks and we confirm. Private to this
 * folder. */
#ifndef MOAT_PEER_INLET_H
#define MOAT_PEER_INLET_H

#include "env/layer.h"
#include "peer/inner.h"

/* Bytes of one message: the largest entry, and some of consensus's. */
#define INLET_MESSAGE_MAX ((size_t)WAL_ENTRY_BYTES_MAX + (1u << 20))

/* Bytes of our answers that it may leave unread. */
#define INLET_UNREAD_MAX (256u << 10)

struct layer *inlet_new(struct peers *p, struct slice address, struct x509_st *certificate);
/* Answer on its connection. */
void inlet_say(struct inlet *i, struct slice message);
/* Close those of members that have left the cluster, or turn out not to be who they said. */
void inlets_part(struct peers *p);
/* Close all. */
void inlets_close(struct peers *p);

#endif
