/* sections - the parts of the status page below the verdict. Each function appends one element. */
#ifndef MOAT_DOCTOR_STATUS_SECTIONS_H
#define MOAT_DOCTOR_STATUS_SECTIONS_H

#include "core/base/buf.h"
#include "doctor/status/verdict.h"

/* Maximum bytes of escaped text. Together with the limits in view.h, they keep the page below
 * PAGE_BYTES_MAX. */
#define SECTION_NAME_MAX     100
#define SECTION_KEY_MAX      200
#define SECTION_SENTENCE_MAX 600
#define SECTION_FIX_MAX      1200

/* Return the class that gives an element the color of a level. */
const char *section_class(enum verdict_level level);
/* Append the symbol of a level. Each level has its own shape, so color is never the only signal. */
void section_icon(enum verdict_level level, struct buf *out);
/* Append the symbol as a data URL, for the browser's tab. */
void section_icon_url(enum verdict_level level, struct buf *out);

/* These two append nothing if there are no such findings. Warnings can stay for weeks, so a live
 * page has each cause only once, and a link to the paused page for the places and fixes. */
void section_errors(const struct view *v, struct buf *out);
void section_warnings(const struct view *v, bool live, struct buf *out);

const char *section_role_name(enum view_role role);
enum verdict_level section_role_level(enum view_role role);

void section_members(const struct view *v, struct buf *out);
void section_space(const struct view_space *s, struct buf *out);
void section_hot_prefixes(const struct view_activity *a, struct buf *out);
void section_watchers(const struct view_activity *a, struct buf *out);
/* Appends nothing if no user is known. */
void section_users(const struct view_activity *a, struct buf *out);
void section_certificates(const struct view *v, struct buf *out);

#endif
