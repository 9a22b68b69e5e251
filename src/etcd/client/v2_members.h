/* v2_members - the members of a cluster, by etcd's v2 API (etcd/client/v2.h).
 *
 * These calls block. They fail as client_v2_do, or since the server refuses. */
#ifndef MOAT_ETCD_CLIENT_V2_MEMBERS_H
#define MOAT_ETCD_CLIENT_V2_MEMBERS_H

#include "etcd/client/v2_json.h"

#define CLIENT_V2_MEMBERS "/v2/members"

struct client_v2_member { /* each text has a zero behind it */
    struct slice id;      /* hexadecimal */
    struct slice name;    /* empty: it has not started yet */
    struct client_v2_texts peer_urls;
    struct client_v2_texts client_urls;
};

struct client_v2_members {
    struct client_v2_member *v;
    size_t n;
};

/* Whom to ask, until when, and where the outcome goes. */
struct client_v2_asking {
    struct client_v2 *client;
    uint64_t deadline_ns;
    struct arena *arena;
    struct client_v2_failure *failure;
};

MUST_USE enum rc client_v2_members_list(const struct client_v2_asking *a,
                                        struct client_v2_members *out);
/* The same from the answer to a GET of CLIENT_V2_MEMBERS, for a caller that must not block. */
MUST_USE enum rc client_v2_members_read(const struct client_v2_answer *answer, struct arena *arena,
                                        struct client_v2_members *out, struct client_v2_failure *f);
MUST_USE enum rc client_v2_members_leader(const struct client_v2_asking *a,
                                          struct client_v2_member *out);
MUST_USE enum rc client_v2_members_add(const struct client_v2_asking *a,
                                       struct client_v2_texts peer_urls,
                                       struct client_v2_member *out);
MUST_USE enum rc client_v2_members_update(const struct client_v2_asking *a, struct slice id,
                                          struct client_v2_texts peer_urls);
/* One that was removed before is no error. */
MUST_USE enum rc client_v2_members_remove(const struct client_v2_asking *a, struct slice id);

/* Make the client URLs of all members the client's endpoints. RC_NOT_FOUND: they have none. */
MUST_USE enum rc client_v2_members_sync(const struct client_v2_asking *a);

#endif
