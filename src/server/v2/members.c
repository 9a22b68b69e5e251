#include "server/v2/members.h"

#include "core/base/text.h"
#include "core/text/json_write.h"
#include "core/text/url_split.h"
#include "db/state/members.h"
#include "server/v2/change.h"
#include "server/v2/record.h"
#include "server/v2/rights.h"
#include "server/v3/cluster.h"
#include "server/v3/peer_url.h"
#include "wire/raft_request.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define MESSAGE_MAX 512 /* maximum size of an error message; longer ones are truncated */

/* Expands a slice to the two arguments of "%.*s". */
#define SHOWN(s) (int)(s).n, (s).n > 0 ? (const char *)(s).p : ""

PRINTF(3, 4) static bool refuse(struct v2_call *call, unsigned status, const char *fmt, ...)
{
    char message[MESSAGE_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(message, sizeof(message), fmt, args);
    va_end(args);
    v2_call_refuse(call, status, message, NULL, true);
    return false;
}

/* ---- Reads ---- */

static enum api_member_list known_to(const struct v2_call *call)
{
    return v2_rights_in_v3(call, AUTH_LOGIN) ? API_MEMBERS_FULL : call->api->opt.member_list;
}

bool v2_members_may_know(struct v2_call *call, enum api_member_list what)
{
    enum api_member_list known = known_to(call);
    if (known == API_MEMBERS_FULL || known == what)
        return true;
    v2_call_refuse(call, 401, "Insufficient credentials",
                   "v3 authentication is enabled, so only v3 users may read this member "
                   "information: send a user name and password, or see --auth-member-list",
                   true);
    return false;
}

static void append_member(struct buf *out, const struct pb_member *m, bool full)
{
    struct json_writer w = json_begin(out, JSON_V2);
    JSON_PUT(&w, "id", HEX64(m->id), "name", BYTES(full ? m->name : SLICE_LIT("")));
    json_put_strings(&w, "peerURLs", m->peer_urls, full ? m->peer_urls_n : 0);
    json_put_strings(&w, "clientURLs", m->client_urls, m->client_urls_n);
    json_finish(&w);
}

static void list_members(struct v2_call *call)
{
    struct v2_reply reply = {.cluster = true};
    bool full = known_to(call) == API_MEMBERS_FULL;
    size_t n;
    const struct pb_member *members = api_members(call->api, &call->arena, &n);
    struct json_writer w = json_begin(&reply.body, JSON_V2);
    json_begin_array(&w, "members");
    for (size_t i = 0; i < n; i++)
        append_member(json_next(&w, NULL), &members[i], full);
    json_finish_line(&w);
    v2_call_answer(call, &reply);
}

static void reply_leader(struct v2_call *call)
{
    struct v2_reply reply = {.cluster = true};
    size_t n;
    const struct pb_member *members = api_members(call->api, &call->arena, &n);
    for (size_t i = 0; i < n; i++)
        if (members[i].id == consensus_leader(call->api->consensus))
            append_member(&reply.body, &members[i], known_to(call) == API_MEMBERS_FULL);
    if (reply.body.n == 0) {
        refuse(call, 503, "During election");
        return;
    }
    buf_append_u8(&reply.body, '\n');
    v2_call_answer(call, &reply);
}

void v2_members_machines(struct v2_call *call)
{
    if (!v2_members_may_know(call, API_MEMBERS_CLIENT_URLS))
        return;
    struct v2_reply reply = {.type = "text/plain; charset=utf-8"};
    struct v2_names urls = {0};
    size_t n;
    size_t room = 1;
    const struct pb_member *members = api_members(call->api, &call->arena, &n);
    for (size_t i = 0; i < n; i++)
        room += members[i].client_urls_n;
    urls.v = arena_alloc(&call->arena, room * sizeof(*urls.v));
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < members[i].client_urls_n; k++)
            urls.v[urls.n++] = members[i].client_urls[k];
    v2_names_sort(&urls);
    for (size_t i = 0; i < urls.n; i++)
        buf_printf(&reply.body, "%s%.*s", i > 0 ? ", " : "", SHOWN(urls.v[i]));
    v2_call_answer(call, &reply);
}

/* ---- Parsing a change request; the error texts match Go's standard library ---- */

static bool read_type(struct v2_call *call)
{
    struct slice type = http_request_header(call->http->head, "content-type");
    const uint8_t *end = type.n > 0 ? memchr(type.p, ';', type.n) : NULL;
    if (end)
        type = text_trim_blanks(slice_of(type.p, (size_t)(end - type.p)));
    return slice_eq_fold(type, SLICE_LIT("application/json")) ||
           refuse(call, 415, "Bad Content-Type %.*s, accept application/json", SHOWN(type));
}

static bool refuse_syntax(struct v2_call *call, const struct json_lex *l)
{
    if (l->failed_at >= l->all.n)
        return refuse(call, 400, "unexpected end of JSON input");
    return refuse(call, 400, "invalid JSON, expected {\"peerURLs\":[\"URL\"]}: %s", l->why);
}

static bool read_json(struct v2_call *call, struct v2_names *urls)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct json_lex l = v2_record_lex(call->http->body);
    if (l.failed != RC_OK)
        return refuse(call, 413, "Request Entity Too Large");
    json_expect(&l, '{');
    for (bool first = true; json_more(&l, '}', &first);) {
        if (slice_eq_fold(json_name(&l, &scratch), SLICE_LIT("peerURLs")))
            v2_names_parse(&l, &call->arena, urls);
        else
            json_skip(&l, &scratch);
    }
    if (json_peek(&l) != 0)
        json_fail_unexpected(&l, l.at);
    return l.failed == RC_OK || refuse_syntax(call, &l);
}

static bool refuse_url(struct v2_call *call, struct slice url)
{
    struct slice rest = url;
    struct slice scheme = url_take_scheme(&rest);
    if (!slice_eq_fold(scheme, SLICE_LIT("http")) && !slice_eq_fold(scheme, SLICE_LIT("https")))
        return refuse(call, 400, "URL scheme must be http, https, unix, or unixs: %.*s",
                      SHOWN(url));
    struct slice path = url_split(rest, "/").rest;
    if (path.n > 0 && peer_url_parse(slice_of(url.p, url.n - path.n), &call->arena).p)
        return refuse(call, 400, "URL must not contain a path: %.*s", SHOWN(url));
    return refuse(call, 400, "URL address does not have the form \"host:port\": %.*s", SHOWN(url));
}

/* Parse the peer URLs of the request into *m. The URLs are copied to the call's arena. */
static bool read_urls(struct v2_call *call, struct pb_member *m)
{
    struct v2_names urls = {0};
    struct cluster_refusal why;
    if (!read_type(call) || !read_json(call, &urls))
        return false;
    if (urls.n == 0)
        return refuse(call, 400, "no valid URLs given");
    for (size_t i = 0; i < urls.n; i++)
        if (!peer_url_parse(urls.v[i], &call->arena).p)
            return refuse_url(call, text_trim_blanks(urls.v[i]));
    if (!cluster_read_urls(urls.v, urls.n, &call->arena, &why))
        return refuse(call, 400, "%s", why.explain ? why.explain : etcd_error_text(why.error));
    m->peer_urls = urls.v;
    m->peer_urls_n = urls.n;
    return true;
}

static bool read_id(struct v2_call *call, struct slice text, uint64_t *out)
{
    if (text.n == 0) {
        struct v2_reply reply = {
            .status = 405, .type = "text/plain; charset=utf-8", .cluster = true};
        buf_append_str(&reply.body, "Method Not Allowed\n");
        v2_call_answer(call, &reply);
        return false;
    }
    uint64_t id = 0;
    for (size_t i = 0; i < text.n; i++) {
        if (hex_digit(text.p[i]) < 0 || id >> 60 != 0)
            return refuse(call, 404, "No such member: %.*s", SHOWN(text));
        id = id << 4 | (uint64_t)hex_digit(text.p[i]);
    }
    *out = id;
    return true;
}

/* ---- Changes ---- */

struct change { /* allocated in the call's arena */
    struct v2_call *call;
    uint32_t field;
    struct pb_member member;
    struct member_read read;
    struct member_proposal proposal;
};

static struct change *change_of(struct member_proposal *p)
{
    return CONTAINER_OF(p, struct change, proposal);
}

static void refuse_change(const struct change *c, enum etcd_error e, const char *explain)
{
    struct v2_call *call = c->call;
    uint64_t id = c->member.id;
    bool removed = members_was_removed(state_members(call->api->state), id);
    if (e == ETCD_MEMBER_EXIST)
        refuse(call, 409, "membership: ID exists");
    else if (e == ETCD_PEER_URL_EXIST)
        refuse(call, 409, "membership: peerURL exists");
    else if (e != ETCD_MEMBER_NOT_FOUND)
        v2_change_fail(call, e, explain);
    else if (c->field == RAFT_REQUEST_MEMBER_ADD)
        /* A new member's ID is derived from its URLs and the time in seconds, so it can equal the
         * ID of a member that was just removed. */
        v2_change_fail(
            call, ETCD_ERROR_COUNT,
            "a member with these peer URLs was removed less than a second ago: try again");
    else if (removed && c->field == RAFT_REQUEST_MEMBER_REMOVE)
        refuse(call, 410, "Member permanently removed: %" PRIx64, id);
    else if (removed)
        v2_change_fail(call, e, "the member with this ID was removed from the cluster");
    else
        refuse(call, 404, "No such member: %" PRIx64, id);
}

static void changed(struct member_proposal *p, struct state_reply *outcome, enum member_why why)
{
    const struct change *c = change_of(p);
    struct v2_reply reply = {.status = 204, .cluster = true};
    buf_fini(&outcome->body);
    if (outcome->error != ETCD_OK) {
        refuse_change(c, outcome->error, api_explain_refusal(c->call->api, NULL, why));
        return;
    }
    if (c->field == RAFT_REQUEST_MEMBER_ADD) {
        reply.status = 201;
        append_member(&reply.body, &c->member, true);
        buf_append_u8(&reply.body, '\n');
    }
    v2_call_answer(c->call, &reply);
}

static void late(struct member_proposal *p, enum member_why why)
{
    v2_change_late(change_of(p)->call, why);
}

static bool is_gone(struct member_proposal *p)
{
    return !change_of(p)->call->http;
}

/* Propose the change after a linearizable read. Check the permission again, because a lagging
 * member may not have known that authentication is enabled. */
static void propose(struct member_read *read, enum rc rc)
{
    static const struct member_proposal_ops ops = {.done = changed, .late = late, .gone = is_gone};
    struct change *c = CONTAINER_OF(read, struct change, read);
    struct api *a = c->call->api;
    AUTO(buf_fini) struct buf request = {0};
    struct cluster_refusal why;
    if (!v2_change_may_continue(c->call, rc) || !v2_rights_need_cluster_root(c->call))
        return;
    if (!cluster_change(a, c->field, &c->member, &request, &why)) {
        refuse_change(c, why.error, why.explain);
        return;
    }
    const struct member_request r = {.field = c->field,
                                     .body = buf_slice(&request),
                                     .author = v2_login_user(c->call),
                                     .origin = c->call->origin};
    c->proposal.ops = &ops;
    (void)member_propose(a->member, &c->proposal, &r);
}

static void change_members(struct v2_call *call, struct slice id)
{
    if (!v2_rights_need_cluster_root(call))
        return;
    struct change *c = arena_zalloc(&call->arena, sizeof(*c));
    c->call = call;
    c->read.done = propose;
    c->field = call->method == V2_CALL_POST  ? RAFT_REQUEST_MEMBER_ADD
               : call->method == V2_CALL_PUT ? RAFT_REQUEST_MEMBER_UPDATE
                                             : RAFT_REQUEST_MEMBER_REMOVE;
    if ((call->method == V2_CALL_POST || read_id(call, id, &c->member.id)) &&
        (call->method == V2_CALL_DELETE || read_urls(call, &c->member)))
        member_read(call->api->member, &c->read);
}

void v2_members_serve(struct v2_call *call)
{
    struct slice below = slice_skip(call->path, call->path.n > 0);
    if (call->method != V2_CALL_GET)
        change_members(call, below);
    else if (!v2_members_may_know(call, API_MEMBERS_CLIENT_URLS))
        return;
    else if (below.n == 0)
        list_members(call);
    else if (slice_eq(below, SLICE_LIT("leader")))
        reply_leader(call);
    else
        refuse(call, 404, "Not found");
}
