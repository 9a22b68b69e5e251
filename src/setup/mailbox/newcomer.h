/* newcomer - the side of the mailbox that `moat join` runs. All functions block.
 *
 * Connect, send the request, await answers until the state is final, and send the receipt. A user's
 * final state is ANSWER_GRANTED. A member starts its server at ANSWER_GRANTED, and its final state
 * is ANSWER_LEARNER or ANSWER_VOTER. Store the keys before the request and the certificates before
 * the receipt: until the receipt, a repeated request with the same keys gets the same certificates.
 *
 * Every function returns RC_CANCELED when the loop's stop_fd is readable. Every error message has
 * the cause and the next step. */
#ifndef MOAT_SETUP_MAILBOX_NEWCOMER_H
#define MOAT_SETUP_MAILBOX_NEWCOMER_H

#include "core/x509/key.h"
#include "etcd/client/client.h"
#include "setup/mailbox/message.h"

#define NEWCOMER_CONNECT_MS 5000u /* how long the token's endpoints are tried */
/* The greatest accepted difference between this machine's clock and the cluster's. */
#define NEWCOMER_CLOCK_S_MAX 60

struct newcomer;

/* Connect to one of the token's endpoints, verify the server, and compare the clocks. The loop and
 * the token must outlive the newcomer. Returns:
 *
 * RC_TIMEOUT     no endpoint answers
 * RC_FOREIGN     the server belongs to another cluster than the token
 * RC_PERMISSION  the token has expired, was used or was cancelled
 * RC_INVALID     this machine's clock is wrong */
MUST_USE enum rc newcomer_connect(struct blocking_loop *loop, const struct token *token,
                                  struct newcomer **out, struct err *err);
void newcomer_free(struct newcomer *n); /* accepts NULL */

/* Return the endpoint that answered. */
const char *newcomer_endpoint(const struct newcomer *n);

/* List the cluster's members, in the arena. */
MUST_USE enum rc newcomer_list_members(struct newcomer *n, struct arena *arena,
                                       struct pb_member_list_response *out, struct err *err);

struct newcomer_request {
    const struct pki_key *client_key; /* the client directory's key; it identifies the newcomer */
    /* For a member. Its issuer will cover the host of peer_url, localhost, 127.0.0.1 and ::1, and
     * client_url must use one of these, or else an outbound member's LAN address. */
    const struct pki_key *issuer_key;
    const char *name;
    const char *peer_url; /* "https://HOST:PORT" */
    const char *client_url;
    const char *ssh_host; /* as in struct message_request; may be NULL */
};

/* Write the request. Only public keys are sent. Returns RC_PERMISSION if a newcomer with another
 * key has used the token; err says which one, and when. */
MUST_USE enum rc newcomer_send_request(struct newcomer *n, const struct newcomer_request *r,
                                       struct err *err);

/* Wait for the first answer to the request, or for one with another state or note than the last.
 * *out is valid until newcomer_free. Returns:
 *
 * RC_TIMEOUT     at the deadline; call again. If the cluster cannot be reached, err says so. If no
 *                answer has come yet, err says which command to run where. Otherwise err is empty.
 * RC_INVALID     the answer is ANSWER_REFUSED, and err has its note; *out is set
 * RC_PERMISSION  the invitation has expired or was cancelled meanwhile */
MUST_USE enum rc newcomer_await_answer(struct newcomer *n, uint64_t deadline_ns,
                                       struct message_answer *out, struct err *err);
/* Return false if the attendant has since removed this peer host from the answer's callers. */
bool newcomer_expects_caller(struct newcomer *n, const char *host);

/* Report that the newcomer has stored everything. The attendant then makes the token worthless. If
 * the receipt is lost, it does so when the token expires. */
MUST_USE enum rc newcomer_send_receipt(struct newcomer *n, struct err *err);

const char *newcomer_describe_self(struct arena *arena); /* ACCOUNT@HOST */
/* Write a certificate request in PEM, or "" if key is NULL. */
MUST_USE enum rc newcomer_make_csr(const struct pki_key *key, const char *name, struct arena *arena,
                                   const char **out, struct err *err);

#endif
