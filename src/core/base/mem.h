/* mem - memory allocation that never returns NULL.
 *
 * Running out of memory terminates the process, so callers must first check external sizes against
 * a named limit (docs/internals/style.md, Memory). Release the memory with free(). */
#ifndef MOAT_CORE_BASE_MEM_H
#define MOAT_CORE_BASE_MEM_H

#include "core/base/cc.h"

#include <stdarg.h>
#include <stddef.h>

MUST_USE void *mem_alloc(size_t n);                   /* not zeroed */
MUST_USE void *mem_zalloc(size_t n);                  /* zeroed */
MUST_USE void *mem_calloc(size_t count, size_t size); /* zeroed; aborts on overflow */
MUST_USE void *mem_realloc(void *p, size_t n);
MUST_USE char *mem_strdup(const char *s);
MUST_USE char *mem_printf(const char *fmt, ...) PRINTF(1, 2);
MUST_USE char *mem_vprintf(const char *fmt, va_list args) PRINTF(1, 0);

/* For AUTO(): free the pointer that the variable at p holds. */
void mem_free_at(void *p);

#endif
