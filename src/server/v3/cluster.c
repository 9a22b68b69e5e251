/* The Cluster service: lists, adds, updates, promotes and removes members by etcd's rules. */
#include "server/v3/cluster.h"

#include "core/base/compare.h"
#include "core/base/wr.h"
#include "core/crypto/digest.h"
#include "core/env/metrics.h"
#include "db/member/reach.h"
#include "db/state/members.h"
#include "server/v3/access.h"
#include "server/v3/outbound_urls.h"
#include "server/v3/peer_url.h"
#include "wire/raft_request.h"

#include <inttypes.h>
#include <stdlib.h>

/* Describe this member: its stored record, completed with its own settings. */
static struct pb_member own_member(const struct api *a, struct arena *arena)
{
    const struct api_member *m = &a->opt.self;
    const struct pb_member *noted = members_find(state_members(a->state), m->id);
    return (struct pb_member){
        .id = m->id,
        .name = slice_str(m->name),
        .peer_urls =
            noted ? noted->peer_urls : arena_slices(arena, m->peer_urls, m->peer_url_count),
        .peer_urls_n = noted ? noted->peer_urls_n : m->peer_url_count,
        .client_urls = arena_slices(arena, m->client_urls, m->client_url_count),
        .client_urls_n = m->client_url_count,
    };
}

struct pb_member *api_members(const struct api *a, struct arena *arena, size_t *n)
{
    const struct members *ms = state_members(a->state);
    struct pb_member *out = arena_alloc(arena, (ms->n + 1) * sizeof(*out));
    struct pb_member own = own_member(a, arena);
    size_t before = 0;
    *n = 0;
    while (before < ms->n && ms->v[before]->m.id < own.id)
        out[(*n)++] = ms->v[before++]->m;
    out[(*n)++] = own;
    for (size_t i = before; i < ms->n; i++)
        if (ms->v[i]->m.id != own.id)
            out[(*n)++] = ms->v[i]->m;
    return out;
}

/* As in etcd, responses of the Cluster service have revision 0 in their header. */
static struct pb_response_header cluster_header(const struct api *a)
{
    struct pb_response_header header = api_header(a);
    header.revision = 0;
    return header;
}

/* Authenticate a MemberList caller; on failure, fail the call and return false. Set *stranger if
 * the caller is anonymous and may see only part of the list. Clients such as Patroni list the
 * members before they log in, to find the endpoints. */
static bool knows_caller(struct api *a, struct rpc_call *call, bool *stranger)
{
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    bool nobody = auth_is_enabled(state_auth(a->state)) && who.revision == 0 && who.user.n == 0;
    if (e == ETCD_OK && nobody && a->opt.member_list == API_MEMBERS_NONE)
        e = ETCD_USER_EMPTY;
    if (e != ETCD_OK)
        access_deny(a, call, e, NULL);
    *stranger = nobody && (a->opt.member_list != API_MEMBERS_FULL || limits_has_tenants(a->state));
    return e == ETCD_OK;
}

/* Answer an anonymous caller while the access setting `tenants` is on. Such a caller gets only the
 * client URLs of this member. */
static void reply_own_urls(struct api *a, struct rpc_call *call, const struct pb_member *members,
                           size_t n)
{
    struct pb_member own = {0};
    for (const struct pb_member *m = members; m < members + n; m++)
        if (m->id == a->opt.self.id)
            own = (struct pb_member){.client_urls = m->client_urls,
                                     .client_urls_n = m->client_urls_n};
    api_reply(call, &wire_member_list_response,
              &(struct pb_member_list_response){.members = &own, .members_n = 1});
}

static void member_list_now(struct api *a, struct rpc_call *call, void *request)
{
    struct pb_response_header header = cluster_header(a);
    struct pb_member_list_response out = {.header = &header};
    bool stranger = false;
    (void)request;
    if (!knows_caller(a, call, &stranger))
        return;
    out.members = api_members(a, &call->arena, &out.members_n);
    if (stranger && limits_has_tenants(a->state)) {
        reply_own_urls(a, call, out.members, out.members_n);
        return;
    }
    for (size_t i = 0; stranger && i < out.members_n; i++) { /* keep only IDs and client URLs */
        out.members[i].name = (struct slice){0};
        out.members[i].peer_urls_n = 0;
    }
    api_reply(call, &wire_member_list_response, &out);
}

void serve_member_list(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_member_list_request r;
    if (api_decode(call, &wire_member_list_request, message, &r))
        api_read(arg, call, !r.linearizable, member_list_now, NULL);
}

/* ---- Changes ---- */

/* A proposed membership change, allocated in the call's arena. */
struct change {
    struct api *api;
    struct rpc_call *call;
    uint64_t id;
    uint32_t field;
};

static struct pb_member *find_member(struct pb_member *members, size_t n, uint64_t id)
{
    for (size_t i = 0; i < n; i++)
        if (members[i].id == id)
            return &members[i];
    return NULL;
}

static void count_promotion_failure(struct api *a, enum etcd_error e)
{
    enum metrics_promotion_failure reason = e == ETCD_LEARNER_NOT_READY    ? PROMOTION_NOT_READY
                                            : e == ETCD_MEMBER_NOT_LEARNER ? PROMOTION_NOT_LEARNER
                                            : e == ETCD_MEMBER_NOT_FOUND   ? PROMOTION_NOT_FOUND
                                                                           : PROMOTION_TIMED_OUT;
    env_count(a->opt.env, promotion_failures[reason], 1);
}

/* Answer the call with the member list as it is after the change. */
static void changed(void *arg, struct state_reply *reply)
{
    const struct change *c = arg;
    size_t n;
    buf_fini(&reply->body);
    if (reply->error != ETCD_OK) {
        if (c->field == RAFT_REQUEST_MEMBER_PROMOTE)
            count_promotion_failure(c->api, reply->error);
        enum member_why why =
            reply->error == ETCD_NOT_PROPOSED ? MEMBER_WHY_VOTERS : MEMBER_WHY_ERROR;
        if (reply->error == ETCD_NOT_CAPABLE && state_etcd_version(c->api->state) != 0)
            why = MEMBER_WHY_SWITCH;
        rpc_fail_etcd(c->call, reply->error, api_explain_refusal(c->api, c->call, why));
        return;
    }
    struct pb_response_header header = cluster_header(c->api);
    struct pb_member *members = api_members(c->api, &c->call->arena, &n);
    if (c->field == RAFT_REQUEST_MEMBER_ADD) {
        struct pb_member_add_response out = {&header, find_member(members, n, c->id), members, n};
        api_reply(c->call, &wire_member_add_response, &out);
    } else if (c->field == RAFT_REQUEST_MEMBER_UPDATE) {
        struct pb_member_update_response out = {&header, members, n};
        api_reply(c->call, &wire_member_update_response, &out);
    } else if (c->field == RAFT_REQUEST_MEMBER_PROMOTE) {
        struct pb_member_promote_response out = {&header, members, n};
        api_reply(c->call, &wire_member_promote_response, &out);
    } else {
        struct pb_member_remove_response out = {&header, members, n};
        api_reply(c->call, &wire_member_remove_response, &out);
    }
}

static void reject_change(struct rpc_call *call, const struct cluster_refusal *why)
{
    if (why->error == ETCD_ERROR_COUNT)
        rpc_fail(call, GRPC_FAILED_PRECONDITION, why->explain, NULL);
    else
        rpc_fail_etcd(call, why->error, why->explain);
}

static void propose(struct api *a, struct rpc_call *call, uint32_t field, struct pb_member *member)
{
    AUTO(buf_fini) struct buf request = {0};
    struct cluster_refusal why;
    if (!cluster_change(a, field, member, &request, &why)) {
        reject_change(call, &why);
        return;
    }
    struct change *c = arena_alloc(&call->arena, sizeof(*c));
    *c = (struct change){.api = a, .call = call, .id = member->id, .field = field};
    api_propose_then(a, call, field, buf_slice(&request), changed, c);
}

static bool refused(struct cluster_refusal *why, enum etcd_error e, const char *explain)
{
    *why = (struct cluster_refusal){e, explain};
    return false;
}

static bool fits(const struct slice *urls, size_t n, struct cluster_refusal *why)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += urls[i].n;
    return (n <= MEMBER_URLS_MAX && bytes <= MEMBER_URL_BYTES_MAX) ||
           refused(why, ETCD_MEMBER_BAD_URLS, "there are too many peer URLs, or they are too long");
}

bool cluster_read_urls(struct slice *urls, size_t n, struct arena *arena,
                       struct cluster_refusal *why)
{
    bool good = n > 0;
    if (!fits(urls, n, why))
        return false;
    for (size_t i = 0; good && i < n; i++) {
        urls[i] = peer_url_parse(urls[i], arena);
        good = urls[i].p;
    }
    if (good)
        qsort(urls, n, sizeof(*urls), compare_slices);
    return good || refused(why, ETCD_MEMBER_BAD_URLS, NULL);
}

/* Compute a new member's ID as etcd does: the first 8 bytes of the SHA-1 of the peer URLs and the
 * Unix time in seconds. */
static uint64_t new_id(const struct api *a, const struct slice *urls, size_t n)
{
    struct clock *clock = a->opt.env->clock;
    uint8_t sum[DIGEST_SHA1_LEN];
    struct buf b = {0};
    for (size_t i = 0; i < n; i++)
        buf_append_slice(&b, urls[i]);
    buf_printf(&b, "%" PRIu64, clock->wall_ns(clock) / NS_PER_S);
    digest_sha1(buf_slice(&b), sum);
    buf_fini(&b);
    return load_u64_big(sum);
}

/* ---- etcd's --strict-reconfig-check, which runs before the change is proposed ---- */

/* Counts of the voting members, optionally excluding one. A member counts as started once it has
 * published its name. */
struct electorate {
    size_t voters;
    size_t started;
    size_t running;
    size_t connected; /* the most voters that one leader could reach, including itself */
    bool lacks_links; /* this member never has a link to one of the voters */
};

static struct electorate electorate(const struct api *a, const struct pb_member *members, size_t n,
                                    uint64_t but)
{
    struct electorate e = {0};
    for (size_t i = 0; i < n; i++) {
        if (members[i].is_learner || members[i].id == but)
            continue;
        e.voters++;
        e.started += members[i].name.n > 0;
        e.running += member_is_running(a->member, members[i].id);
        e.lacks_links = e.lacks_links || member_lacks_link(a->member, members[i].id);
    }
    e.connected = member_best_reach(a->member, but);
    return e;
}

static size_t majority_of(size_t voters)
{
    return voters / 2 + 1;
}

/* Return an error text that explains how the change would lose the quorum. */
static const char *explain_loss(struct api *a, size_t voters, size_t left)
{
    buf_clear(&a->missing);
    buf_printf(&a->missing,
               "after this change a quorum would need %zu of %zu voting members, but only %zu "
               "would be available: first start or remove the unreachable members",
               majority_of(voters), voters, left);
    buf_append_u8(&a->missing, 0);
    return (const char *)a->missing.p;
}

static bool has_room(struct api *a, struct cluster_refusal *why)
{
    if (state_members(a->state)->n < MEMBERS_MAX)
        return true;
    buf_clear(&a->missing);
    buf_printf(&a->missing, "moat: a cluster can have at most %u members", MEMBERS_MAX);
    buf_append_u8(&a->missing, 0);
    return refused(why, ETCD_ERROR_COUNT, (const char *)a->missing.p);
}

/* Check that adding a member keeps the quorum. As an exception, a single voter may always add a
 * second one, because the cluster could not grow otherwise. Nothing is then committed until the
 * second voter starts. */
static bool may_add(struct api *a, struct arena *arena, bool learner, struct cluster_refusal *why)
{
    size_t n;
    const struct pb_member *members = api_members(a, arena, &n);
    struct electorate e = electorate(a, members, n, 0);
    bool first = e.voters == 1 && e.started == 1;
    if (!a->opt.strict_reconfig || first)
        return true;
    if (!learner && e.started < majority_of(e.voters + 1))
        return refused(why, ETCD_MEMBER_NOT_ENOUGH_STARTED,
                       explain_loss(a, e.voters + 1, e.started));
    /* A quorum of connected voters is enough; not all are needed (etcd#21667). As in etcd 3.7, a
     * new learner counts as a future voter. */
    if (e.connected >= majority_of(e.voters + 1) || (learner && e.voters == 1))
        return true;
    return refused(why, ETCD_UNHEALTHY,
                   e.connected >= majority_of(e.voters) ? explain_loss(a, e.voters + 1, e.connected)
                                                        : api_explain_voters(a));
}

static bool refuse_split(struct api *a, const struct electorate *e, struct cluster_refusal *why)
{
    buf_clear(&a->missing);
    buf_printf(
        &a->missing,
        "moat: the cluster would lose its quorum without this member: a leader must reach "
        "%zu of the %zu remaining voting members, but the links between them connect only "
        "%zu. First add a voting member that the others can reach, or start it if it is down",
        majority_of(e->voters), e->voters, e->connected);
    buf_append_u8(&a->missing, 0);
    return refused(why, ETCD_ERROR_COUNT, (const char *)a->missing.p);
}

/* Check that removing a member keeps the quorum. If that member is down anyway, the other voters
 * need only have started; they need not be connected. That does not hold if links between them are
 * missing: the member may come back in time to commit its own removal. */
static bool may_remove(struct api *a, struct arena *arena, uint64_t id, struct cluster_refusal *why)
{
    size_t n;
    struct pb_member *members = api_members(a, arena, &n);
    const struct pb_member *m = find_member(members, n, id);
    struct electorate e = electorate(a, members, n, id);
    if (!a->opt.strict_reconfig || (m && m->is_learner))
        return true;
    if (e.started < majority_of(e.voters))
        return refused(why, ETCD_MEMBER_NOT_ENOUGH_STARTED, explain_loss(a, e.voters, e.started));
    if (e.connected >= majority_of(e.voters) || !m)
        return true;
    bool runs = member_is_running(a->member, id);
    if (e.running >= majority_of(e.voters) || (!runs && e.lacks_links))
        return refuse_split(a, &e, why);
    return !runs || refused(why, ETCD_UNHEALTHY, explain_loss(a, e.voters, e.running));
}

/* Reject peer URLs without TLS if this member requires TLS. It would never dial such a peer, so the
 * change could only endanger the quorum. */
static bool is_dialable(const struct api *a, const struct pb_member *m, struct cluster_refusal *why)
{
    for (size_t i = 0; i < m->peer_urls_n; i++)
        if (slice_has_prefix(m->peer_urls[i], SLICE_LIT("https://")) ||
            slice_has_prefix(m->peer_urls[i], SLICE_LIT("unixs:")))
            return true;
    return !a->opt.peers_tls_only || refused(why, ETCD_MEMBER_BAD_URLS,
                                             "this member requires peer certificates and connects "
                                             "to peers only over TLS: use an https peer URL");
}

static bool suits_outbound(struct api *a, const struct pb_member *m, struct cluster_refusal *why)
{
    struct err err = {0};
    if (outbound_urls_check(a, m, &err) == RC_OK)
        return true;
    buf_clear(&a->missing);
    buf_append(&a->missing, err.text, strlen(err.text) + 1);
    return refused(why, ETCD_ERROR_COUNT, (const char *)a->missing.p);
}

static bool refuse_manual_change(struct api *a, struct cluster_refusal *why)
{
    buf_clear(&a->missing);
    buf_printf(&a->missing,
               "moat: the members are managed by --members-file: change %s on every server (with "
               "the Helm chart, set the value `members`)",
               a->opt.members_file);
    buf_append_u8(&a->missing, 0);
    return refused(why, ETCD_ERROR_COUNT, (const char *)a->missing.p);
}

/* The request carries max_learners into the Raft log, so that all members apply the same limit even
 * if their flags differ. */
bool cluster_change(struct api *a, uint32_t field, struct pb_member *member, struct buf *request,
                    struct cluster_refusal *why)
{
    AUTO(arena_fini) struct arena arena = {0};
    if (a->opt.members_file)
        return refuse_manual_change(a, why);
    if (field == RAFT_REQUEST_MEMBER_REMOVE && !may_remove(a, &arena, member->id, why))
        return false;
    if (field == RAFT_REQUEST_MEMBER_UPDATE && !fits(member->peer_urls, member->peer_urls_n, why))
        return false;
    if ((field == RAFT_REQUEST_MEMBER_ADD || field == RAFT_REQUEST_MEMBER_UPDATE) &&
        !(is_dialable(a, member, why) && suits_outbound(a, member, why)))
        return false;
    if (field == RAFT_REQUEST_MEMBER_ADD) {
        if (!has_room(a, why) || !may_add(a, &arena, member->is_learner, why))
            return false;
        member->id = new_id(a, member->peer_urls, member->peer_urls_n);
    }
    struct pb_member self = own_member(a, &arena);
    struct pb_member_change_request r = {
        .self = &self, .member = member, .max_learners = a->opt.max_learners};
    wire_encode(&wire_member_change_request, &r, request);
    return true;
}

void serve_member_add(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_member_add_request r;
    struct cluster_refusal why;
    if (!api_decode(call, &wire_member_add_request, message, &r))
        return;
    struct pb_member member = {
        .peer_urls = r.peer_urls, .peer_urls_n = r.peer_urls_n, .is_learner = r.is_learner};
    if (cluster_read_urls(r.peer_urls, r.peer_urls_n, &call->arena, &why))
        propose(arg, call, RAFT_REQUEST_MEMBER_ADD, &member);
    else
        reject_change(call, &why);
}

void serve_member_remove(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_member_remove_request r;
    if (api_decode(call, &wire_member_remove_request, message, &r))
        propose(arg, call, RAFT_REQUEST_MEMBER_REMOVE, &(struct pb_member){.id = r.id});
}

/* As in etcd, the URLs of an update are not parsed or normalized. */
void serve_member_update(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_member_update_request r;
    if (!api_decode(call, &wire_member_update_request, message, &r))
        return;
    struct pb_member member = {.id = r.id, .peer_urls = r.peer_urls, .peer_urls_n = r.peer_urls_n};
    propose(arg, call, RAFT_REQUEST_MEMBER_UPDATE, &member);
}

/* As in etcd, a learner can be promoted once it has 90% of the leader's log. */
#define READY_PERMILLE 900

struct promotion {
    struct leader_rpc ask;
    struct leader_rpc link;
    struct api *api;
    struct rpc_call *call;
    uint64_t id;
};

static void refuse_promotion(struct api *a, struct rpc_call *call, enum etcd_error e,
                             const char *explain)
{
    count_promotion_failure(a, e);
    rpc_fail_etcd(call, e, explain);
}

/* Fail the promotion and return true if no leader has answered. */
static bool fail_if_unanswered(const struct promotion *p, enum rc rc)
{
    if (rc != RC_TIMEOUT && rc != RC_CLOSED)
        return false;
    refuse_promotion(p->api, p->call, rc == RC_TIMEOUT ? ETCD_TIMEOUT : ETCD_STOPPED,
                     api_explain_voters(p->api));
    return true;
}

/* A learner that has lost its link to the leader may still have most of the log. As a voter, it
 * would enlarge the quorum without contributing to it. */
static void on_link(struct leader_rpc *ask, enum rc rc, int64_t level)
{
    struct promotion *p = CONTAINER_OF(ask, struct promotion, link);
    struct pb_member member = {.id = p->id};
    if (fail_if_unanswered(p, rc))
        return;
    if (rc == RC_OK && level == 0 && p->api->opt.strict_reconfig && !p->api->opt.members_file)
        refuse_promotion(p->api, p->call, ETCD_LEARNER_NOT_READY,
                         "the learner has no link to the leader: check that it is running and can "
                         "connect to the leader, and try again later");
    else
        propose(p->api, p->call, RAFT_REQUEST_MEMBER_PROMOTE, &member);
}

static void on_progress(struct leader_rpc *ask, enum rc rc, int64_t permille)
{
    struct promotion *p = CONTAINER_OF(ask, struct promotion, ask);
    if (fail_if_unanswered(p, rc))
        return;
    if ((rc != RC_OK || permille < READY_PERMILLE) && !p->api->opt.members_file)
        refuse_promotion(p->api, p->call, ETCD_LEARNER_NOT_READY,
                         "the learner has not caught up with the leader: check that it is running, "
                         "and try again later");
    else
        leader_rpc(p->api->member, MEMBER_LINKED_LEVEL, (int64_t)p->id, &p->link);
}

static void promote_now(struct api *a, struct rpc_call *call, void *request)
{
    const struct pb_member_promote_request *r = request;
    size_t n;
    struct pb_member *members = api_members(a, &call->arena, &n);
    const struct pb_member *m = find_member(members, n, r->id);
    if (!m || !m->is_learner) {
        refuse_promotion(a, call, m ? ETCD_MEMBER_NOT_LEARNER : ETCD_MEMBER_NOT_FOUND, NULL);
        return;
    }
    struct promotion *p = arena_alloc(&call->arena, sizeof(*p));
    *p = (struct promotion){
        .ask.done = on_progress, .link.done = on_link, .api = a, .call = call, .id = r->id};
    if (state_etcd_version(a->state) != 0)
        refuse_promotion(a, call, ETCD_NOT_CAPABLE,
                         api_explain_refusal(a, call, MEMBER_WHY_SWITCH));
    else
        leader_rpc(a->member, MEMBER_PROGRESS, (int64_t)r->id, &p->ask);
}

void serve_member_promote(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_member_promote_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (api_decode(call, &wire_member_promote_request, message, r))
        api_read(arg, call, false, promote_now, r);
}
