#include "cmd/ctl/agreement.h"

#include "doctor/cluster/membership.h"

#include <stdio.h>

#define ANSWER_MS 1000u /* for each call */

/* One endpoint's view of its cluster. */
struct view {
    struct slice endpoint;
    struct pb_status_response status;
    struct pb_member_list_response list;
};

static bool call_endpoint(struct ctl *ctl, struct client *client, enum wire_method_id method,
                          const void *request, void *response)
{
    const struct client_request r = {method, request, blocking_deadline(ANSWER_MS)};
    return client_unary(client, &r, &ctl->arena, response, &ctl->calls.status) == RC_OK;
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
    if (answered && !call_endpoint(ctl, client, METHOD_MEMBER_LIST, &list, &v->list))
        v->list = (struct pb_member_list_response){0};
    client_free(client);
    return answered;
}

static bool views_differ(const struct view *a, const struct view *b, struct buf *why)
{
    return membership_differs(&(struct membership){&a->status, &a->list},
                              &(struct membership){&b->status, &b->list}, why);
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
    return agreement_check(ctl, ctl->settings.endpoints, ctl->settings.endpoints_n);
}
