/* page - renders a view as one HTML document, without scripts or external resources. */
#ifndef MOAT_DOCTOR_STATUS_PAGE_H
#define MOAT_DOCTOR_STATUS_PAGE_H

#include "core/base/buf.h"
#include "doctor/status/view.h"

#define PAGE_BYTES_MAX    100000u /* no view gives a larger page, apart from its access graph */
#define PAGE_RELOAD_S     2
#define PAGE_OLD_S        10 /* a live page gives no verdict on data that is older than this */
#define PAGE_PAUSED_QUERY "?paused"

enum page_mode {
    PAGE_LIVE,   /* the browser reloads the page */
    PAGE_PAUSED, /* the user has stopped the reloads, for example to copy a command */
    PAGE_FILE,   /* a report of one moment */
};

/* Append the page. now_s is the Unix time. */
void page_render(const struct view *v, enum page_mode mode, int64_t now_s, struct buf *out);

#endif
