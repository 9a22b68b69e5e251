/* v2 - the v2 requests in etcd's log (etcdserverpb.Request). Even without v2 clients, etcd 3.4 and
 * 3.5 use them to publish member attributes and the cluster version. Members in JSON are parsed by
 * db/snapshot/member_json.h. */
#ifndef MOAT_SWITCH_ENTRIES_V2_H
#define MOAT_SWITCH_ENTRIES_V2_H

#include "wire/etcd.h"

enum entries_v2_kind {
    ENTRIES_V2_NONE,       /* not a v2 request */
    ENTRIES_V2_READ,       /* QGET, or SYNC, which changes nothing without v2 keys */
    ENTRIES_V2_ATTRIBUTES, /* a member's name and client URLs */
    ENTRIES_V2_VERSION,    /* the cluster version */
    ENTRIES_V2_WRITE       /* anything else: keys are below /1, and users and roles below /2 */
};

struct entries_v2 {
    uint64_t id;
    struct slice method;
    struct slice path;
    struct slice value;
    bool is_dir;
    bool is_recursive;
    bool is_conditional;     /* has prevValue or prevIndex */
    struct pb_member member; /* for ENTRIES_V2_ATTRIBUTES: the ID, name and client URLs */
};

/* Classify the data of a normal entry. The result borrows from data and the arena. */
enum entries_v2_kind entries_v2_parse(struct slice data, struct arena *arena,
                                      struct entries_v2 *out);
/* Append the request that publishes a member's attributes. */
void entries_v2_publish(uint64_t id, const struct pb_cluster_member_attr_set_request *r,
                        struct buf *out);

/* Return N for the version "3.N.PATCH", or -1 for any other text. */
int entries_minor_version(struct slice version);

#endif
