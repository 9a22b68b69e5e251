/* trim - returns free memory to the system after many connections or large requests.
 *
 * malloc keeps freed memory that lies between blocks in use; 5,000 closed connections leave 80 MB
 * that way. Returning it takes about 5 ms per thousand connections. It is therefore done only when
 * very many connections have closed, when connections have stopped closing, or when the server
 * becomes idle after a busy period. */
#ifndef MOAT_NET_IO_TRIM_H
#define MOAT_NET_IO_TRIM_H

#include "core/env/env.h"

#define TRIM_AT_ONCE      2000u /* closed connections after which memory is returned at once */
#define TRIM_MIN          100u  /* closed connections after which memory is returned with a delay */
#define TRIM_MS           1000u /* that delay: time without a further closed connection */
#define TRIM_POLL_MS      10000u /* interval at which the server is checked for idleness */
#define TRIM_READS        100u   /* the server is idle if an interval has fewer reads than this */
#define TRIM_PAUSE_FACTOR 1000u  /* pause after each run, in multiples of its duration */

struct trim {
    struct env *env;
    struct timer timer;
    uint64_t now;  /* open connections */
    uint64_t most; /* peak number of connections since the last trim */
    struct timer poll_quiet;
    const uint64_t *reads; /* the loop's counter of reads */
    uint64_t reads_seen;
    bool busy;        /* the server has been busy since it was last idle */
    uint64_t next_ns; /* earliest time of the next trim */
};

void trim_init(struct trim *t, struct env *env, const uint64_t *reads);
void trim_fini(struct trim *t);
/* report the number of open connections */
void trim_count(struct trim *t, uint64_t connections);

#endif
