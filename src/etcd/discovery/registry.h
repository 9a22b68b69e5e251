/* registry - the service that keeps a token, and how members meet there.
 *
 * A member reads the roster, registers unless it is in it, and waits for a change; then it reads
 * all again. Nothing is concluded from events or remembered between two readings. So a lost answer,
 * a lost watch and a new start of the member are all the same case. */
#ifndef MOAT_ETCD_DISCOVERY_REGISTRY_H
#define MOAT_ETCD_DISCOVERY_REGISTRY_H

#include "etcd/discovery/registrants.h"
#include "etcd/discovery/search.h"

#define REGISTRY_ANSWER_MAX   (1u << 20) /* bytes */
#define REGISTRY_WAIT_MS      30000u /* then it is read again: a connection may die in silence */
#define REGISTRY_REST_MS      50u    /* between two readings, at least */
#define REGISTRY_RETRY_MS     250u   /* after a failure; it doubles, … */
#define REGISTRY_RETRY_MS_MAX 16000u /* … up to this */

struct registry;

/* Each may return RC_AGAIN: it has failed, err says how, and may work later. RC_CANCELED: a signal
 * has come. Any other failure is for good. */
struct registry_ops {
    enum rc (*read)(struct registry *r, struct roster *out, struct err *err);
    /* RC_OK also if there is an entry with this ID already. */
    enum rc (*enter)(struct registry *r, const struct roster_entry *self, struct err *err);
    /* Until something has changed after that index, or the deadline has come. */
    enum rc (*wait)(struct registry *r, uint64_t index, uint64_t deadline_ns, struct err *err);
    void (*free)(struct registry *r);
};

struct registry {
    const struct registry_ops *ops;
    struct search *search;
    const char *place; /* for messages; without the token, which is a secret */
    bool once;         /* it lets no member register twice, as etcd has it */
};

/* For --discovery, and for --discovery-endpoints. NULL: err says which flag is wrong. */
struct registry *registry_v2_new(struct search *s, struct err *err);
struct registry *registry_v3_new(struct search *s, struct err *err);

/* Append the cluster, as roster_write does, once it is complete. */
MUST_USE enum rc registry_meet(struct registry *r, struct buf *out, struct err *err);

#endif
