/* inner - defines struct server and the functions that its source files share. Private to this
 * folder. */
#ifndef MOAT_SERVER_RUN_INNER_H
#define MOAT_SERVER_RUN_INNER_H

#include "core/env/metrics.h"
#include "daemon/life/daemon.h"
#include "daemon/listen/listeners.h"
#include "server/datadir/resident.h"
#include "server/outbound/streams.h"
#include "server/run/ca_feed.h"
#include "server/run/cluster_log.h"
#include "server/run/examiner.h"
#include "server/run/first_start.h"
#include "server/run/installing.h"
#include "server/run/peer_transport.h"
#include "server/run/port_locks.h"
#include "server/run/reconciling.h"
#include "server/run/repair.h"
#include "server/run/revocations.h"
#include "server/run/switching.h"
#include "server/sshd/watch.h"

/* The objects that exist from server_open until server_close. */
struct open_member {
    struct storage *storage; /* also open between LIFE_INSTALL and the next server_open */
    uint64_t pairing;        /* the ID that ties the database to its WAL; see pairing.h */
    struct member *member;
    struct services services; /* closed during a repair */
    struct resident resident;
};

struct server {
    struct conf *conf;
    struct daemon daemon;
    struct io_loop *loop;
    struct env *env;
    enum life_state state;
    struct events events;
    enum rc failure; /* the code of the error that raised LIFE_EVENTS_FATAL; `err` has the text */
    struct err *err; /* the `err` argument of server_run */
    char *damage;    /* the description of the damage that last raised LIFE_DAMAGED */
    struct open_member open;
    struct datadir dir;
    struct identity id;
    struct first_start first_start;
    struct audit_log *audit; /* NULL without --audit-log */
    struct peer_transport peer_transport;
    struct cluster_log cluster_log;
    struct examiner examiner;
    struct installing installing; /* answers clients while the services are closed */
    struct repair repair;
    struct switching switching;
    struct reconciling reconciling;
    struct jwt *jwt; /* NULL if the server issues simple tokens instead of JWTs */
    struct http_budget budget;
    struct http_conns conns;
    struct metrics metrics;
    struct http_limits http_limits;
    struct tls_config clients; /* TLS settings for client connections */
    struct tls_config peers;
    struct revocations revocations;
    struct ca_feed ca_feed;
    struct port_locks port_locks;
    struct own_sshd_watch sshd;
    struct listeners listeners;
    struct outbound_streams streams;
    struct timer removed;     /* fires after this member is removed from the cluster */
    const char **client_urls; /* the advertised client URLs, for the member list */
    const char *program;      /* the `program` argument of server_run */
    bool started;             /* the listeners accept connections, and signals are caught */
    bool published;           /* the "published local member" line has been logged */
    bool ready;               /* the "ready to serve client requests" line has been logged */
};

static inline bool server_has_failed(const struct server *s)
{
    return s->events.pending & LIFE_EVENTS_FATAL;
}

/* Bind the server's addresses, and choose the handler for each kind of listener (listen.c). */
MUST_USE enum rc server_listen(struct server *s, struct err *err);
void server_stop_listening(struct server *s);
/* Callback for tls_config_options.serve_protocol. */
struct layer *server_accept_stream(void *server, const struct http_peer *peer,
                                   listen_serve_fn *serve_http);
/* Start checking this machine's sshd, if the other members connect through it. */
void server_watch_sshd(struct server *s);
void server_follow_route(void *server); /* callback for ca_feed.on_route */

/* The functions below are in lifecycle.c. */

/* Log a fatal error, after which no write is safe, and stop the server. Writes that were already
 * acknowledged are on disk. */
void server_fail(void *arg, enum rc rc, const char *sentence);
/* Callback for member_options.on_damage. */
void server_on_damage(void *arg, bool midway);
/* Stop soon, because this member was removed from the cluster. */
void server_on_removed(void *arg);
/* Call this when s->dir and s->id describe the member that is to be opened. */
void server_adopt_data(struct server *s);
/* Execute lifecycle steps until the server must stop, and return s->failure. While s->started is
 * false, return at the point where the event loop would run. */
MUST_USE enum rc server_advance(struct server *s);
/* Execute the last lifecycle step, which closes the member. rc is the server's result so far. */
void server_stop(struct server *s, enum rc rc);

/* The functions below are in data.c. The first two may run the event loop. */

/* Execute LIFE_OPEN or LIFE_REPAIR. The caller must close the member even if this function
 * fails. */
MUST_USE enum rc server_open(struct server *s, const struct life_step *step, struct err *err);
MUST_USE enum rc server_install(struct server *s, struct err *err);
/* Close the connections, the member and its database. s->installing answers clients from now on. */
void server_close(struct server *s, const struct life_step *step);
/* Connect to the other members in moat's peer protocol. */
void server_open_peers(struct server *s);
/* Close all connections to clients and peers. */
void server_disconnect(struct server *s);
/* Log the server's "published" and "ready" messages when they become true. */
void server_announce(struct server *s);

/* The functions below are in membership.c, for --members-file. */

/* Start the reconciler, and adopt the stored member if there is one. */
MUST_USE enum rc membership_start(struct server *s, struct err *err);
/* Pass the opened member to the reconciler. Returns RC_FOREIGN if the member's data does not belong
 * to this server. */
MUST_USE enum rc membership_check(struct server *s, struct err *err);
/* These functions execute the lifecycle actions LIFE_LEAVE, LIFE_RETIRE and LIFE_ADOPT. */
void membership_leave(struct server *s, enum server_state waits_as);
MUST_USE enum rc membership_retire(struct server *s, struct err *err);
MUST_USE enum rc membership_adopt(struct server *s, struct err *err);

#endif
