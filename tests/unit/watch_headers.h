/* The rule that every test of a watcher checks: a client that resumes after the revision of a
 * response's header neither misses an event nor receives one twice. */
#ifndef MOAT_TESTS_WATCH_HEADERS_H
#define MOAT_TESTS_WATCH_HEADERS_H

#include "core/base/must.h"
#include "db/mvcc/watch.h"
#include "wire/etcd.h"

/* Check a watcher's next batch. *header is the revision of its previous batch, or 0. */
static inline void check_watch_header(int64_t *header, const struct watch_events *e)
{
    struct arena arena = {0};
    struct pb_watch_response r;
    enum rc rc = wire_decode(&wire_watch_response, blob_slice(e->encoded), &arena, &r);
    must(rc == RC_OK && r.events_n > 0);
    must(r.events[0].kv->mod_revision > *header);
    must(r.events[r.events_n - 1].kv->mod_revision <= e->revision);
    *header = e->revision;
    arena_fini(&arena);
}

#endif
