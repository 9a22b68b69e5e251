/* Formats one tunnel's report for `moat tunnel status`, as text or JSON. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/json_write.h"
#include "ssh/client/inner.h"
#include "ssh/config/words.h"

#include <inttypes.h>
#include <unistd.h>

static bool answers(const struct server_conn *u)
{
    return server_conn_session(u) && u->round_trip_ns > 0;
}

/* Report whether the host has answered the keepalive probe, or has sent any other bytes since the
 * probe. Other bytes count because, on a slow link, the probe's reply is queued behind them. */
static bool is_responding(const struct server_conn *u)
{
    const struct ssh_session *s = server_conn_session(u);
    return answers(u) || (s && ssh_session_facts(s)->bytes_in != u->asked_at_byte);
}

static const char *state_of_host(const struct server_conn *u)
{
    return is_responding(u) ? "up" : server_conn_session(u) ? "silent" : "away";
}

static uint64_t seconds_so(const struct server_conn *u)
{
    return (env_now_ns(u->tunnel->env) - u->since_ns) / NS_PER_S;
}

static uint64_t reconnects(const struct server_conn *u)
{
    return u->logins - (u->logins > 0);
}

static const char *state_of_forward(const struct forward *f)
{
    if (f->listens)
        return "listening";
    return !f->is->remote || (f->server->is_up && *f->failure.text) ? "refused" : "waiting";
}

static const char *target_of(const struct forward *f, char text[ADDRESS_TEXT_MAX])
{
    return f->is->socks ? "SOCKS" : address_format(&f->target, text);
}

static bool works(const struct forward *f, bool strict)
{
    return f->listens && !(strict && *f->failing.text);
}

bool report_is_healthy(const struct tunnel *t, bool strict)
{
    bool well = true;
    for (size_t i = 0; i < t->opt.n_hosts; i++)
        well &= is_responding(&t->servers[i]);
    list_each (item, &t->forwards)
        well &= works(CONTAINER_OF(item, struct forward, item), strict);
    return well;
}

/* ---- Text ---- */

static void failure_as_text(const char *failure, struct buf *out)
{
    for (const char *label = "last failure:"; failure && *failure; label = "") {
        char shown[SSH_TEXT_MAX];
        size_t n = strcspn(failure, "\n");
        text_show(slice_of(failure, n), shown, sizeof(shown));
        buf_printf(out, "    %13s %s\n", label, shown);
        failure += n + (failure[n] == '\n');
    }
}

static void host_as_text(const struct server_conn *u, struct buf *out)
{
    uint64_t s = seconds_so(u);
    buf_printf(out, "  %s (%s@%s port %u): %s", u->host->alias, u->host->user, u->host->hostname,
               u->host->port, state_of_host(u));
    if (is_responding(u) || !server_conn_session(u))
        buf_printf(out, " for %" PRIu64 ":%02" PRIu64 ":%02" PRIu64, s / 3600, s / 60 % 60, s % 60);
    if (answers(u))
        buf_printf(out, ", round trip %.1f ms", (double)u->round_trip_ns / NS_PER_MS);
    buf_printf(out, ", reconnects %" PRIu64 "\n", reconnects(u));
    failure_as_text(u->failure, out);
}

static void forward_as_text(const struct forward *f, struct buf *out)
{
    char text[ADDRESS_TEXT_MAX];
    uint64_t bytes[2];
    size_t open = forward_conns_count(f, bytes);
    buf_printf(out, "  forward %s", address_format(&f->listen, text));
    if (f->is->remote)
        buf_printf(out, " on %s", f->server->host->alias);
    buf_printf(out,
               " -> %s: %s%s, connections %" PRIu64 " (%zu open), %" PRIu64
               " bytes to the target, %" PRIu64 " from the target\n",
               target_of(f, text), state_of_forward(f), *f->failing.text ? ", failing" : "",
               f->connections, open, bytes[0], bytes[1]);
    AUTO(mem_free_at)
    char *dated = mem_printf("%s: %s", sshconf_date_text(f->failure.at_s, text), f->failure.text);
    failure_as_text(*f->failure.text ? dated : NULL, out);
}

void report_as_text(const struct tunnel *t, bool only_problems, struct buf *out)
{
    if (!only_problems)
        buf_printf(out, "tunnel, process %d\n", getpid());
    for (size_t i = 0; i < t->opt.n_hosts; i++)
        if (!only_problems || !is_responding(&t->servers[i]))
            host_as_text(&t->servers[i], out);
    list_each (item, &t->forwards)
        if (!only_problems || !works(CONTAINER_OF(item, struct forward, item), true))
            forward_as_text(CONTAINER_OF(item, struct forward, item), out);
}

/* ---- JSON ---- */

static void member(const char *name, const char *text, struct json_writer *out)
{
    if (text && *text)
        JSON_PUT(out, name, STR(text));
    else
        JSON_PUT_RAW(out, name, "null");
}

static void host_as_json(const struct server_conn *u, struct json_writer *out)
{
    json_begin_object(out, NULL);
    member("host", u->host->alias, out);
    member("hostname", u->host->hostname, out);
    JSON_PUT(out, "port", U64(u->host->port));
    member("user", u->host->user, out);
    member("state", state_of_host(u), out);
    member("last_failure", u->failure, out);
    if (answers(u))
        JSON_PUT_RAW(out, "round_trip_ms", "%.3f", (double)u->round_trip_ns / NS_PER_MS);
    else
        member("round_trip_ms", NULL, out);
    JSON_PUT(out, "since_s", U64(seconds_so(u)), "reconnects", U64(reconnects(u)));
    json_end(out);
}

static void forward_as_json(const struct forward *f, struct json_writer *out)
{
    char text[ADDRESS_TEXT_MAX];
    uint64_t bytes[2];
    size_t open = forward_conns_count(f, bytes);
    json_begin_object(out, NULL);
    member("listen", address_format(&f->listen, text), out);
    member("on", f->is->remote ? f->server->host->alias : NULL, out);
    member("target", target_of(f, text), out);
    member("state", state_of_forward(f), out);
    member("last_failure", f->failure.text, out);
    if (*f->failure.text)
        JSON_PUT(out, "last_failure_time", U64(f->failure.at_s));
    JSON_PUT(out, "failing", BOOL(*f->failing.text != '\0'));
    JSON_PUT(out, "connections", U64(f->connections), "open", U64(open), "bytes_to_target",
             U64(bytes[0]), "bytes_back", U64(bytes[1]));
    json_end(out);
}

void report_as_json(const struct tunnel *t, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "pid", I64(getpid()));
    json_begin_array(&w, "hosts");
    for (size_t i = 0; i < t->opt.n_hosts; i++)
        host_as_json(&t->servers[i], &w);
    json_end(&w);
    json_begin_array(&w, "forwards");
    list_each (item, &t->forwards)
        forward_as_json(CONTAINER_OF(item, struct forward, item), &w);
    json_finish(&w);
}
