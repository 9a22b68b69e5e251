#include "access/cluster/enable.h"

#include "access/cluster/target.h"
#include "core/base/base64.h"
#include "core/base/secret.h"
#include "core/base/wr.h"
#include "core/crypto/digest.h"
#include "core/os/atomic_file.h"
#include "core/x509/key.h"

#include <inttypes.h>
#include <signal.h>

/* The client retries a refused handshake until the deadline, so the attempt is kept short. */
#define ANONYMOUS_TIMEOUT_MS 1000u

/* Create another client for the same endpoints, which has no certificate unless `certificate` is
 * set. It logs in with client_login if user is not empty. Returns NULL on failure. */
static struct client *connect_as(struct connection *c, struct slice user, struct slice password,
                                 bool certificate)
{
    struct connect_settings s = c->settings;
    struct client_options opt;
    s.user = user;
    s.password = password;
    s.token = (struct slice){0};
    if (!certificate)
        s.tls.cert = s.tls.key = "";
    return connect_client_options(&s, &opt, NULL) == RC_OK ? client_new(&c->loop, &opt) : NULL;
}

static enum rc list_users(struct calls *c)
{
    return calls_run(c, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0}, NULL);
}

static enum rc enable(struct calls *c, struct err *err)
{
    enum rc rc = calls_run(c, METHOD_AUTH_ENABLE, &(struct pb_auth_enable_request){0}, NULL);
    return calls_explain(c, rc, "enable authentication", err);
}

bool access_ignores_certificates(struct connection *c)
{
    const struct slice none = {0};
    AUTO(calls_fini)
    struct calls anonymous = {.timeout_ms = ANONYMOUS_TIMEOUT_MS, .retry = CALLS_RETRY_UNAVAILABLE};
    anonymous.client = connect_as(c, none, none, false);
    bool served = anonymous.client && calls_run(&anonymous, METHOD_STATUS,
                                                &(struct pb_status_request){0}, NULL) == RC_OK;
    client_free(anonymous.client);
    return served;
}

/* ---- The temporary user ---- */

/* A server with --trusted-ca-file but without --client-cert-auth demands a certificate, and ignores
 * its name. Nothing reveals that until authentication is enabled, so a temporary root user exists
 * to undo the step. Its name and password are derived from the caller's private key, so that the
 * next run knows them if this one is killed. */
struct rescuer {
    struct buf name;
    struct buf password;
};

static void rescuer_fini(struct rescuer *r)
{
    buf_fini(&r->name);
    secret_buf_fini(&r->password);
}

static enum rc derive_rescuer(const struct connection *c, struct rescuer *out, struct err *err)
{
    AUTO(secret_buf_fini) struct buf pem = {0};
    AUTO(secret_buf_fini) struct buf secret = {0};
    struct pki_key *key = NULL;
    uint8_t digest[DIGEST_SHA256_LEN];
    enum rc rc = atomic_file_read(c->settings.tls.key, &pem, err);
    if (rc == RC_OK)
        rc = pki_key_read(buf_slice(&pem), NULL, &key, err);
    if (rc != RC_OK)
        return RC_INVALID;
    pki_key_write(key, &secret); /* the same bytes however the file was saved */
    pki_key_free(key);
    digest_hmac(buf_slice(&secret), SLICE_LIT("moat access apply: user name"), digest);
    buf_printf(&out->name, ACCESS_TEMPORARY_PREFIX "%" PRIu64, load_u64_big(digest));
    digest_hmac(buf_slice(&secret), SLICE_LIT("moat access apply: password"), digest);
    base64_encode(slice_of(digest, sizeof(digest)), &out->password);
    secret_wipe(digest, sizeof(digest));
    return RC_OK;
}

static bool disable_as(struct connection *c, const struct rescuer *r)
{
    AUTO(calls_fini)
    struct calls rescue = {.timeout_ms = c->calls.timeout_ms, .retry = CALLS_RETRY_UNAVAILABLE};
    rescue.client = connect_as(c, buf_slice(&r->name), buf_slice(&r->password), true);
    enum rc rc = rescue.client ? client_login(rescue.client, &rescue.status) : RC_INVALID;
    if (rc == RC_OK)
        rc = calls_run(&rescue, METHOD_AUTH_DISABLE, &(struct pb_auth_disable_request){0}, NULL);
    client_free(rescue.client);
    return rc == RC_OK;
}

bool access_undo_enable(struct connection *c)
{
    AUTO(rescuer_fini) struct rescuer r = {0};
    AUTO(arena_fini) struct arena a = {0};
    return access_caller_of(&c->settings, &a).kind == CALLER_CERTIFICATE &&
           calls_failed_with(&c->calls, ETCD_USER_EMPTY) && derive_rescuer(c, &r, NULL) == RC_OK &&
           disable_as(c, &r);
}

/* ---- Enabling ---- */

static enum rc try_certificate(struct connection *c, const struct rescuer *r, struct err *err)
{
    struct err failure = {0};
    enum rc rc = enable(&c->calls, &failure);
    if (list_users(&c->calls) == RC_OK)
        return rc == RC_OK ? rc : err_set(err, RC_INVALID, "%s", failure.text);
    if (disable_as(c, r))
        return RC_PERMISSION;
    return err_set(err, RC_IO,
                   "authentication may be enabled, but the server did not accept your certificate. "
                   "Use the same --cert and --key for the next run of apply, which undoes that.");
}

static enum rc enable_for_certificate(struct connection *c, struct err *err)
{
    AUTO(rescuer_fini) struct rescuer r = {0};
    enum rc rc = derive_rescuer(c, &r, err);
    if (rc != RC_OK)
        return rc;
    const struct pb_auth_user_add_request add = {buf_slice(&r.name), buf_slice(&r.password)};
    rc = calls_run(&c->calls, METHOD_USER_ADD, &add, NULL);
    if (rc == RC_OK)
        rc = calls_run(&c->calls, METHOD_USER_GRANT_ROLE,
                       &(struct pb_auth_user_grant_role_request){add.name, ACCESS_ROOT}, NULL);
    if (rc != RC_OK)
        return calls_explain(&c->calls, RC_INVALID, "create a temporary user", err);
    rc = try_certificate(c, &r, err);
    if (rc != RC_OK && rc != RC_PERMISSION)
        return rc;
    if (calls_run(&c->calls, METHOD_USER_DELETE, &(struct pb_auth_user_delete_request){add.name},
                  NULL) != RC_OK)
        return calls_explain(&c->calls, RC_INVALID, "delete a temporary user", err);
    return rc;
}

enum rc access_enable(struct connection *c, const struct access_caller *caller, struct err *err)
{
    sigset_t stops;
    sigset_t before;
    if (caller->kind == CALLER_PASSWORD)
        return enable(&c->calls, err) == RC_OK ? RC_OK : RC_INVALID;
    /* Stopping in between would leave the temporary user until the next run. */
    sigemptyset(&stops);
    sigaddset(&stops, SIGINT);
    sigaddset(&stops, SIGTERM);
    sigaddset(&stops, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &stops, &before);
    enum rc rc = enable_for_certificate(c, err);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}
