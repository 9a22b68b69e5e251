/* Each server has a link, which makes one call at a time. An endpoint gets the report and is then
 * asked for the members. A URL from the member list is first asked for its cluster ID: an
 * advertised URL such as http://localhost:2379 can lead to another cluster on this machine.
 *
 * An endpoint that cannot keep the report is asked for the members too, unless it is an etcd:
 * during an upgrade, the other members may already accept reports. */
#include "backup/writer/reporter.h"

#include "core/base/mem.h"
#include "core/text/utf8.h"

#include <stdlib.h>
#include <unistd.h>

enum step { STEP_IDLE, STEP_LOGIN, STEP_IDENTIFY, STEP_REPORT, STEP_IS_MOAT, STEP_MEMBERS };

struct link {
    char *url;
    bool given;          /* an endpoint, as opposed to a URL from the member list */
    bool listed;         /* in the last member list */
    uint64_t member_id;  /* of an endpoint; 0 until it has answered */
    uint64_t generation; /* of the report that was last begun */
    uint64_t resting_ns; /* no report is begun before this time */
    bool failing;        /* a failure has been logged, and no report accepted since */
    enum step step;
    struct client *client; /* NULL after a failure, so that the next report logs in again */
    struct client_unary *call;
};

struct reporter {
    struct reporter_options opt;
    struct link links[REPORTER_SERVERS_MAX];
    size_t links_n;
    bool has_secret; /* the clients send a password or a token */
    uint64_t cluster_id;
    struct pb_backup_report report;
    struct arena texts;  /* of the report */
    uint64_t generation; /* counts the reports */
    struct timer wake;
    bool busy;
};

/* ---- The report ---- */

static struct slice copy_text(struct arena *arena, struct slice text)
{
    uint8_t out[BACKUP_REPORT_TEXT_MAX];
    size_t n = 0;
    while (text.n > 0) {
        size_t len = utf8_len(text);
        struct slice character = len ? slice_of(text.p, len) : SLICE_LIT("?");
        if (n + character.n > sizeof(out))
            break;
        memcpy(out + n, character.p, character.n);
        n += character.n;
        text = slice_skip(text, character.n);
    }
    return arena_copy(arena, slice_of(out, n));
}

static void copy_report(struct reporter *r, const struct pb_backup_report *from)
{
    struct pb_backup_report *to = &r->report;
    char host[256] = "";
    (void)gethostname(host, sizeof(host) - 1);
    arena_fini(&r->texts);
    r->texts = (struct arena){0};
    *to = *from;
    to->host = copy_text(&r->texts, slice_str(host));
    to->target = copy_text(&r->texts, from->target);
    to->error = copy_text(&r->texts, from->error);
    to->drill_error = copy_text(&r->texts, from->drill_error);
    to->gaps_total = from->gaps_total > from->gaps_n ? from->gaps_total : from->gaps_n;
    to->gaps_n = from->gaps_n < BACKUP_REPORT_GAPS_MAX ? from->gaps_n : BACKUP_REPORT_GAPS_MAX;
    to->gaps = arena_alloc(&r->texts, to->gaps_n * sizeof(*to->gaps));
    for (size_t i = 0; i < to->gaps_n; i++)
        to->gaps[i] = from->gaps[from->gaps_n - to->gaps_n + i];
}

/* ---- Links ---- */

/* A client must not be freed within its own callback, so all work is done from a timer. */
static void wake_soon(void *arg)
{
    struct reporter *r = arg;
    timer_start(r->opt.loop->timers, &r->wake, blocking_now_ns());
}

static struct link *find_or_add(struct reporter *r, struct slice url)
{
    for (size_t i = 0; i < r->links_n; i++)
        if (slice_is(url, r->links[i].url))
            return &r->links[i];
    if (r->links_n == REPORTER_SERVERS_MAX || url.n == 0 || slice_has_byte(url, 0))
        return NULL;
    r->links[r->links_n] =
        (struct link){.url = mem_printf("%.*s", (int)url.n, (const char *)url.p)};
    return &r->links[r->links_n++];
}

static void disconnect(struct link *l)
{
    client_unary_free(l->call);
    client_free(l->client);
    l->call = NULL;
    l->client = NULL;
    l->step = STEP_IDLE;
}

static bool may_contact(const struct reporter *r, const struct pb_member *m)
{
    for (size_t i = 0; i < r->links_n; i++)
        if (r->links[i].given && r->links[i].member_id == m->id)
            return false;
    return m->client_urls_n > 0 &&
           (!r->has_secret ||
            (!r->opt.skip_verify && slice_has_prefix(m->client_urls[0], SLICE_LIT("https://"))));
}

static void take_members(struct reporter *r, const struct pb_member_list_response *list)
{
    r->cluster_id = list->header ? list->header->cluster_id : 0;
    for (size_t i = 0; i < r->links_n; i++)
        r->links[i].listed = false;
    for (size_t i = 0; i < list->members_n; i++) {
        const struct pb_member *m = &list->members[i];
        struct link *l = may_contact(r, m) ? find_or_add(r, m->client_urls[0]) : NULL;
        if (l)
            l->listed = true;
    }
}

static void drop_former_members(struct reporter *r)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->links_n; i++) {
        if (r->links[i].given || r->links[i].listed) {
            r->links[kept++] = r->links[i];
        } else {
            disconnect(&r->links[i]);
            free(r->links[i].url);
        }
    }
    r->links_n = kept;
}

/* ---- The calls of one link ---- */

/* Members that are not endpoints are often unreachable by design, as behind a proxy. */
static void log_failure(struct reporter *r, struct link *l, struct slice why)
{
    if (!l->failing && l->given)
        log_warn(r->opt.log, "backup.report_failed", "endpoint", STR(l->url), "why", BYTES(why));
    else if (!l->failing)
        log_info(r->opt.log, "backup.report_failed", "endpoint", STR(l->url), "why", BYTES(why));
    l->failing = true;
}

static void fail(struct reporter *r, struct link *l, struct slice why)
{
    log_failure(r, l, why);
    disconnect(l);
}

static void ask(struct link *l, enum step step, enum wire_method_id method, const void *request)
{
    l->step = step;
    l->call = client_unary_begin(
        l->client, &(struct client_request){method, request, blocking_deadline(REPORTER_CALL_MS)});
}

static void ask_members(struct link *l)
{
    ask(l, STEP_MEMBERS, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0});
}

static void fail_with_status(struct reporter *r, struct link *l, const struct client_status *status)
{
    AUTO(buf_fini) struct buf why = {0};
    /* Every release of moat knows this method, and a prefix without keys makes it cheap. */
    const struct pb_usage_request is_moat = {.prefix = SLICE_LIT("/_moat/none/")};
    const bool lists_members = l->given && l->step == STEP_REPORT;
    if (l->step == STEP_MEMBERS) { /* a learner lists no members */
        l->step = STEP_IDLE;
    } else if (status->code == GRPC_UNIMPLEMENTED || l->step == STEP_IS_MOAT) {
        l->resting_ns = blocking_deadline(REPORTER_UNSUPPORTED_MS);
        if (lists_members)
            ask(l, STEP_IS_MOAT, METHOD_USAGE, &is_moat);
        else
            disconnect(l);
    } else {
        client_status_print(status, &why);
        buf_append_str(&why, status->explain.n > 0 ? "; " : "");
        buf_append_slice(&why, buf_slice(&status->explain));
        log_failure(r, l, buf_slice(&why));
        if (lists_members && status->code == GRPC_RESOURCE_EXHAUSTED)
            ask_members(l);
        else
            disconnect(l);
    }
}

static void send_report(struct reporter *r, struct link *l)
{
    struct clock *clock = io_loop_env(r->opt.loop->io)->clock;
    r->report.sent_ms = (int64_t)(clock->wall_ns(clock) / NS_PER_MS);
    l->generation = r->generation;
    ask(l, STEP_REPORT, METHOD_BACKUP_REPORT, &(struct pb_backup_report_request){&r->report});
}

static void ask_first(struct reporter *r, struct link *l)
{
    if (l->given)
        send_report(r, l);
    else
        ask(l, STEP_IDENTIFY, METHOD_STATUS, &(struct pb_status_request){0});
}

static void begin(struct reporter *r, struct link *l)
{
    const struct slice url = slice_str(l->url);
    struct client_options opt = {0};
    struct err err = {0};
    l->generation = r->generation;
    if (blocking_now_ns() < l->resting_ns)
        return;
    if (l->client) {
        ask_first(r, l);
    } else if (r->opt.client_options(r->opt.arg, &opt, &err) != RC_OK) {
        fail(r, l, slice_str(err.text));
    } else if (!opt.tls && slice_has_prefix(url, SLICE_LIT("https://"))) {
        fail(r, l, SLICE_LIT("the member uses TLS, but the writer's endpoints do not"));
    } else {
        opt.endpoints = &url;
        opt.endpoints_n = 1;
        opt.dial_timeout_ms = REPORTER_CALL_MS;
        opt.trouble = NULL;
        opt.changed = wake_soon;
        opt.arg = r;
        l->client = client_new(r->opt.loop, &opt);
        l->step = STEP_LOGIN;
    }
}

union response {
    struct pb_status_response status;
    struct pb_backup_report_response report;
    struct pb_usage_response usage;
    struct pb_member_list_response members;
};

static void take_response(struct reporter *r, struct link *l, const union response *response)
{
    const enum step step = l->step;
    l->step = STEP_IDLE;
    if (step == STEP_LOGIN) {
        ask_first(r, l);
    } else if (step == STEP_IS_MOAT) {
        ask_members(l);
    } else if (step == STEP_MEMBERS) {
        l->member_id = response->members.header ? response->members.header->member_id : 0;
        take_members(r, &response->members);
    } else if (step == STEP_REPORT) {
        l->failing = false;
        l->member_id = response->report.header ? response->report.header->member_id : 0;
        if (l->given)
            ask_members(l);
    } else if (response->status.header && response->status.header->cluster_id == r->cluster_id) {
        send_report(r, l);
    } else {
        fail(r, l, SLICE_LIT("the server at this URL belongs to another cluster"));
    }
}

/* Returns false if the link has to wait, or has nothing to do. */
static bool advance(struct reporter *r, struct link *l)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(client_status_fini) struct client_status status = {0};
    union response response = {0};
    if (l->step == STEP_IDLE) {
        if (l->generation == r->generation)
            return false;
        begin(r, l);
        return true;
    }
    enum rc rc = l->step == STEP_LOGIN ? client_login_next(l->client, &status)
                                       : client_unary_next(l->call, &arena, &response, &status);
    if (rc == RC_AGAIN)
        return false;
    client_unary_free(l->call);
    l->call = NULL;
    if (rc == RC_OK)
        take_response(r, l, &response);
    else
        fail_with_status(r, l, &status);
    return true;
}

static void on_wake(struct timer *t)
{
    struct reporter *r = CONTAINER_OF(t, struct reporter, wake);
    const bool was_busy = r->busy;
    for (size_t i = 0; i < r->links_n; i++)
        while (advance(r, &r->links[i]))
            continue;
    drop_former_members(r);
    r->busy = false;
    for (size_t i = 0; i < r->links_n; i++)
        r->busy |= r->links[i].step != STEP_IDLE;
    if (was_busy && !r->busy && r->opt.idle)
        r->opt.idle(r->opt.arg);
}

/* ---- The interface ---- */

static void add_endpoints(struct reporter *r)
{
    struct client_options opt = {0};
    struct err err = {0};
    if (r->opt.client_options(r->opt.arg, &opt, &err) != RC_OK)
        return; /* the writer's own client fails in the same way, and says why */
    r->has_secret = opt.user.n > 0 || opt.token.n > 0;
    for (size_t i = 0; i < opt.endpoints_n; i++) {
        struct link *l = find_or_add(r, opt.endpoints[i]);
        if (l)
            l->given = true;
    }
    tls_destroy(opt.tls);
}

struct reporter *reporter_new(const struct reporter_options *opt)
{
    struct reporter *r = mem_zalloc(sizeof(*r));
    r->opt = *opt;
    r->wake.fire = on_wake;
    return r;
}

void reporter_free(struct reporter *r)
{
    if (!r)
        return;
    for (size_t i = 0; i < r->links_n; i++) {
        disconnect(&r->links[i]);
        free(r->links[i].url);
    }
    timer_stop(r->opt.loop->timers, &r->wake);
    arena_fini(&r->texts);
    free(r);
}

void reporter_send(struct reporter *r, const struct pb_backup_report *report)
{
    if (r->links_n == 0)
        add_endpoints(r);
    copy_report(r, report);
    r->generation++;
    r->busy = true;
    wake_soon(r);
}

bool reporter_busy(const struct reporter *r)
{
    return r->busy;
}
