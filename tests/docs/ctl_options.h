/* ctl_options - writes the option lists of moat-ctl(1), from the tables that also print --help.
 *
 * A list is between one of these lines and the line "<!-- end -->":
 *
 *   <!-- options -->            the global options
 *   <!-- options COMMAND -->    the options of one command, such as "member add"
 */
#ifndef MOAT_TESTS_CTL_OPTIONS_H
#define MOAT_TESTS_CTL_OPTIONS_H

#include "core/base/buf.h"

/* Append the page with current lists. Returns false, and prints the reason, if a list names no
 * command or has no end. */
MUST_USE bool ctl_options_refresh(struct slice page, struct buf *out);

#endif
