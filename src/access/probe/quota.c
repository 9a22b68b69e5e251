/* quota - decides whether a write attempt could raise the NOSPACE alarm.
 *
 * If the database has reached its quota, etcd before 3.4.20 and 3.5.7 raises the alarm for any
 * transaction, even one without a put (etcd-io/etcd#13435). Only /metrics gives its quota. */
#include "access/probe/inner.h"

#include <stdlib.h>

/* Return the value of a gauge in Prometheus' text format, or 0. */
static double gauge(const char *page, const char *name_and_blank)
{
    for (const char *at = page; (at = strstr(at, name_and_blank)); at++)
        if (at == page || at[-1] == '\n')
            return strtod(at + strlen(name_and_blank), NULL);
    return 0;
}

const char *probe_quota_risk(struct probe_run *p)
{
    const char *page;
    if (!p->quota_checks_all)
        return NULL;
    if (p->link.broken)
        return p->link.broken;
    (void)probe_link_fetch(&p->link, "/metrics", NULL, &page);
    double size = gauge(page, "etcd_mvcc_db_total_size_in_bytes ");
    double quota = gauge(page, "etcd_server_quota_backend_bytes ");
    if (quota < 0 || (size > 0 && size + PROBE_QUOTA_MARGIN < quota)) /* negative: no quota */
        return NULL;
    return probe_report_printf(
        p->report,
        "not tried, because %s, and on a full database this etcd raises the "
        "NOSPACE alarm for any transaction; upgrade to 3.4.20, 3.5.7 or later",
        quota > 0 ? "the database has reached its quota" : "/metrics does not show the quota");
}

/* Take the number before the next dot, ignoring a suffix such as "-rc". */
static unsigned take_number(struct slice *version)
{
    struct slice digits = slice_take_until(version, '.');
    unsigned n = 0;
    for (size_t i = 0; i < digits.n && i < 4 && digits.p[i] >= '0' && digits.p[i] <= '9'; i++)
        n = n * 10 + (unsigned)(digits.p[i] - '0');
    return n;
}

bool probe_quota_checks_all(struct slice version)
{
    unsigned major = take_number(&version);
    unsigned minor = take_number(&version);
    unsigned patch = take_number(&version);
    if (major != 3)
        return major < 3;
    return minor < 4 || (minor == 4 && patch < 20) || (minor == 5 && patch < 7);
}
