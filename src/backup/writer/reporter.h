/* reporter - sends the writer's report to every member, so that `moat doctor` and the status page
 * notice a backup that has stopped.
 *
 * The reporter has its own connections and runs by itself on the event loop. It contacts each
 * endpoint, and each other member at its first client URL. A password or token goes to such a URL
 * only over verified TLS. Servers that do not know the method, such as etcd and moat 0.2, are
 * skipped silently. Other failures are logged once and never stop the backup. */
#ifndef MOAT_BACKUP_WRITER_REPORTER_H
#define MOAT_BACKUP_WRITER_REPORTER_H

#include "core/base/log.h"
#include "etcd/client/client.h"
#include "wire/backup_report.h"

#define REPORTER_EVERY_MS       10000u  /* how often the writer should call reporter_send */
#define REPORTER_CALL_MS        5000u   /* timeout of one call */
#define REPORTER_UNSUPPORTED_MS 300000u /* pause for a server that does not know the method */
#define REPORTER_SERVERS_MAX    64u

struct reporter_options { /* copied */
    struct blocking_loop *loop;
    /* Fill in the options of a new client for the cluster, with a new out->tls. The endpoints and
     * credentials must stay valid as long as the reporter. */
    enum rc (*client_options)(void *arg, struct client_options *out, struct err *err);
    bool skip_verify; /* --insecure-skip-tls-verify */
    /* Called on the loop when reporter_busy has become false. May be NULL. */
    void (*idle)(void *arg);
    void *arg;
    struct log *log;
};

struct reporter;

struct reporter *reporter_new(const struct reporter_options *opt);
void reporter_free(struct reporter *r); /* accepts NULL */

/* Send a copy of the report to every member; it replaces a report that is still waiting. The
 * reporter sets `host` and `sent_ms`, shortens the texts, repairs their UTF-8, and keeps the last
 * BACKUP_REPORT_GAPS_MAX gaps. gaps_total may be 0 if `gaps` is complete. */
void reporter_send(struct reporter *r, const struct pb_backup_report *report);
/* Return true until every server has accepted the last report or has failed. */
bool reporter_busy(const struct reporter *r);

#endif
