/* configuration - the set of voters in libraft's encoding, checked before libraft decodes it.
 *
 * libraft's decoder trusts its input, but ours comes from logs and peers. Layout: u8 1, u64 count,
 * then for each server u64 id, zero-terminated address, u8 role (little-endian), padded to 8
 * bytes. */
#ifndef MOAT_DB_RAFT_CONFIGURATION_H
#define MOAT_DB_RAFT_CONFIGURATION_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#include <raft.h>

/* 64 members, and the last voter, which stays until its successor votes (membership.c). */
#define CONFIGURATION_SERVERS_MAX 65u

/* RC_OK: close *out with raft_configuration_close. RC_MALFORMED. */
MUST_USE enum rc configuration_decode(struct slice in, struct raft_configuration *out);

/* Append the encoding. */
void configuration_encode(const struct raft_configuration *c, struct buf *out);

/* Is id the only voter? */
bool configuration_sole_voter(const struct raft_configuration *c, raft_id id);

#endif
