/* address - the address that a port forward listens on or connects to: a host and port, or the path
 * of a Unix socket. */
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

/* Return true if two addresses are exactly equal. Host names are not normalized first. */
bool address_eq(const struct address *a, const struct address *b);

/* Return true for localhost (in any case, with or without a trailing dot), 127.0.0.1 and ::1.
 * OpenSSH treats these as three different hosts. */
bool address_host_is_localhost(const char *host);
/* Return true if connecting to this address may require a DNS lookup. */
bool address_needs_lookup(const struct address *addr);
/* Rewrite the host in canonical form: "localhost" for localhost, 127.0.0.1 and ::1, the shortest
 * form for other IP addresses, and lower case without a trailing dot for other names. Socket paths
 * are not changed. Use the result only to compare with access rules. Never connect to it or bind
 * it, because it may cover more addresses than the original. */
void address_normalize(struct address *p);
/* Rewrite the host in the form to use for connecting or binding. Unlike address_normalize, this
 * keeps 127.0.0.1 and ::1 distinct, and keeps a trailing dot, which disables the resolver's search
 * domains. */
void address_tidy(struct address *p);
/* Restrict an address to exactly what an access rule allows; permitted_host is the host in that
 * rule. After applying address_tidy, this replaces localhost with the rule's loopback address, and
 * adds the rule's trailing dot to a host name. */
void address_narrow(struct address *p, const char *permitted_host);

#endif
