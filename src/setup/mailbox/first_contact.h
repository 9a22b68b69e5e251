/* first_contact - the first contact with a token's servers. It finds one that answers, or explains
 * why the token cannot be used. */
#ifndef MOAT_SETUP_MAILBOX_FIRST_CONTACT_H
#define MOAT_SETUP_MAILBOX_FIRST_CONTACT_H

#include "net/io/blocking.h"
#include "net/tls/tls.h"
#include "setup/mailbox/token.h"

/* Send an HTTP request to all endpoints at once, and set *answered to the index of the first that
 * responds. tls has the token's identity. Fails like newcomer_connect. */
MUST_USE enum rc first_contact_send(struct blocking_loop *loop, const struct token *token,
                                    struct tls *tls, size_t *answered, struct err *err);

/* Set err to say that the cluster no longer accepts the token. Returns RC_PERMISSION. */
enum rc first_contact_explain_spent(const struct token *token, struct err *err);

#endif
