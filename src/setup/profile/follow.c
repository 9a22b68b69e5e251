#include "setup/profile/follow.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "etcd/client/client.h"
#include "pki/trust/route_names.h"
#include "setup/profile/inner.h"
#include "setup/profile/renew.h"
#include "ssh/client/bastion_refresh.h"

#include <unistd.h>

#define CANCEL_CHECK_MS 100u

static enum rc renew_within(const char *dir, uint64_t ms)
{
    AUTO(mem_free_at) char *route = mem_printf("%s/" ROUTE_FILE, dir);
    struct renew_result result = {0};
    enum rc rc = RC_OK;
    if (access(route, F_OK) == 0 && access(dir, W_OK) == 0)
        rc = renew_dir(dir, ms, &result, &(struct err){0});
    if (result.rotating && result.state == RENEW_RENEWED) /* confirm the new certificate */
        rc = renew_dir(dir, ms, &result, &(struct err){0});
    return rc;
}

void follow_renew(const char *dir)
{
    (void)renew_within(dir, FOLLOW_RENEW_MS);
}

static void renew_in_background(const char *dir)
{
    if (renew_within(dir, FOLLOW_SLOW_MS) != RC_OK)
        bastion_refresh_note_failure();
}

bool follow_wait(struct blocking_loop *loop, uint64_t deadline_ns)
{
    if (bastion_refresh_is_canceled())
        return false;
    blocking_loop_wait(loop, min_u64(deadline_ns, blocking_deadline(CANCEL_CHECK_MS)), -1);
    return true;
}

void follow_route(const struct profile *p, struct bastion_options *ssh)
{
    ssh->fails_over = p->routed; /* members may be added while the program runs */
    ssh->refresh = p->routed ? renew_in_background : NULL;
    ssh->refresh_dir = p->dir;
}

static struct client_conn *dial(struct blocking_loop *loop, struct slice url, struct tls *tls)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint to;
    fetch_endpoint_parse(url, &to);
    return client_conn_new(loop->io, &to, &(struct client_conn_options){.tls = tls});
}

static size_t find_state(struct client_conn *const *conns, size_t n, enum rc state)
{
    size_t i = 0;
    while (i < n && client_conn_state(conns[i], NULL) != state)
        i++;
    return i;
}

size_t follow_find_endpoint(const struct profile *p, struct blocking_loop *loop,
                            uint64_t deadline_ns)
{
    const struct tls_options files = {.cacert = p->servers, .cert = p->cert, .key = p->key};
    struct tls *tls = client_tls_new(&files, &(struct err){0});
    struct client_conn *conns[PROFILE_ENDPOINTS_MAX] = {0};
    size_t n = 0;
    uint64_t next_ns = 0;
    while (tls && find_state(conns, n, RC_OK) == n && blocking_now_ns() < deadline_ns) {
        if (find_state(conns, n, RC_AGAIN) < n && blocking_now_ns() < next_ns) {
            if (!follow_wait(loop, min_u64(next_ns, deadline_ns)))
                break;
            continue;
        }
        if (n == p->settings.endpoints_n)
            break;
        conns[n] = dial(loop, p->settings.endpoints[n], tls);
        next_ns = ++n < p->settings.endpoints_n ? blocking_deadline(FOLLOW_NEXT_MS) : deadline_ns;
    }
    size_t found = find_state(conns, n, RC_OK);
    for (size_t i = 0; i < n; i++)
        client_conn_free(conns[i]);
    tls_destroy(tls);
    return found < n ? found : 0;
}

uint64_t renew_timeout_ms(const struct profile *p)
{
    return p->routed ? FOLLOW_SLOW_MS : RENEW_TIMEOUT_MS;
}

void renew_briefly(const struct profile *p, struct blocking_loop *loop)
{
    renew_quietly(p, loop, RENEW_BRIEF_MS);
}

void renew_quietly(const struct profile *p, struct blocking_loop *loop, uint64_t timeout_ms)
{
    struct renew_result result = {0};
    if (access(p->dir, W_OK) == 0)
        (void)!renew_on(p, loop, timeout_ms, &result, NULL);
    if (result.rotating && result.state == RENEW_RENEWED)
        (void)!renew_on(p, loop, timeout_ms, &result, NULL);
}
