#include "server/v3/outbound_urls.h"

#include "core/text/outbound.h"
#include "db/member/level.h"
#include "db/state/members.h"
#include "switch/engine/engine.h"

#include <inttypes.h>

static bool is_outbound(const struct pb_member *m)
{
    return outbound_in_urls(m->peer_urls, m->peer_urls_n);
}

/* The release of a member that has not connected is unknown. It does not matter if the member has
 * never started, and it was checked before if the cluster has an outbound member already. */
static enum rc check_release(const struct api *a, const struct pb_member *other, bool was_checked,
                             struct err *why)
{
    const unsigned protocol = member_support(a->member, other->id).protocol;
    if (protocol == 0 && !was_checked && other->client_urls_n > 0)
        return err_set(why, RC_AGAIN,
                       "moat: cannot add an outbound member, because member %.*s (%" PRIx64
                       ") is not connected, so its release is unknown: start or remove that member",
                       (int)other->name.n, (const char *)other->name.p, other->id);
    if (protocol != 0 && protocol < OUTBOUND_PROTOCOL)
        return err_set(why, RC_VERSION,
                       "moat: cannot add an outbound member, because member %.*s (%" PRIx64
                       ") runs moat 0.5 or older: upgrade that member first",
                       (int)other->name.n, (const char *)other->name.p, other->id);
    return RC_OK;
}

enum rc outbound_urls_check(struct api *a, const struct pb_member *m, struct err *why)
{
    const struct members *ms = state_members(a->state);
    struct switch_status unused;
    if (!is_outbound(m))
        return RC_OK;
    if (m->peer_urls_n > 1)
        return err_set(why, RC_INVALID,
                       "moat: an outbound member's name must be its only peer URL");
    if (switch_status(a->member, &unused))
        return err_set(why, RC_INVALID,
                       "moat: cannot add an outbound member during a switch from etcd: wait until "
                       "all members have taken over");
    bool was_checked = false;
    for (size_t i = 0; i < ms->n; i++)
        was_checked = was_checked || is_outbound(&ms->v[i]->m);
    enum rc rc = RC_OK;
    for (size_t i = 0; i < ms->n && rc == RC_OK; i++)
        if (ms->v[i]->m.id != a->opt.self.id)
            rc = check_release(a, &ms->v[i]->m, was_checked, why);
    return rc;
}
