#include "core/os/time_zone.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Return whether the tzdata file for `zone` is missing. If the file is missing, glibc interprets
 * "Europe/Berlin" as a zone named "Europe" with offset 0, so test for that result. A `zone` with a
 * comma is a POSIX TZ rule, which needs no file. */
static bool is_missing(const char *zone, const struct tm *local)
{
    return strchr(zone, '/') && strcmp(zone, "Etc/UTC") != 0 && local->tm_gmtoff == 0 &&
           !strchr(zone, ',') && strncmp(zone, local->tm_zone, strlen(local->tm_zone)) == 0;
}

struct tm *time_zone_local(const time_t *when, struct tm *out)
{
    static atomic_flag warned = ATOMIC_FLAG_INIT;
    const char *zone = secure_getenv("TZ");
    if (!localtime_r(when, out))
        return NULL;
    if (zone && is_missing(zone + (*zone == ':'), out) && !atomic_flag_test_and_set(&warned))
        fprintf(stderr,
                "warning: cannot find the time zone %s, so local times are in UTC; install tzdata, "
                "or correct TZ\n",
                zone);
    return out;
}
