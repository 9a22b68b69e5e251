/* resolve - runs name lookups without blocking the event loop.
 *
 * A lookup can take half a minute if a name server does not respond. Lookups therefore run on their
 * own threads, which are started on demand. Nothing waits for a canceled lookup, not even
 * io_loop_free.
 *
 * Host lookups use getaddrinfo, and so the sources in nsswitch.conf. Every name that works for
 * other programs works here. For SRV records, see net/dns/srv.h. */
#ifndef MOAT_NET_IO_RESOLVE_H
#define MOAT_NET_IO_RESOLVE_H

#include "core/base/list.h"

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

/* Limits on concurrent lookups; further lookups are queued. A canceled lookup counts until its
 * thread returns. */
#define IO_LOOKUPS_MAX        16u   /* all lookups without a struct lookup_owner */
#define IO_MEMBER_LOOKUPS_MAX 16u   /* the lookups of one owner, such as an SSH key */
#define IO_GROUP_LOOKUPS_MAX  64u   /* the lookups of one group, such as an account */
#define IO_OWNED_LOOKUPS_MAX  1024u /* the lookups of all owners together */
#define IO_JOB_LOOKUPS_MAX    1024u /* all computations (lookup_owner.is_job) */

struct io_loop;
struct lookup;
struct resolver;
struct quota;

/* Identifies whose limit on concurrent lookups a name lookup counts against: for example, an SSH
 * key (member) of an account (group). The caller chooses the numbers. Lookups that hang in one
 * group do not delay other groups. {0} means no owner. */
struct lookup_owner {
    uint64_t group;
    uint64_t member;
    /* Set if the work is a computation and not a name lookup. Computations have a separate
     * concurrency limit, so slow name lookups cannot block them. */
    bool is_job;
};

struct lookup_kind {
    void (*ask)(struct lookup *l);   /* runs on a lookup thread, and may block */
    void (*found)(struct lookup *l); /* runs once on the loop thread, unless canceled */
    void (*free)(struct lookup *l);  /* runs last, on either thread */
};

/* The common first member of every kind of lookup. */
struct lookup {
    const struct lookup_kind *kind;
    struct lookup_owner owner;
    struct resolver *resolver;
    struct quota *quota;
    struct list item; /* entry in the waiting or done list; unlinked while running */
    bool canceled;
};

void lookup_begin(struct io_loop *loop, struct lookup *l); /* takes ownership of l */
void lookup_cancel(struct lookup *l);                      /* found will not be called */

/* The type of getaddrinfo, so that tests can replace it. */
typedef int resolve_fn(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);

/* Start resolving a host and port, which are copied. A NULL host means the local machine. `found`
 * receives getaddrinfo's error code, or 0 and a list of addresses that it must free. */
struct lookup *lookup_host(struct io_loop *loop, resolve_fn *resolve, const char *host,
                           const char *port,
                           void (*found)(void *arg, int error, struct addrinfo *all), void *arg);
/* Like lookup_host, but the lookup counts against the concurrency limit of the given owner. */
struct lookup *lookup_host_for(struct io_loop *loop, struct lookup_owner owner, resolve_fn *resolve,
                               const char *const host_and_port[2],
                               void (*found)(void *arg, int error, struct addrinfo *all),
                               void *arg);

/* Called by the loop. resolver_complete reports finished lookups. resolver_end releases the
 * resolver after all lookups have been canceled. */
void resolver_complete(struct resolver *r);
void resolver_end(struct resolver *r);

#endif
