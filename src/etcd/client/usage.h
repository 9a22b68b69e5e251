/* usage - finds the key prefixes that use a moat server's space.
 *
 * A server splits the keys at one level only. If one prefix of that level holds nearly everything,
 * such as "/" beside a key "greeting", the answer says nothing, so that prefix is split again. */
#ifndef MOAT_ETCD_CLIENT_USAGE_H
#define MOAT_ETCD_CLIENT_USAGE_H

#include "etcd/client/client.h"

#define USAGE_REQUESTS_MAX 4u /* further requests of one usage_expand */

struct usage_source {
    /* Make a Usage call whose response lives as long as the arena. Returns false on failure. */
    bool (*ask)(void *arg, const struct pb_usage_request *request, struct pb_usage_response *out);
    void *arg;
    struct arena *arena;
};

/* r is the response to request. While its largest group has 90% of the bytes, replace that group
 * with its parts, unless they are all small. The keys directly below a replaced group stay as a
 * group with that prefix. The groups stay sorted by size, and still add up. A failed call ends the
 * expansion. */
void usage_expand(const struct usage_source *source, struct pb_usage_request request,
                  struct pb_usage_response *r);

#endif
