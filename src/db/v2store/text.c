#include "db/v2store/text.h"

#define NS_A_SECOND   1000000000
#define SECONDS_A_DAY 86400

/* Divide *v, rounding down, and return the remainder. */
static int split(int64_t *v, int unit)
{
    int64_t rest = *v % unit;
    *v = *v / unit - (rest < 0);
    return (int)(rest < 0 ? rest + unit : rest);
}

static int days_of_year(int year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 366 : 365;
}

static int days_of_month(int year, int month)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    return days[month] + (month == 1 && days_of_year(year) == 366);
}

void v2_text_time(struct buf *out, int64_t ns)
{
    int64_t left = ns;
    int fraction = split(&left, NS_A_SECOND);
    int second = split(&left, SECONDS_A_DAY);
    int day = (int)left;
    int year = 1970;
    int month = 0;
    while (day < 0)
        day += days_of_year(--year);
    while (day >= days_of_year(year))
        day -= days_of_year(year++);
    while (month < 11 && day >= days_of_month(year, month))
        day -= days_of_month(year, month++);
    buf_printf(out, "\"%04d-%02d-%02dT%02d:%02d:%02d.%09d", year, month + 1, day + 1, second / 3600,
               second / 60 % 60, second % 60, fraction);
    while (out->p[out->n - 1] == '0')
        out->n--;
    out->n -= fraction == 0; /* drop the decimal point */
    buf_append_str(out, "Z\"");
}
