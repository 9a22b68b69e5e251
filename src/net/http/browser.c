#include "net/http/browser.h"

bool http_is_from_browser(const struct http_request *request)
{
    for (size_t i = 0; i < request->header_count; i++) {
        struct slice name = request->headers[i].name;
        if (slice_eq(name, SLICE_LIT("origin")) || slice_has_prefix(name, SLICE_LIT("sec-fetch-")))
            return true;
    }
    return false;
}
