/* facts - finds out what the rules about a data directory need to know (etcd/review/review.h).
 *
 * Nothing is changed, so a server may be running on the directory. */
#ifndef MOAT_SERVER_DATADIR_FACTS_H
#define MOAT_SERVER_DATADIR_FACTS_H

#include "etcd/review/review.h"

/* Examine the data directory of conf. out->alone is set only for a server that is not running,
 * because reading the WAL's entries needs its lock. Returns false if the caller may not look into
 * the directory. Call facts_fini either way. */
bool facts_gather(const struct conf *conf, const struct origin *o, struct review_data *out);
void facts_fini(struct review_data *d);

/* Return true if the member has recorded that this directory is a copy (db/member/clone.h). */
bool facts_is_copy(const char *wal, uint64_t member);

#endif
