/* verify_host - checks whether an IP address belongs to one of a list of host names.
 *
 * As in etcd, the names from a reverse lookup of the address are compared first, exactly or by
 * wildcard. Then each listed name without a wildcard is resolved and compared with the address. */
#ifndef MOAT_NET_DNS_VERIFY_HOST_H
#define MOAT_NET_DNS_VERIFY_HOST_H

#include "core/base/buf.h"
#include "net/io/resolve.h"

struct verify_host_options {
    const char *address;      /* such as "10.138.0.2" */
    const char *const *names; /* such as "b.com" or "*.example.org" */
    size_t name_count;
    resolve_fn *resolve; /* getaddrinfo, or a test double */
    /* The reverse lookup: verify_host_reverse_lookup, or a test double. */
    int (*names_of)(const char *address, struct buf *out);
    /* Called with the result. `why` describes the last lookup that failed, or is "" if none
     * failed. */
    void (*found)(void *arg, bool named, const char *why);
    void *arg;
};

struct lookup *verify_host_start(struct io_loop *loop,
                                 const struct verify_host_options *opt); /* opt is copied */

/* Append all names of an address, each terminated by NUL. The names come from /etc/hosts or, if it
 * has none, from the system resolver and DNS. The call blocks. Returns 0, or an error code of
 * getnameinfo. */
int verify_host_reverse_lookup(const char *address, struct buf *out);

#endif
