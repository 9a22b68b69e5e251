/* relay - forwards incoming streams to one fixed address (moat-relay(1)).
 *
 * The source or the destination may be another relay, reached through standard input and output or
 * through a command. Between two relays, each stream is a channel of a bare session
 * (ssh/proto/session.h) with its own window and half-close. The listening relay cannot choose where
 * the other relay connects. */
#ifndef MOAT_SSH_CLIENT_RELAY_H
#define MOAT_SSH_CLIENT_RELAY_H

#include "core/text/address.h"

#define RELAY_CONNECT_MS 30000u
#define RELAY_PROBE_MS   15000u /* probe the other relay after this much silence */
#define RELAY_PROBES     3u     /* give up on the other relay after this many unanswered probes */

struct relay_options {
    const struct address *listen;  /* NULL if streams come from the other relay or from stdio */
    const struct address *connect; /* NULL if streams go to the other relay, a command or stdio */
    /* the command at the other side; NULL means standard input and output */
    const char *const *command;
    /* The other side is not a relay. It is either a single stream, or a command that is run once
     * per stream. */
    bool plain;
    unsigned mode; /* file mode of the listening Unix socket */
    bool verbose;
};

/* Run the relay until the other side has ended and all streams are finished, or until a signal
 * arrives. Failures of individual streams are printed. */
MUST_USE enum rc relay_run(const struct relay_options *opt, struct err *err);

#endif
