/* prompt - a question on the terminal. */
#ifndef MOAT_CORE_CLI_PROMPT_H
#define MOAT_CORE_CLI_PROMPT_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#include <stddef.h>

/* Ask on the terminal of this process, wherever its output goes, and read a line without echo; its
 * end is part of *n. RC_NOT_FOUND: there is no terminal; RC_CANCELED: there was no answer, but
 * maybe a signal, which is delivered now. */
MUST_USE enum rc prompt_secret(const char *prompt, char *text, size_t max, size_t *n);
/* The same with echo, for what is no secret. */
MUST_USE enum rc prompt_visible(const char *prompt, char *text, size_t max, size_t *n);

#endif
