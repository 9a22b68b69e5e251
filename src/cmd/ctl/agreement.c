#include "cmd/ctl/agreement.h"

#include <inttypes.h>
#include <stdio.h>

#define ANSWER_MS 1000u /* for each call */

/* One endpoint's view of its cluster. */
struct view {
    struct slice endpoint;
    struct pb_status_response status;
    struct pb_member_list_response list;
    const struct pb_member *self; /* NULL: not in its own list, like a gRPC proxy */
};

static const struct pb_member *find_member(const struct view *v, uint64_t id)
{
    for (size_t i = 0; i < v->list.members_n; i++)
        if (v->list.members[i].id == id)
            return &v->list.members[i];
    return NULL;
}

static bool call_endpoint(struct ctl *ctl, struct client *client, enum wire_method_id method,
                          const void *request, void *response)
{
    const struct client_request r = {method, request, blocking_deadline(ANSWER_MS)};
    return client_unary(client, &r, &ctl->arena, response, &ctl->status) == RC_OK;
}

static bool fetch_view(struct ctl *ctl, struct slice endpoint, struct view *v)
{
    const struct pb_status_request status = {0};
    const struct pb_member_list_request list = {0};
    int code;
    struct client *client = ctl_client(ctl, &endpoint, 1, &code);
    *v = (struct view){.endpoint = endpoint};
    bool answered = client && call_endpoint(ctl, client, METHOD_STATUS, &status, &v->status) &&
                    v->status.header != NULL;
    if (answered && call_endpoint(ctl, client, METHOD_MEMBER_LIST, &list, &v->list) &&
        v->list.header && v->list.header->member_id == v->status.header->member_id)
        v->self = find_member(v, v->status.header->member_id);
    client_free(client);
    return answered;
}

static bool same_attributes(const struct pb_member *a, const struct pb_member *b)
{
    bool same = slice_eq(a->name, b->name) && a->client_urls_n == b->client_urls_n;
    for (size_t i = 0; same && i < a->client_urls_n; i++)
        same = slice_eq(a->client_urls[i], b->client_urls[i]);
    return same;
}

/* Members of one cluster may lag or be in the middle of an election; that is no difference. */
static bool views_differ(const struct view *a, const struct view *b, struct buf *why)
{
    const struct pb_status_response *x = &a->status;
    const struct pb_status_response *y = &b->status;
    bool two_leaders = x->leader != 0 && y->leader != 0 && x->leader != y->leader;
    bool listed = a->self && b->self;
    buf_clear(why);
    if (x->header->cluster_id != y->header->cluster_id)
        buf_printf(why, "have different cluster IDs (%" PRIx64 " and %" PRIx64 ")",
                   x->header->cluster_id, y->header->cluster_id);
    else if (two_leaders && x->raft_term == y->raft_term)
        buf_printf(why, "have different leaders (%" PRIx64 " and %" PRIx64 ") in term %" PRIu64,
                   x->leader, y->leader, x->raft_term);
    else if (two_leaders && listed && (!find_member(a, y->leader) || !find_member(b, x->leader)))
        buf_printf(why, "have different leaders (%" PRIx64 " and %" PRIx64 ") and member lists",
                   x->leader, y->leader);
    else if (listed && a->self->id == b->self->id && !same_attributes(a->self, b->self))
        buf_printf(why, "are different servers with the same member ID (%" PRIx64 ")", a->self->id);
    return why->n > 0;
}

/* The leader may have changed between two answers, so ask both endpoints again. */
static bool still_differ(struct ctl *ctl, struct view *a, struct view *b, struct buf *why)
{
    struct view x;
    struct view y;
    if (!fetch_view(ctl, a->endpoint, &x) || !fetch_view(ctl, b->endpoint, &y))
        return false;
    *a = x;
    *b = y;
    return views_differ(a, b, why);
}

bool agreement_check(struct ctl *ctl, const struct slice *endpoints, size_t n)
{
    AUTO(buf_fini) struct buf why = {0};
    if (n < 2)
        return true;
    struct view *views = arena_alloc(&ctl->arena, n * sizeof(*views));
    size_t seen = 0;
    for (size_t i = 0; i < n; i++) {
        struct view *b = &views[seen];
        if (!fetch_view(ctl, endpoints[i], b))
            continue;
        seen++;
        for (struct view *a = views; a < b; a++) {
            if (!views_differ(a, b, &why) || !still_differ(ctl, a, b, &why))
                continue;
            fflush(stdout);
            fprintf(stderr,
                    "moat: the endpoints do not belong to the same cluster: %.*s and %.*s %.*s; "
                    "run `member list` on each, and see docs/howto/troubleshooting.md\n",
                    (int)a->endpoint.n, (const char *)a->endpoint.p, (int)b->endpoint.n,
                    (const char *)b->endpoint.p, (int)why.n, (const char *)why.p);
            return false;
        }
    }
    return true;
}

bool agreement_check_given(struct ctl *ctl)
{
    size_t n;
    const struct slice *endpoints = ctl_endpoints(ctl, &n);
    return agreement_check(ctl, endpoints, n);
}
