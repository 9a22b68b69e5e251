/* ids - computes member and cluster IDs exactly as etcd does (server/etcdserver/api/membership:
 * NewMember, genID), so that the same flags give the same IDs as in etcd's documentation. */
#ifndef MOAT_SERVER_DATADIR_IDS_H
#define MOAT_SERVER_DATADIR_IDS_H

#include <stddef.h>
#include <stdint.h>

/* Return a member ID: the first 8 bytes, big-endian, of the SHA-1 of the sorted and concatenated
 * peer URLs followed by the cluster token. */
uint64_t ids_member(const char *const *sorted_peer_urls, size_t n, const char *token);

/* Return a cluster ID: the first 8 bytes of the SHA-1 of the big-endian member IDs in ascending
 * order. Sorts v in place. */
uint64_t ids_cluster(uint64_t *v, size_t n);

#endif
