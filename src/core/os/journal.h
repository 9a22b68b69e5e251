/* journal - sends log lines to systemd's journal, in its native protocol
 * (https://systemd.io/JOURNAL_NATIVE_PROTOCOL/). */
#ifndef MOAT_CORE_OS_JOURNAL_H
#define MOAT_CORE_OS_JOURNAL_H

#include "core/base/log.h"

#define JOURNAL_SOCKET "/run/systemd/journal/socket"

/* Returns a socket, or -1 with errno if no journal listens. */
int journal_open(void);
/* Send one entry. line ends with a newline. False: the journal did not get it. */
bool journal_send(int fd, enum log_level level, struct slice line);

#endif
