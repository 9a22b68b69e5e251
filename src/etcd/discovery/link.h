/* link - the URL of a token or of an HTTP proxy, taken apart. Unlike those of core/text/url.h it
 * may have a login and a path, and need not have a port. */
#ifndef MOAT_ETCD_DISCOVERY_LINK_H
#define MOAT_ETCD_DISCOVERY_LINK_H

#include "core/base/arena.h"
#include "core/base/err.h"

struct link { /* unescaped; each has a zero behind it */
    bool tls;
    struct slice origin; /* "https://host:port", as it was written */
    struct slice user;
    struct slice password;
    struct slice path; /* without a slash at its end */
};

/* bare: without a scheme it is http. err has the reason alone, and no secret of the URL's. */
MUST_USE enum rc link_parse(struct slice text, bool bare, struct arena *arena, struct link *out,
                            struct err *err);

#endif
