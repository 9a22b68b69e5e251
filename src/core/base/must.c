#include "core/base/must.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define MESSAGE_WAIT_S 10u

void must_fail(const char *cond, const char *file, int line, const char *func)
{
    alarm(MESSAGE_WAIT_S); /* ends the process even if standard error is blocked */
    fprintf(stderr, "moat: bug: %s:%d: %s: assertion failed: %s\n", file, line, func, cond);
    abort();
}
