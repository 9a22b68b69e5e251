#include "core/cli/time_arg.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "core/os/clock.h"
#include "core/os/time_zone.h"
#include "core/text/time_text.h"

#include <stdio.h>
#include <time.h>

#define DAY_MS INT64_C(86400000)
/* A time that must not be in the future may still be this far ahead, because the user may have
 * rounded it up to a whole second. */
#define ROUNDING_MS  1000
#define UTC_TEXT_MAX 64

/* Consume the next byte if it is one of `any`. */
static bool take(struct slice *s, const char *any)
{
    if (s->n == 0 || !slice_has_byte(slice_str(any), s->p[0]))
        return false;
    *s = slice_skip(*s, 1);
    return true;
}

static bool take_digits(struct slice *s, size_t n, uint64_t max, int *out)
{
    uint64_t value = 0;
    if (s->n < n || value_digits(slice_of(s->p, n), 10, max, &value) != RC_OK)
        return false;
    *s = slice_skip(*s, n);
    *out = (int)value;
    return true;
}

static bool take_date(struct slice *s, int64_t *out_ms)
{
    int year = 0;
    int month = 0;
    int day = 0;
    if (!take_digits(s, 4, 9999, &year) || !take(s, "-") || !take_digits(s, 2, 12, &month) ||
        !take(s, "-") || !take_digits(s, 2, 31, &day))
        return false;
    struct tm tm = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
    *out_ms = (int64_t)timegm(&tm) * 1000;
    /* timegm normalizes a date that does not exist, such as February 30. Reject the date if timegm
     * changed it. */
    return tm.tm_mon == month - 1 && tm.tm_mday == day;
}

static bool take_time_of_day(struct slice *s, int64_t *out_ms)
{
    int hour = 0;
    int minute = 0;
    int second = 0;
    int digit = 0;
    if (!take_digits(s, 2, 23, &hour) || !take(s, ":") || !take_digits(s, 2, 59, &minute) ||
        (take(s, ":") && !take_digits(s, 2, 60, &second)))
        return false;
    *out_ms = ((hour * 60 + minute) * 60 + second) * 1000LL;
    if (take(s, ".,"))
        for (int64_t worth_ms = 100; take_digits(s, 1, 9, &digit); worth_ms /= 10)
            *out_ms += digit * worth_ms;
    return true;
}

/* Parse a time zone into its offset from UTC. No other text may follow the zone. */
static bool parse_zone(struct slice s, int64_t *ahead_ms)
{
    int hours = 0;
    int minutes = 0;
    s = text_trim_blanks(s);
    if (s.n == 0 || slice_eq_fold(s, SLICE_LIT("Z")) || slice_eq_fold(s, SLICE_LIT("UTC")))
        return true;
    int64_t sign = s.p[0] == '-' ? -1 : 1;
    if (!take(&s, "+-") || !take_digits(&s, 2, 23, &hours))
        return false;
    if ((take(&s, ":") || s.n > 0) && !take_digits(&s, 2, 59, &minutes))
        return false;
    *ahead_ms = sign * (hours * 60 + minutes) * 60000;
    return s.n == 0;
}

bool time_arg_absolute(struct slice text, int64_t *out_ms)
{
    int64_t date_ms = 0;
    int64_t day_ms = 0;
    int64_t ahead_ms = 0;
    if (!take_date(&text, &date_ms))
        return false;
    if (text.n > 0 &&
        !(take(&text, "Tt ") && take_time_of_day(&text, &day_ms) && parse_zone(text, &ahead_ms)))
        return false;
    *out_ms = date_ms + day_ms - ahead_ms;
    return true;
}

static bool parse_recent_time_of_day(struct slice text, int64_t now_ms, int64_t *out_ms)
{
    int64_t day_ms = 0;
    int64_t ahead_ms = 0;
    if (!take_time_of_day(&text, &day_ms) || !parse_zone(text, &ahead_ms))
        return false;
    *out_ms = now_ms - ((now_ms - day_ms + ahead_ms) % DAY_MS + DAY_MS) % DAY_MS;
    return true;
}

enum rc time_arg_parse(const char *text, int64_t now_ms, int64_t *out_ms, struct err *err)
{
    struct slice s = text_trim(slice_str(text));
    char quoted[TEXT_QUOTED_MAX];
    int64_t ago_ns = 0;
    if (time_arg_absolute(s, out_ms) || parse_recent_time_of_day(s, now_ms, out_ms))
        return RC_OK;
    /* Ignore a leading minus sign: as in journalctl, -1h means one hour ago. */
    (void)take(&s, "-");
    if (value_duration(s, &ago_ns, NULL) != RC_OK || ago_ns < 0)
        return err_set(err, RC_INVALID,
                       "%s is not a time; expected a duration such as 90m or 2d, or a UTC time "
                       "such as 09:30, 2026-01-05, \"2026-01-05 09:30\" or 2026-01-05T09:30:00Z",
                       text_quote(slice_str(text), quoted));
    *out_ms = now_ms - ago_ns / 1000000;
    return RC_OK;
}

static const char *utc_text(int64_t time_ms, char out[UTC_TEXT_MAX])
{
    return time_text(time_ms / 1000, TIME_TEXT_PLAIN, out, UTC_TEXT_MAX);
}

static void print_meaning(const char *flag, int64_t time_ms, int64_t now_ms)
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm = {0};
    char utc[UTC_TEXT_MAX];
    char local[96] = "";
    tzset();
    if (time_zone_local(&seconds, &tm) && tm.tm_gmtoff != 0)
        strftime(local, sizeof(local), " (local time: %F %T %z)", &tm);
    fprintf(stderr, "note: --%s means %s%s%s\n", flag, utc_text(time_ms, utc), local,
            time_ms > now_ms ? ", which is in the future" : "");
}

enum rc time_arg_flag(const char *flag, const char *text, enum time_arg_echo echo, int64_t *out_ms,
                      struct err *err)
{
    int64_t now_ms = os_clock_wall_ms();
    bool time_of_day = parse_recent_time_of_day(text_trim(slice_str(text)), now_ms, out_ms);
    enum rc rc = time_of_day ? RC_OK : time_arg_parse(text, now_ms, out_ms, err);
    if (rc == RC_OK && (time_of_day || echo == TIME_ARG_ECHO_ALWAYS))
        print_meaning(flag, *out_ms, now_ms);
    return rc;
}

enum rc time_arg_past_flag(const char *flag, const char *text, int64_t *out_ms, struct err *err)
{
    int64_t now_ms = os_clock_wall_ms();
    char given[UTC_TEXT_MAX];
    char now[UTC_TEXT_MAX];
    enum rc rc = time_arg_parse(text, now_ms, out_ms, err);
    if (rc != RC_OK)
        return rc;
    if (*out_ms > now_ms + ROUNDING_MS)
        return err_set(err, RC_INVALID,
                       "%s is in the future; it is now %s. A time without a zone is in UTC. For a "
                       "local time, append its offset, such as +02:00, or give a duration before "
                       "now, such as 90m",
                       utc_text(*out_ms, given), utc_text(now_ms, now));
    print_meaning(flag, *out_ms, now_ms);
    return RC_OK;
}
