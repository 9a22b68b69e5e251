/* inner - struct server. Private to this folder. */
#ifndef MOAT_SERVER_RUN_INNER_H
#define MOAT_SERVER_RUN_INNER_H

#include "core/env/metrics.h"
#include "daemon/life/daemon.h"
#include "daemon/listen/listeners.h"
#include "server/datadir/resident.h"
#include "server/run/ca_feed.h"
#include "server/run/cluster_log.h"
#include "server/run/examiner.h"
#include "server/run/first_start.h"
#include "server/run/installing.h"
#include "server/run/peer_transport.h"
#include "server/run/reconciling.h"
#include "server/run/repair.h"
#include "server/run/revocations.h"
#include "server/run/switching.h"

struct server {
    struct conf *conf;
    struct daemon daemon;
    struct io_loop *loop;
    struct env *env;
    struct datadir dir;
    struct identity id;
    struct first_start first_start;
    struct storage *storage;
    uint64_t pairing; /* of the storage and the log */
    struct member *member;
    struct audit_log *audit; /* NULL without --audit-log */
    struct peer_transport peer_transport;
    struct cluster_log cluster_log;
    struct examiner examiner;
    struct services services;     /* closed while a snapshot is installed */
    struct installing installing; /* answers clients while the services are closed */
    struct repair repair;
    struct switching switching;
    struct reconciling reconciling;
    struct jwt *jwt; /* NULL: tokens are simple ones */
    struct http_budget budget;
    struct http_conns conns;
    struct metrics metrics;
    struct http_limits http_limits;
    struct tls_config clients; /* TLS */
    struct tls_config peers;
    struct revocations revocations;
    struct ca_feed ca_feed;
    struct listeners listeners;
    struct timer removed;     /* runs when this member was removed from the cluster */
    const char **client_urls; /* texts, for the member list */
    struct resident resident;
    const char *program; /* server_run's */
    bool started; /* start has returned, so the member is opened for an installation or a repair */
    bool looping; /* the main event loop is running, not a nested one */
    bool published; /* the log says so */
    bool ready;     /* likewise */
    enum rc fatal;
    struct err *err; /* server_run's */
};

/* Bind the server's addresses, and choose the handler for each kind of listener (listen.c). */
MUST_USE enum rc server_listen(struct server *s, struct err *err);

/* The functions below are in data.c. */

/* Log why nothing can be written safely any more, and stop. Acknowledged writes are on disk. */
void server_fail(void *arg, enum rc rc, const char *sentence);
/* Stop soon, because this member was removed from the cluster. */
void server_on_removed(void *arg);
/* Connect to the other members in moat's peer protocol. */
void server_open_peers(struct server *s);

/* The following functions may run the event loop, except server_announce. */

/* Open the member and its services. If the database is damaged or missing, begin its repair. */
MUST_USE enum rc server_open_data(struct server *s, struct err *err);
/* Begin the repair of damage that the running member has found. */
MUST_USE enum rc server_repair(struct server *s, struct err *err);
/* Stop waiting for a peer's database, and rebuild the database from the WAL. */
MUST_USE enum rc server_rebuild(struct server *s, struct err *err);
/* During the switch from etcd, close the member and open it again. */
MUST_USE enum rc server_reopen_switching(struct server *s, struct err *err);
/* Replace the database with the received snapshot, and open the member again. */
MUST_USE enum rc server_install(struct server *s, struct err *err);
/* Log that the server is ready, once it is. */
void server_announce(struct server *s);
void server_transfer_leadership(struct server *s);
/* Close all connections to clients and peers. */
void server_disconnect(struct server *s);
/* Close the member and its database, as a crash would. */
void server_close_data(struct server *s);

/* The functions below are in membership.c, for --members-file. */

/* Open the stored member, or begin to wait without one. */
MUST_USE enum rc membership_start(struct server *s, struct err *err);
/* Pass the opened member to the reconciler. Returns RC_FOREIGN if it is not this server's. */
MUST_USE enum rc membership_check(struct server *s, struct err *err);
/* After the event loop has stopped: is there a step for membership_change? */
bool membership_is_due(const struct server *s);
MUST_USE enum rc membership_change(struct server *s, struct err *err);

#endif
