/* journal - sends log lines to systemd's journal, in its native protocol
 * (https://systemd.io/JOURNAL_NATIVE_PROTOCOL/). */
#ifndef MOAT_CORE_OS_JOURNAL_H
#define MOAT_CORE_OS_JOURNAL_H

#include "core/base/log.h"

#define JOURNAL_SOCKET "/run/systemd/journal/socket"

/* Return a socket connected to the journal, or -1 with errno set if the journal is not running. */
int journal_open(void);
/* Send one entry. line must end with a newline. Returns false if it could not be sent. */
bool journal_send(int fd, enum log_level level, struct slice line);

#endif
