/* identity - the member ID, the cluster ID and the member's peer URLs.
 *
 * At the first start they come from the flags. Afterwards they come from the stored data, whatever
 * the flags say. As in etcd, a restored directory keeps its old settings. */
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
    char *address; /* The peer URLs as Raft stores them: sorted and comma-separated. */
    char **peer_urls;
    size_t peer_url_count; /* length of peer_urls, the same URLs as a list */
    char *parts;           /* owns the strings in peer_urls */
};

/* Compute the identity that the flags describe. */
void identity_of_flags(const struct conf *conf, struct identity *out);

/* Read the member ID and cluster ID from the WAL. Used when the database is missing or damaged. */
MUST_USE enum rc identity_of_log(struct identity *id, struct env *env, const struct datadir *dir,
                                 struct err *err);

/* Return true if the flags that determine the identity differ from their defaults. If they do not,
 * a restore leaves the identity to be set at the first start. */
bool identity_is_chosen(const struct conf *conf);

/* Set the peer URLs from a stored Raft address. */
void identity_set_address(struct identity *id, const char *address);

/* Log a warning for each given flag that contradicts the stored identity. `members` is the size of
 * the cluster, or 0 if the size is not known yet. `first` is the member's address in the Raft
 * configuration: the peer URLs from which the member ID and cluster ID were computed. If `first` is
 * NULL or does not consist of URLs, the IDs were not computed from peer URLs. */
void identity_compare(const struct identity *id, const char *first, size_t members,
                      const struct conf *conf, struct log *log);

void identity_fini(struct identity *id);

#endif
