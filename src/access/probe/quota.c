/* quota - decides whether a write attempt could raise the NOSPACE alarm.
 *
 * If its database has reached the quota, etcd 3.4 raises the alarm for any transaction, even one
 * without a put, and before it checks permissions. Its Status call does not give the quota. */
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
    struct pb_status_response status;
    const char *page = "";
    if (!p->quota_checks_all)
        return NULL;
    if (p->link.broken)
        return p->link.broken;
    (void)probe_link_fetch(&p->link, "/metrics", NULL, &page);
    double size = gauge(page, "etcd_mvcc_db_total_size_in_bytes ");
    double quota = gauge(page, "etcd_server_quota_backend_bytes ");
    if (quota == 0)
        quota = (double)p->opt->quota_bytes;
    if (probe_link_call(&p->link, METHOD_STATUS, &(struct pb_status_request){0}, &status).outcome ==
        OUTCOME_ALLOWED)
        size = (double)status.db_size;
    if (quota < 0) /* disabled */
        return NULL;
    if (!(quota > 0) || !(size > 0))
        return "not tried, because /metrics does not show the quota, and on a full etcd any "
               "transaction raises the NOSPACE alarm; set --quota-backend-bytes";
    if (size + PROBE_QUOTA_MARGIN >= quota)
        return "not tried, because the database has reached its quota, so any transaction could "
               "raise the NOSPACE alarm; compact and defragment the database first";
    return NULL;
}
