/* links_reader - copies the members' disks and links from a survey into a view. */
#ifndef MOAT_DOCTOR_STATUS_LINKS_READER_H
#define MOAT_DOCTOR_STATUS_LINKS_READER_H

#include "doctor/cluster/survey.h"
#include "doctor/status/view.h"

/* The survey must have read the metrics. */
void links_reader_update(const struct survey_result *r, struct view_network *out);

#endif
