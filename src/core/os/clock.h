/* clock - implements struct clock with the system's clocks. */
#ifndef MOAT_CORE_OS_CLOCK_H
#define MOAT_CORE_OS_CLOCK_H

#include "core/env/env.h"

void os_clock_init(struct clock *c);
uint64_t os_clock_now_ns(void); /* monotonic time, for callers without a struct clock */
int64_t os_clock_wall_ms(void); /* milliseconds since 1970 */

#endif
