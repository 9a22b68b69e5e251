/* message - what a newcomer and the attendant write to an invitation's mailbox
 * (docs/internals/formats/invitations.md).
 *
 * Other users of the cluster may be able to write to the mailbox, so each message is authenticated
 * with a key that is derived from the token. No message contains a secret. */
#ifndef MOAT_SETUP_MAILBOX_MESSAGE_H
#define MOAT_SETUP_MAILBOX_MESSAGE_H

#include "core/text/fields.h"
#include "core/x509/key.h"
#include "setup/mailbox/token.h"

#define MESSAGE_BYTES_MAX (1u << 20)
/* A request is stored in its invitation's file, which must stay small enough to be read. */
#define MESSAGE_REQUEST_BYTES_MAX (32u << 10)
#define MESSAGE_ID_LEN            32u

enum message_kind { MESSAGE_REQUEST, MESSAGE_ANSWER, MESSAGE_RECEIPT, MESSAGE_KINDS };

struct message_request {
    const char *from; /* "ACCOUNT@HOST", as the newcomer describes itself */
    int64_t at_s;
    const char *nonce;      /* distinguishes the attempts of one newcomer */
    const char *client_csr; /* proves possession of the client key */
    /* For a member: */
    const char *name;
    const char *peer_url;
    const char *client_url; /* for an outbound member: with its LAN address */
    const char *issuer_csr;
    const char *ssh_host; /* "PORT TYPE BASE64" of its sshd; "" in a cluster without SSH */
};

enum answer_state {
    ANSWER_PENDING, /* the request is accepted, but the cluster cannot add a member yet */
    /* The request is refused, or the member was removed again. The certificates of earlier answers
     * are revoked. The token can be used for another request until it expires. */
    ANSWER_REFUSED,
    ANSWER_GRANTED, /* the certificates are issued; a member is a learner, and must start now */
    ANSWER_LEARNER, /* the member has caught up; it is a standby, or waits for another newcomer */
    ANSWER_VOTER,
    ANSWER_STATES
};

/* The fields from `user` on are set once the request is granted. Unused strings are "". */
struct message_answer {
    const char *request;  /* the ID of the request that is answered (message_id) */
    unsigned state;       /* enum answer_state */
    const char *note;     /* a sentence about the state; for a refusal, the cause and what to do */
    bool name_taken;      /* the request was refused only because of the member's name */
    bool address_taken;   /* the request was refused because a running member has the address */
    bool admits_outbound; /* false from an attendant before 0.6 */
    const char *user;
    const char *client_cert; /* the client directory's cert.pem */
    const char *servers;     /* servers.pem */
    const char *trust;       /* trust.pem; "" if the CA is not sealed */
    const char *route;       /* an offer (pki/trust/route_files.h), or "" */
    struct texts endpoints;  /* the client URLs of the reachable voters, without the newcomer's */
    /* For a member. The first six are the files of its issuer's directory. */
    const char *issuer_cert; /* cert.pem */
    const char *server_cert; /* server-cert.pem; an attendant of 0.3.0 sends none */
    const char *ca;          /* ca.pem */
    const char *members;     /* members.pem */
    const char *crl;         /* crl.pem */
    const char *members_crl; /* members-crl.pem */
    /* The value for initial-cluster, with the newcomer. It is current as of this answer. */
    const char *initial_cluster;
    /* The peer hosts of the running members, which connect to the newcomer. */
    struct texts callers;
    /* Changes if the member was removed and added again; data of the earlier ID is then useless. */
    uint64_t member_id;
    uint64_t cluster_id;
};

struct message_receipt {
    const char *request;
};

/* Return the key of a message in the cluster. The caller frees it. */
MUST_USE char *message_key(const char *invitation_id, enum message_kind kind);

/* Append a message, which is the struct that belongs to `kind`. NULL strings are written as "". */
void message_write(const struct token *t, enum message_kind kind, const void *message,
                   struct buf *out);

/* Parse a message into the struct that belongs to `kind`, with its strings in the arena. Returns
 * RC_PERMISSION if no holder of the token wrote it, and RC_MALFORMED if it cannot be parsed. */
MUST_USE enum rc message_read(const struct token *t, enum message_kind kind, struct slice text,
                              struct arena *arena, void *out);

/* Return whether two requests have the same client key, and whether they also ask for the same. */
bool message_same_key(const struct message_request *a, const struct message_request *b);
bool message_same_request(const struct message_request *a, const struct message_request *b);

/* Compute the common name for client_csr, which ties it to the rest of the request. */
void message_binding(const struct message_request *r, char out[MESSAGE_ID_LEN + 1]);
/* Return whether the holder of the client key wrote this request. Without that proof, another
 * holder of the token may have copied client_csr from the mailbox. */
bool message_is_bound(const struct message_request *r);

/* Return the key of a certificate request, or NULL if the request is not signed with that key. The
 * caller frees the key. */
struct pki_key *message_csr_key(const char *csr);

/* Compute the ID of a written message. */
void message_id(struct slice text, char out[MESSAGE_ID_LEN + 1]);

#endif
