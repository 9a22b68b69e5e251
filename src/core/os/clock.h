/* clock - the system's clocks as a struct clock. */
#ifndef MOAT_CORE_OS_CLOCK_H
#define MOAT_CORE_OS_CLOCK_H

#include "core/env/env.h"

void os_clock_init(struct clock *c);
uint64_t os_clock_now_ns(void); /* its mono_ns, for who has no struct clock at hand */

#endif
