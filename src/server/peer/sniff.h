/* sniff - on a port where members and HTTP clients connect, the first bytes tell which it is.
 *
 * A member sends PEER_PREFACE, which is no beginning of HTTP. The layer steps aside once it
 * knows. */
#ifndef MOAT_SERVER_PEER_SNIFF_H
#define MOAT_SERVER_PEER_SNIFF_H

#include "core/env/env.h"
#include "core/env/layer.h"

struct peer_sniff_options {
    void *arg;
    /* The layer for a member, or for others. NULL ends the connection. */
    struct layer *(*next)(void *arg, bool member);
    void (*free_arg)(void *arg); /* when the connection has ended */
    struct env *env;             /* for PEER_SILENT_MS */
};

struct layer *peer_sniff_new(const struct peer_sniff_options *opt);

#endif
