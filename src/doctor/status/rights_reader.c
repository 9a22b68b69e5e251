#include "doctor/status/rights_reader.h"

#include "access/cluster/proxies.h"
#include "core/base/mem.h"
#include "doctor/status/inspector.h"

#include <stdlib.h>

static void disconnect(struct rights_reader *r)
{
    client_free(r->calls.client);
    calls_fini(&r->calls);
    r->calls = (struct calls){0};
    free(r->url);
    r->url = NULL;
}

/* Only a given endpoint may get the password. A learner does not answer requests about users. */
static const struct survey_server *choose_server(const struct rights_reader *r,
                                                 const struct survey_result *result)
{
    const struct survey_server *best = NULL;
    for (size_t i = 0; i < result->servers_n; i++) {
        const struct survey_server *s = &result->servers[i];
        if (s->given && s->reach == SURVEY_ANSWERED && s->has_leader && !s->status.is_learner &&
            (!best || (r->url && strcmp(s->url, r->url) == 0)))
            best = s;
    }
    return best;
}

static enum rc log_in(struct rights_reader *r, const char *url)
{
    struct connect_settings to = r->options->connect;
    struct client_options opt;
    const struct slice endpoint = slice_str(url);
    if (r->url && strcmp(r->url, url) == 0)
        return RC_OK;
    disconnect(r);
    to.endpoints = &endpoint;
    to.endpoints_n = 1;
    to.timeout_ms = to.timeout_ms ? to.timeout_ms : RIGHTS_CALL_MS;
    to.keepalive_ms = 0;
    if (connect_client_options(&to, &opt, &(struct err){0}) != RC_OK)
        return RC_INVALID;
    r->calls = (struct calls){client_new(r->loop, &opt), to.timeout_ms, CALLS_RETRY_UNAVAILABLE};
    r->url = mem_strdup(url);
    return client_login(r->calls.client, &r->calls.status);
}

/* The page may be served during a request, so the view changes only here. */
static void show(struct rights_reader *r, const struct access_cluster *cluster,
                 struct view_rights *v)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct access_model model = {0};
    if (cluster)
        model = access_proxies_model(cluster, &arena);
    access_graph_fini(&r->graph);
    r->graph = access_graph_of(&model, r->ssh, cluster && !cluster->auth_enabled);
    v->graph = &r->graph;
}

static enum rc refresh(struct rights_reader *r, const char *url, struct view_rights *v)
{
    AUTO(access_cluster_fini) struct access_cluster cluster = {0};
    enum rc rc = log_in(r, url);
    if (rc != RC_OK)
        return rc;
    if (v->access == VIEW_AVAILABLE && r->auth_revision > 0) {
        rc = access_cluster_read_auth(&r->calls, &cluster.auth_enabled, &cluster.auth_revision,
                                      NULL);
        if (rc != RC_OK ||
            (cluster.auth_revision == r->auth_revision && cluster.auth_enabled != r->graph.is_open))
            return rc;
    }
    rc = access_cluster_read_rights(&r->calls, &cluster, NULL);
    if (rc != RC_OK)
        return rc;
    r->auth_revision = cluster.auth_revision;
    cluster.proxies = r->surveyed.proxies;
    show(r, &cluster, v);
    v->access = VIEW_AVAILABLE;
    return RC_OK;
}

/* The auth revision does not cover the members' flags, so a change of proxies forces a new read. */
static void update_proxies(struct rights_reader *r, const struct survey_result *result)
{
    AUTO(access_cluster_fini) struct access_cluster old = r->surveyed;
    r->surveyed = (struct access_cluster){0};
    for (size_t i = 0; i < result->servers_n; i++)
        access_proxies_add(&r->surveyed, result->servers[i].diagnosis);
    bool same = old.proxies.n == r->surveyed.proxies.n;
    for (size_t i = 0; same && i < old.proxies.n; i++)
        same = texts_contain(r->surveyed.proxies, old.proxies.v[i]);
    if (!same)
        r->auth_revision = r->due_ns = 0;
}

void rights_reader_update(struct rights_reader *r, const struct survey_result *result,
                          struct view_rights *v)
{
    const struct survey_server *server = choose_server(r, result);
    v->has_ssh = r->ssh != NULL;
    if (result->depth == SURVEY_THOROUGH)
        update_proxies(r, result);
    if (!v->graph)
        show(r, NULL, v);
    if (blocking_now_ns() < r->due_ns)
        return;
    bool was_connected = r->url != NULL;
    enum rc rc = server ? refresh(r, server->url, v) : RC_CLOSED;
    if (rc == RC_PERMISSION && was_connected) { /* authentication may be new since the login */
        disconnect(r);
        rc = refresh(r, server->url, v);
    }
    bool denied = rc == RC_PERMISSION || calls_failed_with(&r->calls, ETCD_AUTH_FAILED) ||
                  calls_failed_with(&r->calls, ETCD_NO_PASSWORD_USER);
    arena_fini(&r->calls.arena);
    v->is_old = rc != RC_OK;
    if (rc == RC_OK) {
        r->due_ns = blocking_deadline(r->auth_revision > 0 ? RIGHTS_POLL_MS : RIGHTS_READ_MS);
        return;
    }
    disconnect(r);
    if (denied) {
        show(r, NULL, v);
        v->access = VIEW_DENIED;
    }
    if (server)
        r->due_ns = blocking_deadline(denied ? INSPECTOR_REFUSED_MS : RIGHTS_POLL_MS);
}

void rights_reader_fini(struct rights_reader *r)
{
    disconnect(r);
    access_cluster_fini(&r->surveyed);
    access_graph_fini(&r->graph);
}
