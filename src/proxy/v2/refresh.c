#include "proxy/v2/refresh.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "net/http/on_behalf.h"
#include "proxy/v2/headers.h"

#include <stdlib.h>

struct refresh;
/* A refresh round is a series of requests that updates the proxy's list of members. This callback
 * runs after each request. `why` describes the failure, or is NULL if a response arrived. */
typedef void step(struct refresh *s, const char *why);

struct refresh {
    struct refresh_options opt;
    struct env *env;
    struct url_set peers;
    struct timer next_round; /* runs between two refresh rounds */
    /* The request in progress. */
    struct fetch_pool_call call;
    struct http_header via;
    struct fetch_pool *asked; /* the connection pool that the request uses (borrowed) */
    struct fetch_pool *peer;  /* temporary pool for a request to a peer URL, or NULL */
    step *then;
    struct timer deadline;
    unsigned status;
    struct buf answer;
    /* The state of the current refresh round. */
    /* Index of the next peer URL to ask. It rotates, so that the proxy does not rely on one member
     * that may be partitioned. */
    size_t turn;
    size_t refused; /* number of peers that returned no member list */
    uint64_t tried; /* bit set of the endpoints that were asked for /version */
    struct err why; /* the error from the first peer that failed */
    struct err trouble;
    bool amiss;
    bool looked;
    bool saved;
    bool ill; /* the last /health check failed */
};

/* ---- Sending requests ---- */

static void next_step(struct refresh *s, const char *why)
{
    fetch_pool_cancel(&s->call);
    timer_stop(s->env->timers, &s->deadline);
    s->then(s, why);
}

static void on_response(struct fetch_pool_call *call, const struct http_response *r)
{
    struct refresh *s = CONTAINER_OF(call, struct refresh, call);
    s->status = r->status;
    if (headers_report_loop(r, s->opt.via))
        next_step(s, HEADERS_LOOP_WHY);
}

static void on_data(struct fetch_pool_call *call, struct slice piece)
{
    struct refresh *s = CONTAINER_OF(call, struct refresh, call);
    fetch_pool_consumed(call, piece.n);
    if (s->answer.n + piece.n > REFRESH_RESPONSE_MAX)
        next_step(s, "the member's response is too large");
    else
        buf_append_slice(&s->answer, piece);
}

static void on_over(struct fetch_pool_call *call, const struct fetch_pool_result *end)
{
    next_step(CONTAINER_OF(call, struct refresh, call), end->why);
}

static void on_deadline(struct timer *t)
{
    next_step(CONTAINER_OF(t, struct refresh, deadline), "timed out waiting for a response");
}

static void send_get(struct refresh *s, struct fetch_pool *up, const char *path, step *then)
{
    static const struct fetch_pool_call_ops ops = {on_response, on_data, on_over};
    s->call = (struct fetch_pool_call){.ops = &ops,
                                       .request = {.method = SLICE_LIT("GET"),
                                                   .path = slice_str(path),
                                                   .headers = &s->via,
                                                   .header_count = 1},
                                       .repeatable = true};
    s->asked = up;
    s->then = then;
    buf_fini(&s->answer);
    env_after(s->env, &s->deadline, (uint64_t)REFRESH_TIMEOUT_MS * NS_PER_MS);
    fetch_pool_send(up, &s->call);
}

static bool answer_begins(const struct refresh *s, uint8_t c)
{
    struct slice text = text_trim_blanks(buf_slice(&s->answer));
    return text.n > 0 && text.p[0] == c;
}

/* ---- Step 3: check which members trust the proxy to identify clients ---- */

static void schedule_round(struct refresh *s)
{
    uint32_t ms = s->opt.interval_ms;
    if (s->amiss && ms > REFRESH_SOON_MS)
        ms = REFRESH_SOON_MS;
    buf_fini(&s->answer);
    env_after(s->env, &s->next_round,
              (uint64_t)(ms > REFRESH_INTERVAL_MS_MIN ? ms : REFRESH_INTERVAL_MS_MIN) * NS_PER_MS);
}

static step on_version;

static void ask_version(struct refresh *s)
{
    const struct director_endpoint *e = NULL;
    if (s->opt.shows_certificate)
        do
            e = director_pick(s->opt.director, &s->tried);
        while (e && !fetch_pool_is_tls(e->up));
    if (e)
        send_get(s, e->up, "/version", on_version);
    else
        schedule_round(s);
}

static void on_version(struct refresh *s, const char *why)
{
    struct director_endpoint *e = director_find(s->opt.director, s->asked);
    if (e && !why && s->status == 200 && s->answer.n > 0) {
        bool trusted = on_behalf_is_trusted(buf_slice(&s->answer));
        if (trusted && e->trust != DIRECTOR_TRUSTED)
            log_info(s->env->log, "proxy.trusted", "endpoint", STR(fetch_pool_url(e->up)));
        if (!trusted && e->trust != DIRECTOR_NOT_TRUSTED)
            log_warn(s->env->log, "proxy.not_trusted", "endpoint", STR(fetch_pool_url(e->up)),
                     "why",
                     STR("if this member authenticates users by client certificate, every client "
                         "without a password gets the permissions of the proxy's certificate"),
                     "help",
                     STR("if the member runs moat, start it with --client-cert-auth and set "
                         "--trusted-proxy to the common name of the proxy's certificate"));
        e->trust = trusted ? DIRECTOR_TRUSTED : DIRECTOR_NOT_TRUSTED;
    }
    ask_version(s);
}

/* ---- Step 2: check the health of the current endpoint ---- */

static void on_health(struct refresh *s, const char *why)
{
    if (!why && !answer_begins(s, '{'))
        why =
            "the response to /health is not JSON; check that the endpoint is a member's client URL";
    if (!why && s->status != 200)
        why = "the member reports that it is unhealthy";
    if (why && !s->ill)
        log_warn(s->env->log, "proxy.endpoint_unhealthy", "endpoint", STR(fetch_pool_url(s->asked)),
                 "why", STR(why), "effect",
                 STR("the proxy prefers other members to this unhealthy member"));
    if (why)
        director_demote(s->opt.director, s->asked);
    s->ill = why;
    s->amiss |= s->ill && director_count(s->opt.director) > 1;
    ask_version(s);
}

static void ask_health(struct refresh *s)
{
    uint64_t none = 0;
    const struct director_endpoint *e = director_pick(s->opt.director, &none);
    s->looked = true;
    s->amiss |= !e;
    if (e)
        send_get(s, e->up, "/health", on_health);
    else
        schedule_round(s);
}

/* ---- Step 1: fetch the member list ---- */

static void follow(struct refresh *s, struct member_urls *found)
{
    AUTO(mem_free_at) char *clients = url_set_text(&found->clients, "\"");
    AUTO(mem_free_at) char *what = mem_printf("endpoints found %s", clients);
    if (director_set(s->opt.director, &found->clients) || s->trouble.rc != RC_OK)
        log_info(s->env->log, "endpoints found", "what", STR(what));
    if (s->opt.no_http_peers)
        url_set_drop_http(&found->peers);
    if (found->peers.n > 0 && !url_set_equal(&s->peers, &found->peers)) {
        AUTO(mem_free_at) char *from = url_set_text(&s->peers, "");
        AUTO(mem_free_at) char *to = url_set_text(&found->peers, "");
        log_info(s->env->log, "proxy updated peer URLs", "from", STR(from), "to", STR(to));
        url_set_fini(&s->peers);
        s->peers = found->peers;
        found->peers.n = 0;
        s->saved = false;
    }
    s->saved = s->saved || s->opt.save(s->opt.arg, &s->peers);
    s->amiss |= found->incomplete;
    s->trouble = (struct err){0};
}

static enum rc read_members(struct refresh *s, const char *why, struct member_urls *out)
{
    const char *url = fetch_pool_url(s->asked);
    struct err wrong = {0};
    if (why)
        return err_set(&s->why, RC_CLOSED, "%s: %s", url, why);
    if (answer_begins(s, '<'))
        return err_set(
            &s->why, RC_MALFORMED,
            "%s returned HTML for /members (status %u): it is a web server, not a member", url,
            s->status);
    if (slice_has_prefix(buf_slice(&s->answer), SLICE_LIT("{\"message\":\"httpproxy: ")))
        return err_set(&s->why, RC_MALFORMED,
                       "%s is another proxy: configure each proxy with the peer URLs of members",
                       url);
    if (s->status != 200)
        return err_set(&s->why, RC_MALFORMED, "%s returned status %u for /members%s", url,
                       s->status,
                       s->status == 404 ? ": check that it is a peer URL, not a client URL" : "");
    if (member_urls_read_members(buf_slice(&s->answer), out, &wrong) != RC_OK)
        return err_set(&s->why, RC_MALFORMED, "%s returned an invalid member list for /members: %s",
                       url, wrong.text);
    return RC_OK;
}

static void give_up(struct refresh *s)
{
    if (s->trouble.rc == RC_OK) {
        AUTO(mem_free_at) char *peers = url_set_text(&s->peers, "");
        log_warn(s->env->log, "failed to get cluster from remote peers", "peer-urls", STR(peers),
                 "from", STR(s->saved ? "the cluster" : s->opt.origin), "why", STR(s->why.text));
    }
    s->trouble = s->why;
    s->amiss = true;
}

static step on_members;

static void ask_members(struct refresh *s)
{
    s->peer = fetch_pool_new(&s->opt.peers, s->peers.v[s->turn++ % s->peers.n]);
    send_get(s, s->peer, "/members", on_members);
}

static void on_members(struct refresh *s, const char *why)
{
    AUTO(member_urls_fini) struct member_urls found = {0};
    enum rc rc = read_members(s, why, &found);
    fetch_pool_release(s->peer);
    s->peer = NULL;
    if (rc != RC_OK && ++s->refused < s->peers.n) {
        ask_members(s);
        return;
    }
    if (rc == RC_OK)
        follow(s, &found);
    else
        give_up(s);
    ask_health(s);
}

static void begin_round(struct timer *t)
{
    struct refresh *s = CONTAINER_OF(t, struct refresh, next_round);
    s->refused = 0;
    s->tried = 0;
    s->why = (struct err){0};
    s->amiss = false;
    ask_members(s);
}

/* ---- Public functions ---- */

struct refresh *refresh_new(const struct refresh_options *opt)
{
    struct refresh *s = mem_zalloc(sizeof(*s));
    s->opt = *opt;
    s->env = io_loop_env(opt->peers.loop);
    s->via = (struct http_header){SLICE_LIT("via"), opt->via};
    s->next_round.fire = begin_round;
    s->deadline.fire = on_deadline;
    for (size_t i = 0; i < opt->first->n; i++)
        (void)url_set_add(&s->peers, slice_str(opt->first->v[i]));
    begin_round(&s->next_round);
    return s;
}

void refresh_free(struct refresh *s)
{
    if (!s)
        return;
    fetch_pool_cancel(&s->call);
    fetch_pool_release(s->peer);
    timer_stop(s->env->timers, &s->next_round);
    timer_stop(s->env->timers, &s->deadline);
    url_set_fini(&s->peers);
    buf_fini(&s->answer);
    free(s);
}

void refresh_soon(struct refresh *s)
{
    uint64_t soon_ns = env_now_ns(s->env) + (uint64_t)REFRESH_SOON_MS * NS_PER_MS;
    s->amiss = true;
    if (timer_active(&s->next_round) && s->next_round.due_ns > soon_ns)
        timer_start(s->env->timers, &s->next_round, soon_ns);
}

bool refresh_has_run(const struct refresh *s)
{
    return s->looked;
}

const char *refresh_error(const struct refresh *s)
{
    return s->trouble.text;
}
