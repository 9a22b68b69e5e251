/* membership - asks the cluster about the member on this machine, as that member's own user. */
#ifndef MOAT_SETUP_NODE_MEMBERSHIP_H
#define MOAT_SETUP_NODE_MEMBERSHIP_H

#include "setup/connect/connection.h"
#include "setup/node/node.h"

#define MEMBERSHIP_ASK_MS  3000u
#define MEMBERSHIP_REVOKED ": revoked certificate" /* from a TLS alert, or from sshd */

/* Connect with a client directory's key, and through its SSH host unless the server is local. */
MUST_USE enum rc membership_connect(struct connection *c, const struct profile *p,
                                    struct url_list urls, bool local, struct err *err);

struct membership_call {
    enum wire_method_id method;
    const void *request;
    void *response;      /* in the setup's arena; may be NULL */
    uint64_t timeout_ms; /* 0 selects the default */
};

/* Return the URL at which the member's server listens on this machine, if it runs here. */
struct slice membership_local_url(struct node *n);

/* Make one request at a client URL or, if url is NULL, at another voter if there is one. */
MUST_USE enum rc membership_call(struct node *n, const struct slice *url,
                                 struct membership_call call, struct err *err);

struct membership {
    struct pb_member_list_response list;
    const struct pb_member *self; /* the member with the plan's ID or peer URL, or NULL */
    bool removed;                 /* the list lacks the member */
    bool revoked;                 /* the cluster rejects the user's certificate */
    struct err why;               /* set if there is no list */
};

/* Renew the member's client directory, and read the member list with a quorum. */
struct membership membership_ask(struct node *n, uint64_t timeout_ms);

struct other_voters {
    size_t count, up; /* a voter is up if it answers and has a leader */
    const char *down; /* the names of the rest, each after a space */
    size_t outbound;
    /* The size of the largest group in which one voter is connected to all the rest. It is smaller
     * than `up` if outbound members at different sites depend on `self`. */
    size_t linked;
    const struct pb_member *available; /* that one voter, or NULL if none is up */
    uint64_t leader;
};

/* Ask each voter except `self` for its status. */
struct other_voters membership_count(struct node *n, const struct pb_member_list_response *list,
                                     uint64_t self);

bool membership_has_outbound(const struct pb_member_list_response *list);
/* Ask a member whether it is connected to the member `to`. */
bool membership_is_linked(struct node *n, const struct pb_member *from, uint64_t to);

/* With -w json, print the running member's result now. */
void membership_report(struct node *n);

#endif
