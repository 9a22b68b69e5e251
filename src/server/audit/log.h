/* log - the server's audit log: one hash-chained line for each audited change
 * (docs/internals/formats/server-audit.md).
 *
 * The event loop only copies each change into a queue. The lines are formatted and written on
 * QUEUE_STORE, and synced once for each database batch, before the batch is committed. After a
 * crash, the WAL is replayed from the last batch, and the lines that the file already has are
 * skipped. If the file cannot be written, no batch is committed any more and the member stops.
 *
 * All functions but audit_log_open accept NULL, which stands for a server without an audit log. */
#ifndef MOAT_SERVER_AUDIT_LOG_H
#define MOAT_SERVER_AUDIT_LOG_H

#include "db/member/member.h"
#include "db/state/changes.h"

/* Minimum interval between writes to the file, so that a busy server writes many lines at once.
 * The longer one applies after a write of a queue with at least AUDIT_BUSY_BYTES. */
#define AUDIT_WRITE_MS      5u
#define AUDIT_BUSY_WRITE_MS 25u
#define AUDIT_BUSY_BYTES    8192u

struct audit_log;

/* Open or create the file, and lock it. Returns RC_LOCKED if another server is writing to it. */
MUST_USE enum rc audit_log_open(struct env *env, const char *path, struct audit_log **out,
                                struct err *err);
/* Write and sync the remaining lines, and free the log. Call this after member_free. */
void audit_log_close(struct audit_log *a);

/* Return the value for member_options.changes. One log can serve several members in turn. */
struct changes_observer *audit_log_observer(struct audit_log *a);
/* Call this after member_open. It writes a gap marker if the file has lines of entries that the
 * member's WAL never had. */
MUST_USE enum rc audit_log_opened(struct audit_log *a, struct member *m, struct err *err);
/* Warn if nobody is audited. Call this once, when the member has caught up. */
void audit_log_advise(const struct audit_log *a, const struct state *s);
/* Make all lines durable before the database is replaced by a snapshot. Blocks. `applied` is the
 * last entry that the member has applied. */
void audit_log_pause(struct audit_log *a, uint64_t applied);
/* Begin a new file soon if the file was rotated, without waiting for the next change. */
void audit_log_reopen(struct audit_log *a);

#endif
