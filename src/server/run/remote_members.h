/* remote_members - the cluster ID and member list that a running server reports on its peer URL.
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
    const char *url; /* of the server that answered */
    uint64_t cluster;
    struct pb_member *v; /* IDs, names and URLs; a member without client URLs has never run */
    size_t n;
    struct arena arena;
};

struct roster_query {
    const struct conf *conf;
    struct tls *tls;
    uint32_t timeout_ms; /* for each URL */
    /* Returns false to ask the next server. NULL: the first answer is accepted. */
    bool (*accept)(void *arg, const struct roster *r);
    void *arg;
};

/* RC_OK: out is the accepted answer. RC_FOREIGN: one of the servers is an etcd. Any other result
 * means that no answer was accepted. Call roster_fini in every case. */
MUST_USE enum rc roster_fetch(const struct roster_query *query, struct roster *out,
                              struct err *why);
/* Read the members from an answer to /members. Call roster_fini in every case. */
bool roster_parse(struct slice page, struct roster *out);
void roster_fini(struct roster *r);

/* The member with these peer URLs, resolving host names if necessary; NULL if there is none. */
const struct pb_member *roster_find(const struct roster *r, const struct conf_urls *urls);

#endif
