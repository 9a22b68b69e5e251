/* address - where a forward listens or leads: a host's port, or the path of a Unix socket. */
#ifndef MOAT_CORE_TEXT_ADDRESS_H
#define MOAT_CORE_TEXT_ADDRESS_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define ADDRESS_NAME_MAX 256 /* bytes, terminating zero included */
#define ADDRESS_TEXT_MAX (ADDRESS_NAME_MAX + 8)

struct address {
    char name[ADDRESS_NAME_MAX]; /* the host, without brackets, or the path */
    uint16_t port;
    bool is_path;
};

/* False: the name is too long or has characters that cannot be seen, or there is no such port. */
MUST_USE bool address_set(struct slice name, uint32_t port, bool is_path, struct address *out);

/* "host:80", "[::1]:80", "unix:/run/a.sock"; a path with a slash in it needs no "unix:". */
MUST_USE enum rc address_parse(const char *text, struct address *out, struct err *err);
const char *address_format(const struct address *p, char out[ADDRESS_TEXT_MAX]);

bool address_eq(const struct address *a, const struct address *b); /* to the letter */

/* Is it localhost (in either case, with or without the root's dot), 127.0.0.1 or ::1? To OpenSSH
 * these are three hosts. */
bool address_host_is_localhost(const char *host);
/* Is it a name that whoever connects to it may have to ask a name server for? */
bool address_needs_lookup(const struct address *addr);
/* One spelling for each host: "localhost" for all of those, other addresses in their shortest form,
 * other names in lower case and without the root's dot. Paths stay as they are. Use the result to
 * compare with rules, never to connect or bind: it may stand for more than what was written. */
void address_normalize(struct address *p);
/* The spelling to connect to or bind. Unlike the normalized one, it keeps 127.0.0.1 and ::1 apart,
 * and keeps the root's dot, which turns the resolver's search domains off. */
void address_tidy(struct address *p);
/* Tidy a place that a rule for this host has permitted, and make it as specific as the rule:
 * localhost becomes the rule's loopback address, and a name gets the rule's trailing dot. */
void address_narrow(struct address *p, const char *permitted_host);

#endif
