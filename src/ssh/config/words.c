#include "ssh/config/words.h"

#include "core/base/value.h"
#include "core/os/time_zone.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#define DIGITS "0123456789"

void *sshconf_grow(struct arena *arena, const void *items, size_t n, size_t size)
{
    if (n == 0)
        return arena_alloc(arena, size);
    bool full = (n & (n - 1)) == 0; /* the capacity is always a power of two */
    void *ours;                     /* `items` with const cast away; the arena owns the array */
    memcpy(&ours, &items, sizeof(ours));
    return full ? memcpy(arena_alloc(arena, 2 * n * size), items, n * size) : ours;
}

bool sshconf_count(const char *word, uint32_t max, uint32_t *out)
{
    word += strspn(word, " \t");
    word += *word == '+'; /* OpenSSH allows leading blanks and a plus sign */
    uint64_t number;
    if (value_digits(slice_str(word), 10, max, &number) != RC_OK)
        return false;
    *out = (uint32_t)number;
    return true;
}

bool sshconf_tcp_port(const char *word, uint16_t *out)
{
    /* Built-in service names. sshd looks them up in /etc/services, which is not readable in the
     * hub's sandbox. */
    static const struct {
        const char *name;
        uint16_t port;
    } services[] = {{"ssh", 22},    {"smtp", 25},    {"domain", 53},       {"http", 80},
                    {"imap", 143},  {"ldap", 389},   {"https", 443},       {"ldaps", 636},
                    {"imaps", 993}, {"mysql", 3306}, {"postgresql", 5432}, {"redis", 6379}};
    uint32_t port = 0;
    if (!sshconf_count(word, UINT16_MAX, &port))
        for (size_t i = 0; i < ARRAY_LEN(services); i++)
            if (strcmp(word, services[i].name) == 0)
                port = services[i].port;
    if (port != 0)
        *out = (uint16_t)port;
    return port != 0;
}

bool sshconf_host_split(const char *word, struct slice *host, const char **rest)
{
    bool bracket = *word == '[';
    struct slice name = slice_of(word + bracket, strcspn(word + bracket, bracket ? "]" : ":/"));
    const char *end = word + bracket + name.n;
    if (bracket && *end != ']')
        return false;
    end += bracket;
    if (*end && *end != ':' && *end != '/') /* host/port is the legacy form of host:port */
        return false;
    *host = name;
    *rest = *end ? end + 1 : NULL;
    return true;
}

static int two_digits(const char *at)
{
    return (at[0] - '0') * 10 + at[1] - '0';
}

/* Return the local time zone's UTC offset at `when`. Unlike mktime, time_zone_local reads the time
 * zone file only once. */
static long zone_offset_s(time_t when)
{
    struct tm tm;
    return time_zone_local(&when, &tm) ? tm.tm_gmtoff : 0;
}

bool sshconf_date(const char *word, uint64_t *out)
{
    size_t n = strspn(word, DIGITS);
    bool utc = strcasecmp(word + n, "Z") == 0 || strcasecmp(word + n, "UTC") == 0;
    if ((n != 8 && n != 12 && n != 14) || (word[n] && !utc))
        return false;
    struct tm tm = {.tm_year = two_digits(word) * 100 + two_digits(word + 2) - 1900,
                    .tm_mon = two_digits(word + 4) - 1,
                    .tm_mday = two_digits(word + 6),
                    .tm_hour = n > 8 ? two_digits(word + 8) : 0,
                    .tm_min = n > 8 ? two_digits(word + 10) : 0,
                    .tm_sec = n > 12 ? two_digits(word + 12) : 0};
    if (tm.tm_mon < 0 || tm.tm_mon > 11 || tm.tm_mday < 1 || tm.tm_mday > 31 || tm.tm_hour > 23 ||
        tm.tm_min > 59 || tm.tm_sec > 61)
        return false;
    time_t when = timegm(&tm);
    if (!utc)
        when -= zone_offset_s(when - zone_offset_s(when));
    if (when > 0)
        *out = (uint64_t)when;
    return when > 0;
}

const char *sshconf_date_text(uint64_t seconds, char out[SSHCONF_DATE_MAX])
{
    struct tm tm;
    if (!time_zone_local(&(time_t){(time_t)seconds}, &tm) ||
        strftime(out, SSHCONF_DATE_MAX, "%Y-%m-%dT%H:%M:%S", &tm) == 0)
        snprintf(out, SSHCONF_DATE_MAX, "a date too far in the future");
    return out;
}

void sshconf_zone_load(void)
{
    (void)zone_offset_s(0);
}
