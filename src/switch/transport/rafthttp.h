/* rafthttp - etcd's peer protocol over HTTP/1.1, and the route /moat/switch.
 *
 * The transport connects to the members in the member's list, and passes what it receives to the
 * engine, never from within a call that the engine has made. After the takeover, it carries only
 * takeover messages. Sending never fails, but a message may be lost. */
#ifndef MOAT_SWITCH_TRANSPORT_RAFTHTTP_H
#define MOAT_SWITCH_TRANSPORT_RAFTHTTP_H

#include "net/http/http.h"
#include "switch/engine/engine.h"

struct io_loop;
struct rafthttp;
struct tls;

/* The handler of connections to the peer URLs. Initialize it with {0}, and keep it until they have
 * all closed, which may be after rafthttp_free. The fields are private. */
struct rafthttp_port {
    struct http_handler handler;
    struct http_handler *fallback;
    struct rafthttp *transport;
    struct http_budget budget;
};

struct rafthttp_options {
    struct io_loop *loop;
    struct rafthttp_port *port;
    struct switch_engine *engine;
    struct member *member;
    struct storage *storage;
    struct tls *tls;      /* for outgoing connections */
    bool tls_only;        /* peers must present certificates */
    const char *snap_dir; /* member/snap, which receives INDEX.snap.db */
    /* Called on a worker thread. A received database is kept only if this accepts it. */
    enum rc (*check_snapshot)(const char *path, uint64_t index, struct err *err);
    void *arg;
    void (*on_removed)(void *arg); /* a peer has answered that this member was removed */
};

struct rafthttp *rafthttp_new(const struct rafthttp_options *opt);
/* Ends its own connections and requests, while the server may keep running. Call this before
 * member_free. Accepts NULL. */
void rafthttp_free(struct rafthttp *t);
/* Call this in each event loop iteration, after member_turn. */
void rafthttp_turn(struct rafthttp *t);
/* Return true if no message waits for a connected peer. A stopping member waits briefly for this
 * before rafthttp_free. */
bool rafthttp_is_flushed(const struct rafthttp *t);

/* Return the HTTP layer for a connection to a peer URL. `fallback` serves the other routes, and all
 * routes after rafthttp_free. The connection is not among the server's http_conns, so its stream
 * keeps working while the server waits for its clients to finish. */
struct layer *rafthttp_accept(struct rafthttp *t, struct http_handler *fallback,
                              const struct http_peer *peer);

/* These implement the callbacks of struct switch_options. */
void rafthttp_send(struct rafthttp *t, const struct raftpb_message *m);
void rafthttp_send_takeover(struct rafthttp *t, uint64_t to, struct slice message);
void rafthttp_ask_leader(struct rafthttp *t, uint64_t leader, enum leader_rpc_kind kind,
                         int64_t lease, uint64_t number);

/* Return the applied index at the last hash comparison that matched an etcd member's, or UINT64_MAX
 * if there is no etcd member to compare with. */
uint64_t rafthttp_verified(const struct rafthttp *t);
/* Begin the next comparison now, unless this index is verified or a comparison is under way. */
void rafthttp_verify(struct rafthttp *t, uint64_t index);
/* Return true if the member has acknowledged the last takeover message at its peer URLs. */
bool rafthttp_reaches(const struct rafthttp *t, uint64_t id);
/* Append etcd's metrics of the connections to peers. Appends nothing after the takeover. */
void rafthttp_metrics(const struct rafthttp *t, struct buf *out);

#endif
