/* relay - passes streams on, from where they come to one fixed place (moat-relay(1)).
 *
 * Either side of it may be another relay, at the other end of standard input and output or of a
 * command. Between two relays each stream is a channel of a bare session (ssh/proto/session.h),
 * with its own window and half-close. The one that listens has no say in where the other connects
 * to. */
#ifndef MOAT_SSH_CLIENT_RELAY_H
#define MOAT_SSH_CLIENT_RELAY_H

#include "core/text/address.h"

#define RELAY_CONNECT_MS 30000u
#define RELAY_PROBE_MS   15000u /* the other relay is probed after so long a silence, … */
#define RELAY_PROBES     3u     /* … and given up when so many probes had no answer */

struct relay_options {
    const struct address *listen;  /* NULL: streams come from the other side */
    const struct address *connect; /* NULL: they go to it */
    const char *const *command;    /* the other side; NULL: standard input and output */
    /* The other side is no relay: it is one stream itself, or a command to run for each. */
    bool plain;
    unsigned mode; /* of a socket's file */
    bool verbose;
};

/* Until the other side has ended and all streams are through, or until a signal. What fails of
 * single streams is printed. */
MUST_USE enum rc relay_run(const struct relay_options *opt, struct err *err);

#endif
