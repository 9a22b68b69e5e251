/* registry - the interface to a discovery service, and the protocol by which members find each
 * other there.
 *
 * A member reads the token's entries, registers if it is not among them, waits for a change, and
 * then reads all entries again. It does not interpret watch events, and keeps no entries between
 * reads. A lost response, a lost watch and a restart of the member are therefore all handled
 * alike. */
#ifndef MOAT_ETCD_DISCOVERY_REGISTRY_H
#define MOAT_ETCD_DISCOVERY_REGISTRY_H

#include "etcd/discovery/registrants.h"
#include "etcd/discovery/search.h"

#define REGISTRY_ANSWER_MAX (1u << 20) /* maximum size of a response, in bytes */
/* Reread the discovery token's entries after watching for this long, because a connection may fail
 * silently. */
#define REGISTRY_WAIT_MS          30000u
#define REGISTRY_READ_INTERVAL_MS 50u    /* minimum time between two reads */
#define REGISTRY_RETRY_MS         250u   /* initial delay after a failure */
#define REGISTRY_RETRY_MS_MAX     16000u /* the delay after a failure doubles up to this limit */

struct registry;

/* The operations of a discovery service. Each returns RC_AGAIN, with the reason in err, for a
 * failure that may be retried, and RC_CANCELED after a signal. Any other failure is permanent. */
struct registry_ops {
    enum rc (*read)(struct registry *r, struct registrants *out, struct err *err);
    /* Register the member. Also returns RC_OK if an entry with its ID already exists. */
    enum rc (*enter)(struct registry *r, const struct registrant *self, struct err *err);
    /* Wait until something changes after `index`, or until the deadline. */
    enum rc (*wait)(struct registry *r, uint64_t index, uint64_t deadline_ns, struct err *err);
    void (*free)(struct registry *r);
};

struct registry {
    const struct registry_ops *ops;
    struct search *search;
    /* The service's address for messages. It omits the token, which is a secret. */
    const char *address;
    bool once; /* as in etcd, the service does not let a member register twice */
};

/* Create a client for --discovery (v2) or --discovery-endpoints (v3). On failure, returns NULL and
 * err names the invalid flag. */
struct registry *registry_v2_new(struct search *s, struct err *err);
struct registry *registry_v3_new(struct search *s, struct err *err);

/* Register and wait until all members have registered. Then append them to out in the format of
 * --initial-cluster, followed by a NUL. */
MUST_USE enum rc registry_await_members(struct registry *r, struct buf *out, struct err *err);

#endif
