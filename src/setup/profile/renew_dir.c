/* renew_dir - opens a client directory and a route to its cluster, and renews it (renew.h). */
#include "core/text/host_pattern.h"
#include "net/io/blocking.h"
#include "setup/profile/follow.h"
#include "setup/profile/inner.h"
#include "setup/profile/refusals.h"
#include "setup/profile/renew.h"

#include <stdio.h>

/* ssh_url is NULL for direct connections. */
static enum rc renew_by(const struct profile *p, const char *ssh_url, uint64_t timeout_ms,
                        struct renew_result *out, struct err *err)
{
    struct blocking_loop loop = {.stop_fd = -1};
    const struct bastion_options ssh = {
        .url = {ssh_url, p->ssh.hostkey, p->ssh.id},
        .try_names = true,
        .unattended = true,
        .notes = refusals_of_logins(p),
    };
    enum rc rc = blocking_loop_init(&loop, err);
    if (rc == RC_OK)
        rc = bastion_open(loop.io, &ssh, err);
    if (rc == RC_OK)
        rc = renew_on(p, &loop, timeout_ms, out, err);
    blocking_loop_fini(&loop);
    return rc;
}

static enum rc read_dir(struct profile *p, const char *dir, struct err *err)
{
    struct err why = {0};
    enum rc rc = profile_read(p, dir, &why);
    if (rc == RC_NOT_FOUND)
        return err_set(err, rc,
                       "there is no client directory to renew (%s); `moat join TOKEN` creates one",
                       why.text);
    return rc == RC_OK ? rc : profile_damaged(p, &why, err);
}

enum rc renew_dir(const char *dir, uint64_t timeout_ms, struct renew_result *out, struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    struct err why = {0};
    enum rc rc = read_dir(&p, dir, err);
    if (rc != RC_OK)
        return rc;
    rc = renew_by(&p, p.ssh.url, timeout_ms, out, &why);
    /* A member's SSH key belongs to the server's account, and the sandbox of moat-renew@root hides
     * it even from root. The member on this machine can be reached without SSH. With %h the
     * endpoints are the members' true addresses, and mutual TLS protects either route. */
    if (rc != RC_OK && host_pattern_in_url(p.settings.ssh_url) &&
        renew_by(&p, NULL, timeout_ms, out, &(struct err){0}) == RC_OK)
        return RC_OK;
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

static enum rc leave_route(const char *dir, struct renew_result *out, struct err *err)
{
    size_t n = strlen(out->text);
    snprintf(out->text + n, sizeof(out->text) - n,
             ". The cluster has no SSH route, so this client now connects directly");
    return profile_use_route(dir, false, err);
}

enum rc renew_moved_dir(const char *dir, const struct slice *endpoints, size_t n,
                        struct renew_result *out, struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    enum rc rc = read_dir(&p, dir, err);
    if (rc != RC_OK)
        return rc;
    p.settings.endpoints = endpoints;
    p.settings.endpoints_n = n;
    p.tests_route = true;
    struct err why = {0};
    rc = renew_by(&p, p.ssh.url, renew_timeout_ms(&p), out, &why);
    /* The cluster may have been restored from a backup that is older than its route. */
    if (rc != RC_OK && (!p.routed || renew_by(&p, NULL, FOLLOW_RENEW_MS, out, &why) != RC_OK))
        return err_set(err, rc, "%s", why.text);
    rc = rc != RC_OK && out->lacks_route ? leave_route(p.dir, out, err) : RC_OK;
    if (rc != RC_OK || out->endpoints_changed) /* the member list has been stored */
        return rc;
    out->endpoints_changed = true;
    return profile_set_endpoints(&p, endpoints, n, err);
}

enum rc renew_switch_route(const char *dir, bool use, struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    struct renew_result result;
    struct err why = {0};
    enum rc rc = read_dir(&p, dir, err);
    if (rc != RC_OK || p.routed == use)
        return rc;
    if (use) /* this fetches the route, unless the firewall is already closed */
        (void)!renew_dir(dir, FOLLOW_RENEW_MS, &result, &why);
    p.settings.ssh_route = use;
    p.tests_route = true;
    profile_choose_route(&p);
    if (use && !p.routed)
        return err_set(err, RC_NOT_FOUND, "%s has no SSH route: %s", p.dir,
                       why.rc == RC_OK ? "the cluster has not moved to port 22. First run `moat "
                                         "join --ssh` on every member"
                                       : "it cannot be fetched; `moat join --renew` shows why. "
                                         "Open a member's client port for this machine once more, "
                                         "or enrol it again with a token from `moat invite`");
    rc = renew_by(&p, p.ssh.url, renew_timeout_ms(&p), &result, err);
    return rc == RC_OK ? profile_use_route(dir, use, err) : rc;
}
