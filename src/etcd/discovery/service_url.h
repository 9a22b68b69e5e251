/* service_url - parses the URL of a discovery token or of an HTTP proxy. Unlike the URLs of
 * core/text/url.h, such a URL may have credentials and a path, and its port is optional. */
#ifndef MOAT_ETCD_DISCOVERY_SERVICE_URL_H
#define MOAT_ETCD_DISCOVERY_SERVICE_URL_H

#include "core/base/arena.h"
#include "core/base/err.h"

struct service_url { /* all texts are NUL-terminated, and all except origin are percent-decoded */
    bool tls;
    struct slice origin; /* the scheme, host and optional port, such as "https://host:port" */
    struct slice user;
    struct slice password;
    struct slice path; /* the path without trailing slashes */
};

/* Parse text into the arena. If bare is true, the scheme is optional and defaults to http. On
 * failure, err contains only the reason, never a password or a token. */
MUST_USE enum rc service_url_parse(struct slice text, bool bare, struct arena *arena,
                                   struct service_url *out, struct err *err);

#endif
