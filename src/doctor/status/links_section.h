/* links_section - draws the members with their links and round trips, and lists the links. */
#ifndef MOAT_DOCTOR_STATUS_LINKS_SECTION_H
#define MOAT_DOCTOR_STATUS_LINKS_SECTION_H

#include "core/base/buf.h"
#include "doctor/status/view.h"

/* Appends nothing for a single member, or without a member list. */
void section_links(const struct view *v, struct buf *out);

#endif
