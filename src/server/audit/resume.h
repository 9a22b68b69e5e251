/* resume - joins the audit log to the database when a member starts or has installed a snapshot.
 * If entries were applied that the log does not cover, a marker names the gap. */
#ifndef MOAT_SERVER_AUDIT_RESUME_H
#define MOAT_SERVER_AUDIT_RESUME_H

#include "server/audit/file.h"

/* Repair the end of the file, write the marker that is needed, and store a checkpoint. Afterwards
 * the changes up to f->end.at must not be written again. `covered` is the entry up to which this
 * process knows the log to be complete, or 0. */
MUST_USE enum rc audit_resume(struct audit_file *f, const struct changes_start *at,
                              uint64_t covered, struct err *err);

/* Log a gap marker as a warning of the server. */
void audit_warn_of_gap(const struct audit_file *f, const struct audit_record *gap);

#endif
