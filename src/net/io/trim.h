/* trim - returns free memory to the system after many connections or large requests.
 *
 * malloc keeps freed memory that lies between blocks in use; 5,000 closed connections leave 80 MB
 * that way. Returning it takes about 5 ms per thousand connections. It is therefore done only when
 * very many connections have closed, when connections have stopped closing, or when the server
 * becomes idle after a busy period. */
#ifndef MOAT_NET_IO_TRIM_H
#define MOAT_NET_IO_TRIM_H

#include "core/env/env.h"

/* Free memory is returned to the system at once when the number of open connections is this far
 * below its peak. */
#define TRIM_AT_ONCE 2000u
/* When the number of open connections is this far below its peak, free memory is returned to the
 * system after no connection has closed for TRIM_MS. */
#define TRIM_MIN     100u
#define TRIM_MS      1000u  /* how long no connection must close before free memory is returned */
#define TRIM_POLL_MS 10000u /* interval at which the server is checked for idleness */
/* the server counts as idle if it makes fewer socket reads per TRIM_POLL_MS */
#define TRIM_READS 100u
/* After returning memory, wait this many times as long as that took before doing it again. */
#define TRIM_PAUSE_FACTOR 1000u

struct trim {
    struct env *env;
    struct timer timer;
    uint64_t now;  /* open connections */
    uint64_t most; /* peak number of connections since memory was last returned */
    struct timer poll_quiet;
    const uint64_t *reads; /* the loop's counter of reads */
    uint64_t reads_seen;
    bool busy;        /* the server has been busy since it was last idle */
    uint64_t next_ns; /* earliest time at which memory may be returned again */
};

void trim_init(struct trim *t, struct env *env, const uint64_t *reads);
void trim_fini(struct trim *t);
/* Report the current number of open connections. */
void trim_count(struct trim *t, uint64_t connections);

#endif
