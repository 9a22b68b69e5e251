/* targets - lists the servers for the commands that contact each one, such as endpoint status. */
#include "cmd/ctl/inner.h"
#include "core/text/outbound.h"

static int list_cluster(struct ctl *ctl, struct ctl_targets *out)
{
    const struct pb_member_list_request request = {.linearizable = true};
    struct pb_member_list_response r;
    size_t room = 1;
    int code;
    ctl->calls.client = ctl_client(ctl, ctl->settings.endpoints, ctl->settings.endpoints_n, &code);
    if (!ctl->calls.client)
        return code;
    if (ctl_try(ctl, METHOD_MEMBER_LIST, &request, &r) != RC_OK)
        return ctl_call_failed(ctl, EXIT_ERROR,
                               "failed to fetch endpoints from etcd cluster member list: %s");
    client_free(ctl->calls.client);
    ctl->calls.client = NULL;
    for (size_t i = 0; i < r.members_n; i++)
        room += r.members[i].client_urls_n;
    struct slice *urls = arena_alloc(&ctl->arena, room * sizeof(*urls));
    *out = (struct ctl_targets){urls};
    for (size_t i = 0; i < r.members_n; i++) {
        const struct pb_member *m = &r.members[i];
        for (size_t k = 0; k < outbound_usable_urls(m->client_urls, m->client_urls_n); k++)
            urls[out->n++] = m->client_urls[k];
    }
    return EXIT_OK;
}

int ctl_targets_list(struct ctl *ctl, struct ctl_targets *out)
{
    *out = (struct ctl_targets){ctl->settings.endpoints, ctl->settings.endpoints_n};
    if (connect_origin(&ctl->choice, "endpoints") == CONNECT_DIRECTORY)
        out->directory_n = out->n;
    return flag_bool(ctl->flags, "cluster") ? list_cluster(ctl, out) : EXIT_OK;
}

/* Only the answering server's ID shows that one of the directory's URLs is an outbound member's, so
 * each of those servers is asked, as long as there are outbound members left. */
void ctl_targets_answered(struct ctl *ctl, struct ctl_targets *t, size_t i)
{
    struct pb_member_list_response r;
    if (i >= t->directory_n || (t->has_outbound && t->n == t->directory_n) ||
        ctl_try(ctl, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0}, &r) != RC_OK)
        return;
    struct slice *urls = arena_alloc(&ctl->arena, (t->directory_n + r.members_n) * sizeof(*urls));
    size_t n = t->directory_n;
    memcpy(urls, t->urls, n * sizeof(*urls));
    for (size_t k = 0; k < r.members_n; k++) {
        const struct pb_member *m = &r.members[k];
        if (m->is_learner || m->client_urls_n == 0 || !outbound_is_url(m->client_urls[0]) ||
            (r.header && r.header->member_id == m->id))
            continue;
        if (!t->has_outbound ||
            endpoints_contain(t->urls + t->directory_n, t->n - t->directory_n, m->client_urls[0]))
            urls[n++] = m->client_urls[0];
    }
    *t = (struct ctl_targets){urls, n, t->directory_n, true};
}
