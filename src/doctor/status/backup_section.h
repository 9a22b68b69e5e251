/* backup_section - the part of the status page that shows each backup's age, gaps and last drill.
 */
#ifndef MOAT_DOCTOR_STATUS_BACKUP_SECTION_H
#define MOAT_DOCTOR_STATUS_BACKUP_SECTION_H

#include "core/base/buf.h"
#include "doctor/status/view.h"

void section_backups(const struct view_backups *b, struct buf *out);

#endif
