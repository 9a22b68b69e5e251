/* admin - the client of a hub's control socket, used by the administrator's commands
 * (docs/internals/formats/hub.md). */
#ifndef MOAT_SSH_HUB_ADMIN_H
#define MOAT_SSH_HUB_ADMIN_H

#include "net/io/address.h"
#include "ssh/config/server.h"
#include "ssh/policy/reach.h"

#define HUB_ADMIN_WAIT_S 60 /* timeout for a response */

/* Send a request and append the response to `out`. Returns RC_NOT_FOUND if no hub is running at
 * that socket, and RC_INVALID if the hub refuses the request. */
MUST_USE enum rc hub_admin_request(const char *control, const char *verb, const char *name,
                                   struct buf *out, struct err *err);
bool hub_admin_finds_hub(const char *control);

/* Fetch all tunnel endpoints of the running hub, oldest first. The array is allocated in the
 * arena. */
MUST_USE enum rc hub_admin_endpoints(const char *control, struct arena *arena,
                                     struct permit_endpoint **out, size_t *n, struct err *err);

struct hub_settings {
    struct sshconf_server_args args; /* from the hub's command line */
    const char *state_dir;           /* NULL if the hub is too old to enrol keys */
    const char *policy;              /* path of the policy file, or NULL */
    /* the policy in effect, which may differ from the file's current contents */
    struct slice policy_text;
};

/* Fetch the running hub's options and policy into the arena. */
MUST_USE enum rc hub_admin_settings(const char *control, struct arena *arena,
                                    struct hub_settings *out, struct err *err);

/* Connect standard input and output to a tunnel endpoint, and return when the connection ends. */
MUST_USE enum rc hub_admin_connect(const char *control, const char *name, struct err *err);

/* Build the socket address for the control socket's path. If the path is too long for a socket
 * address, the address goes through a descriptor of its directory. Returns that descriptor, which
 * the caller closes after use, or -1 if none was needed. */
int hub_admin_address(const char *control, struct io_address *out);

#endif
