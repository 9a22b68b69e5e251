/* v2_members - client for the v2 members API (etcd/client/v2.h).
 *
 * These calls block. They fail like client_v2_do, or because the server rejects the request. */
#ifndef MOAT_ETCD_CLIENT_V2_MEMBERS_H
#define MOAT_ETCD_CLIENT_V2_MEMBERS_H

#include "etcd/client/v2_json.h"

#define CLIENT_V2_MEMBERS "/v2/members"

struct client_v2_member { /* all strings are NUL-terminated */
    struct slice id;      /* hexadecimal */
    struct slice name;    /* empty if the member has not started yet */
    struct client_v2_texts peer_urls;
    struct client_v2_texts client_urls;
};

struct client_v2_members {
    struct client_v2_member *v;
    size_t n;
};

/* The arguments that all calls share: the client, the deadline, and where to store the result or
 * the failure. */
struct client_v2_members_call {
    struct client_v2 *client;
    uint64_t deadline_ns;
    struct arena *arena;
    struct client_v2_failure *failure;
};

MUST_USE enum rc client_v2_members_list(const struct client_v2_members_call *a,
                                        struct client_v2_members *out);
/* Parse the response to a GET of CLIENT_V2_MEMBERS. This is for callers that cannot block in
 * client_v2_members_list. */
MUST_USE enum rc client_v2_members_read(const struct client_v2_answer *answer, struct arena *arena,
                                        struct client_v2_members *out, struct client_v2_failure *f);
MUST_USE enum rc client_v2_members_leader(const struct client_v2_members_call *a,
                                          struct client_v2_member *out);
MUST_USE enum rc client_v2_members_add(const struct client_v2_members_call *a,
                                       struct client_v2_texts peer_urls,
                                       struct client_v2_member *out);
MUST_USE enum rc client_v2_members_update(const struct client_v2_members_call *a, struct slice id,
                                          struct client_v2_texts peer_urls);
/* Remove a member. It is not an error if the member was already removed. */
MUST_USE enum rc client_v2_members_remove(const struct client_v2_members_call *a, struct slice id);

/* Set the client's endpoints to the client URLs of all reachable members. If there are outbound
 * members, the endpoint that has answered is kept too. Returns RC_NOT_FOUND if no member has a
 * client URL. */
MUST_USE enum rc client_v2_members_sync(const struct client_v2_members_call *a);

#endif
