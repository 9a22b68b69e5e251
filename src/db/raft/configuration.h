/* configuration - encodes the Raft configuration (the servers and their roles) in libraft's format,
 * and validates it before libraft decodes it.
 *
 * libraft's decoder trusts its input, but configurations come from the WAL and from peers. Layout:
 * u8 1, u64 count, then for each server u64 id, zero-terminated address, u8 role. Integers are
 * little-endian, and the whole is padded to a multiple of 8 bytes. */
#ifndef MOAT_DB_RAFT_CONFIGURATION_H
#define MOAT_DB_RAFT_CONFIGURATION_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#include <raft.h>

/* Maximum number of servers in a Raft configuration: the limit of 64 members, plus one. When the
 * last voter is removed, it stays in the configuration until its successor is a voter
 * (membership.c). */
#define CONFIGURATION_SERVERS_MAX 65u

/* Decode a configuration. Returns RC_MALFORMED if it is invalid. On success, the caller must close
 * *out with raft_configuration_close. */
MUST_USE enum rc configuration_decode(struct slice in, struct raft_configuration *out);

/* Append the encoded configuration to out. */
void configuration_encode(const struct raft_configuration *c, struct buf *out);

/* Return true if id is the only voter in the configuration. */
bool configuration_sole_voter(const struct raft_configuration *c, raft_id id);

#endif
