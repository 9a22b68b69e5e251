/* tool - runs another program of this machine, and waits for it. No shell is involved. */
#ifndef MOAT_SETUP_SERVICE_TOOL_H
#define MOAT_SETUP_SERVICE_TOOL_H

#include "setup/command/setup.h"

/* A NULL-terminated array of arguments, which is valid until the end of the enclosing block. */
#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Return the arguments of `first`, followed by those of `second`. The strings are not copied. */
const char **tool_concat(struct setup *s, const char *const *first, const char *const *second);

/* Run argv[0], which is searched in PATH, and return whether it succeeded. Append its standard
 * output and error to `out`, or the reason that it could not be started. Output beyond about
 * 16 KiB is dropped. */
bool tool_capture(const char *const *argv, struct buf *out);
bool tool_try(const char *const *argv); /* discards the output */
/* The same, but a failure sets s->err, with the command and the first line of its output. */
MUST_USE enum rc tool_run(struct setup *s, const char *const *argv);

#endif
