/* Checks a new connection before it carries client calls (proxy/grpc/upstream.h). */
#include "net/http/on_behalf.h"
#include "proxy/grpc/upstream.h"

#include <stdio.h>

void preflight_begin(struct preflight *g, const struct upstream *up, struct client_conn *conn)
{
    char service[sizeof(UPSTREAM_PROBE) + sizeof(up->id)];
    snprintf(service, sizeof(service), UPSTREAM_PROBE "%s", up->id);
    g->trusted = false;
    g->probe = client_call_new(conn, wire_methods[METHOD_HEALTH_CHECK].path, NULL, 0);
    client_send(g->probe, METHOD_HEALTH_CHECK,
                &(struct pb_health_check_request){slice_str(service)});
    client_call_finish(g->probe);
    if (*up->opt.cert && upstream_endpoint(up)->tls)
        g->version = client_call_get(conn, "/version");
}

void preflight_end(struct preflight *g)
{
    client_call_free(g->probe);
    client_call_free(g->version);
    g->probe = g->version = NULL;
}

static enum rc refuse_name(const struct upstream *up, struct slice version, struct err *err)
{
    bool silent = !slice_has_prefix(version, SLICE_LIT("{"));
    return err_set(err, RC_INVALID,
                   "cert has non empty Common Name (%s): %s: at %s every client %s; if that server "
                   "runs moat, start it %swith --client-cert-auth and --trusted-proxy=%s; "
                   "otherwise use a certificate without a common name",
                   up->opt.name, up->opt.cert, upstream_endpoint(up)->text,
                   silent ? "may be authenticated as that user (the port does not serve /version, "
                            "so the proxy cannot check)"
                          : "would be authenticated as that user",
                   silent ? "without --listen-client-http-urls, and " : "", up->opt.name);
}

enum rc preflight_result(struct preflight *g, const struct upstream *up,
                         const struct client_conn *conn, struct err *err)
{
    const char *at = upstream_endpoint(up)->text;
    const struct client_status *s = client_call_status(g->probe);
    if (!client_call_is_over(g->probe) || (g->version && !client_call_is_over(g->version)))
        return RC_AGAIN;
    if (slice_eq(buf_slice(&s->text), SLICE_LIT(UPSTREAM_LOOP)))
        return err_set(err, RC_INVALID,
                       "the endpoint %s points back to this proxy: set --endpoints to the members "
                       "of the cluster",
                       at);
    if (s->code == GRPC_UNAVAILABLE)
        return err_set(err, RC_CLOSED, "%s: %.*s", at, (int)s->text.n,
                       s->text.n ? (const char *)s->text.p : "");
    if (!g->version)
        return RC_OK;
    if (client_conn_state(conn, err) != RC_OK)
        return RC_CLOSED;
    g->trusted = on_behalf_is_trusted(client_call_unread(g->version));
    return g->trusted || !*up->opt.name ? RC_OK
                                        : refuse_name(up, client_call_unread(g->version), err);
}
