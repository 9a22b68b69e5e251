/* routes - tries the ways around the credential's own rights: a connection without the credential,
 * the JSON gateway, the v2 API and the metrics. All use the one host and port. */
#include "access/probe/inner.h"
#include "net/http/on_behalf.h"

/* The path of a v2 key that is not expected to exist, so that no value is read. */
#define V2_PATH          "/v2/keys/moat-probe-of-a-missing-key"
#define V2_KEY_NOT_FOUND "\"errorCode\":100,"

/* `f` is the finding for an attempt that is allowed. */
static void report_route(struct probe_run *p, struct probe_finding f, struct probe_answer a)
{
    if (a.outcome != OUTCOME_ALLOWED) {
        bool ordinary = a.outcome == OUTCOME_DENIED && a.error != ETCD_ERROR_COUNT;
        f.verdict = probe_verdict_of(a);
        f.detail = ordinary ? NULL : a.why;
        f.line = 0;
    }
    probe_report_add(p->report, &f);
}

/* ---- With the certificate, if there is one, but without a token ---- */

/* etcd's gateway calls the server with the server's own certificate, whose name may be a user. */
static void try_gateway(struct probe_run *p)
{
    const struct access_user *u = p->stated;
    const char *cause = p->standing == STANDING_AUTH_OFF ? "authentication is disabled"
                                                         : "the JSON gateway needs no token for it";
    const char *body;
    bool given = u && key_set_covers(u->read, key_interval_all());
    report_route(
        p,
        (struct probe_finding){"gateway", "read *", probe_report_verdict(p->report, true, given),
                               .detail = given ? NULL : cause},
        probe_link_fetch(&p->link, "/v3/kv/range",
                         "{\"key\":\"AA==\",\"range_end\":\"AA==\",\"count_only\":true}", &body));
    given = u && access_user_may(u, ACCESS_MAY_ROOT);
    report_route(p,
                 (struct probe_finding){"gateway", "root",
                                        probe_report_verdict(p->report, true, given),
                                        .detail = given ? NULL : cause},
                 probe_link_fetch(&p->link, "/v3/auth/user/list", "{}", &body));
}

/* A trusted proxy can name any user in a request, whatever rights its own user has. */
static void try_proxy(struct probe_run *p)
{
    const char *body;
    bool given = p->stated && access_user_may(p->stated, ACCESS_MAY_ROOT);
    struct probe_answer a = probe_link_fetch(&p->link, "/version", NULL, &body);
    if (a.outcome == OUTCOME_UNKNOWN || on_behalf_is_trusted(slice_str(body)))
        report_route(p,
                     (struct probe_finding){
                         "proxy", "root", probe_report_verdict(p->report, true, given),
                         .detail = "a certificate in --trusted-proxy can act as any user"},
                     a);
}

static void try_pages(struct probe_run *p)
{
    const char *body;
    struct probe_answer a = probe_link_fetch(&p->link, V2_PATH, NULL, &body);
    if (strstr(body, V2_KEY_NOT_FOUND))
        a.outcome = OUTCOME_ALLOWED;
    report_route(p,
                 (struct probe_finding){"v2", "read", PROBE_INHERENT,
                                        .detail = "v3 users do not protect the v2 API; to close "
                                                  "it, start the server with --enable-v2=false"},
                 a);
    report_route(p, (struct probe_finding){"metrics", .verdict = PROBE_ALLOWED},
                 probe_link_fetch(&p->link, "/metrics", NULL, &body));
}

/* ---- Without any credential ---- */

static void try_anonymous_calls(struct probe_run *p, struct probe_link *l)
{
    const char *cause =
        p->standing == STANDING_AUTH_OFF
            ? "authentication is disabled"
            : "the server, or a proxy, treats clients without a credential as a user";
    struct probe_answer read = probe_try_read(l, key_interval_all());
    if (read.error == ETCD_PERMISSION_DENIED)
        read = (struct probe_answer){OUTCOME_UNKNOWN, read.error, cause};
    report_route(p,
                 (struct probe_finding){"anonymous", "read *",
                                        probe_report_verdict(p->report, true, false),
                                        .detail = cause},
                 read);
    struct probe_finding compact = {"anonymous", "compact",
                                    probe_report_verdict(p->report, true, false), .detail = cause};
    if (!p->moat && read.outcome == OUTCOME_DENIED) {
        compact.verdict = PROBE_INHERENT;
        compact.detail = "this version of etcd needs no login for it; require client certificates";
    }
    report_route(p, compact, probe_try_compact(l));
    if (read.outcome == OUTCOME_DENIED) {
        probe_nested(p, l, ACCESS_READ);
        probe_nested(p, l, ACCESS_WRITE);
    }
}

static void try_anonymously(struct probe_run *p)
{
    struct probe_link l = {p->link.loop, p->link.to, p->link.tls, p->link.timeout_ms, &p->arena};
    struct err err = {0};
    l.tls.cert = l.tls.key = "";
    enum rc rc =
        p->link.broken ? err_set(&err, RC_CLOSED, "%s", p->link.broken) : probe_link_open(&l, &err);
    if (rc == RC_OK)
        try_anonymous_calls(p, &l);
    else
        probe_report_add(
            p->report, &(struct probe_finding){"anonymous", "connect",
                                               rc == RC_PERMISSION ? PROBE_DENIED : PROBE_UNDECIDED,
                                               .detail = err.text});
    probe_link_close(&l);
}

void probe_routes(struct probe_run *p)
{
    try_gateway(p);
    if (p->moat && *p->link.tls.cert)
        try_proxy(p);
    try_pages(p);
    if (*p->link.tls.cert || p->opt->user.n > 0)
        try_anonymously(p);
}
