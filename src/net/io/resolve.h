/* resolve - ask name services, without holding up the loop.
 *
 * An answer may take half a minute when a name server is silent. So questions are asked on threads
 * of their own, begun when they are needed, and nobody waits for one whose answer is no longer
 * wanted: not even io_loop_free.
 *
 * getaddrinfo asks whom this machine asks for a host (its files, DNS, what nsswitch.conf says), so
 * every name that works for other programs works here. For the servers of a service see
 * net/dns/srv.h.
 */
#ifndef MOAT_NET_IO_RESOLVE_H
#define MOAT_NET_IO_RESOLVE_H

#include "core/base/list.h"

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

/* Lookups that run at once; others wait for their turn. A canceled one counts until it returns. */
#define IO_LOOKUPS_MAX        16u   /* of those without an owner */
#define IO_MEMBER_LOOKUPS_MAX 16u   /* of one owner */
#define IO_GROUP_LOOKUPS_MAX  64u   /* of the owners in one group */
#define IO_OWNED_LOOKUPS_MAX  1024u /* of all owners */
#define IO_JOB_LOOKUPS_MAX    1024u /* of jobs */

struct io_loop;
struct lookup;
struct resolver;
struct quota;

/* The owner of a lookup, such as a key (member) of an account (group). The numbers are the
 * caller's choice. An owner whose lookups hang delays no other group. {0}: nobody. */
struct lookup_owner {
    uint64_t group;
    uint64_t member;
    bool is_job; /* it only computes, and has a quota that no silent name server can use up */
};

struct lookup_kind {
    void (*ask)(struct lookup *l);   /* on a thread; takes its time */
    void (*found)(struct lookup *l); /* on the loop, once, unless it was canceled */
    void (*free)(struct lookup *l);  /* after that, on either */
};

/* What each kind of them begins with. */
struct lookup {
    const struct lookup_kind *kind;
    struct lookup_owner owner;
    struct resolver *resolver;
    struct quota *quota;
    struct list item; /* waiting or done; in neither while its thread works */
    bool canceled;
};

void lookup_begin(struct io_loop *loop, struct lookup *l); /* owns it from here on */
void lookup_cancel(struct lookup *l);                      /* found will not be called */

/* getaddrinfo, or a test's own. */
typedef int resolve_fn(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);

/* found has getaddrinfo's outcome: 0 and addresses to free, or its error. Copies host (NULL: this
 * machine) and port. */
struct lookup *lookup_host(struct io_loop *loop, resolve_fn *resolve, const char *host,
                           const char *port,
                           void (*found)(void *arg, int error, struct addrinfo *all), void *arg);
/* The same, charged to an owner. */
struct lookup *lookup_host_for(struct io_loop *loop, struct lookup_owner owner, resolve_fn *resolve,
                               const char *const host_and_port[2],
                               void (*found)(void *arg, int error, struct addrinfo *all),
                               void *arg);

/* By the loop: tell of those that are through; and its end, when all were canceled. */
void resolver_complete(struct resolver *r);
void resolver_end(struct resolver *r);

#endif
