/* local_ports - the addresses at which programs without SSH reach a cluster from this machine. */
#ifndef MOAT_SETUP_PROFILE_LOCAL_PORTS_H
#define MOAT_SETUP_PROFILE_LOCAL_PORTS_H

#include "net/io/address.h"
#include "setup/profile/profile.h"

#define LOCAL_PORTS_MAX 16u

struct local_ports {
    struct io_address v[LOCAL_PORTS_MAX];
    struct io_address member[LOCAL_PORTS_MAX]; /* the only destination, unless its port is 0 */
    size_t n;
};

/* Parse a comma-separated list of [ADDRESS:]PORT[=MEMBER:PORT], which may be empty. */
MUST_USE enum rc local_ports_parse(const char *text, struct local_ports *out, struct err *err);
bool local_ports_contain(const struct local_ports *ports, const struct io_address *a);

/* Return the URLs of p->listen or, if there are none, the endpoints that are on this machine. */
struct url_list local_ports_urls(const struct profile *p, struct arena *arena);
bool local_ports_is_own_url(struct slice url);

/* Return the URL of the endpoint that is on this machine, in a form that needs no SSH, or NULL. */
const char *local_ports_member(const struct profile *p, struct arena *arena);
/* Return a URL at which a directory on the SSH route reaches its cluster without an SSH login: the
 * member on this machine, or else a local port. Returns NULL if there is neither. The server is
 * verified like any other, and need not be running. */
const char *local_ports_shortcut(const struct profile *p, struct arena *arena);
/* Return the shortcut, if there is one, followed by the directory's other endpoints. */
struct url_list local_ports_dial_order(const struct profile *p, struct arena *arena);

#endif
