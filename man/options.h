/* options - inserts option lists into a man page, from the tables that also print --help.
 *
 * A page asks for a list with one of these lines, which scdoc itself would treat as comments:
 *
 *   ; server-options         the section OPTIONS of moat-server(8)
 *   ; ctl-options            the global options of `moat ctl`
 *   ; ctl-options COMMAND    the options of one command, such as "member add"
 */
#ifndef MOAT_MAN_OPTIONS_H
#define MOAT_MAN_OPTIONS_H

#include "core/base/buf.h"

/* Append the scdoc page at path, with its option lists. Returns false, and prints the reason, if
 * the file cannot be read or has any other comment: a misspelled line would silently lose a list.
 */
MUST_USE bool man_read_with_options(const char *path, struct buf *out);

#endif
