/* identity - logs in, and finds out whom the server takes the credential for.
 *
 * etcd has no call that returns the caller's name, but it lets each user read its own record and
 * roles. A name for which UserGet is not denied is therefore the caller's, unless the caller is
 * root. */
#include "access/probe/inner.h"
#include "access/rights/key_text.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/x509/cert.h"
#include "wire/mailbox.h"

#include <stdlib.h>

#define NAMES_MAX 4 /* the common name, and one of each type that --client-cert-user can select */

static size_t certificate_names(struct probe_run *p, struct slice out[NAMES_MAX])
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *cert = NULL;
    struct pki_template t = {0};
    size_t n = 0;
    if (*p->link.tls.cert && atomic_file_read(p->link.tls.cert, &pem, NULL) == RC_OK &&
        pki_cert_read(buf_slice(&pem), &cert, NULL) == RC_OK &&
        pki_cert_template(cert, &t, NULL) == RC_OK) {
        const char *names[NAMES_MAX] = {NULL, pki_list_find(&t.names, PKI_URI),
                                        pki_list_find(&t.names, PKI_EMAIL),
                                        pki_list_find(&t.names, PKI_DNS)};
        for (size_t i = 0; i < t.subject.n; i++) /* of several common names, Go uses the last */
            if (t.subject.v[i].kind == PKI_COMMON_NAME)
                names[0] = t.subject.v[i].text;
        for (size_t i = 0; i < NAMES_MAX; i++)
            if (names[i] && *names[i])
                out[n++] = arena_copy(&p->arena, slice_str(names[i]));
    }
    pki_template_fini(&t);
    pki_cert_free(cert);
    return n;
}

static enum rc log_in(struct probe_run *p, struct err *err)
{
    const struct pb_authenticate_request request = {.name = p->opt->user,
                                                    .password = p->opt->password};
    struct pb_authenticate_response response;
    struct probe_answer a = probe_link_call(&p->link, METHOD_AUTHENTICATE, &request, &response);
    const char *user = key_text_word_str(&p->arena, p->opt->user);
    if (a.error == ETCD_AUTH_FAILED)
        return err_set(err, RC_PERMISSION,
                       "cannot log in as %s: the password is wrong, or there is no such user (%s)",
                       user, etcd_error_text(a.error));
    if (a.outcome != OUTCOME_ALLOWED && a.error != ETCD_AUTH_NOT_ENABLED)
        return err_set(err, RC_PERMISSION, "cannot log in as %s: %s", user, a.why);
    if (a.outcome == OUTCOME_ALLOWED)
        buf_append_slice(&p->link.token, response.token);
    return RC_OK;
}

static void add_grants(struct probe_run *p, struct slice role,
                       const struct pb_auth_role_get_response *r, struct buf *grants)
{
    for (size_t i = 0; i < r->perm_n; i++) {
        const struct pb_permission *perm = &r->perm[i];
        struct access_grant g = {.role = role, .mode = ACCESS_READ_WRITE};
        if (perm->perm_type == PB_PERMISSION_TYPE_READ)
            g.mode = ACCESS_READ;
        else if (perm->perm_type == PB_PERMISSION_TYPE_WRITE)
            g.mode = ACCESS_WRITE;
        if (perm->range_end.n == 0 &&
            slice_has_prefix(perm->key, SLICE_LIT(MAILBOX_RENEWED_PREFIX)))
            continue; /* lent for a rotation of the CAs */
        if (key_interval_of_range(&p->arena, perm->key, perm->range_end, &g.keys))
            buf_append(grants, &g, sizeof(g));
    }
}

/* `out` is set only if the answer is OUTCOME_ALLOWED. */
static struct probe_answer read_roles(struct probe_run *p, struct slice name,
                                      struct probe_roles *out)
{
    AUTO(buf_fini) struct buf grants = {0};
    struct pb_auth_user_get_response user;
    struct probe_answer a = probe_link_call(
        &p->link, METHOD_USER_GET, &(struct pb_auth_user_get_request){.name = name}, &user);
    if (a.outcome != OUTCOME_ALLOWED)
        return a;
    for (size_t i = 0; i < user.roles_n; i++) {
        struct pb_auth_role_get_response role;
        struct probe_answer got =
            probe_link_call(&p->link, METHOD_ROLE_GET,
                            &(struct pb_auth_role_get_request){.role = user.roles[i]}, &role);
        if (got.outcome == OUTCOME_ALLOWED)
            add_grants(p, user.roles[i], &role, &grants);
        else if (got.error != ETCD_ROLE_NOT_FOUND) /* the role root needs no record */
            return got;
    }
    struct access_grant *v = arena_alloc(&p->arena, grants.n);
    if (grants.n > 0)
        memcpy(v, grants.p, grants.n);
    *out = (struct probe_roles){user.roles, user.roles_n, v, grants.n / sizeof(*v)};
    return a;
}

bool probe_has_role(const struct probe_run *p, const char *role)
{
    for (size_t i = 0; i < p->roles.names_n; i++)
        if (slice_is(p->roles.names[i], role))
            return true;
    return false;
}

static void find_user(struct probe_run *p, const struct slice *names, size_t n)
{
    bool root = p->root.outcome == OUTCOME_ALLOWED;
    for (size_t i = 0; i < n; i++) {
        struct probe_answer a = read_roles(p, names[i], &p->roles);
        if (a.outcome == OUTCOME_ALLOWED && (!root || probe_has_role(p, "root"))) {
            p->name = names[i];
            p->standing = STANDING_USER;
            return;
        }
        p->roles = (struct probe_roles){0};
    }
    p->standing = p->root.error == ETCD_USER_NOT_FOUND ? STANDING_NO_USER : STANDING_HIDDEN;
}

static struct probe_answer try_one_key(struct probe_run *p)
{
    return probe_try_read(&p->link, key_interval_of_key(&p->arena, SLICE_LIT("\0")));
}

/* etcd 3.4 has no AuthStatus. There, authentication is disabled if a read needs no user name. */
static bool is_auth_off(struct probe_run *p)
{
    struct pb_auth_status_response status;
    if (p->root.outcome != OUTCOME_ALLOWED || p->link.token.n > 0)
        return false;
    if (probe_link_call(&p->link, METHOD_AUTH_STATUS, &(struct pb_auth_status_request){0}, &status)
            .outcome == OUTCOME_ALLOWED)
        return !status.enabled;
    p->link.nameless = true;
    struct probe_answer a = try_one_key(p);
    p->link.nameless = false;
    return a.outcome == OUTCOME_ALLOWED;
}

enum rc probe_identify(struct probe_run *p, struct err *err)
{
    struct slice names[NAMES_MAX] = {p->opt->user};
    size_t names_n = p->opt->user.n > 0 ? 1 : certificate_names(p, names);
    enum rc rc = p->opt->user.n > 0 ? log_in(p, err) : RC_OK;
    if (rc != RC_OK)
        return rc;
    p->name = names[0];
    struct probe_answer first = try_one_key(p);
    if (first.outcome != OUTCOME_ALLOWED && first.outcome != OUTCOME_DENIED)
        return err_set(err, RC_CLOSED, "cannot probe %s: the first read failed: %s", p->opt->url,
                       first.why);
    p->root =
        probe_link_call(&p->link, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0}, NULL);
    if (first.error == ETCD_USER_EMPTY)
        p->standing = STANDING_ANONYMOUS;
    else if (is_auth_off(p))
        p->standing = STANDING_AUTH_OFF;
    else
        find_user(p, names, names_n);
    return RC_OK;
}

static bool are_same_roles(const struct probe_roles *x, const struct probe_roles *y)
{
    bool same = x->names_n == y->names_n && x->grants_n == y->grants_n;
    for (size_t i = 0; same && i < x->names_n; i++)
        same = slice_eq(x->names[i], y->names[i]);
    for (size_t i = 0; same && i < x->grants_n; i++)
        same = x->grants[i].mode == y->grants[i].mode &&
               key_interval_equal(x->grants[i].keys, y->grants[i].keys);
    return same;
}

void probe_confirm_roles(struct probe_run *p)
{
    struct probe_roles now = {0};
    if (p->standing != STANDING_USER)
        return;
    struct probe_answer a = read_roles(p, p->name, &now);
    if (a.outcome == OUTCOME_ALLOWED && are_same_roles(&p->roles, &now))
        return;
    const char *changed = "the user's roles changed during the probe; run it again";
    probe_report_add(p->report, &(struct probe_finding){"roles", .verdict = PROBE_UNDECIDED,
                                                        .detail = a.why ? a.why : changed});
}
