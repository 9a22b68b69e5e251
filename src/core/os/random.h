/* random - cryptographically secure random bytes from the kernel. */
#ifndef MOAT_CORE_OS_RANDOM_H
#define MOAT_CORE_OS_RANDOM_H

#include <stddef.h>

/* Fill p with n random bytes. At boot, this waits until the kernel has entropy. On failure, the
 * process terminates. */
void os_random(void *p, size_t n);

#endif
