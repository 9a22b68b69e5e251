/* listing - the answer to a GET of a directory, made in parts while the store goes on changing.
 *
 * All parts show the store as it was at the beginning. Nothing is copied for that in advance: only
 * when a node that is still to be listed changes or goes, its JSON is kept for the listing. */
#ifndef MOAT_DB_V2STORE_LISTING_H
#define MOAT_DB_V2STORE_LISTING_H

#include "db/v2store/store.h"

#define V2_LISTINGS_MAX           1024u /* under way; beyond it the one read longest ago is lost */
#define V2_LISTING_KEPT_BYTES_MAX (64u << 20) /* for all of them; beyond it the largest is lost */

struct v2_listing;

/* NULL: there is no such directory, and v2_get has the answer. Free it before the store. */
struct v2_listing *v2_listing_new(struct v2_store *s, const struct v2_query *q);
void v2_listing_free(struct v2_listing *l); /* takes NULL */
/* Be told when it is lost, for one of the limits above. That is from within a change or another
 * listing's read: so fn must leave the store and all listings alone. */
void v2_listing_on_lost(struct v2_listing *l, void (*fn)(void *arg), void *arg);

/* Append the next part: about so many bytes, and one node more. Sorting a node takes the place of
 * V2_NODE_WORK bytes, so any part but the first may be empty. The first one must be read before the
 * store changes. RC_OK: there is more. RC_END: that was the last. RC_LIMIT: it was lost. */
MUST_USE enum rc v2_listing_read(struct v2_listing *l, size_t bytes, struct buf *out);

#endif
