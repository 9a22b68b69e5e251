/* cluster_checkpoint - records what each member has applied during the final phase
 * (cluster_mistakes.c), in which the reference model cannot be used. */
#include "sim/lib/cluster_inner.h"

#include <stdio.h>

void mistakes_fail(struct cluster *c, const char *what, const struct site *a, const struct site *b)
{
    c->losses.unjudged = false;
    cluster_fail(c, "after the operator's mistakes, members %zu and %zu %s", a->at, b->at, what);
    c->losses.unjudged = true;
}

struct checkpoint *checkpoint_of(struct site *s, uint64_t index)
{
    return &s->checkpoints[index % ARRAY_LEN(s->checkpoints)];
}

static bool has_key(struct state *state, uint64_t number)
{
    char key[32];
    snprintf(key, sizeof(key), "mistakes/%llu", (unsigned long long)number);
    return kv_exists(state_kv(state), slice_str(key));
}

void mistakes_applied(struct site *s, struct state *state, uint64_t index)
{
    *checkpoint_of(s, index) = (struct checkpoint){index, state_hash(state)};
}

/* Every write has a key of its own, which nothing deletes. */
static uint64_t newest_key(struct site *s)
{
    uint64_t number = s->c->losses.writes;
    while (number > 0 && !has_key(s->node.state, number))
        number--;
    return number;
}

void mistakes_before_install(struct site *s)
{
    s->kept_key = newest_key(s);
}

void mistakes_started(struct site *s)
{
    if (s->kept_key != 0 && !has_key(s->node.state, s->kept_key))
        mistakes_fail(s->c, "differ, and the first has replaced its data with the second's", s,
                      s->fetch_from);
    s->kept_key = 0;
    mistakes_applied(s, s->node.state, state_applied(s->node.state));
}
