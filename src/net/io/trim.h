/* trim - returns memory to the system after many connections or large requests.
 *
 * malloc keeps freed memory that lies between blocks in use: 5,000 closed connections leave 80 MB
 * that way. Finding and returning it takes about 5 ms for each thousand connections. So it is done
 * at once when many connections have closed, else when no more close for a moment, and also when
 * the server becomes quiet after a busy time. */
#ifndef MOAT_NET_IO_TRIM_H
#define MOAT_NET_IO_TRIM_H

#include "core/env/env.h"

#define TRIM_AT_ONCE      2000u  /* closed connections after which memory is returned at once */
#define TRIM_MIN          100u   /* … or, with at least this many closed, when no more … */
#define TRIM_MS           1000u  /* … have closed for this long */
#define TRIM_POLL_MS      10000u /* quiet means that within this time … */
#define TRIM_READS        100u   /* … there were fewer reads than this */
#define TRIM_PAUSE_FACTOR 1000u  /* pause after each run, in multiples of its duration */

struct trim {
    struct env *env;
    struct timer timer;
    uint64_t now;  /* connections */
    uint64_t most; /* the most since the last run */
    struct timer poll_quiet;
    const uint64_t *reads; /* counted by its owner */
    uint64_t reads_seen;
    bool busy;        /* since it was quiet last */
    uint64_t next_ns; /* not before */
};

void trim_init(struct trim *t, struct env *env, const uint64_t *reads);
void trim_fini(struct trim *t);
void trim_count(struct trim *t, uint64_t connections); /* so many are there now */

#endif
