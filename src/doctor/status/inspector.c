#include "doctor/status/inspector.h"

#include "core/base/mem.h"
#include "etcd/client/usage.h"

#include <stdlib.h>

/* The server sorts by size only the prefixes that it has examined, so ask for as many as it can. */
#define USAGE_GROUPS 10000

struct round {
    struct survey *survey;
    const struct survey_result *result;
    uint64_t deadline_ns;
};

/* Make a call whose response is allocated in *arena. */
static enum view_access ask(const struct round *round, const struct survey_server *server,
                            struct client_request request, struct arena *arena, void *response)
{
    AUTO(client_status_fini) struct client_status status = {0};
    request.deadline_ns = round->deadline_ns;
    if (survey_call(round->survey, server, &request, arena, response, &status) == RC_OK)
        return VIEW_AVAILABLE;
    if (status.code == GRPC_UNIMPLEMENTED)
        return VIEW_UNSUPPORTED;
    bool denied = status.code == GRPC_PERMISSION_DENIED || status.code == GRPC_UNAUTHENTICATED ||
                  client_status_is(&status, ETCD_USER_EMPTY) ||
                  client_status_is(&status, ETCD_USER_NOT_FOUND);
    /* An expired token is not a refusal: the survey logs in again. */
    return denied && !client_status_is_stale(buf_slice(&status.text)) ? VIEW_DENIED
                                                                      : VIEW_NO_ANSWER;
}

static void schedule(struct inspector_call *call, uint64_t pause_ms)
{
    bool refused = call->access == VIEW_DENIED || call->access == VIEW_UNSUPPORTED;
    call->due_ns = blocking_deadline(refused ? INSPECTOR_REFUSED_MS : pause_ms);
}

static bool is_due(const struct round *round, const struct inspector_call *call)
{
    uint64_t now = blocking_now_ns();
    return now >= call->due_ns && now < round->deadline_ns;
}

/* ---- Space ---- */

static struct view_prefix_size size_of(struct slice prefix, const struct pb_weight *w)
{
    if (!w || w->keys <= 0 || w->bytes < 0)
        return (struct view_prefix_size){0};
    return (struct view_prefix_size){prefix, (uint64_t)w->keys, (uint64_t)w->bytes};
}

/* Keep the largest prefixes, in descending order. */
static void rank_prefix(struct view_space *s, struct view_prefix_size p)
{
    size_t i = s->prefixes_n;
    if (p.keys == 0 || p.prefix.n == 0)
        return;
    s->prefixes_n += s->prefixes_n < VIEW_PREFIXES_MAX;
    for (; i > 0 && s->prefixes[i - 1].bytes < p.bytes; i--)
        if (i < VIEW_PREFIXES_MAX)
            s->prefixes[i] = s->prefixes[i - 1];
    if (i < VIEW_PREFIXES_MAX)
        s->prefixes[i] = p;
}

static void show_usage(const struct pb_usage_response *usage, struct arena *texts,
                       struct view_space *s)
{
    arena_fini(texts);
    s->total = size_of((struct slice){0}, usage->total);
    s->has_history = usage->total && usage->total->revisions > usage->total->keys;
    s->prefixes_n = 0;
    rank_prefix(s, size_of(usage->prefix, usage->direct));
    for (size_t i = 0; i < usage->groups_n; i++)
        rank_prefix(s, size_of(usage->groups[i].prefix, usage->groups[i].weight));
    for (size_t i = 0; i < s->prefixes_n; i++)
        s->prefixes[i].prefix = arena_copy(texts, s->prefixes[i].prefix);
}

/* Over plain HTTP, the survey logs in only at the given endpoints. */
static const struct survey_server *server_for_usage(const struct survey_result *r)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (r->members[i].answered && r->members[i].server->given &&
            !r->members[i].listed->is_learner)
            return r->members[i].server;
    return r->reference;
}

struct usage_call {
    const struct round *round;
    const struct survey_server *server;
    struct arena *arena;
};

static bool ask_usage(void *arg, const struct pb_usage_request *request,
                      struct pb_usage_response *out)
{
    const struct usage_call *c = arg;
    return ask(c->round, c->server, (struct client_request){METHOD_USAGE, request}, c->arena,
               out) == VIEW_AVAILABLE;
}

static void update_space(struct inspector *in, const struct round *round, struct view_space *s)
{
    const struct pb_usage_request request = {
        .descend = true, .name_keys = true, .limit = USAGE_GROUPS};
    const struct survey_server *server = server_for_usage(round->result);
    struct inspector_call *call = &in->usage_call;
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_usage_response usage;
    if (!server || server->reach != SURVEY_ANSWERED) {
        s->access = VIEW_NO_ANSWER;
        call->due_ns = 0;
        return;
    }
    if (!is_due(round, call))
        return;
    int64_t revision = server->status.header->revision;
    if (s->access == VIEW_AVAILABLE && revision > 0 && revision == in->usage_revision)
        return;
    uint64_t began = blocking_now_ns();
    call->access =
        ask(round, server, (struct client_request){METHOD_USAGE, &request}, &arena, &usage);
    if (call->access == VIEW_AVAILABLE)
        usage_expand(
            &(struct usage_source){ask_usage, &(struct usage_call){round, server, &arena}, &arena},
            request, &usage);
    uint64_t pause_ms = (blocking_now_ns() - began) * INSPECTOR_USAGE_FACTOR / NS_PER_MS;
    if (pause_ms < INSPECTOR_USAGE_MS_MIN || call->access != VIEW_AVAILABLE)
        pause_ms = INSPECTOR_USAGE_MS_MIN;
    schedule(call, pause_ms < INSPECTOR_USAGE_MS_MAX ? pause_ms : INSPECTOR_USAGE_MS_MAX);
    s->access = call->access;
    in->usage_revision = revision;
    if (call->access == VIEW_AVAILABLE)
        show_usage(&usage, &call->arena, s);
}

/* ---- Activity ---- */

static void ask_member(const struct round *round, const struct survey_member *m,
                       struct inspector_member *state)
{
    const struct pb_top_request request = {.limit = VIEW_USERS_MAX};
    if (state->id != m->listed->id || !m->answered) {
        arena_fini(&state->call.arena);
        *state = (struct inspector_member){.id = m->listed->id};
    }
    if (!m->answered || !is_due(round, &state->call))
        return;
    arena_fini(&state->call.arena);
    state->call.access = ask(round, m->server, (struct client_request){METHOD_TOP, &request},
                             &state->call.arena, &state->top);
    schedule(&state->call, INSPECTOR_TOP_MS);
}

static void show_hot_prefixes(const struct pb_top_response *top, struct arena *texts,
                              struct view_activity *a)
{
    /* A window that has just begun would give a huge rate. */
    double seconds = top->window_ms > 1000 ? (double)top->window_ms / 1000 : 1;
    a->hot_n = top->prefixes_n < VIEW_PREFIXES_MAX ? top->prefixes_n : VIEW_PREFIXES_MAX;
    for (size_t i = 0; i < a->hot_n; i++)
        a->hot[i] = (struct view_hot_prefix){arena_copy(texts, top->prefixes[i].prefix),
                                             (double)top->prefixes[i].changes / seconds};
}

/* Keep the watchers that are furthest behind, in descending order. */
static void rank_watcher(struct view_activity *a, const struct view_watcher *w)
{
    size_t i = a->slow_n;
    a->slow_n += a->slow_n < VIEW_WATCHERS_MAX;
    for (; i > 0 && a->slow[i - 1].behind < w->behind; i--)
        if (i < VIEW_WATCHERS_MAX)
            a->slow[i] = a->slow[i - 1];
    if (i < VIEW_WATCHERS_MAX)
        a->slow[i] = *w;
}

static void show_watchers(const struct pb_top_response *top, struct slice member,
                          struct arena *texts, struct view_activity *a)
{
    a->watchers += (uint64_t)top->watchers;
    a->watchers_slow += (uint64_t)top->watchers_slow;
    for (size_t i = 0; i < top->slow_n && i < VIEW_WATCHERS_MAX; i++) {
        const struct pb_slow_watcher *w = &top->slow[i];
        rank_watcher(a, &(struct view_watcher){.key = arena_copy(texts, w->key),
                                               .range = w->range_end.n > 0,
                                               .client = arena_copy(texts, w->client),
                                               .member = arena_copy(texts, member),
                                               .behind = (uint64_t)w->behind,
                                               .stopped = w->stopped});
    }
}

static struct view_user *row_of(struct view_user *rows, size_t *n, const struct pb_user_usage *u)
{
    for (size_t i = 0; i < *n; i++)
        if (slice_eq(rows[i].name, u->name))
            return &rows[i];
    struct view_user *row = &rows[(*n)++];
    *row = (struct view_user){.name = u->name, .report_only = u->report_only};
    row->used[PB_LIMIT_KIND_BYTES] = (double)u->bytes;
    row->used[PB_LIMIT_KIND_KEYS] = (double)u->keys;
    row->used[PB_LIMIT_KIND_LEASES] = (double)u->leases;
    for (size_t kind = 0; kind < VIEW_LIMIT_KINDS; kind++)
        row->limit[kind] = -1;
    for (size_t i = 0; i < u->limits_n; i++)
        if ((size_t)u->limits[i].kind < VIEW_LIMIT_KINDS)
            row->limit[u->limits[i].kind] = (double)u->limits[i].value;
    return row;
}

static void add_member_load(const struct pb_user_usage *u, struct view_user *row)
{
    double seconds = u->window_ms > 1000 ? (double)u->window_ms / 1000 : 1;
    row->used[PB_LIMIT_KIND_WRITES] += (double)u->recent_writes / seconds;
    row->used[PB_LIMIT_KIND_WRITE_BYTES] += (double)u->recent_write_bytes / seconds;
    row->used[PB_LIMIT_KIND_READS] += (double)u->recent_reads / seconds;
    row->used[PB_LIMIT_KIND_WATCHES] += (double)u->watches;
    row->used[PB_LIMIT_KIND_CONNECTIONS] += (double)u->connections;
    row->waiting += u->waiting;
    row->delayed += u->delayed;
    row->refused += u->refused;
    row->reported += u->reported;
}

static int compare_users(const void *a, const void *b)
{
    const struct view_user *x = a;
    const struct view_user *y = b;
    const double differences[] = {
        (double)y->waiting - (double)x->waiting,
        y->used[PB_LIMIT_KIND_WRITES] + y->used[PB_LIMIT_KIND_READS] -
            (x->used[PB_LIMIT_KIND_WRITES] + x->used[PB_LIMIT_KIND_READS]),
        y->used[PB_LIMIT_KIND_BYTES] - x->used[PB_LIMIT_KIND_BYTES]};
    for (size_t i = 0; i < ARRAY_LEN(differences); i++)
        if (differences[i] < 0 || differences[i] > 0)
            return differences[i] < 0 ? -1 : 1;
    return slice_cmp(x->name, y->name);
}

/* Each member reports its own busiest users. */
static void show_users(struct inspector *in, size_t members, struct view_activity *a)
{
    struct view_user *rows = mem_calloc(members * VIEW_USERS_MAX + 1, sizeof(*rows));
    size_t n = 0;
    for (size_t m = 0; m < members; m++) {
        const struct pb_top_response *top = &in->members[m].top;
        if (in->members[m].call.access != VIEW_AVAILABLE)
            continue;
        a->users_total = top->users_total > a->users_total ? top->users_total : a->users_total;
        for (size_t i = 0; i < top->users_n && i < VIEW_USERS_MAX; i++)
            add_member_load(&top->users[i], row_of(rows, &n, &top->users[i]));
    }
    qsort(rows, n, sizeof(*rows), compare_users);
    for (; a->users_n < n && a->users_n < VIEW_USERS_MAX; a->users_n++) {
        a->users[a->users_n] = rows[a->users_n];
        a->users[a->users_n].name = arena_copy(&in->texts, rows[a->users_n].name);
    }
    free(rows);
}

/* All members apply the same changes, so one member's hot prefixes are the cluster's. Watchers are
 * connected to one member each. */
static void update_activity(struct inspector *in, const struct round *round,
                            struct view_activity *a)
{
    const struct survey_result *r = round->result;
    size_t n = r->members_n < VIEW_MEMBERS_MAX ? r->members_n : VIEW_MEMBERS_MAX;
    for (size_t i = 0; i < n; i++)
        ask_member(round, &r->members[i], &in->members[i]);
    /* The page may be served during the calls, so the view changes only now. */
    arena_fini(&in->texts);
    *a = (struct view_activity){0};
    for (size_t i = 0; i < n; i++) {
        const struct inspector_member *state = &in->members[i];
        if (state->call.access != VIEW_AVAILABLE) {
            a->access = a->access == VIEW_NO_ANSWER ? state->call.access : a->access;
            continue;
        }
        if (a->access != VIEW_AVAILABLE || r->members[i].server->is_leader)
            show_hot_prefixes(&state->top, &in->texts, a);
        a->access = VIEW_AVAILABLE;
        show_watchers(&state->top, r->members[i].listed->name, &in->texts, a);
    }
    show_users(in, n, a);
}

void inspector_update(struct inspector *in, struct survey *survey, const struct survey_result *r,
                      uint64_t deadline_ns, struct view *v)
{
    const struct round round = {survey, r, deadline_ns};
    update_space(in, &round, &v->space);
    update_activity(in, &round, &v->activity);
}

void inspector_fini(struct inspector *in)
{
    for (size_t i = 0; i < VIEW_MEMBERS_MAX; i++)
        arena_fini(&in->members[i].call.arena);
    arena_fini(&in->usage_call.arena);
    arena_fini(&in->texts);
}
