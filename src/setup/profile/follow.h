/* follow - keeps a client on the cluster's SSH route working while members fail and are replaced.
 *
 * Such a client cannot reach a new member before it has that member's host key, so it cannot wait
 * for the daily renewal. A read-only directory is not renewed. */
#ifndef MOAT_SETUP_PROFILE_FOLLOW_H
#define MOAT_SETUP_PROFILE_FOLLOW_H

#include "setup/profile/profile.h"
#include "ssh/client/bastion.h"

#define FOLLOW_RENEW_MS 4000u  /* the timeout of follow_renew */
#define FOLLOW_SLOW_MS  30000u /* the timeout of other renewals over the route */
#define FOLLOW_NEXT_MS  500u   /* a renewal also tries the next member after this long */

/* Renew the directory if it has a route. Nothing is printed, and any thread may call this. */
void follow_renew(const char *dir);
/* If p uses the route, make a bastion with these options fail over quickly and renew p. */
void follow_route(const struct profile *p, struct bastion_options *ssh);

/* Return the index of the endpoint that first completes a TLS handshake, or 0 if none does. */
struct blocking_loop;
size_t follow_find_endpoint(const struct profile *p, struct blocking_loop *loop,
                            uint64_t deadline_ns);
/* Like blocking_loop_wait, but may return early. Returns false if the renewal is canceled. */
bool follow_wait(struct blocking_loop *loop, uint64_t deadline_ns);

#endif
