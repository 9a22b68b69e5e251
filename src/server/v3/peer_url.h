/* peer_url - a peer URL in a request, as etcd's types.NewURLs reads it with Go's net/url.
 *
 * http and https take a host and a port (either may be empty) and no path; behind unix and unixs
 * anything may follow. Two rules are stricter than Go's: the text must be printable ASCII without
 * blanks, and brackets must hold something like an IPv6 address. */
#ifndef MOAT_SERVER_V3_PEER_URL_H
#define MOAT_SERVER_V3_PEER_URL_H

#include "core/base/arena.h"
#include "core/base/slice.h"

/* The URL without surrounding blanks, its scheme in lower case, in the arena. {NULL}: not a peer
 * URL. */
MUST_USE struct slice peer_url_parse(struct slice in, struct arena *arena);

#endif
