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

void health_reset(struct health *h)
{
    for (size_t i = 0; i < PROFILE_ENDPOINTS_MAX; i++) {
        disconnect(&h->members[i]);
        h->members[i] = (struct health_member){0};
    }
}

void health_fini(struct health *h)
{
    tls_destroy(h->tls);
}

/* The certificate counts because a rotation waits for connections that use the old one. */
static uint64_t basis_of(const struct profile *p)
{
    AUTO(buf_fini) struct buf basis = {0};
    (void)!atomic_file_read(p->cert, &basis, NULL);
    for (size_t i = 0; i < p->settings.endpoints_n; i++)
        buf_append_slice(&basis, p->settings.endpoints[i]);
    return fnv_hash(FNV_SEED, buf_slice(&basis));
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
        m->conn =
            client_conn_new(loop, &to, &(struct client_conn_options){.tls = tls, .reload = true});
    }
}

void health_poll(struct health *h, struct io_loop *loop, const struct profile *p)
{
    const struct tls_options files = {.cacert = p->servers, .cert = p->cert, .key = p->key};
    const size_t n = p->settings.endpoints_n;
    const uint64_t basis = basis_of(p);
    bool passed[PROFILE_ENDPOINTS_MAX];
    bool any_passed = false;
    if (basis != h->basis)
        health_reset(h);
    h->basis = basis;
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
