/* address - where a forward listens or leads: a host's port, or the path of a Unix socket. */
#ifndef MOAT_CORE_TEXT_ADDRESS_H
#define MOAT_CORE_TEXT_ADDRESS_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define SSH_PLACE_NAME_MAX 256 /* bytes, terminating zero included */
#define SSH_PLACE_TEXT_MAX (SSH_PLACE_NAME_MAX + 8)

struct ssh_place {
    char name[SSH_PLACE_NAME_MAX]; /* the host, without brackets, or the path */
    uint16_t port;
    bool is_path;
};

/* False: the name is too long or has characters that cannot be seen, or there is no such port. */
MUST_USE bool ssh_place_set(struct slice name, uint32_t port, bool is_path, struct ssh_place *out);

/* "host:80", "[::1]:80", "unix:/run/a.sock"; a path with a slash in it needs no "unix:". */
MUST_USE enum rc ssh_place_parse(const char *text, struct ssh_place *out, struct err *err);
const char *ssh_place_text(const struct ssh_place *p, char out[SSH_PLACE_TEXT_MAX]);

bool ssh_place_eq(const struct ssh_place *a, const struct ssh_place *b); /* to the letter */

/* Is it localhost (in either case, with or without the root's dot), 127.0.0.1 or ::1? To OpenSSH
 * these are three hosts. */
bool ssh_host_is_localhost(const char *host);
/* Is it a name that whoever connects to it may have to ask a name server for? */
bool ssh_place_needs_lookup(const struct ssh_place *place);
/* One spelling for each host: "localhost" for all of those, other addresses in their shortest form,
 * other names in lower case and without the root's dot. Paths stay as they are. Use the result to
 * compare with rules, never to connect or bind: it may stand for more than what was written. */
void ssh_place_normalize(struct ssh_place *p);
/* The spelling to connect to or bind. Unlike the normalized one, it keeps 127.0.0.1 and ::1 apart,
 * and keeps the root's dot, which turns the resolver's search domains off. */
void ssh_place_tidy(struct ssh_place *p);
/* Tidy a place that a rule for this host has permitted, and make it as specific as the rule:
 * localhost becomes the rule's loopback address, and a name gets the rule's trailing dot. */
void ssh_place_narrow(struct ssh_place *p, const char *permitted_host);

#endif
