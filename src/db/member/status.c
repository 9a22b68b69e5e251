/* Simple accessors for a member's state. */
#include "db/member/inner.h"

struct member_identity member_identity(const struct member *m)
{
    return m->id;
}

struct state *member_state(struct member *m)
{
    return m->state;
}

const struct consensus *member_consensus(const struct member *m)
{
    return m->consensus;
}

uint64_t member_durable_index(const struct member *m)
{
    return m->safe_index;
}

size_t member_pending(const struct member *m)
{
    size_t n = 0;
    list_each (item, &m->proposed)
        n++;
    return n;
}

const char *member_stopped(const struct member *m)
{
    return m->stopped;
}
