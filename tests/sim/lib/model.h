/* model - a reference model of the key space: a plain list of every version of every key, searched
 * linearly for each request. It shares no code with src/db/mvcc. */
#ifndef MOAT_SIM_LIB_MODEL_H
#define MOAT_SIM_LIB_MODEL_H

#include "core/base/arena.h"
#include "wire/etcd.h"
#include "wire/status.h"

#define MODEL_KEYS_MAX   32u
#define MODEL_LEASES_MAX 8u

struct model_version {
    int64_t main; /* the revision that created this version */
    int64_t create;
    int64_t version;
    bool dead; /* a tombstone */
    int64_t lease;
    struct buf value;
};

struct model_key {
    struct buf name;
    struct model_version *v;
    size_t n;
    size_t cap;
};

struct model_lease {
    int64_t id; /* 0 marks an empty slot */
    int64_t ttl;
    uint64_t granted; /* index of the entry that granted the lease */
    size_t owner;     /* 1 + the index of a user of sim/lib/auth_model.h, or 0 for none */
};

struct model {
    struct model_lease leases[MODEL_LEASES_MAX];
    struct model_key keys[MODEL_KEYS_MAX]; /* sorted by name */
    size_t n;
    int64_t revision;
    int64_t compacted;
};

void model_init(struct model *m);
void model_fini(struct model *m);

/* Apply a request to the model, and allocate the expected response, including the header's
 * revision, in the arena. Only the requests that sim/lib/client.h generates are supported; there
 * are no nested transactions. */
enum etcd_error model_put(struct model *m, const struct pb_put_request *r, struct arena *a,
                          struct pb_put_response *out);
enum etcd_error model_delete(struct model *m, const struct pb_delete_range_request *r,
                             struct arena *a, struct pb_delete_range_response *out);
enum etcd_error model_txn(struct model *m, const struct pb_txn_request *r, struct arena *a,
                          struct pb_txn_response *out);
enum etcd_error model_compact(struct model *m, const struct pb_compaction_request *r,
                              struct arena *a, struct pb_compaction_response *out);
enum etcd_error model_grant(struct model *m, const struct pb_lease_grant_request *r, uint64_t index,
                            struct arena *a, struct pb_lease_grant_response *out);
enum etcd_error model_revoke(struct model *m, const struct pb_lease_revoke_request *r,
                             struct arena *a, struct pb_lease_revoke_response *out);
/* Expire the lease, if it exists. */
void model_expire(struct model *m, int64_t id);
const struct model_lease *model_lease_find(const struct model *m, int64_t id);

/* Compute the expected response to a range request. Only key order is supported, and no filters. */
enum etcd_error model_range(const struct model *m, const struct pb_range_request *r,
                            struct arena *a, struct pb_range_response *out);

/* Return the version of the key that is current at a revision, or NULL if the key does not exist
 * then. */
const struct model_version *model_alive(const struct model_key *k, int64_t at);
/* Return whether name is in the range [key, end), by etcd's rules for key and range_end. */
bool model_in_range(struct slice name, struct slice key, struct slice end);

#endif
