/* request - SSH global requests, which apply to the whole session (RFC 4254 4).
 *
 * Replies carry no request ID and arrive in the order of the requests, so both sides keep a
 * queue. */
#ifndef MOAT_SSH_PROTO_REQUEST_H
#define MOAT_SSH_PROTO_REQUEST_H

#include "core/text/address.h"
#include "ssh/proto/session.h"

/* maximum total bytes of the peer's global requests that wait to be handled */
#define SSH_REQUESTS_BYTES_MAX (256u << 10)

/* SSH cannot revoke a granted LISTEN, so the hub sends these notices instead. Each prefix is
 * followed by the address as it was requested, ": " and the cause. */
#define SSH_NOTICE_STOPPED "stopped forwarding "
#define SSH_NOTICE_RESUMED "resumed forwarding "

enum ssh_request_kind {
    SSH_REQUEST_LISTEN,    /* tcpip-forward (RFC 4254 7.1), streamlocal-forward (PROTOCOL 2.4) */
    SSH_REQUEST_CANCEL,    /* cancel-tcpip-forward, cancel-streamlocal-forward */
    SSH_REQUEST_HOST_KEYS, /* hostkeys-00 (OpenSSH's PROTOCOL 2.5) */
    SSH_REQUEST_PROVE,     /* hostkeys-prove-00 */
    /* keepalive probe; the session answers it automatically, and any reply shows that the peer is
     * alive */
    SSH_REQUEST_PROBE,
    SSH_REQUEST_CHECK, /* check-forward@moat (ssh/proto/rights.h) */
    SSH_REQUEST_RULES, /* list-rules@moat */
    SSH_REQUEST_ENROL, /* enrol@moat (ssh/enrol/request.h) */
};

struct ssh_request {
    enum ssh_request_kind kind;
    struct address addr; /* for LISTEN and CANCEL */
    struct slice keys;   /* for HOST_KEYS and PROVE: key blobs as consecutive SSH strings */
    struct slice body;   /* for moat's own requests */
};

/* Receives the reply to a global request. rc is RC_OK if the request was granted, RC_PERMISSION if
 * it was refused, and RC_CLOSED if the session is ending. `body` holds the allocated port (u32) for
 * a LISTEN on port 0, or the signatures for a PROVE. */
typedef void ssh_answered_fn(void *arg, enum rc rc, struct slice body);

/* Send a global request; the session must be ready. `answered` is called once. If it is NULL, no
 * reply is requested. */
void ssh_request_send(struct ssh_session *s, const struct ssh_request *request,
                      ssh_answered_fn *answered, void *arg);
/* Cancel the callbacks of all pending requests that were sent with this `arg`. */
void ssh_request_forget(struct ssh_session *s, const void *arg);

/* Reply to the request that was most recently passed to the `request` callback. */
void ssh_request_answer(struct ssh_session *s, bool yes, struct slice body);

/* Append the data that a server signs to prove that it holds a host key (hostkeys-prove-00). */
void ssh_request_proof(struct slice session_id, struct slice blob, struct buf *out);

#endif
