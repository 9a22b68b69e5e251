#include "doctor/cluster/login_guard.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "doctor/cluster/metric.h"
#include "doctor/cluster/sshd_refusal.h"
#include "setup/profile/local_ports.h"

#include <inttypes.h>

#define ASK_LOCAL_MS 3000u /* a server without a leader waits two election timeouts */
#define ERROR_MAX    200u  /* leaves room for an explanation within ERR_TEXT_MAX */

void login_guard_fini(struct login_guard *g)
{
    buf_fini(&g->notes);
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

/* Return how long to avoid a host after this error, or 0 if the error is no refusal. */
static int64_t pause_after_s(const char *error)
{
    const enum sshd_refusal refusal = sshd_refusal_of(error);
    const bool is_revoked = strstr(error, "refuses the login: revoked certificate");
    if (refusal == SSHD_REFUSES_LOGIN || is_revoked)
        return LOGIN_GUARD_LOGIN_S;
    return refusal == SSHD_REFUSES_CONNECTION ? LOGIN_GUARD_CONNECTION_S : 0;
}

/* ---- The notes ---- */

struct note {
    struct slice host;
    const char *error;
    int64_t left_s; /* until the host may be contacted again; 0 if the line is invalid */
};

static struct note parse_note(struct login_guard *g, struct slice line)
{
    uint64_t at_s;
    if (value_digits(slice_take_until(&line, ' '), 10, INT64_MAX, &at_s) != RC_OK ||
        (int64_t)at_s > g->now_s) /* the clock was set back */
        return (struct note){0};
    struct note n = {.host = slice_take_until(&line, ' ')};
    n.error = shorten(&g->arena, arena_string(&g->arena, line));
    const int64_t pause_s = pause_after_s(n.error);
    if (pause_s > 0)
        n.left_s = pause_s + 1 - (g->now_s - (int64_t)at_s); /* the times are rounded down */
    return n;
}

static void read_notes(struct login_guard *g)
{
    AUTO(buf_fini) struct buf text = {0};
    profile_read_refusals(g->dir, &text);
    for (struct slice rest = buf_slice(&text); rest.n > 0;) {
        const struct slice line = slice_take_until(&rest, '\n');
        if (parse_note(g, line).left_s > 0)
            buf_printf(&g->notes, "%.*s\n", (int)line.n, (const char *)line.p);
    }
}

static const char *find_note(struct login_guard *g, const char *host)
{
    for (struct slice rest = buf_slice(&g->notes); rest.n > 0;) {
        const struct note n = parse_note(g, slice_take_until(&rest, '\n'));
        if (slice_is(n.host, host))
            return arena_printf(&g->arena,
                                "%s. An earlier run saw this; to avoid a ban, doctor does not "
                                "connect again for %" PRId64
                                " s, unless you delete %s/" PROFILE_REFUSALS_FILE,
                                n.error, n.left_s, g->dir);
    }
    return NULL;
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
        if (!link->connected && strstr(error, word) && pause_after_s(error) > 0)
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

void login_guard_begin(struct login_guard *g, struct connection *c, int64_t now_s)
{
    if (!connect_uses_route(&c->choice))
        return;
    g->dir = c->choice.directory.profile.dir;
    g->now_s = now_s;
    read_notes(g);
    ask_local_server(g, c);
}

void login_guard_end(struct login_guard *g, const struct survey_result *r)
{
    const size_t before = g->notes.n;
    g->now_s = r->now_s;
    for (size_t i = 0; g->dir && i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
        fetch_endpoint_parse(slice_str(s->url), &at);
        if (at.host && pause_after_s(s->cause) > 0 && !login_guard_avoid(g, at.host))
            buf_printf(&g->notes, "%" PRId64 " %s %s\n", g->now_s, at.host,
                       shorten(&g->arena, s->cause));
    }
    if (g->notes.n > before) /* doctor also works with a read-only directory */
        (void)!profile_set_refusals(g->dir, buf_slice(&g->notes), NULL);
}
