/* remote_members - fetches the cluster ID and the member list from the peer URL of a running
 * server.
 *
 * A starting member asks the seeds and the other members of --initial-cluster, one after another.
 * roster_fetch and roster_find block. */
#ifndef MOAT_SERVER_RUN_REMOTE_MEMBERS_H
#define MOAT_SERVER_RUN_REMOTE_MEMBERS_H

#include "core/base/arena.h"
#include "etcd/conf/conf.h"
#include "net/tls/tls.h"
#include "wire/etcd.h"

struct roster {
    const char *url; /* URL of the server that answered */
    uint64_t cluster;
    struct pb_member *v; /* IDs, names and URLs; a member without client URLs has never run */
    size_t n;
    struct arena arena;
};

struct roster_query {
    const struct conf *conf;
    struct tls *tls;
    uint32_t timeout_ms; /* timeout for each URL */
    /* Return true to accept an answer, or false to ask the next server. If NULL, the first answer
     * is accepted. */
    bool (*accept)(void *arg, const struct roster *r);
    void *arg;
};

/* Ask the servers in turn. Returns RC_OK with the accepted answer in out, or RC_FOREIGN if one of
 * the servers is an etcd server. Any other result means that no answer was accepted. Call
 * roster_fini in every case. */
MUST_USE enum rc roster_fetch(const struct roster_query *query, struct roster *out,
                              struct err *why);
/* Parse the members from a response to /members. Call roster_fini in every case. */
bool roster_parse(struct slice page, struct roster *out);
void roster_fini(struct roster *r);

/* Return the member with these peer URLs, resolving host names if necessary, or NULL if there is
 * none. */
const struct pb_member *roster_find(const struct roster *r, const struct conf_urls *urls);

#endif
