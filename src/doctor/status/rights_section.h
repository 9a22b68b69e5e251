/* rights_section - the graph of who can reach what, as a section of the status page. */
#ifndef MOAT_DOCTOR_STATUS_RIGHTS_SECTION_H
#define MOAT_DOCTOR_STATUS_RIGHTS_SECTION_H

#include "core/base/buf.h"
#include "doctor/status/view.h"

/* Maximum size of the picture; its text form gets a quarter of that. A page that reloads has only
 * the first users, and a link to the paused page. */
#define RIGHTS_LIVE_BYTES_MAX  40000u
#define RIGHTS_STILL_BYTES_MAX 4000000u

void section_rights(const struct view_rights *r, bool live, struct buf *out);

#endif
