/* peer_url - validates a peer URL in a client's request, as etcd's types.NewURLs does.
 *
 * An http or https URL needs host:port, where either part may be empty, and must not have a path.
 * Any text may follow "unix:" or "unixs:". Two rules are stricter than in Go's net/url: the URL
 * must be printable ASCII without spaces, and text in brackets must look like an IPv6 address. */
#ifndef MOAT_SERVER_V3_PEER_URL_H
#define MOAT_SERVER_V3_PEER_URL_H

#include "core/base/arena.h"
#include "core/base/slice.h"

/* Return a copy of the URL in the arena, without surrounding white space and with its scheme in
 * lower case. If the text is not a valid peer URL, the result's p is NULL. */
MUST_USE struct slice peer_url_parse(struct slice in, struct arena *arena);

#endif
