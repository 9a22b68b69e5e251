/* random - bytes from the kernel, fit for secrets. */
#ifndef MOAT_CORE_OS_RANDOM_H
#define MOAT_CORE_OS_RANDOM_H

#include <stddef.h>

/* Fill p. Waits, at boot, until the kernel has entropy. Cannot fail: without randomness we stop. */
void os_random(void *p, size_t n);

#endif
