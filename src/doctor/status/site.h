/* site - serves the status page to browsers on this machine.
 *
 * The page shows what the user's credentials may see, so other users of the machine and other web
 * sites must not get it. The site listens only on 127.0.0.1, answers only GET, and requires a
 * random secret in the path. It also requires a loopback name in the Host header, which defeats DNS
 * rebinding. Any port is accepted there, because `ssh -L` may change the port.
 *
 * A request is answered at once from the view, and never causes a request to the cluster. */
#ifndef MOAT_DOCTOR_STATUS_SITE_H
#define MOAT_DOCTOR_STATUS_SITE_H

#include "core/base/buf.h"
#include "doctor/status/view.h"
#include "net/io/loop.h"

#define SITE_SECRET_BYTES    16
#define SITE_CONNECTIONS_MAX 64u
#define SITE_STREAMS_MAX     4u
#define SITE_IDLE_MS         30000u /* also the timeout for a browser that does not read */

struct site;

/* Listen on a port; 0 selects a free one. The view must outlive the site, and may change whenever
 * no callback of the loop is running. */
MUST_USE enum rc site_open(struct io_loop *loop, uint16_t port, const struct view *view,
                           struct site **out, struct err *err);
/* Close the site and all other connections of the loop. Accepts NULL. */
void site_close(struct site *s);

/* Append the page's URL, which contains the secret. */
void site_url(const struct site *s, struct buf *out);

#endif
