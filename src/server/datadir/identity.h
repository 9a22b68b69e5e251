/* identity - the member's IDs and peer URLs. At the first start the flags decide them, afterwards
 * the stored data do, whatever the flags say; as in etcd, a restored directory keeps its old
 * settings. */
#ifndef MOAT_SERVER_DATADIR_IDENTITY_H
#define MOAT_SERVER_DATADIR_IDENTITY_H

#include "core/base/log.h"
#include "core/env/env.h"
#include "etcd/conf/conf.h"
#include "server/datadir/datadir.h"
#include "wire/etcd.h"

struct identity {
    uint64_t member_id;
    uint64_t cluster_id;
    char *address; /* peer URLs in the form that consensus has: sorted, with commas between, … */
    char **peer_urls;
    size_t peer_url_count; /* … and as a list */
    char *parts;           /* memory of the list */
};

/* The identity that the flags describe. */
void identity_of_flags(const struct conf *conf, struct identity *out);

/* The state is lost, but its log can rebuild it, and has the member's IDs. */
MUST_USE enum rc identity_of_log(struct identity *id, struct env *env, const struct datadir *dir,
                                 struct err *err);

/* Do the flags say more than the defaults? If not, a restore leaves the identity to the first
 * start. */
bool identity_is_chosen(const struct conf *conf);

/* Take over what the data say: an address, or the stored member. */
void identity_set_address(struct identity *id, const char *address);
void identity_set_member(struct identity *id, const struct pb_member *m);

/* Warn about given flags that contradict the identity, in a cluster of `members`
 * (0: it is not known yet). first: the member's address as the configuration has it, from which its
 * IDs were computed; not URLs, or NULL: they were not. */
void identity_compare(const struct identity *id, const char *first, size_t members,
                      const struct conf *conf, struct log *log);

void identity_fini(struct identity *id);

#endif
