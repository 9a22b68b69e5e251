/* sniff - distinguishes members from HTTP clients on a shared port by the first bytes of the
 * connection.
 *
 * A member sends PEER_PREFACE, which is not the start of any HTTP request. This protocol layer
 * removes itself from the connection once it has identified the protocol. */
#ifndef MOAT_SERVER_PEER_SNIFF_H
#define MOAT_SERVER_PEER_SNIFF_H

#include "core/env/env.h"
#include "core/env/layer.h"

struct peer_sniff_options {
    void *arg;
    /* Return the protocol layer that handles a member (if `member` is true) or an HTTP client.
     * Return NULL to close the connection. */
    struct layer *(*next)(void *arg, bool member);
    void (*free_arg)(void *arg); /* called when the connection has ended */
    struct env *env;             /* provides the timer for PEER_SILENT_MS */
};

struct layer *peer_sniff_new(const struct peer_sniff_options *opt);

#endif
