/* announce - the startup messages of a server: log lines for scripts, and a summary for the
 * operator. */
#ifndef MOAT_SERVER_RUN_ANNOUNCE_H
#define MOAT_SERVER_RUN_ANNOUNCE_H

#include "daemon/listen/listeners.h"
#include "etcd/conf/conf.h"

/* Arguments of announce_ready, which is called when the member starts to serve clients.
 * announce_ready logs the lines that scripts wait for, and then prints the data directory, the
 * served URLs and an example command on standard output. `program` is the name by which moat was
 * invoked; if `program` is NULL, nothing is printed. */
struct announce {
    const struct conf *conf;
    uint64_t member_id;
    uint64_t cluster_id;
    const struct listeners *listeners;
    const char *data;
    const char *program;
};
void announce_ready(const struct announce *a, struct log *log);
/* Log that this member's name and client URLs have been published to the cluster. */
void announce_published(const struct announce *a, struct log *log);

/* After a snapshot restore, log the members that conf lists, as etcdutl does. */
void announce_restored(const struct conf *conf, struct log *log);

#endif
