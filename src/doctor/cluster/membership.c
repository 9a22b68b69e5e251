#include "doctor/cluster/membership.h"

#include <inttypes.h>

static const struct pb_member *membership_find(const struct pb_member_list_response *list,
                                               uint64_t id)
{
    for (size_t i = 0; i < list->members_n; i++)
        if (list->members[i].id == id)
            return &list->members[i];
    return NULL;
}

/* NULL if the server is not in its own list, like a gRPC proxy. */
static const struct pb_member *find_self(const struct membership *m)
{
    uint64_t id = m->status->header->member_id;
    return m->list->header && m->list->header->member_id == id ? membership_find(m->list, id)
                                                               : NULL;
}

static bool same_attributes(const struct pb_member *a, const struct pb_member *b)
{
    /* moat omits the names if the caller has not logged in. */
    bool same = (a->name.n == 0 || b->name.n == 0 || slice_eq(a->name, b->name)) &&
                a->client_urls_n == b->client_urls_n;
    for (size_t i = 0; same && i < a->client_urls_n; i++)
        same = slice_eq(a->client_urls[i], b->client_urls[i]);
    return same;
}

bool membership_differs(const struct membership *a, const struct membership *b, struct buf *why)
{
    const struct pb_status_response *x = a->status;
    const struct pb_status_response *y = b->status;
    const struct pb_member *self_a = find_self(a);
    const struct pb_member *self_b = find_self(b);
    bool two_leaders = x->leader != 0 && y->leader != 0 && x->leader != y->leader;
    bool listed = self_a && self_b;
    buf_clear(why);
    if (x->header->cluster_id != y->header->cluster_id && x->header->cluster_id != 0 &&
        y->header->cluster_id != 0)
        buf_printf(why, "have different cluster IDs (%" PRIx64 " and %" PRIx64 ")",
                   x->header->cluster_id, y->header->cluster_id);
    else if (two_leaders && x->raft_term == y->raft_term && x->raft_term != 0)
        buf_printf(why, "have different leaders (%" PRIx64 " and %" PRIx64 ") in term %" PRIu64,
                   x->leader, y->leader, x->raft_term);
    else if (two_leaders && listed &&
             (!membership_find(a->list, y->leader) || !membership_find(b->list, x->leader)))
        buf_printf(why, "have different leaders (%" PRIx64 " and %" PRIx64 ") and member lists",
                   x->leader, y->leader);
    else if (listed && self_a->id == self_b->id && !same_attributes(self_a, self_b))
        buf_printf(why, "are different servers with the same member ID (%" PRIx64 ")", self_a->id);
    return why->n > 0;
}
