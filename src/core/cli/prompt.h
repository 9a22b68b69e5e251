/* prompt - asks the user a question on the terminal. */
#ifndef MOAT_CORE_CLI_PROMPT_H
#define MOAT_CORE_CLI_PROMPT_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#include <stddef.h>

/* Print a prompt on the controlling terminal, even if output is redirected, and read a line without
 * echo. *n includes the newline. Returns RC_NOT_FOUND if there is no terminal, and RC_CANCELED if
 * there was no answer; a signal that interrupted the prompt is then delivered. */
MUST_USE enum rc prompt_secret(const char *prompt, char *text, size_t max, size_t *n);
/* Like prompt_secret, but echoes the answer. */
MUST_USE enum rc prompt_visible(const char *prompt, char *text, size_t max, size_t *n);
/* Ask a yes-or-no question on standard error. Returns RC_NOT_FOUND if standard input is not a
 * terminal, and RC_CANCELED unless the answer is yes. */
MUST_USE enum rc prompt_confirm(const char *question);

#endif
