/* Finds the names of commands and options in a man page. */
#ifndef MOAT_TESTS_CLI_PAGE_H
#define MOAT_TESTS_CLI_PAGE_H

#include "core/base/buf.h"

#include <stdio.h>

/* Whether the page has the whole name directly after the text `before`. */
static inline bool page_names(const struct buf *page, const char *before, const char *name)
{
    for (const char *after = "` =[]|,"; *after; after++) {
        char wanted[128];
        int n = snprintf(wanted, sizeof(wanted), "%s%s%c", before, name, *after);
        if (memmem(page->p, page->n, wanted, (size_t)n))
            return true;
    }
    return false;
}

#endif
