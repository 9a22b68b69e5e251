/* member_urls - reads the URLs of a cluster's members from two JSON formats of etcd: the response
 * to GET /members on a peer URL, and the proxy's file `proxy/cluster`, which contains
 * {"PeerURLs":[...]}. */
#ifndef MOAT_PROXY_V2_MEMBER_URLS_H
#define MOAT_PROXY_V2_MEMBER_URLS_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* Maximum number of peer URLs, and of client URLs. Further ones are ignored. */
#define LINEUP_URLS_MAX      64u
#define LINEUP_URL_BYTES_MAX 512u /* maximum length of one URL */

/* A sorted set of URLs. A zeroed struct is empty. */
struct lineup_urls {
    char *v[LINEUP_URLS_MAX];
    size_t n;
};

struct lineup {
    struct lineup_urls peers;
    /* Client URLs of the voting members only, because a learner serves very few requests. */
    struct lineup_urls clients;
    bool incomplete; /* a voting member has not started yet, so it has no client URLs */
};

/* Add a URL to the set. Returns false unless it is an http, https, unix or unixs URL. */
bool lineup_urls_add(struct lineup_urls *urls, struct slice url);
void lineup_urls_drop_http(struct lineup_urls *urls);
bool lineup_urls_have(const struct lineup_urls *urls, const char *url);
bool lineup_urls_equal(const struct lineup_urls *a, const struct lineup_urls *b);
/* Format the URLs as Go prints a list, "[a b]", with `quote` around each. The caller frees the
 * result. */
char *lineup_urls_text(const struct lineup_urls *urls, const char *quote);
void lineup_urls_fini(struct lineup_urls *urls);
void lineup_fini(struct lineup *r);

/* Parse a member list, or the proxy's file, into an empty `out`. Returns RC_MALFORMED, with the
 * reason in err, if the text is invalid or has no peer URL. */
MUST_USE enum rc lineup_read_members(struct slice text, struct lineup *out, struct err *err);
MUST_USE enum rc lineup_read_file(struct slice text, struct lineup_urls *out, struct err *err);
void lineup_write_file(const struct lineup_urls *peers, struct buf *out);

#endif
