#include "db/member/unmarked.h"

bool unmarked_is_possible(const struct history *h, uint64_t applied_term)
{
    return h->n == 0 || h->marks[h->n - 1].term != applied_term;
}

void unmarked_load(struct unmarked *u, const struct wal_entry *e)
{
    if (consensus_mark_of(e) != 0)
        u->first = e->index + 1;
    else if (u->first == 0)
        u->first = e->index;
    u->proved = e->index == u->applied && e->term == u->applied_term;
}

bool unmarked_contradicts(const struct unmarked *u, const struct lineage *other)
{
    for (size_t i = 0; u->proved && i < other->history.n; i++) {
        uint64_t index = other->history.marks[i].index;
        if (index <= other->applied && index >= u->first && index <= u->applied)
            return true;
    }
    return false;
}
