/* password - reads a password into an arena. As in etcdctl, surrounding white space is removed. */
#ifndef MOAT_CORE_CLI_PASSWORD_H
#define MOAT_CORE_CLI_PASSWORD_H

#include "core/base/arena.h"
#include "core/cli/input.h"

#define PASSWORD_BYTES_MAX 1024

/* Read the next line of standard input, as a script supplies it. */
MUST_USE enum rc password_read(struct input *input, struct arena *arena, struct slice *out,
                               struct err *err);
/* Prompt without echo if standard input is a terminal. Otherwise, call password_read. */
MUST_USE enum rc password_ask(struct input *input, const char *prompt, struct arena *arena,
                              struct slice *out, struct err *err);

#endif
