#include "cmd/access/enable.h"

#include "access/cluster/execute.h"
#include "core/base/secret.h"
#include "core/os/random.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>

/* The client retries a refused handshake until the deadline, so the attempt is kept short. */
#define ANONYMOUS_TIMEOUT_MS 1000u

static enum rc list_users(struct calls *c)
{
    return calls_run(c, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0}, NULL);
}

static enum rc enable(struct calls *c, struct err *err)
{
    enum rc rc = calls_run(c, METHOD_AUTH_ENABLE, &(struct pb_auth_enable_request){0}, NULL);
    return calls_explain(c, rc, "enable authentication", err);
}

bool access_ignores_certificates(struct access_connection *c)
{
    const struct slice none = {0};
    AUTO(calls_fini) struct calls anonymous = {.timeout_ms = ANONYMOUS_TIMEOUT_MS};
    anonymous.client = access_connect_as(c, none, none, false, NULL);
    bool served = anonymous.client && calls_run(&anonymous, METHOD_STATUS,
                                                &(struct pb_status_request){0}, NULL) == RC_OK;
    client_free(anonymous.client);
    return served;
}

static enum rc disable_as(struct access_connection *c, struct slice user, struct slice password,
                          struct err *err)
{
    AUTO(calls_fini) struct calls rescue = {.timeout_ms = c->calls.timeout_ms};
    rescue.client = access_connect_as(c, user, password, true, NULL);
    enum rc rc = rescue.client ? client_login(rescue.client, &rescue.status) : RC_INVALID;
    if (rc == RC_OK)
        rc = calls_run(&rescue, METHOD_AUTH_DISABLE, &(struct pb_auth_disable_request){0}, NULL);
    client_free(rescue.client);
    if (rc == RC_OK)
        return rc;
    /* Without this password, the operator might have no way back in. */
    return err_set(err, RC_IO,
                   "authentication may be enabled, but the server did not accept your certificate. "
                   "To disable authentication, run: moat ctl auth disable%s --user %.*s:%.*s",
                   c->ctl_flags, (int)user.n, (const char *)user.p, (int)password.n,
                   (const char *)password.p);
}

static enum rc try_certificate(struct access_connection *c, struct slice user,
                               struct slice password, struct err *err)
{
    struct err failure = {0};
    enum rc rc = enable(&c->calls, &failure);
    if (list_users(&c->calls) == RC_OK)
        return rc == RC_OK ? rc : err_set(err, rc, "%s", failure.text);
    rc = disable_as(c, user, password, err);
    return rc == RC_OK ? RC_PERMISSION : rc;
}

/* A server with --trusted-ca-file but without --client-cert-auth demands a certificate, and ignores
 * its name. Nothing reveals that until authentication is enabled, so a temporary root user with a
 * password exists to undo the step. */
static enum rc enable_for_certificate(struct access_connection *c, struct err *err)
{
    AUTO(secret_buf_fini) struct buf password = {0};
    AUTO(buf_fini) struct buf name = {0};
    uint64_t number;
    os_random(&number, sizeof(number));
    buf_printf(&name, ACCESS_TEMPORARY_PREFIX "%" PRIu64, number);
    access_random_password(&password);
    const struct pb_auth_user_add_request add = {buf_slice(&name), buf_slice(&password)};
    enum rc rc = calls_run(&c->calls, METHOD_USER_ADD, &add, NULL);
    if (rc == RC_OK)
        rc = calls_run(&c->calls, METHOD_USER_GRANT_ROLE,
                       &(struct pb_auth_user_grant_role_request){add.name, ACCESS_ROOT}, NULL);
    if (rc != RC_OK)
        return calls_explain(&c->calls, RC_INVALID, "create a temporary user", err);
    rc = try_certificate(c, add.name, add.password, err);
    if (rc != RC_OK && rc != RC_PERMISSION)
        return rc;
    if (calls_run(&c->calls, METHOD_USER_DELETE, &(struct pb_auth_user_delete_request){add.name},
                  NULL) != RC_OK)
        return calls_explain(&c->calls, RC_INVALID, "delete a temporary user", err);
    return rc;
}

enum rc access_enable(struct access_connection *c, const struct access_caller *caller,
                      struct err *err)
{
    sigset_t stops;
    sigset_t before;
    if (caller->kind == CALLER_PASSWORD)
        return enable(&c->calls, err) == RC_OK ? RC_OK : RC_INVALID;
    /* The temporary user's password exists only in this process. */
    sigemptyset(&stops);
    sigaddset(&stops, SIGINT);
    sigaddset(&stops, SIGTERM);
    sigaddset(&stops, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &stops, &before);
    enum rc rc = enable_for_certificate(c, err);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}
