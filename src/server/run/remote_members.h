/* remote_members - fetches the cluster ID and the member list from the peer URL of a running
 * server.
 *
 * A starting member asks the seeds and the other members of --initial-cluster, one after another.
 * remote_members_fetch and remote_members_find block. */
#ifndef MOAT_SERVER_RUN_REMOTE_MEMBERS_H
#define MOAT_SERVER_RUN_REMOTE_MEMBERS_H

#include "core/base/arena.h"
#include "etcd/conf/conf.h"
#include "net/tls/tls.h"
#include "wire/etcd.h"

struct remote_members {
    const char *url; /* URL of the server that answered */
    uint64_t cluster;
    bool has_keys;       /* a key was ever written; false unless the query is `complete` */
    bool may_be_partial; /* moat 0.2 ignores `complete` */
    struct pb_member *v; /* IDs, names and URLs; a member without client URLs has never run */
    size_t n;
    struct arena arena;
};

struct remote_members_query {
    const struct conf *conf;
    struct tls *tls;
    uint32_t timeout_ms; /* timeout for each URL */
    /* Return true to accept an answer, or false to ask the next server. If NULL, the first answer
     * is accepted. */
    bool (*accept)(void *arg, const struct remote_members *r);
    void *arg;
    bool complete; /* skip founders that have had no leader yet, and list only themselves */
    /* Optional: the server's loop, which must not be running yet. Its SSH session stays open. */
    struct io_loop *loop;
};

/* Ask the servers in turn. Returns RC_OK with the accepted answer in out, or RC_FOREIGN if one of
 * the servers is an etcd server. Any other result means that no answer was accepted. Call
 * remote_members_fini in every case. */
MUST_USE enum rc remote_members_fetch(const struct remote_members_query *query,
                                      struct remote_members *out, struct err *why);
/* Parse the members from a response to /members. Call remote_members_fini in every case. */
bool remote_members_parse(struct slice page, struct remote_members *out);
void remote_members_fini(struct remote_members *r);

/* Return the member with these peer URLs, resolving host names if necessary, or NULL if there is
 * none. */
const struct pb_member *remote_members_find(const struct remote_members *r,
                                            const struct conf_urls *urls);

#endif
