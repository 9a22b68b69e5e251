/* cluster_admission - checks that no member authorizes a request against a state from before it
 * joined.
 *
 * A member checks permissions against its own state, and any entry may have changed them. So
 * whenever a member reports that it serves clients (db/member/serving.h), its state must contain:
 *
 * - every entry applied anywhere before its first start, including the entry that added it;
 * - if it serves more than local reads, every entry applied before its latest start. */
#include "db/member/serving.h"
#include "sim/lib/cluster_inner.h"

void admission_started(struct site *s, uint64_t applied_before)
{
    struct admission *a = &s->admission;
    if (!a->has_started)
        a->first_start = applied_before;
    a->has_started = true;
    a->latest_start = applied_before;
    a->counted = false;
    admission_check(s);
}

void admission_check(struct site *s)
{
    struct cluster *c = s->c;
    struct admission *a = &s->admission;
    enum member_service service = member_service(s->node.member);
    if (service == MEMBER_SERVES_NOTHING || c->losses.unjudged)
        return;
    bool all = service == MEMBER_SERVES_ALL;
    uint64_t applied = state_applied(s->node.state);
    uint64_t needed = all ? a->latest_start : a->first_start;
    if (applied < needed)
        cluster_fail(c,
                     "member %zu authorizes %s by entry %llu, but entry %llu preceded its %s start",
                     s->at, all ? "all requests" : "local reads", (unsigned long long)applied,
                     (unsigned long long)needed, all ? "latest" : "first");
    if (!all && !a->counted) {
        a->counted = true;
        c->out->local_servers++;
    }
}

bool admission_is_complete(const struct site *s)
{
    return member_service(s->node.member) == MEMBER_SERVES_ALL &&
           member_is_published(s->node.member);
}
