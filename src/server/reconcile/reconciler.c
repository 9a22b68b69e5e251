#include "server/reconcile/reconciler.h"

#include "db/member/address.h"
#include "db/member/conflict.h"
#include "wire/raft_request.h"

#define RETRY_MS 1000u /* after a leadership transfer or a failed change */

static uint64_t after_ms(const struct reconciler *r, uint64_t ms)
{
    return env_now_ns(r->env) + ms * NS_PER_MS;
}

static bool is_older(const struct reconciler *r, uint64_t at_ns, uint64_t ms)
{
    return env_now_ns(r->env) - at_ns >= ms * NS_PER_MS;
}

/* ---- Events ---- */

void reconciler_init(struct reconciler *r)
{
    r->contacts.env = r->env;
    list_init(&r->contacts.v);
    r->started_ns = r->listening_ns = env_now_ns(r->env);
    reconciler_set_state(r, SERVER_EMPTY, "");
}

void reconciler_fini(struct reconciler *r)
{
    contacts_clear(&r->contacts);
    members_file_fini(&r->file);
}

void reconciler_set_file(struct reconciler *r, struct members_file *file, const struct err *error)
{
    r->file_error = *error;
    if (error->rc != RC_OK)
        return;
    /* With reports from before a change, the first servers of two lists could each create a
     * cluster. */
    if (file->digest != r->file.digest) {
        contacts_clear(&r->contacts);
        log_info(r->env->log, "members.file_loaded", "file", STR(r->path), "members", U64(file->n),
                 "digest", HEX64(file->digest));
    }
    members_file_fini(&r->file);
    r->file = *file;
    *file = (struct members_file){0};
}

void reconciler_set_member(struct reconciler *r, struct member *m)
{
    contacts_clear(&r->contacts);
    r->member = m;
    if (!m)
        return;
    r->state = SERVER_MEMBER;
    r->known_cluster = r->cluster_id = member_identity(m).cluster;
    r->member_id = member_identity(m).member;
    r->permitted_ns = 0;
    member_restrict(m, r->admitted ? MEMBER_SERVES_ALL : MEMBER_SERVES_NOTHING, NULL);
}

void reconciler_set_state(struct reconciler *r, enum server_state state, const char *fault)
{
    reconciler_set_member(r, NULL);
    r->state = state;
    r->admitted = false;
    r->outgrown_ns = 0;
    r->fault = (struct err){0};
    err_set(&r->fault, RC_FOREIGN, "%s", fault);
    if (state == SERVER_EMPTY) {
        r->cluster_id = 0;
        r->member_id = rng_u64(r->env->rng) | 1;
    }
}

void reconciler_permit(struct reconciler *r)
{
    if (r->state != SERVER_EMPTY)
        return;
    if (env_now_ns(r->env) >= r->permitted_ns) /* the old reason may ask for this permission */
        r->reason = (struct err){RC_AGAIN, "checking that no listed server has data"};
    r->permitted_ns = after_ms(r, RECONCILER_PERMIT_MS);
}

/* ---- This server's report ---- */

static bool has_leader(const struct reconciler *r)
{
    return r->member && consensus_connected_leader(member_consensus(r->member)) != 0 &&
           !*member_conflict(r->member);
}

/* Such a member knows every member that was ever added. */
static bool is_only_voter(const struct reconciler *r)
{
    return r->member && consensus_is_caught_up_leader(member_consensus(r->member)) &&
           consensus_quorum(member_consensus(r->member)).voters == 1;
}

static struct server_report own_report(const struct reconciler *r)
{
    return (struct server_report){
        .name = r->name,
        .state = r->state,
        .digest = r->file.digest,
        .cluster = r->cluster_id,
        .member = r->member_id,
        .leads = has_leader(r) && consensus_is_leader(member_consensus(r->member)),
        .serves = has_leader(r) && r->admitted,
        .reason = r->reason.text,
    };
}

/* The cluster may consist of servers that this server's file does not list. */
static void note_cluster(struct reconciler *r, uint64_t cluster)
{
    if (cluster == 0)
        return;
    r->known_cluster = cluster;
    r->listening_ns = env_now_ns(r->env);
}

void reconciler_report(struct reconciler *r, struct server_query q, struct buf *out)
{
    struct server_report report = own_report(r);
    note_cluster(r, q.cluster);
    if (q.cluster != 0 && (q.added == r->member_id || q.removed == r->member_id))
        r->notice = q;
    if (r->member && member_has_lost_data(r->member)) /* still connected, but it does not vote */
        report.state = SERVER_LOST;
    if (r->member && member_has_left(r->member, q.member))
        report.asker = ASKER_REMOVED;
    else if (r->member && members_find(state_members(member_state(r->member)), q.member))
        report.asker = ASKER_MEMBER;
    else if (q.cluster == r->cluster_id && q.member != r->member_id && is_only_voter(r) &&
             !consensus_has_server(member_consensus(r->member), q.member)) /* not being removed */
        r->outgrown_ns = after_ms(r, RECONCILER_OUTGROWN_MS);
    server_report_write(&report, out);
}

/* ---- Facts ---- */

/* A member that has always been alone is not in the member list yet. */
static struct pb_member own_member(const struct reconciler *r, struct arena *arena)
{
    struct pb_member self = {.id = r->member_id, .name = slice_str(r->name)};
    self.peer_urls = address_split(member_identity(r->member).address, arena, &self.peer_urls_n);
    return self;
}

static struct reconcile_server *server_of(struct reconcile_facts *f, const struct pb_member *m,
                                          struct arena *arena)
{
    for (size_t i = 0; i < f->listed_n; i++)
        for (size_t k = 0; k < m->peer_urls_n; k++)
            if (slice_is(m->peer_urls[k], f->servers[i].url))
                return &f->servers[i];
    struct reconcile_server *s = &f->servers[f->n++];
    s->url = m->peer_urls_n > 0 ? arena_string(arena, m->peer_urls[0]) : "";
    s->name = m->name.n > 0 ? arena_string(arena, m->name) : s->url;
    return s;
}

static void add_member(const struct reconciler *r, const struct pb_member *m,
                       struct reconcile_facts *f, struct arena *arena)
{
    const struct consensus *q = member_consensus(r->member);
    struct reconcile_server *s = server_of(f, m, arena);
    s->id = m->id;
    s->learner = m->is_learner;
    s->lost = member_peer_has_lost_data(r->member, m->id);
    s->connected = member_reaches(r->member, m->id) && !s->lost;
    /* A member publishes its name after it has applied its own addition. */
    s->caught_up = m->name.n > 0 && consensus_match(q, m->id) >= r->probe_index;
}

static void gather_members(struct reconciler *r, struct reconcile_facts *f, struct arena *arena)
{
    const struct consensus *q = member_consensus(r->member);
    const struct members *ms = state_members(member_state(r->member));
    const struct pb_member self = own_member(r, arena);
    uint64_t voters[MEMBERS_MAX];
    if (is_older(r, r->probe_ns, RECONCILER_LAG_MS)) {
        r->probe_ns = env_now_ns(r->env);
        r->probe_index = consensus_committed(q);
    }
    for (size_t i = 0; i < ms->n; i++)
        add_member(r, &ms->v[i]->m, f, arena);
    if (ms->n == 0)
        add_member(r, &self, f, arena);
    f->voters = consensus_quorum(q).voters;
    /* Raft's configuration follows the member list in a second entry. */
    bool changing = r->proposing || consensus_is_changing(q) ||
                    (ms->n > 0 && members_voters(ms, voters) != f->voters);
    f->may_change = consensus_is_caught_up_leader(q) && !changing && consensus_transferee(q) == 0 &&
                    env_now_ns(r->env) >= r->retry_ns;
}

static void gather_report(struct reconciler *r, struct reconcile_server *s, struct arena *arena)
{
    const struct server_contact *c = contacts_poll(&r->contacts, s->url, false);
    s->awaited = c->outcome.rc == RC_AGAIN && !is_older(r, c->since_ns, RECONCILER_AWAIT_MS);
    s->silent = is_older(r, c->heard_ns, RECONCILER_SILENT_MS);
    s->trouble = c->outcome.text;
    if (c->outcome.rc != RC_OK)
        return;
    note_cluster(r, c->report.cluster);
    /* A cached DNS record can lead to another server that has received the address. */
    if (strcmp(c->report.name, s->name) == 0 || c->report.member == s->id)
        s->report = &c->report;
    else
        s->trouble = arena_printf(arena, "the server there is named %s", c->report.name);
}

/* A seed that rejects this server's certificate may be a running cluster, too. */
static void gather_seeds(struct reconciler *r, struct reconcile_facts *f)
{
    for (size_t i = 0; i < r->seeds.n; i++) {
        enum rc rc = contacts_poll(&r->contacts, r->seeds.v[i], true)->outcome.rc;
        if (rc == RC_AGAIN)
            f->listening = true;
        else if (rc != RC_CLOSED && rc != RC_NOT_FOUND)
            f->seed = r->seeds.v[i];
    }
}

/* For the requests of the next step. */
static void announce(struct reconciler *r, const struct reconcile_facts *f)
{
    r->query.added = r->query.removed = 0;
    for (size_t i = 0; f->own.leads && i < f->listed_n; i++) {
        const struct server_report *report = f->servers[i].report;
        if (!report || report->state == SERVER_MEMBER || report->digest != f->own.digest)
            continue;
        if (member_has_left(r->member, report->member))
            r->query.removed = report->member;
        else if (report->state == SERVER_EMPTY && report->member == f->servers[i].id)
            r->query.added = report->member;
    }
}

static void gather(struct reconciler *r, struct reconcile_facts *f, struct arena *arena)
{
    int64_t wall_ms = (int64_t)(r->env->clock->wall_ns(r->env->clock) / NS_PER_MS);
    bool permitted = env_now_ns(r->env) < r->permitted_ns;
    bool listening = !is_older(r, r->listening_ns, RECONCILER_LISTEN_MS);
    *f = (struct reconcile_facts){.path = r->path,
                                  .file_error = r->file_error.text,
                                  .own = own_report(r),
                                  .n = r->file.n,
                                  .listed_n = r->file.n,
                                  .fault = r->fault.text,
                                  .may_create = r->may_create || permitted,
                                  .expired = members_file_has_expired(&r->file, wall_ms),
                                  .known_cluster = permitted && !listening ? 0 : r->known_cluster,
                                  .notice = r->notice,
                                  .listening = listening,
                                  .has_leader = has_leader(r),
                                  .just_started = !is_older(r, r->started_ns, RECONCILER_LISTEN_MS),
                                  .outgrown = env_now_ns(r->env) < r->outgrown_ns,
                                  .admitted = r->admitted};
    for (size_t i = 0; i < r->file.n; i++) {
        f->servers[i] = (struct reconcile_server){r->file.v[i].name, r->file.v[i].url, true};
        if (strcmp(f->servers[i].name, r->name) == 0)
            f->line = &f->servers[i];
    }
    if (r->member)
        gather_members(r, f, arena);
    r->query.cluster = r->cluster_id;
    r->query.member = r->member_id;
    /* A member with another history stays connected, and must keep hearing from this one. */
    r->settled = reconcile_is_settled(f) && !*member_warning(r->member);
    for (struct reconcile_server *s = f->servers; s < f->servers + f->n; s++) {
        s->trouble = "";
        if (s == f->line || s->id == r->member_id)
            s->report = &f->own;
        else if (!r->settled)
            gather_report(r, s, arena);
    }
    if (r->state == SERVER_EMPTY && f->line == f->servers && f->may_create)
        gather_seeds(r, f);
    contacts_sweep(&r->contacts);
    announce(r, f);
    r->notice = (struct server_query){0};
}

/* ---- Actions ---- */

static void on_changed(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct reconciler *r = CONTAINER_OF(p, struct reconciler, proposal);
    (void)why;
    buf_fini(&reply->body);
    r->proposing = false;
    if (reply->error == ETCD_OK)
        return;
    r->retry_ns = after_ms(r, RETRY_MS);
    log_warn(r->env->log, "members.change_failed", "why", STR(etcd_error_text(reply->error)));
}

/* The change enters the log now or never, because the facts would not hold for a later leader. */
static bool propose(struct reconciler *r, const struct reconcile_decision *d, uint32_t field)
{
    static const struct member_proposal_ops ops = {.done = on_changed};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf body = {0};
    struct slice url = slice_str(d->server->url);
    struct pb_member self = own_member(r, &arena);
    struct pb_member target = {.id = d->id};
    if (d->action == RECONCILE_ADD)
        target = (struct pb_member){d->id, .peer_urls = &url, .peer_urls_n = 1, .is_learner = true};
    const struct pb_member_change_request change = {
        .self = &self, .member = &target, .max_learners = 1};
    wire_encode(&wire_member_change_request, &change, &body);
    r->proposal.ops = &ops;
    r->proposing = member_propose_now(r->member, &r->proposal, field, buf_slice(&body));
    return r->proposing;
}

/* Returns false if nothing was begun. */
static bool act_as_leader(struct reconciler *r, const struct reconcile_decision *d)
{
    if (d->action == RECONCILE_ADD)
        return propose(r, d, RAFT_REQUEST_MEMBER_ADD);
    if (d->action == RECONCILE_PROMOTE)
        return propose(r, d, RAFT_REQUEST_MEMBER_PROMOTE);
    if (d->action == RECONCILE_REMOVE)
        return propose(r, d, RAFT_REQUEST_MEMBER_REMOVE);
    if (d->action != RECONCILE_TRANSFER)
        return false;
    r->retry_ns = after_ms(r, RETRY_MS);
    return member_transfer(r->member, d->id, MOVE_LEAVING) == RC_OK;
}

enum reconcile_action reconciler_step(struct reconciler *r, uint64_t *cluster)
{
    static const char *const names[] = {"wait",   "add",    "promote", "remove", "transfer",
                                        "new-id", "create", "join",    "leave",  "retire"};
    AUTO(arena_fini) struct arena arena = {0};
    struct reconcile_facts f;
    if (r->state == SERVER_MEMBER && !r->member)
        return RECONCILE_WAIT;
    gather(r, &f, &arena);
    const struct reconcile_decision d = reconcile_decide(&f);
    if (d.action == RECONCILE_WAIT)
        r->reason = d.why;
    r->admitted = d.service == MEMBER_SERVES_ALL;
    if (r->member)
        member_restrict(r->member, d.service, r->reason.rc != RC_OK ? r->reason.text : NULL);

    bool on_itself = d.action >= RECONCILE_NEW_ID;
    if (on_itself || act_as_leader(r, &d))
        log_info(r->env->log, "members.step", "action", STR(names[d.action]), "name",
                 STR(on_itself ? r->name : d.server->name), "member-id",
                 HEX64(on_itself ? r->member_id : d.id), "why", STR(d.why.text));
    if (d.action == RECONCILE_NEW_ID)
        reconciler_set_state(r, SERVER_EMPTY, "");
    *cluster = d.id;
    return d.action > RECONCILE_NEW_ID ? d.action : RECONCILE_WAIT;
}
