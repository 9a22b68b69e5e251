/* rights - the bodies of two global requests with which a logged-in key asks a moat hub about its
 * own rights (moat-hub(8), PROTOCOL EXTENSIONS).
 *
 * A real remote forward reserves a name on the hub, and canceling the forward releases the name, so
 * `moat probe` cannot use one to find out whether a key may listen. These requests change nothing.
 *
 *     SSH_REQUEST_CHECK   request: a forward         reply: an answer
 *     SSH_REQUEST_RULES   request: uint32 to skip    reply: up to SSH_RULES_PAGE_MAX forwards */
#ifndef MOAT_SSH_PROTO_RIGHTS_H
#define MOAT_SSH_PROTO_RIGHTS_H

#include "core/base/buf.h"
#include "core/base/rd.h"
#include "core/text/address.h"

#define SSH_RULES_PAGE_MAX 64u /* forwards in one reply; a shorter reply is the last */

/* In a list of rules, the name may have the wildcards * and ?, and port 0 means every port. */
struct ssh_forward {
    bool listens; /* a remote forward; otherwise a local forward */
    struct address addr;
    /* In a list of rules, the pattern of the accounts whose tunnel endpoints a grant opens.
     * Otherwise "". */
    char account[ADDRESS_NAME_MAX];
};

struct ssh_forward_answer {
    bool allowed;   /* the hub's rules allow the forward */
    bool taken;     /* the rules allow the listener, but another key owns its name */
    bool published; /* the listener would be a real port or socket */
    bool exposed;   /* the listener would be bound to an address other than loopback */
    bool strict;    /* the hub runs with --strict-openssh */
    bool dials;     /* the connection may lead to a real service, not only to a tunnel endpoint */
    struct slice text; /* the hub's explanation; borrowed */
    struct slice rule; /* the rule that decided, with its file and line; borrowed */
};

void ssh_forward_write(struct buf *out, const struct ssh_forward *f);
/* An invalid forward marks the reader as failed. */
struct ssh_forward ssh_forward_read(struct rd *r);

void ssh_forward_answer_write(struct buf *out, const struct ssh_forward_answer *a);
/* Ignores unknown flags and trailing bytes, which a later hub may add. */
MUST_USE enum rc ssh_forward_answer_read(struct slice body, struct ssh_forward_answer *out);

#endif
