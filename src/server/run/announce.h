/* announce - the messages of a starting server, for scripts and for people. */
#ifndef MOAT_SERVER_RUN_ANNOUNCE_H
#define MOAT_SERVER_RUN_ANNOUNCE_H

#include "daemon/listen/listeners.h"
#include "etcd/conf/conf.h"

/* The member serves clients: log the lines that scripts wait for. Then print, on standard output,
 * where the data are, what is served, and what to try. program is the name that moat was called by;
 * NULL: print none of that. */
struct announce {
    const struct conf *conf;
    uint64_t member_id;
    uint64_t cluster_id;
    const struct listeners *listeners;
    const char *data;
    const char *program;
};
void announce_ready(const struct announce *a, struct log *log);
/* The cluster knows this member's name and client URLs. */
void announce_published(const struct announce *a, struct log *log);

/* A snapshot has been restored: log the members that conf names, as etcdutl does. */
void announce_restored(const struct conf *conf, struct log *log);

#endif
