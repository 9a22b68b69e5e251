/* etcd_version - the version of the etcd cluster whose log this member applies during a switch
 * (src/switch/README.md). */
#ifndef MOAT_DB_STATE_ETCD_VERSION_H
#define MOAT_DB_STATE_ETCD_VERSION_H

#include <stdbool.h>
#include <stdint.h>

/* The key in TABLE_META of the minor version (u32). The takeover entry deletes the row. */
#define META_ETCD_VERSION "etcdVersion"

struct state;

/* Return the minor cluster version, such as 5 for etcd 3.5. Returns 0 after the takeover, and in a
 * cluster that has never been etcd. */
unsigned state_etcd_version(const struct state *s);

/* The flags that etcd uses when it applies an entry, whereas moat uses them before proposing. */
struct etcd_flags {
    unsigned bcrypt_cost;
    int64_t lease_ttl_min;
    uint64_t max_learners;
    /* The remaining fields are not flags. They hold what the switch from etcd has learned about the
     * peers since this member started. */
    unsigned releases;        /* the kinds of etcd release that peers have reported */
    unsigned logins;          /* how those releases treat a client without a login */
    unsigned reported_logins; /* the `logins` of the peers that run moat */
    bool roles_reordered;     /* etcd may have another order of permissions than this member */
    bool has_older_peer;      /* a peer runs moat 0.4.0 */
};

struct etcd_flags *state_etcd_flags(struct state *s);

#endif
