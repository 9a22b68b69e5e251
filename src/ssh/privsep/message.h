/* message - the protocol between the hub and its two helper processes, over a stream socket pair. A
 * message has a length, a kind, a body and optionally a file descriptor. Private to this folder. */
#ifndef MOAT_SSH_PRIVSEP_MESSAGE_H
#define MOAT_SSH_PRIVSEP_MESSAGE_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define MESSAGE_REQUEST_MAX (64u << 10) /* maximum size of a request from the hub */
/* maximum bytes of an account's file contents in one message */
#define MESSAGE_PIECE_MAX (64u << 10)

/* The message kinds, with their fields. Fields use SSH's encoding (ssh/proto/wire.h), and a name is
 * a NUL-terminated SSH string. */
enum message_kind {
    MESSAGE_ANSWER,          /* one for each request, in request order */
    MESSAGE_DEFERRED,        /* sent instead of an answer; MESSAGE_DEFERRED_ANSWER follows later */
    MESSAGE_DEFERRED_ANSWER, /* the request's number (from 1), then the fields of an answer */
    MESSAGE_CONFIG,          /* the contents of the configuration files (ssh/config/files.h) */
    /* Fields: the account name, an enum message_piece, and a piece of the account's file contents.
     * The last piece also carries the encoded account. */
    MESSAGE_ACCOUNT,
    MESSAGE_RELOAD,
    MESSAGE_LOOK_UP, /* read and track an account; field: its name */
    MESSAGE_FORGET,  /* stop tracking an account; field: its name */
    /* Bind a Unix socket. Fields: those of MESSAGE_CONNECT, then StreamLocalBindMask,
     * StreamLocalBindUnlink and a serial number that identifies this bind. */
    MESSAGE_BIND,
    /* Remove a bound Unix socket. Fields: its path, and the bind's serial number (0 for any). */
    MESSAGE_UNBIND,
    /* Connect to a Unix socket. Fields: the account, the path, the client's address, and the hub's
     * local address and port. */
    MESSAGE_CONNECT,
    /* Sign a key exchange. Fields: the algorithm, the exchange hash and the host key's index. */
    MESSAGE_SIGN,
    /* Prove possession of host keys. Fields: the algorithm, the session ID and the key blobs. */
    MESSAGE_PROVE,
    /* Tells the hub that nobody can log in. The body is a log line without a length prefix. */
    MESSAGE_LOCKOUT,
    MESSAGE_ENROL, /* fields: the client's address, and a struct enrol_request */
};

enum message_piece {
    MESSAGE_PIECE_MORE,
    MESSAGE_PIECE_LAST,
    MESSAGE_PIECE_VOID, /* discard the pieces received so far */
};

struct message {
    struct buf bytes; /* the bytes received so far */
    uint8_t kind;
    struct slice body;
    int fd; /* the received descriptor, or -1; set it to -1 when you take ownership */
};

#define MESSAGE_INIT ((struct message){.fd = -1})

struct rd;

void message_append(struct buf *out, enum message_kind kind, struct slice body);
/* Send a message on a blocking socket. `fd` is -1 or a descriptor to pass, which the caller keeps.
 * A closed peer is detected by the next read, not here. */
void message_send(int socket, enum message_kind kind, struct slice body, int fd);
/* Receive one message. Returns RC_AGAIN if it is not complete yet, RC_CLOSED if the peer is gone,
 * and RC_LIMIT if its body is longer than `max`. */
MUST_USE enum rc message_receive(int socket, size_t max, struct message *m);
/* Release the message's resources. The struct can then be reused. */
void message_fini(struct message *m);

void message_wr_name(struct buf *out, const char *name);
/* Returns a pointer into the reader's input, or "" on failure. */
const char *message_rd_name(struct rd *r);

#endif
