/* writer - follows a cluster, and stores its history in a bucket or directory (`moat backup run`).
 *
 * One event loop serves the watch, the snapshot stream, the reports and /metrics. Calls to the
 * store block, so they run on other threads. src/backup/writer/inner.h describes the parts. */
#ifndef MOAT_BACKUP_WRITER_WRITER_H
#define MOAT_BACKUP_WRITER_WRITER_H

#include "backup/config/config.h"
#include "core/base/log.h"
#include "etcd/client/client.h"

#define WRITER_STOP_MS     10000u   /* time to upload the last revisions after a signal */
#define WRITER_MAINTAIN_MS 3600000u /* interval between calls of writer_options.maintain */

/* Everything is borrowed until writer_run returns. */
struct writer_options {
    const struct backup_config *config; /* with the signing key; the marker need not be checked */
    bool once;                          /* return as soon as the backup is up to date */
    const unsigned *signals;            /* how often the writer has been asked to stop */
    struct blocking_loop *loop;
    const struct slice *endpoints; /* at least one */
    size_t endpoints_n;
    uint64_t timeout_ms; /* for one call to the cluster */
    bool skip_verify;    /* --insecure-skip-tls-verify */
    /* Fill in the options of a new client for the cluster, with a new out->tls. */
    enum rc (*client_options)(void *arg, struct client_options *out, struct err *err);
    /* Optional. For work such as renewing a certificate. It may run the loop. */
    void (*maintain)(void *arg);
    void *arg;
    struct log *log;
};

/* Run until *opt->signals is not 0, or with opt->once until the backup is up to date.
 *
 * Failures are logged and retried. The function gives up only if the settings or credentials are
 * wrong before the first success, if the target now holds another backup, if opt->once is set and a
 * failure persists, or if received revisions could not be uploaded before stopping. Returns
 * RC_INVALID if the cause is a wrong setting or key, and another error otherwise. */
MUST_USE enum rc writer_run(const struct writer_options *opt, struct err *err);

#endif
