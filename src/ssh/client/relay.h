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
/* send a keepalive probe after the other relay has been silent for this long */
#define RELAY_PROBE_MS 15000u
#define RELAY_PROBES   3u /* give up on the other relay after this many unanswered probes */

struct relay_options {
    const struct address *listen;  /* NULL if streams come from the other relay or from stdio */
    const struct address *connect; /* NULL if streams go to the other relay, a command or stdio */
    /* the command to exchange data with; NULL means standard input and output */
    const char *const *command;
    /* If true, the command (or standard input and output) carries raw data and is not another moat
     * relay. The command is run once per stream; standard input and output carry a single
     * stream. */
    bool plain;
    unsigned mode; /* file mode of the listening Unix socket */
    bool verbose;
};

/* Run the relay until the other side has ended and all streams are finished, or until a signal
 * arrives. Failures of individual streams are printed. */
MUST_USE enum rc relay_run(const struct relay_options *opt, struct err *err);

#endif
