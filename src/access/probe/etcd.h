/* etcd - measures what one credential may do on one moat or etcd server, without changing it. */
#ifndef MOAT_ACCESS_PROBE_ETCD_H
#define MOAT_ACCESS_PROBE_ETCD_H

#include "access/probe/report.h"
#include "access/rights/model.h"
#include "net/io/blocking.h"
#include "net/tls/tls.h"

struct probe_etcd_options {
    const char *url;        /* accepted by probe_target_check */
    struct tls_options tls; /* cacert, cert and key are "" if there is no such file */
    struct slice user;      /* empty for no login */
    struct slice password;
    uint64_t timeout_ms;              /* for each attempt */
    const struct access_model *model; /* the access file; NULL exactly if the report has none */
};

/* Add the findings to the report. Fails if the connection, the login or the first request fails. */
MUST_USE enum rc probe_etcd(struct blocking_loop *loop, const struct probe_etcd_options *opt,
                            struct probe_report *report, struct err *err);

#endif
