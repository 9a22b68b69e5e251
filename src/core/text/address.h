/* address - the address that a forward listens on or connects to: a host and port, or the path of a
 * Unix socket. */
#ifndef MOAT_CORE_TEXT_ADDRESS_H
#define MOAT_CORE_TEXT_ADDRESS_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define ADDRESS_NAME_MAX 256 /* bytes, including the terminating NUL */
#define ADDRESS_TEXT_MAX (ADDRESS_NAME_MAX + 8)

struct address {
    char name[ADDRESS_NAME_MAX]; /* the host, without brackets, or the path */
    uint16_t port;
    bool is_path;
};

/* Fill in an address. Returns false if the name is too long or has unprintable characters, or if
 * the port is out of range. */
MUST_USE bool address_set(struct slice name, uint32_t port, bool is_path, struct address *out);

/* Parse "host:80", "[::1]:80" or "unix:/run/a.sock". A path that contains a slash needs no "unix:"
 * prefix. */
MUST_USE enum rc address_parse(const char *text, struct address *out, struct err *err);
const char *address_format(const struct address *p, char out[ADDRESS_TEXT_MAX]);

/* Compares exactly, without normalizing. */
bool address_eq(const struct address *a, const struct address *b);

/* Return true for localhost (in any case, with or without a trailing dot), 127.0.0.1 and ::1.
 * OpenSSH treats these as three different hosts. */
bool address_host_is_localhost(const char *host);
/* Return true if connecting to this address may require a DNS lookup. */
bool address_needs_lookup(const struct address *addr);
/* Give the host its canonical spelling: "localhost" for localhost, 127.0.0.1 and ::1, the shortest
 * form for other IP addresses, and lower case without a trailing dot for other names. Paths are not
 * changed. Use the result to compare with rules, never to connect or bind, because it may cover
 * more addresses than the original. */
void address_normalize(struct address *p);
/* Give the host the spelling to connect to or bind. Unlike address_normalize, this keeps 127.0.0.1
 * and ::1 distinct, and keeps a trailing dot, which disables the resolver's search domains. */
void address_tidy(struct address *p);
/* Apply address_tidy to an address that a rule for permitted_host allowed, and make it as specific
 * as that rule: localhost becomes the rule's loopback address, and a name gets the rule's trailing
 * dot. */
void address_narrow(struct address *p, const char *permitted_host);

#endif
