#include "setup/node/join_progress.h"

#include "core/base/mem.h"
#include "net/fetch/get.h"
#include "net/tls/tls.h"
#include "setup/node/host.h"
#include "setup/profile/profile.h"
#include "wire/catch_up.h"

#include <inttypes.h>

#define TICK_MS 500u
#define ASK_MS  1000u

/* The command's own event loop is running, and may dial through SSH, so this uses another one. */
static enum rc fetch_metrics(const struct node *n, const char *url, struct buf *page)
{
    AUTO(mem_free_at) char *cert = mem_printf("%s/" PROFILE_CERT_FILE, n->client_dir);
    AUTO(mem_free_at) char *key = mem_printf("%s/" PROFILE_KEY_FILE, n->client_dir);
    AUTO(mem_free_at) char *servers = mem_printf("%s/" PROFILE_SERVERS_FILE, n->client_dir);
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
    struct blocking_loop loop = {0};
    struct err ignored = {0};
    const struct tls_options files = {.cert = cert, .key = key, .cacert = servers};
    const struct fetch_get_options get = {"/metrics", .tls = tls_new(&files, &ignored)};
    fetch_endpoint_parse(slice_str(url), &at);
    enum rc rc = blocking_loop_init(&loop, &ignored);
    if (rc == RC_OK)
        rc = fetch_get(&loop, &at, &get, blocking_deadline(ASK_MS), page, &ignored);
    blocking_loop_fini(&loop);
    tls_destroy(get.tls);
    return rc;
}

static void on_tick(struct timer *t)
{
    struct join_progress *p = CONTAINER_OF(t, struct join_progress, tick);
    AUTO(buf_fini) struct buf page = {0};
    AUTO(buf_fini) struct buf line = {0};
    struct catch_up c;
    if (fetch_metrics(p->n, p->url, &page) == RC_OK &&
        catch_up_find(buf_slice(&page), p->n->plan.member_id, &c)) {
        buf_printf(&line, "%s %s ", p->n->plan.name, c.stalled_s > 0 ? "has" : "is");
        catch_up_describe(&c, &line);
        progress_show(&p->progress, buf_slice(&line));
    } else {
        progress_clear();
    }
    timer_start(p->loop->timers, t, blocking_deadline(TICK_MS));
}

void join_progress_start(struct join_progress *p, const struct node *n, struct blocking_loop *loop)
{
    *p = (struct join_progress){.n = n, .loop = loop, .tick.fire = on_tick};
    p->url = host_is_loopback(n->plan.address)
                 ? plan_address_url(n->s, &n->plan)
                 : setup_text(n->s, "https://127.0.0.1:%" PRId64, n->plan.client_port);
    progress_begin(&p->progress, "Joining", NULL, 0);
    timer_start(loop->timers, &p->tick, blocking_deadline(TICK_MS));
}

void join_progress_stop(struct join_progress *p)
{
    timer_stop(p->loop->timers, &p->tick);
    progress_clear();
}
