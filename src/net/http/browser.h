/* browser - recognizes the requests of web browsers.
 *
 * A browser presents its client certificate on behalf of any web page, so a hostile page could act
 * as the certificate's user (cross-site request forgery). The certificate of such a request must
 * therefore never identify a user. */
#ifndef MOAT_NET_HTTP_BROWSER_H
#define MOAT_NET_HTTP_BROWSER_H

#include "net/http/http.h"

/* Return true if the request has a header that browsers add, and that web pages can neither set nor
 * remove. */
bool http_is_from_browser(const struct http_request *request);

#endif
