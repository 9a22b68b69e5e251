/* cluster_log - the output of a run: the verbose event log, the first violated invariant, and a
 * trace hash that identifies the run. */
#include "sim/lib/cluster.h"
#include "sim/lib/cluster_inner.h"

#include <stdarg.h>
#include <stdio.h>

void cluster_fail(struct cluster *c, const char *fmt, ...)
{
    if (c->out->failed || c->losses.unjudged)
        return;
    va_list args;
    va_start(args, fmt);
    c->out->failed = true;
    vsnprintf(c->out->text, sizeof(c->out->text), fmt, args);
    va_end(args);
    cluster_say(c, "FAILURE: %s", c->out->text);
}

void cluster_trace(struct cluster *c, uint64_t what, uint64_t value)
{
    c->out->trace = (c->out->trace ^ (what << 56 ^ value ^ c->now_ns)) * 0x100000001b3u;
    c->out->trace ^= c->out->trace >> 29;
}

void cluster_say(const struct cluster *c, const char *fmt, ...)
{
    if (!c->opt.verbose)
        return;
    va_list args;
    va_start(args, fmt);
    fprintf(stderr, "%12.6f s  ", (double)c->now_ns / 1e9);
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
    va_end(args);
}
