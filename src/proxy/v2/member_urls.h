/* member_urls - where a cluster's members are, in the two JSON texts that say it: the answer to GET
 * /members at a peer URL, and a proxy's file `proxy/cluster`, {"PeerURLs":[…]}. Both are etcd's. */
#ifndef MOAT_PROXY_V2_MEMBER_URLS_H
#define MOAT_PROXY_V2_MEMBER_URLS_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define LINEUP_URLS_MAX      64u  /* of each kind; further ones are left out */
#define LINEUP_URL_BYTES_MAX 512u /* of one */

/* Sorted, each once. {0} is empty. */
struct lineup_urls {
    char *v[LINEUP_URLS_MAX];
    size_t n;
};

struct lineup {
    struct lineup_urls peers;
    struct lineup_urls clients; /* of voters: a learner serves next to nothing */
    bool incomplete;            /* a voter has not started yet, and so has no client URLs */
};

/* False: it is no http, https, unix or unixs URL. */
bool lineup_urls_add(struct lineup_urls *urls, struct slice url);
void lineup_urls_drop_http(struct lineup_urls *urls);
bool lineup_urls_have(const struct lineup_urls *urls, const char *url);
bool lineup_urls_equal(const struct lineup_urls *a, const struct lineup_urls *b);
/* "[a b]" as Go prints a list, each between quotes; to be freed. */
char *lineup_urls_text(const struct lineup_urls *urls, const char *quote);
void lineup_urls_fini(struct lineup_urls *urls);
void lineup_fini(struct lineup *r);

/* Both fill an empty out with at least one peer URL; else RC_MALFORMED, and err has the reason. */
MUST_USE enum rc lineup_read_members(struct slice text, struct lineup *out, struct err *err);
MUST_USE enum rc lineup_read_file(struct slice text, struct lineup_urls *out, struct err *err);
void lineup_write_file(const struct lineup_urls *peers, struct buf *out);

#endif
