/* cluster_copy - keeps old copies of a member's disk, which the simulated operator may restore, and
 * handles the member's refusal to start afterwards. */
#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

void operator_drop_copy(struct site *s)
{
    sim_disk_free(s->copy.disk);
    if (s->copy.storage)
        storage_close(s->copy.storage);
    s->copy = (struct site_copy){0};
}

void operator_copy(struct site *s)
{
    operator_drop_copy(s);
    s->copy.disk = sim_disk_copy(s->disk);
    s->copy.storage = map_storage_copy(s->storage);
}

/* The copy of a member that has been the only voter would lead without asking anyone. */
void operator_note_stop(struct site *s)
{
    if (!s->lost && !site_is_damaged(s) && s->c->voter_n >= 3 && s->was_among_three &&
        rng_chance(&s->c->rng, s->c->odds.copy_ppm))
        operator_copy(s);
}

bool operator_excuse(struct site *s, enum rc rc)
{
    if (rc != RC_FOREIGN || !(s->lost || s->c->losses.unjudged))
        return false;
    cluster_say(s->c, "member %zu refuses to start, because it has lost data", s->at);
    s->c->out->refused_starts++;
    return true;
}
