/* message - what the hub and its two helpers say to each other over a pair of stream sockets: a
 * length, a kind, bytes, and perhaps a descriptor. Only for this folder. */
#ifndef MOAT_SSH_PRIVSEP_MESSAGE_H
#define MOAT_SSH_PRIVSEP_MESSAGE_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define MESSAGE_REQUEST_MAX (64u << 10) /* bytes of one that the hub sends */
#define MESSAGE_PIECE_MAX   (64u << 10) /* bytes of an account's record in one message */

/* Fields are as in SSH (ssh/proto/wire.h); a name is a string that ends in a zero. */
enum message_kind {
    MESSAGE_ANSWER,          /* one for each request, in their order */
    MESSAGE_DEFERRED,        /* in place of an answer, which will come as MESSAGE_LATE */
    MESSAGE_DEFERRED_ANSWER, /* the request's number, counted from 1; then as an answer */
    MESSAGE_CONFIG,          /* its record */
    MESSAGE_ACCOUNT, /* name, enum message_piece, a piece of its record, with the last the account
                      */
    MESSAGE_RELOAD,
    MESSAGE_LOOK_UP, /* name */
    MESSAGE_FORGET,  /* name */
    MESSAGE_BIND,    /* as for a connect; mask, unlink, serial */
    MESSAGE_UNBIND,  /* path, serial of the bind or 0 */
    MESSAGE_CONNECT, /* account, path, address, local address, local port */
    MESSAGE_SIGN,    /* algorithm, hash, number of the key */
    MESSAGE_PROVE,   /* algorithm, session's ID, blobs */
    MESSAGE_LOCKOUT, /* news: a line for the log, without a length */
};

enum message_piece {
    MESSAGE_PIECE_MORE,
    MESSAGE_PIECE_LAST,
    MESSAGE_PIECE_VOID, /* discard the pieces so far */
};

struct message {
    struct buf bytes; /* that have arrived */
    uint8_t kind;
    struct slice body;
    int fd; /* -1: none. Whoever takes it sets that. */
};

#define MESSAGE_INIT ((struct message){.fd = -1})

struct rd;

void message_append(struct buf *out, enum message_kind kind, struct slice body);
/* To a socket that blocks. fd (-1: none) stays the caller's. A peer that has gone is noticed by the
 * next read. */
void message_send(int socket, enum message_kind kind, struct slice body, int fd);
/* RC_AGAIN: call again when there is more. RC_CLOSED; RC_LIMIT: its body is longer than max. */
MUST_USE enum rc message_receive(int socket, size_t max, struct message *m);
void message_fini(struct message *m); /* ready for the next one */

void message_wr_name(struct buf *out, const char *name);
const char *message_rd_name(struct rd *r); /* borrowed; "" after a failure */

#endif
