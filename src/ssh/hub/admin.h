/* admin - an administrator's end of a hub's control socket (docs/internals/formats/hub.md). */
#ifndef MOAT_SSH_HUB_ADMIN_H
#define MOAT_SSH_HUB_ADMIN_H

#include "net/io/address.h"
#include "ssh/config/server.h"
#include "ssh/policy/reach.h"

#define HUB_ADMIN_WAIT_S 60 /* for an answer */

/* Append the answer to a request. RC_NOT_FOUND: no hub runs there. RC_INVALID: it refuses. */
MUST_USE enum rc hub_admin_request(const char *control, const char *verb, const char *name,
                                   struct buf *out, struct err *err);
bool hub_admin_finds_hub(const char *control);

/* All endpoints, the oldest first, in the arena. */
MUST_USE enum rc hub_admin_endpoints(const char *control, struct arena *arena,
                                     struct permit_endpoint **out, size_t *n, struct err *err);

struct hub_settings {
    struct sshconf_server_args args; /* of its command line */
    const char *policy;              /* the path; NULL: it has none */
    struct slice policy_text;        /* that is in force, whatever the file has now */
};

/* What a running hub decides by, in the arena. */
MUST_USE enum rc hub_admin_settings(const char *control, struct arena *arena,
                                    struct hub_settings *out, struct err *err);

/* Join standard input and output to an endpoint, until the connection ends. */
MUST_USE enum rc hub_admin_connect(const char *control, const char *name, struct err *err);

/* The socket's address. A path that is too long for one goes through a descriptor of its directory,
 * which is returned, to be closed after use; else -1. */
int hub_admin_address(const char *control, struct io_address *out);

#endif
