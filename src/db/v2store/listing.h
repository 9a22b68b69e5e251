/* listing - produces the response to a GET of a directory in parts, while the store continues to
 * change.
 *
 * All parts show the store as it was when the listing began. Nothing is copied in advance. A node's
 * JSON is saved only if the node changes or is removed before the listing reaches it. */
#ifndef MOAT_DB_V2STORE_LISTING_H
#define MOAT_DB_V2STORE_LISTING_H

#include "db/v2store/store.h"

/* Maximum number of v2 directory listings being sent at the same time. Above this limit, the least
 * recently read listing is aborted. */
#define V2_LISTINGS_MAX 1024u
/* Maximum total size of the old node contents (JSON) that are saved for directory listings in
 * progress. Above this limit, the largest listing is aborted. */
#define V2_LISTING_KEPT_BYTES_MAX (64u << 20)

struct v2_listing;

/* Begin a listing, which must be freed before the store. Returns NULL if the path is not a
 * directory; use v2_get in that case. */
struct v2_listing *v2_listing_new(struct v2_store *s, const struct v2_query *q);
void v2_listing_free(struct v2_listing *l); /* accepts NULL */
/* Call fn if the listing is aborted because of V2_LISTINGS_MAX or V2_LISTING_KEPT_BYTES_MAX. fn
 * runs during a change or during the read of another listing, so it must not use the store or any
 * listing. */
void v2_listing_on_lost(struct v2_listing *l, void (*fn)(void *arg), void *arg);

/* Append the next part of the listing: about `bytes` bytes, plus at most one node. Sorting or
 * skipping a node counts as V2_NODE_WORK bytes, so any part except the first may be empty. Read the
 * first part before the store changes. Returns RC_OK if more follows, RC_END after the last part,
 * or RC_LIMIT if the listing was aborted. */
MUST_USE enum rc v2_listing_read(struct v2_listing *l, size_t bytes, struct buf *out);

#endif
