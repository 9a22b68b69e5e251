/* time_zone - local time, on systems that may have no time zone database. */
#ifndef MOAT_CORE_OS_TIME_ZONE_H
#define MOAT_CORE_OS_TIME_ZONE_H

#include <time.h>

/* Like localtime_r. If TZ names a zone that is not installed, the C library uses UTC; the first
 * call then says so on standard error. */
struct tm *time_zone_local(const time_t *when, struct tm *out);

#endif
