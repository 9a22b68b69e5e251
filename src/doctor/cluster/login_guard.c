#include "doctor/cluster/login_guard.h"

#include "core/base/text.h"
#include "core/text/outbound.h"
#include "doctor/cluster/metric.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/refusals.h"

#include <inttypes.h>

#define ASK_LOCAL_MS 3000u /* a server without a leader waits two election timeouts */
#define ERROR_MAX    200u  /* leaves room for an explanation within ERR_TEXT_MAX */

void login_guard_fini(struct login_guard *g)
{
    arena_fini(&g->arena);
}

/* Return an error without the advice that follows it, as one printable line. */
static const char *shorten(struct arena *arena, const char *error)
{
    char shown[ERROR_MAX];
    const char *advice = strstr(error, ". ");
    text_show(slice_of(error, advice ? (size_t)(advice - error) : strlen(error)), shown,
              sizeof(shown));
    return arena_string(arena, slice_str(shown));
}

static const char *find_note(struct login_guard *g, const char *host)
{
    char error[ERR_TEXT_MAX];
    const int64_t left_s = g->dir ? refusals_find(g->dir, host, error) : 0;
    if (left_s == 0)
        return NULL;
    return arena_printf(&g->arena,
                        "%s. An earlier command saw this; to avoid a ban, doctor does not "
                        "connect again for %" PRId64
                        " s, unless you delete %s/" PROFILE_REFUSALS_FILE,
                        shorten(&g->arena, error), left_s, g->dir);
}

/* ---- The server on this machine ---- */

/* A server that has not caught up since its start does not answer Diagnose, but has metrics. */
static void ask_local_server(struct login_guard *g, struct connection *c)
{
    const char *url = local_ports_member(&c->choice.directory.profile, &g->arena);
    if (!url)
        return;
    const struct slice endpoint = slice_str(url);
    const struct survey_options options = {
        .connect = {&endpoint, 1, .tls = c->settings.tls, .timeout_ms = ASK_LOCAL_MS},
        .only_given = true,
        .with_metrics = true};
    struct survey *survey = survey_new(&c->loop, &options);
    const struct survey_result *r = survey_run(survey, SURVEY_STATUS);
    g->metrics = arena_copy(&g->arena, r->servers[0].metrics);
    const struct client_request request = {METHOD_DIAGNOSE, &(struct pb_diagnose_request){0},
                                           blocking_deadline(ASK_LOCAL_MS)};
    struct client_status status = {0};
    if (r->servers[0].reach == SURVEY_UNREACHABLE ||
        survey_call(survey, r->servers, &request, &g->arena, &g->local, &status) != RC_OK)
        g->local = (struct pb_diagnose_response){0};
    client_status_fini(&status);
    survey_free(survey);
}

static const char *as_reported(struct login_guard *g, const char *error)
{
    return arena_printf(
        &g->arena,
        "%s. The server on this machine reports this; to avoid a ban, doctor has not connected",
        shorten(&g->arena, error));
}

static const char *find_metric(struct login_guard *g, const char *host)
{
    const char *series = arena_printf(&g->arena, BASTION_REFUSED_METRIC "{host=\"%s\"}", host);
    if (metric_find_count(g->metrics, series) == 0)
        return NULL;
    return as_reported(g, arena_printf(&g->arena, "ssh: %s " BASTION_CERT_REFUSED, host));
}

/* A server without a quorum may not list the members' URLs, but each error names its host. */
static const char *find_link_error(struct login_guard *g, const char *host)
{
    const char *word = arena_printf(&g->arena, " %s ", host);
    for (size_t i = 0; i < g->local.peers_n; i++) {
        const struct pb_peer_link *link = &g->local.peers[i];
        const char *error = arena_string(&g->arena, link->error);
        if (!link->connected && !link->between_sites && strstr(error, word) &&
            refusals_pause_s(error) > 0)
            return as_reported(g, error);
    }
    return find_metric(g, host);
}

/* ---- A run ---- */

const char *login_guard_avoid(void *guard, const char *host)
{
    const char *why = find_link_error(guard, host);
    return why ? why : find_note(guard, host);
}

void login_guard_begin(struct login_guard *g, struct connection *c)
{
    if (!connect_uses_route(&c->choice))
        return;
    g->dir = c->choice.directory.profile.dir;
    ask_local_server(g, c);
}

void login_guard_end(struct login_guard *g, const struct survey_result *r)
{
    for (size_t i = 0; g->dir && i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
        fetch_endpoint_parse(slice_str(s->url), &at);
        if (outbound_is_url(slice_str(s->url))) /* doctor logs in only to the member that relays */
            continue;
        /* A note that has expired during this run must not be renewed from its own text. */
        if (at.host && !strstr(s->cause, "to avoid a ban") && !login_guard_avoid(g, at.host))
            refusals_add(g->dir, at.host, s->cause);
    }
}
