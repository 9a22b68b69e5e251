/* verify_host - does one of these names belong to an address? As etcd asks: the address's own names
 * first (a reverse lookup), exact or below a wildcard; then the addresses of the names without one.
 */
#ifndef MOAT_NET_DNS_VERIFY_HOST_H
#define MOAT_NET_DNS_VERIFY_HOST_H

#include "core/base/buf.h"
#include "net/io/resolve.h"

struct verify_host_options {
    const char *address;      /* "10.138.0.2" */
    const char *const *names; /* "b.com", "*.example.org" */
    size_t name_count;
    resolve_fn *resolve; /* getaddrinfo, or a test's own */
    /* verify_host_reverse_lookup, or a test's own. */
    int (*names_of)(const char *address, struct buf *out);
    /* why: the last lookup that failed, for people; "": none did. */
    void (*found)(void *arg, bool named, const char *why);
    void *arg;
};

struct lookup *verify_host_start(struct io_loop *loop,
                                 const struct verify_host_options *opt); /* copied */

/* Append every name of an address, each with a terminating zero: those in /etc/hosts, or else those
 * that the system's resolver and DNS have. It blocks. Returns 0, or an error of getnameinfo. */
int verify_host_reverse_lookup(const char *address, struct buf *out);

#endif
