/* directory - decides whether the client directory supplies the settings that are still missing.
 *
 * The directory applies only to its own cluster: if a command names another endpoint, it behaves as
 * if there were no directory, and the certificate is not presented. */
#ifndef MOAT_SETUP_CONNECT_DIRECTORY_H
#define MOAT_SETUP_CONNECT_DIRECTORY_H

#include "setup/connect/resolve.h"

/* Apply from->directory, or the default one if that is NULL. Having no directory is not an
 * error. A damaged one is an error only if the command needs it. If an https endpoint is not listed
 * and there are no TLS settings, this briefly asks the cluster whether it is a new member. */
MUST_USE enum rc connect_directory_apply(struct connect_choice *c,
                                         const struct connect_sources *from, struct err *err);

/* Apply the default directory if it is intact and lists url. No server is asked. */
void connect_directory_apply_for_url(struct connect_choice *c, const char *url);

#endif
