/* graph - who can reach what: from a credential, through an endpoint, to key prefixes.
 *
 * An SSH key leads to addresses. A certificate or a password leads through the client API to keys.
 * All strings of a graph are single lines without control characters (access/rights/key_text.h). */
#ifndef MOAT_ACCESS_GRAPH_GRAPH_H
#define MOAT_ACCESS_GRAPH_GRAPH_H

#include "access/ssh/rights.h"

#define ACCESS_GRAPH_OPEN                                                                          \
    "Authentication is disabled, so every client can read and write every key."

struct access_graph_edge {
    /* a word of the access file: read, write, write-only, may, reach or listen */
    const char *verb;
    const char *target; /* a key pattern, a word of `may:`, or an address */
    const char *effect; /* for `may`, what the right allows; otherwise NULL */
    const char *source; /* such as "line 4" or "role app"; may be "" */
    unsigned line;
    struct slice role;
    struct key_interval keys; /* keys.from is empty unless the target is a key pattern */
};

struct access_graph_edges {
    const struct access_graph_edge *v;
    size_t n;
};

struct access_graph_key {
    const char *account;
    const char *fingerprint;
    struct access_graph_edges addresses;
};

struct access_graph_user {
    struct slice name;
    const char *label;
    bool has_login; /* false for a user who has SSH keys in a file, but is not in the cluster */
    struct access_graph_edges rights;
    const struct access_graph_key *ssh_keys;
    size_t ssh_keys_n;
};

/* {0} is an empty graph. The struct may be moved. */
struct access_graph {
    struct access_graph_user *users; /* sorted by name */
    size_t users_n;
    bool is_open; /* authentication is disabled, so the users' rights are not in force */
    struct arena arena;
};

/* Build a graph that borrows nothing. The model and the SSH rights may have different users, and
 * either may be NULL. */
struct access_graph access_graph_of(const struct access_model *m,
                                    const struct access_ssh_rights *ssh, bool is_open);
void access_graph_fini(struct access_graph *g);

void access_graph_user_text(const struct access_graph_user *u, struct buf *out);
/* These two append the whole graph. */
void access_graph_text(const struct access_graph *g, struct buf *out);
void access_graph_json(const struct access_graph *g, struct buf *out);

#endif
