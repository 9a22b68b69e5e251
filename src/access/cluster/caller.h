/* caller - finds out which user the connection settings log in as. etcd has no request for that. */
#ifndef MOAT_ACCESS_CLUSTER_CALLER_H
#define MOAT_ACCESS_CLUSTER_CALLER_H

#include "setup/connect/settings.h"

struct access_caller {
    enum { CALLER_ANONYMOUS, CALLER_PASSWORD, CALLER_TOKEN, CALLER_CERTIFICATE } kind;
    struct slice name;     /* empty if unknown */
    struct slice password; /* for CALLER_PASSWORD */
};

/* As in the server, a token or a password takes precedence over a certificate. The result borrows
 * from the settings and the arena. */
struct access_caller access_caller_of(const struct connect_settings *settings, struct arena *a);

#endif
