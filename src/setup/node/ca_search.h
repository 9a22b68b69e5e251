/* ca_search - collects what a member and its cluster know about their CA, for a recovery. */
#ifndef MOAT_SETUP_NODE_CA_SEARCH_H
#define MOAT_SETUP_NODE_CA_SEARCH_H

#include "setup/authority/lost_ca.h"
#include "setup/connect/connection.h"
#include "setup/node/node.h"

struct ca_search { /* {0} apart from n is empty; its texts are in the setup's arena */
    struct node *n;
    struct recovery_input ca;
    struct connection link;        /* the caller closes it */
    struct pb_range_response keys; /* below MAILBOX_PREFIX; no header if no member has answered */
};

MUST_USE enum rc ca_search_disk(struct ca_search *r);
/* Add what any member has, even without a quorum. dir has the files of a client. Returns
 * RC_PERMISSION if a certificate is the cause of the failure. */
MUST_USE enum rc ca_search_cluster(struct ca_search *r, const char *dir, struct err *why);

/* Compare this machine's clock with the member that has answered. */
MUST_USE enum rc ca_search_check_clock(struct ca_search *r);
/* Wait until the heartbeat shows that no attendant runs. Fails if it is renewed. */
MUST_USE enum rc ca_search_check_unattended(struct ca_search *r);

#endif
