/* Publishes this member's name and client URLs through Raft whenever the member list shows
 * different ones. A member that has never had peers is not in the member list yet, and publishes
 * nothing. */
#include "core/base/must.h"
#include "db/member/inner.h"
#include "db/state/members.h"

#define AGAIN_MS 1000u /* delay before another attempt to publish */

bool publish_is_known(const struct member *m, const struct pb_member *noted)
{
    const struct member_options *opt = &m->opt;
    bool same = slice_eq(noted->name, slice_str(opt->name)) &&
                noted->client_urls_n == opt->client_url_count;
    for (size_t i = 0; same && i < opt->client_url_count; i++)
        same = slice_eq(noted->client_urls[i], slice_str(opt->client_urls[i]));
    return same;
}

static void published(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct member *m = CONTAINER_OF(p, struct member, publication);
    (void)why;
    buf_fini(&reply->body);
    m->publishing = false;
    m->publish_ns = env_now_ns(m->env) + (uint64_t)AGAIN_MS * NS_PER_MS;
}

static void publish(struct member *m)
{
    static const struct member_proposal_ops ops = {.done = published};
    const struct member_options *opt = &m->opt;
    struct arena arena = {0};
    struct buf body = {0};
    struct slice *urls = arena_alloc(&arena, (opt->client_url_count + 1) * sizeof(*urls));
    for (size_t i = 0; i < opt->client_url_count; i++)
        urls[i] = slice_str(opt->client_urls[i]);
    struct pb_attributes attributes = {
        .name = slice_str(opt->name), .client_urls = urls, .client_urls_n = opt->client_url_count};
    const struct pb_cluster_member_attr_set_request r = {m->id.member, &attributes};
    wire_encode(&wire_cluster_member_attr_set_request, &r, &body);
    m->publishing = true;
    m->publication = (struct member_proposal){.ops = &ops};
    bool proposed =
        member_propose(m, &m->publication,
                       &(struct member_request){.field = RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET,
                                                .body = buf_slice(&body)});
    must(proposed || !m->publishing);
    buf_fini(&body);
    arena_fini(&arena);
}

void publish_step(struct member *m)
{
    const struct pb_member *noted = members_find(state_members(m->state), m->id.member);
    if (m->opt.name && noted && !m->publishing && consensus_connected_leader(m->consensus) != 0 &&
        env_now_ns(m->env) >= m->publish_ns && !publish_is_known(m, noted))
        publish(m);
}
