/* must - assertions that stay enabled in production.
 *
 * Use must() only for conditions that nothing but a bug in moat can violate. Never use it to
 * validate input, because a peer could then stop the server. */
#ifndef MOAT_CORE_BASE_MUST_H
#define MOAT_CORE_BASE_MUST_H

#include "core/base/cc.h"

#define must(cond) ((cond) ? (void)0 : must_fail(#cond, __FILE__, __LINE__, __func__))

/* Print the failed condition to stderr and abort. */
NORETURN void must_fail(const char *cond, const char *file, int line, const char *func);

/* Wraps a call of an invariant check (x_check), which runs only in debug builds and in
 * simulation. */
#ifdef MOAT_CHECKS
#    define CHECKED(call) (call)
#else
#    define CHECKED(call) (0 ? (call) : (void)0) /* compiled but never run */
#endif

#endif
