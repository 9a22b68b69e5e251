/* etcd - runs the steps of the probe of a moat or etcd server, and states who the caller is. */
#include "access/probe/etcd.h"

#include "access/probe/inner.h"
#include "access/rights/key_text.h"

static void identify_server(struct probe_run *p)
{
    struct pb_level_response level;
    struct pb_status_response status = {0};
    struct probe_answer a =
        probe_link_call(&p->link, METHOD_LEVEL_GET, &(struct pb_level_request){0}, &level);
    p->moat = a.outcome == OUTCOME_ALLOWED || a.outcome == OUTCOME_DENIED;
    if (p->moat) {
        /* Every caller with a name may read the level, except a stranger under `tenants`. */
        if (a.error == ETCD_PERMISSION_DENIED && p->standing == STANDING_HIDDEN)
            p->standing = STANDING_NO_USER;
        p->report->server = "moat";
        if (a.outcome == OUTCOME_ALLOWED)
            p->report->server = probe_report_printf(p->report, "moat %s",
                                                    key_text_word_str(&p->arena, level.release));
        return;
    }
    if (a.outcome == OUTCOME_UNSERVED)
        p->report->server = "etcd";
    a = probe_link_call(&p->link, METHOD_STATUS, &(struct pb_status_request){0}, &status);
    /* Only releases that are newer than the fix deny Status. */
    p->quota_checks_all = a.outcome != OUTCOME_DENIED && probe_quota_checks_all(status.version);
    p->alarmed = status.errors_n > 0 && slice_has_prefix(status.version, SLICE_LIT("3.4."));
    if (a.outcome == OUTCOME_ALLOWED)
        p->report->server =
            probe_report_printf(p->report, "etcd %s", key_text_word_str(&p->arena, status.version));
}

static void describe_caller(struct probe_run *p)
{
    struct probe_report *r = p->report;
    const char *name = key_text_word_str(&p->arena, p->name);
    bool certificate = *p->link.tls.cert && p->opt->user.n == 0;
    if (p->name.n > 0)
        r->user = probe_report_printf(r, "%s", name);
    switch (p->standing) {
    case STANDING_USER:
        break;
    case STANDING_AUTH_OFF:
        probe_report_note(r, "authentication is disabled: every client that can connect may do "
                             "everything; `moat access apply FILE` enables authentication");
        break;
    case STANDING_ANONYMOUS:
        probe_report_note(r, certificate
                                 ? "the server takes no user from this certificate: the server "
                                   "lacks --client-cert-auth, or the certificate has no name"
                                 : "no credential was given, so these are the rights of anonymous "
                                   "clients; use --cert and --key, or --user");
        break;
    case STANDING_NO_USER:
        probe_report_note(r, "the server accepts the certificate, but its name is not a user");
        break;
    case STANDING_HIDDEN:
        if (p->alarmed && p->root.outcome == OUTCOME_ALLOWED)
            probe_report_note(r, "an alarm is active, and etcd 3.4 then skips many permission "
                                 "checks; resolve and disarm the alarm");
        else
            probe_report_note(r, "the user's roles cannot be read; if a proxy logs in with its own "
                                 "certificate, probe a member directly");
        break;
    }
    if (r->file && p->name.n > 0 && !p->stated)
        probe_report_note(r, "%s has no user %s, so the file gives it no rights", r->file, name);
}

/* Without this finding, root's probe of a server without authentication would pass. */
static void report_auth_off(struct probe_run *p)
{
    probe_report_add(p->report,
                     &(struct probe_finding){"everybody", "root",
                                             probe_report_verdict(p->report, true, false),
                                             .detail = "authentication is disabled"});
}

static enum rc run_steps(struct probe_run *p, struct err *err)
{
    struct err why = {0};
    enum rc rc = probe_link_open(&p->link, &why);
    if (rc == RC_PERMISSION && p->opt->user.n == 0) {
        probe_report_note(p->report, "no credential was given; use --cert and --key");
        probe_report_add(p->report, &(struct probe_finding){"anonymous", "connect", PROBE_DENIED,
                                                            .detail = why.text});
        return RC_OK;
    }
    if (rc == RC_PERMISSION)
        return err_set(err, rc, "cannot connect to %s: %s; add --cert FILE --key FILE", p->opt->url,
                       why.text);
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    rc = probe_identify(p, err);
    if (rc != RC_OK)
        return rc;
    p->stated = p->opt->model ? access_model_find(p->opt->model, p->name) : NULL;
    identify_server(p);
    describe_caller(p);
    if (p->standing == STANDING_AUTH_OFF)
        report_auth_off(p);
    probe_keys(p);
    probe_admin(p);
    probe_confirm_roles(p);
    probe_link_close(&p->link); /* the user may be limited to one connection */
    probe_routes(p);
    return RC_OK;
}

enum rc probe_etcd(struct blocking_loop *loop, const struct probe_etcd_options *opt,
                   struct probe_report *report, struct err *err)
{
    struct fetch_endpoint to;
    fetch_endpoint_parse(slice_str(opt->url), &to);
    /* As for etcdctl, files mean TLS if the URL does not say. */
    to.tls |= to.bare && (*opt->tls.cacert || *opt->tls.cert || opt->tls.skip_verify);
    struct probe_run p = {.opt = opt, .report = report};
    p.link = (struct probe_link){loop, &to, opt->tls, opt->timeout_ms, &p.arena};
    if (!to.tls && *opt->tls.cert) {
        probe_report_note(report, "the certificate is not used, because the URL has no TLS");
        if (opt->user.n == 0) /* the rights of anonymous clients say nothing about its rights */
            probe_report_add(
                report,
                &(struct probe_finding){
                    "certificate", .verdict = PROBE_UNDECIDED,
                    .detail =
                        "probe a URL with TLS, or give no certificate to probe anonymous clients"});
        p.link.tls.cert = p.link.tls.key = "";
    }
    enum rc rc = run_steps(&p, err);
    probe_link_close(&p.link);
    arena_wipe(&p.arena); /* it has held the token */
    arena_fini(&p.arena);
    fetch_endpoint_fini(&to);
    return rc;
}
