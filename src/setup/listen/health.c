#include "setup/listen/health.h"

#include "core/base/fnv.h"
#include "core/os/atomic_file.h"
#include "etcd/client/client.h"

static void disconnect(struct health_member *m)
{
    client_call_free(m->check);
    client_conn_free(m->conn);
    m->check = NULL;
    m->conn = NULL;
}

static void forget(struct health_member *m)
{
    disconnect(m);
    *m = (struct health_member){0};
}

void health_stop(struct health *h)
{
    for (size_t i = 0; i < PROFILE_ENDPOINTS_MAX; i++)
        forget(&h->members[i]);
}

void health_fini(struct health *h)
{
    tls_destroy(h->tls);
}

/* A rotation waits for the connections that use the old certificate. */
static void follow_certificate(struct health *h, const char *path)
{
    AUTO(buf_fini) struct buf cert = {0};
    (void)!atomic_file_read(path, &cert, NULL);
    const uint64_t hash = fnv_hash(FNV_SEED, buf_slice(&cert));
    for (size_t i = 0; i < PROFILE_ENDPOINTS_MAX && hash != h->cert_hash; i++)
        disconnect(&h->members[i]);
    h->cert_hash = hash;
}

/* A member keeps its results, because the failure of the first member reorders the endpoints. */
static void follow_endpoints(struct health *h, const struct profile_settings *s)
{
    for (size_t i = 0; i < s->endpoints_n; i++) {
        const uint64_t hash = fnv_hash(FNV_SEED, s->endpoints[i]);
        size_t found = i;
        while (found < PROFILE_ENDPOINTS_MAX - 1 && h->members[found].url_hash != hash)
            found++;
        const struct health_member displaced = h->members[i];
        h->members[i] = h->members[found];
        h->members[found] = displaced;
        if (h->members[i].url_hash != hash)
            forget(&h->members[i]);
        h->members[i].url_hash = hash;
    }
    for (size_t i = s->endpoints_n; i < PROFILE_ENDPOINTS_MAX; i++)
        forget(&h->members[i]);
}

/* Returns true if a check has passed since the last poll. */
static bool collect_check(struct health_member *m)
{
    if (!m->check || !client_call_is_over(m->check))
        return false;
    bool passed = slice_has_prefix(client_call_unread(m->check), SLICE_LIT("ok"));
    client_call_free(m->check);
    m->check = NULL;
    return passed;
}

static void start_check(struct health_member *m, struct io_loop *loop, struct slice url,
                        struct tls *tls)
{
    enum rc state = m->conn ? client_conn_state(m->conn, NULL) : RC_CLOSED;
    if (state == RC_OK && !m->check)
        m->check = client_call_get(m->conn, "/readyz");
    if (state == RC_OK || state == RC_AGAIN)
        return;
    if (m->conn) {
        disconnect(m);
        m->pause = HEALTH_REDIAL_POLLS;
    } else if (m->pause > 0) {
        m->pause--;
    } else {
        AUTO(fetch_endpoint_fini) struct fetch_endpoint to;
        fetch_endpoint_parse(url, &to);
        const struct client_conn_options opt = {.keepalive_ms = CLIENT_KEEPALIVE_MS_MIN,
                                                .keepalive_timeout_ms = CLIENT_KEEPALIVE_MS_MIN,
                                                .tls = tls,
                                                .reload = true};
        m->conn = client_conn_new(loop, &to, &opt);
    }
}

void health_poll(struct health *h, struct io_loop *loop, const struct profile *p)
{
    const struct tls_options files = {.cacert = p->servers, .cert = p->cert, .key = p->key};
    const size_t n = p->settings.endpoints_n;
    bool passed[PROFILE_ENDPOINTS_MAX];
    bool any_passed = false;
    follow_certificate(h, p->cert);
    follow_endpoints(h, &p->settings);
    if (!h->tls)
        h->tls = client_tls_new(&files, &(struct err){0});
    if (!h->tls || n < 2)
        return;
    for (size_t i = 0; i < n; i++) {
        passed[i] = collect_check(&h->members[i]);
        any_passed |= passed[i];
        start_check(&h->members[i], loop, p->settings.endpoints[i], h->tls);
    }
    for (size_t i = 0; i < n && any_passed; i++) {
        struct health_member *m = &h->members[i];
        m->misses = passed[i] ? 0 : m->misses + (m->misses < HEALTH_MISSES_MAX);
    }
}

bool health_is_avoided(const struct health *h, size_t endpoint)
{
    return h->members[endpoint].misses == HEALTH_MISSES_MAX;
}
