/* process - limits, memory and metrics of the process that a server runs in. */
#ifndef MOAT_CORE_OS_PROCESS_H
#define MOAT_CORE_OS_PROCESS_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/err.h"

/* Raise the soft limit of open descriptors to the hard one. Returns the limit now in force. */
uint64_t process_raise_fd_limit(void);

/* Keep what is in memory out of swap, page by page as it comes into use. RC_PERMISSION or RC_LIMIT
 * with a sentence. */
MUST_USE enum rc process_lock_memory(struct err *err);

/* Was this process started in a terminal, which may close? */
bool process_has_terminal(void);

/* Bytes of mapped files that count as this process's memory now (VmRSS less RssAnon); 0: unknown.
 */
uint64_t process_resident_file_bytes(void);

/* Append process_* and os_fd_* as Prometheus' own clients name them (proc(5), getrusage(2)). */
void process_write_metrics(struct buf *out);

#endif
