/* member_urls - reads the URLs of a cluster's members from two JSON formats of etcd: the response
 * to GET /members on a peer URL, and the proxy's file `proxy/cluster`, which contains
 * {"PeerURLs":[...]}. */
#ifndef MOAT_PROXY_V2_MEMBER_URLS_H
#define MOAT_PROXY_V2_MEMBER_URLS_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* Maximum number of peer URLs, and of client URLs. Further ones are ignored. */
#define URL_SET_MAX           64u
#define URL_SET_URL_BYTES_MAX 512u /* maximum length of one URL */

/* A sorted set of URLs. A zeroed struct is empty. */
struct url_set {
    char *v[URL_SET_MAX];
    size_t n;
};

struct member_urls {
    struct url_set peers;
    /* Client URLs of the voting members only, because a learner serves very few requests. */
    struct url_set clients;
    bool incomplete; /* a voting member has not started yet, so it has no client URLs */
};

/* Add a URL to the set. Returns false unless it is an http, https, unix or unixs URL. */
bool url_set_add(struct url_set *urls, struct slice url);
void url_set_drop_http(struct url_set *urls);
bool url_set_have(const struct url_set *urls, const char *url);
bool url_set_equal(const struct url_set *a, const struct url_set *b);
/* Format the URLs as Go prints a list, "[a b]", with `quote` around each. The caller frees the
 * result. */
char *url_set_text(const struct url_set *urls, const char *quote);
void url_set_fini(struct url_set *urls);
void member_urls_fini(struct member_urls *r);

/* Parse a member list, or the proxy's file, into an empty `out`. Returns RC_MALFORMED, with the
 * reason in err, if the text is invalid or has no peer URL. */
MUST_USE enum rc member_urls_read_members(struct slice text, struct member_urls *out,
                                          struct err *err);
MUST_USE enum rc member_urls_read_file(struct slice text, struct url_set *out, struct err *err);
void member_urls_write_file(const struct url_set *peers, struct buf *out);

#endif
