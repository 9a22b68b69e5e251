/* request - what one end of a session asks of the other as a whole (RFC 4254 4).
 *
 * Answers have no number: they come in the order of the requests, so both ends keep a queue. */
#ifndef MOAT_SSH_PROTO_REQUEST_H
#define MOAT_SSH_PROTO_REQUEST_H

#include "core/text/address.h"
#include "ssh/proto/session.h"

#define SSH_REQUESTS_BYTES_MAX (256u << 10) /* of the peer's, waiting for their turn */

enum ssh_request_kind {
    SSH_REQUEST_LISTEN,    /* tcpip-forward (RFC 4254 7.1), streamlocal-forward (PROTOCOL 2.4) */
    SSH_REQUEST_CANCEL,    /* their cancels */
    SSH_REQUEST_HOST_KEYS, /* hostkeys-00 (OpenSSH's PROTOCOL 2.5) */
    SSH_REQUEST_PROVE,     /* hostkeys-prove-00 */
    SSH_REQUEST_PROBE,     /* keepalive: a refusal is as good as a yes. The session answers it. */
};

struct ssh_request {
    enum ssh_request_kind kind;
    struct address addr; /* LISTEN, CANCEL */
    struct slice keys;   /* HOST_KEYS, PROVE: blobs as strings, one after the other */
};

/* RC_OK: yes, with what that brings: the port (u32) of a LISTEN on port 0, the signatures of a
 * PROVE. RC_PERMISSION: no. RC_CLOSED: the session ends. */
typedef void ssh_answered_fn(void *arg, enum rc rc, struct slice body);

/* On a session that is ready. answered is called once; NULL: no answer is wanted. */
void ssh_request_send(struct ssh_session *s, const struct ssh_request *request,
                      ssh_answered_fn *answered, void *arg);
/* Call nothing with this arg any more. */
void ssh_request_forget(struct ssh_session *s, const void *arg);

/* To the request that the owner was given last. */
void ssh_request_answer(struct ssh_session *s, bool yes, struct slice body);

/* Append what is signed to prove a host's key. */
void ssh_request_proof(struct slice session_id, struct slice blob, struct buf *out);

#endif
