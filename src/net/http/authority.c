#include "net/http/http.h"

/* Remove the port if it is the scheme's default port (RFC 9110 4.2.3). */
static struct slice without_default_port(struct slice authority, bool https)
{
    struct slice port = https ? SLICE_LIT(":443") : SLICE_LIT(":80");
    size_t n = authority.n > port.n ? authority.n - port.n : 0;
    if (n > 0 && slice_eq(slice_skip(authority, n), port))
        authority.n = n;
    return authority;
}

bool http_same_authority(struct slice a, struct slice b, bool https)
{
    return slice_eq_fold(without_default_port(a, https), without_default_port(b, https));
}
