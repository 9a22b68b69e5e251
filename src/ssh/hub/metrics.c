/* The hub's /metrics for Prometheus. The metrics name no account, key or endpoint, because they are
 * served without authentication. */
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/os/process.h"
#include "net/http/fixed_page.h"
#include "ssh/hub/inner.h"

#define STREAMS_MAX 8
#define IDLE_MS     120000

struct exporter {
    struct fixed_page page;
    struct hub *hub;
};

static void write_metrics(const struct hub *hub, struct buf *out)
{
    const struct hub_counts *c = &hub->counts;
    uint64_t unserved = 0;
    list_each (item, &hub->endpoints)
        unserved += list_empty(&CONTAINER_OF(item, struct endpoint, link)->claims);
    const struct {
        const char *name;
        uint64_t value;
        const char *help;
    } rows[] = {
        {"moat_hub_sessions", c->sessions, "Number of authenticated SSH sessions."},
        {"moat_hub_startups", hub->preauth.n,
         "Number of connections that have not authenticated yet."},
        {"moat_hub_endpoints", hub->by_name.n,
         "Number of tunnel endpoints (remote forward addresses) owned by an SSH key, whether or "
         "not a client with that key is connected."},
        {"moat_hub_unserved_endpoints", unserved, "Number of endpoints that no session serves."},
        {"moat_hub_reverse_tunnels", c->claims, "Number of active reverse tunnels."},
        {"moat_hub_channels", c->channels, "Number of open forwarded connections."},
        {"moat_hub_connections_total", c->connections, "Total number of SSH connections accepted."},
        {"moat_hub_logins_total", c->logins, "Logins."},
        {"moat_hub_login_failures_total", c->unauthenticated,
         "Total number of connections closed without a successful login."},
        {"moat_hub_evictions_total", c->evictions,
         "Total number of unauthenticated connections closed because of MaxStartups."},
        {"moat_hub_penalties_total", c->penalties,
         "Total number of penalties imposed on source addresses (PerSourcePenalties)."},
        {"moat_hub_forwards_total", c->forwards, "Total number of forwarded connections."},
        {"moat_hub_forward_failures_total", c->failures,
         "Total number of permitted connections that did not reach their target."},
        {"moat_hub_forwarded_bytes_total", c->bytes,
         "Total number of bytes forwarded, in both directions."},
        {"moat_hub_denials_total", c->denials,
         "Total number of requests from authenticated clients that were denied."},
        {"moat_hub_takeovers_total", c->takeovers,
         "Total number of unresponsive sessions replaced by a session with the same key."},
        {"moat_hub_reloads_total", c->reloads, "Total number of successful configuration reloads."},
        {"moat_hub_reload_failures_total", c->reloads_failed,
         "Total number of failed configuration reloads."},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        bool counts = strstr(rows[i].name, "_total");
        metric_family(out, rows[i].name, counts ? METRIC_COUNTER : METRIC_GAUGE, rows[i].help);
        metric_sample(out, rows[i].name, "", rows[i].value);
    }
    process_write_metrics(out);
}

static unsigned write_page(void *hub, struct slice path, struct buf *body)
{
    if (slice_eq(path, SLICE_LIT("/metrics")) || slice_has_prefix(path, SLICE_LIT("/metrics?"))) {
        write_metrics(hub, body);
        return 200;
    }
    buf_append_str(body, "Not found. The only path served here is /metrics.\n");
    return 404;
}

struct exporter *exporter_new(struct hub *hub)
{
    struct exporter *e = mem_alloc(sizeof(*e));
    e->hub = hub;
    fixed_page_init(&e->page, METRIC_CONTENT_TYPE, write_page, hub);
    return e;
}

struct layer *exporter_accept(void *exporter, struct io_conn *conn, struct slice peer)
{
    struct exporter *e = exporter;
    (void)conn;
    return http_conn_new(
        &(struct http_options){.env = e->hub->env,
                               .handler = &e->page.handler,
                               .limits = {.streams = STREAMS_MAX, .idle_ms = IDLE_MS},
                               .peer.address = peer});
}
