/* peer_urls - compares configured peer URLs with those of a cluster member. */
#ifndef MOAT_SERVER_DATADIR_PEER_URLS_H
#define MOAT_SERVER_DATADIR_PEER_URLS_H

#include "core/text/url.h"
#include "wire/etcd.h"

/* Return true if the member has exactly these peer URLs. */
bool peer_urls_equal(const struct conf_urls *urls, const struct pb_member *m);
/* Like peer_urls_equal, but two hosts also match if they resolve to a common address (etcd:
 * netutil.URLStringsEqual). Blocks while names are resolved. */
bool peer_urls_resolve_equal(const struct conf_urls *urls, const struct pb_member *m);
/* If urls and wanted resolve to the same addresses, replace urls with a copy of wanted and return
 * true. Blocks while names are resolved. */
bool peer_urls_adopt(struct conf_urls *urls, const struct conf_urls *wanted);

/* Return an array of the URLs' strings, which point into urls. The caller frees the array. */
const char **peer_urls_texts(const struct conf_urls *urls);

#endif
