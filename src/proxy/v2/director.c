#include "proxy/v2/director.h"

_Static_assert(URL_SET_MAX <= 64, "a request has a bit for each endpoint");

static bool has_url(const struct director *d, const char *url)
{
    for (size_t i = 0; i < URL_SET_MAX; i++)
        if (d->v[i].up && strcmp(fetch_pool_url(d->v[i].up), url) == 0)
            return true;
    return false;
}

static void on_check_response(struct fetch_pool_call *call, const struct http_response *r)
{
    (void)r;
    liveness_heard(&CONTAINER_OF(call, struct director_endpoint, check)->liveness);
}

static void on_check_data(struct fetch_pool_call *call, struct slice piece)
{
    fetch_pool_consumed(call, piece.n);
}

/* A health check has ended. The endpoint counts as alive unless connecting failed or the check
 * timed out. Other errors, such as a rejected TLS handshake or a local resource limit, must not
 * abort the requests on the endpoint's working connections. */
static void on_check_over(struct fetch_pool_call *call, const struct fetch_pool_result *end)
{
    if (!end->server_failed || (end->step != FETCH_POOL_DIAL && end->rc != RC_TIMEOUT))
        liveness_heard(&CONTAINER_OF(call, struct director_endpoint, check)->liveness);
}

/* Check a quiet endpoint with GET /version. Unlike /health, /version waits for neither the disk nor
 * a quorum. */
static bool check_endpoint(struct liveness *l)
{
    static const struct fetch_pool_call_ops ops = {on_check_response, on_check_data, on_check_over};
    struct director_endpoint *e = CONTAINER_OF(l, struct director_endpoint, liveness);
    uint64_t tried = (uint64_t)1 << (e - e->director->v);
    if (!fetch_pool_is_busy(e->up))
        return false;
    /* Skip the check if there is no other endpoint to fail over to. */
    if (!director_pick(e->director, &tried)) {
        liveness_heard(l);
    } else if (!e->check.conn) {
        const struct http_request get = {.method = SLICE_LIT("GET"),
                                         .path = SLICE_LIT("/version"),
                                         .headers = &e->director->via,
                                         .header_count = 1};
        e->check = (struct fetch_pool_call){.ops = &ops, .request = get, .repeatable = true};
        fetch_pool_send(e->up, &e->check);
    }
    return true;
}

static void on_silent(struct liveness *l)
{
    struct director_endpoint *e = CONTAINER_OF(l, struct director_endpoint, liveness);
    fetch_pool_cancel(&e->check);
    director_fail(e->director, e->up, LIVENESS_WHY);
    e->director->on_silent(e->director, e->up);
}

bool director_set(struct director *d, const struct url_set *urls)
{
    const char *fresh[URL_SET_MAX];
    size_t n = 0;
    bool changed = false;
    for (size_t i = 0; i < urls->n; i++)
        if (!has_url(d, urls->v[i]))
            fresh[n++] = urls->v[i];
    for (struct director_endpoint *e = d->v; e < d->v + URL_SET_MAX; e++) {
        if (e->up && !url_set_have(urls, fetch_pool_url(e->up))) {
            liveness_stop(&e->liveness);
            fetch_pool_cancel(&e->check);
            fetch_pool_release(e->up);
            e->up = NULL;
            changed = true;
        }
        if (e->up || n == 0)
            continue;
        size_t at = (size_t)rng_below(io_loop_env(d->opt.loop)->rng, n);
        *e = (struct director_endpoint){fetch_pool_new(&d->opt, fresh[at]), ++d->last_rank};
        e->director = d;
        e->liveness = (struct liveness){io_loop_env(d->opt.loop), check_endpoint, on_silent};
        fresh[at] = fresh[--n];
        changed = true;
    }
    return changed;
}

void director_fini(struct director *d)
{
    (void)director_set(d, &(struct url_set){0});
}

struct director_endpoint *director_pick(struct director *d, uint64_t *tried)
{
    uint64_t now_ns = env_now_ns(io_loop_env(d->opt.loop));
    struct director_endpoint *best = NULL;
    for (size_t i = 0; i < URL_SET_MAX; i++) {
        struct director_endpoint *e = &d->v[i];
        if (e->up && e->held_ns <= now_ns && !(*tried >> i & 1) && (!best || e->rank < best->rank))
            best = e;
    }
    if (best)
        *tried |= (uint64_t)1 << (best - d->v);
    return best;
}

size_t director_count(const struct director *d)
{
    size_t n = 0;
    for (size_t i = 0; i < URL_SET_MAX; i++)
        n += d->v[i].up != NULL;
    return n;
}

struct director_endpoint *director_find(struct director *d, const struct fetch_pool *up)
{
    for (size_t i = 0; i < URL_SET_MAX; i++)
        if (d->v[i].up == up)
            return &d->v[i];
    return NULL;
}

void director_heard(struct director *d, const struct fetch_pool *up)
{
    struct director_endpoint *e = director_find(d, up);
    if (e)
        liveness_heard(&e->liveness);
}

void director_demote(struct director *d, const struct fetch_pool *up)
{
    struct director_endpoint *e = director_find(d, up);
    if (e)
        e->rank = ++d->last_rank;
}

void director_fail(struct director *d, const struct fetch_pool *up, const char *why)
{
    struct env *env = io_loop_env(d->opt.loop);
    struct director_endpoint *e = director_find(d, up);
    uint64_t now_ns = env_now_ns(env);
    uint64_t hold_ns = (uint64_t)d->hold_ms * NS_PER_MS;
    d->failure = (struct err){0};
    err_set(&d->failure, RC_CLOSED, "%s: %s", fetch_pool_url(up), why);
    if (!e || e->held_ns > now_ns)
        return;
    /* Limit the logging rate. If a failed endpoint is avoided only briefly (hold_ms), every request
     * would otherwise log a line. */
    if (hold_ns >= LOG_WINDOW_NS || e->held_ns == 0 || now_ns - e->held_ns >= LOG_WINDOW_NS)
        log_warn(env->log, "marked endpoint unavailable", "endpoint", STR(fetch_pool_url(up)),
                 "why", STR(why), "for", NS(hold_ns));
    e->rank = ++d->last_rank;
    e->held_ns = now_ns + hold_ns;
}
