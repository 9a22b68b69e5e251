/* host_url - parses the URL of an SSH host, a proxy or a seed server, which has no path:
 *
 *     [scheme://][user[:password]@]host[:port][/][?query]
 */
#ifndef MOAT_CORE_TEXT_HOST_URL_H
#define MOAT_CORE_TEXT_HOST_URL_H

#include "core/base/arena.h"
#include "core/text/address.h"

/* A missing part is "" and a missing port is 0. user, password and query are percent-decoded. */
struct host_url {
    const char *scheme; /* in lower case */
    const char *user;
    const char *password;
    struct address addr;
    const char *query;
};

/* Parse text into the arena. On failure, err contains only the reason, never the password. */
MUST_USE enum rc host_url_parse(const char *text, struct arena *arena, struct host_url *out,
                                struct err *err);

#endif
