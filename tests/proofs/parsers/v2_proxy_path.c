/* The paths that the v2 proxy answers itself, for all inputs. */
#include "lib/slice.h"

#include "proxy/v2/proxy.c"

void prove_has_path(void)
{
    PLANTED("proxy/v2/proxy.c", "r->path.n == want.n || ", "");
    bool has = has_path(&(struct http_request){.path = any_slice()}, any_string(OBJECT_MAX));
    REACH(has);
}

void prove_new(void)
{
    PLANTED("proxy/v2/proxy.c", "r->path.n >= n && ", "");
    bool may = may_be_new(&(struct http_request){.path = any_slice()});
    REACH(may);
}
