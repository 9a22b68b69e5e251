/* The two messages of a call-back, for all inputs in pieces of any size. */
#include "lib/buf.h"
#include "lib/rd.h"
#include "lib/streams_layer.h"

#include "server/peer/call_back.c"
#include "server/peer/ticket.c"

/* These hand the connection to the attempt that waits for it, and get no input. */
IGNORES(on_connection, io_conn_peer, io_conn_replace_layer);

/* The real function only passes the ticket to secret_eq. */
struct attempt *stub_redeem(struct call_back *c, const struct ticket *t)
{
    static struct attempt waiting;
    CHECK(can_read(t, sizeof(*t)));
    return any_bool() ? &waiting : NULL;
}

void prove_request(void)
{
    PLANTED("server/peer/ticket.c",
            "rd_done(&r) != RC_OK || kind != TICKET_REQUEST || out->port == 0",
            "kind != TICKET_REQUEST");
    struct ticket_request request;
    enum rc rc = ticket_request_decode(any_slice(), &request);
    REACH(rc == RC_OK);
}

void prove_preface(void)
{
    PLANTED("server/peer/ticket.c", "in.n < TICKET_PREFACE_BYTES", "in.n < TICKET_BYTES");
    struct ticket ticket;
    enum rc rc = ticket_preface_decode(any_slice(), &ticket);
    REACH(rc == RC_OK);
}

void prove_arrival(void)
{
    STUBS(redeem);
    PLANTED("server/peer/call_back.c", "io_conn_replace_layer(v->conn, next);",
            "arrival_close(l, RC_OK);");
    struct peers peers;
    peers.env = &any_env;
    struct call_back call_back = {.peers = &peers};
    struct arrival *v = mem_alloc(sizeof(*v));
    *v = (struct arrival){.call_back = &call_back, .in = any_buf()};
    struct slice in = any_slice();
    bool complete = v->in.n + in.n == TICKET_PREFACE_BYTES;
    enum rc rc = arrival_feed(&v->layer, in);
    bool freed = complete && rc == RC_OK;
    CHECK(freed || is_buf(&v->in));
    REACH(freed);
}
