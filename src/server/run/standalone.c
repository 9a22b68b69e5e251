#include "server/run/standalone.h"

#include "etcd/conf/peers.h"
#include "server/run/remote_members.h"

#define ANSWER_MAX (64u << 10)

/* Choose the member's peer URL for this round, in round-robin order. */
static const struct conf_url *url_of(const struct standalone *s, const struct conf_member *m)
{
    return &m->peer_urls.v[s->round % m->peer_urls.n];
}

static struct fetch_request *request_members(const struct standalone *s,
                                             const struct conf_member *m)
{
    const struct peer_transport *o = s->peer_transport;
    const struct conf_url *url = url_of(s, m);
    const struct fetch_request_options opt = {.method = "GET",
                                              .target = SLICE_LIT("/members?complete"),
                                              .response_max = ANSWER_MAX,
                                              .tls = o->tls};
    struct fetch_endpoint at;
    if (strcmp(m->name, o->conf->name) == 0 ||
        (!conf_url_is_tls(url) && conf_peers_need_certificates(o->conf)))
        return NULL;
    fetch_endpoint_parse(slice_str(url->text), &at);
    struct fetch_request *x = fetch_request_new(o->loop, &at, &opt);
    fetch_endpoint_fini(&at);
    return x;
}

/* Report whether the response shows that `m` runs as a single-member cluster. The URL may lead back
 * to this server, so also check that the response has m's name. The member ID cannot be used for
 * that, because all servers that were started with default flags have the same ID. */
static bool is_single(const struct fetch_request *x, const struct conf_member *m)
{
    AUTO(remote_members_fini) struct remote_members r = {0};
    return x && x->rc == RC_OK && x->status == 200 &&
           remote_members_parse(buf_slice(&x->body), &r) && r.n == 1 &&
           slice_eq(r.v[0].name, slice_str(m->name));
}

static void begin_round(struct standalone *s)
{
    const struct conf *conf = s->peer_transport->conf;
    s->round++;
    for (size_t i = 0; i < conf->member_count; i++)
        s->asked[i] = request_members(s, &conf->members[i]);
    uint64_t ms = backoff_next(&s->backoff, STANDALONE_FIRST_MS, STANDALONE_MAX_MS);
    env_after(io_loop_env(s->peer_transport->loop), &s->timer, ms * NS_PER_MS);
}

static void end_round(struct timer *t)
{
    struct standalone *s = CONTAINER_OF(t, struct standalone, timer);
    const struct conf *conf = s->peer_transport->conf;
    const char *found = NULL;
    for (size_t i = 0; i < conf->member_count && !found; i++)
        if (is_single(s->asked[i], &conf->members[i]))
            found = url_of(s, &conf->members[i])->text;
    standalone_end(s);
    if (s->on_round(s, found))
        begin_round(s);
}

void standalone_begin(struct standalone *s)
{
    s->timer.fire = end_round;
    backoff_reset(&s->backoff);
    begin_round(s);
}

void standalone_end(struct standalone *s)
{
    if (!s->peer_transport)
        return;
    timer_stop(io_loop_env(s->peer_transport->loop)->timers, &s->timer);
    for (size_t i = 0; i < ARRAY_LEN(s->asked); i++) {
        fetch_request_free(s->asked[i]);
        s->asked[i] = NULL;
    }
}
