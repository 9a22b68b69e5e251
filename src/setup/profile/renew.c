#include "setup/profile/renew.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/text/time_text.h"
#include "core/x509/signed_text.h"
#include "etcd/client/client.h"
#include "pki/ca/machines.h"
#include "pki/trust/bundle.h"
#include "pki/trust/route.h"
#include "setup/profile/follow.h"
#include "setup/profile/inner.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/refusals.h"
#include "ssh/client/bastion.h"
#include "wire/mailbox.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define DATE_TEXT_MAX 32
#define DIAL_MS_MIN   300u
#define RECENT_S      3600 /* a younger certificate came with a recent member list */

/* One conversation with the cluster. */
struct visit {
    const struct profile *profile;
    struct blocking_loop *loop;
    struct arena *arena; /* for the responses */
    uint64_t deadline_ns;
    struct client *client; /* for `url` */
    struct slice url;
    bool by_shortcut;      /* `url` is from find_shortcut */
    bool learner_suffices; /* the answer of a learner on this machine ends the search */
    struct client_status status;
    struct err trouble;   /* why the current endpoint has failed */
    struct slice offered; /* the value of the user's key; p is NULL if there is none */
    bool denied;          /* the user may not read that key */
    bool current;         /* the endpoint has a quorum, so its answers are up to date */
    struct pb_member_list_response members; /* valid if `current` is set */
    struct pki_cert *new_ca;                /* of a rotation, or NULL */
};

static void visit_fini(struct visit *v)
{
    client_free(v->client);
    client_status_fini(&v->status);
    pki_cert_free(v->new_ca);
}

static const char *date_text(int64_t at_s, char out[DATE_TEXT_MAX])
{
    if (!*time_text(at_s, "%F", out, DATE_TEXT_MAX))
        snprintf(out, DATE_TEXT_MAX, "an unknown date");
    return out;
}

/* ---- The certificate ---- */

static enum rc life_of(struct slice pem, struct pki_life *out, struct err *err)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    struct pki_cert *cert = NULL;
    enum rc rc = pki_cert_read(pem, &cert, err);
    if (rc == RC_OK)
        rc = pki_cert_template(cert, &t, err);
    pki_cert_free(cert);
    *out = t.life;
    return rc;
}

static enum rc read_cert(const struct profile *p, struct buf *pem, struct pki_life *life,
                         struct err *err)
{
    struct err why = {0};
    struct err where = {0};
    if (profile_read_file(p->dir, PROFILE_CERT_FILE, pem, &where) == RC_OK &&
        life_of(buf_slice(pem), life, &why) != RC_OK)
        err_set(&where, RC_CORRUPT, "%s is damaged: %s", p->cert, why.text);
    return where.rc == RC_OK ? RC_OK : profile_damaged(p, &where, err);
}

/* A certificate with a short validity period is due after half of it. */
static int64_t due_s(const struct pki_life *life)
{
    int64_t half_s = (life->to_s - life->from_s) / 2;
    return life->from_s + (half_s < RENEW_AGE_S ? half_s : RENEW_AGE_S);
}

static enum rc enrol_again(const struct profile *p, const char *cause, struct err *err)
{
    AUTO(mem_free_at) char *advice = profile_enrolment_advice(p);
    return err_set(err, RC_PERMISSION, "the certificate in %s %s; to enrol again, %s", p->dir,
                   cause, advice);
}

static enum rc check_dates(const struct profile *p, const struct pki_life *life, struct err *err)
{
    char date[DATE_TEXT_MAX];
    char today[DATE_TEXT_MAX];
    int64_t now_s = time(NULL);
    if (now_s <= life->to_s)
        return RC_OK;
    AUTO(mem_free_at)
    char *cause = mem_printf("expired on %s (this machine's date is %s)",
                             date_text(life->to_s, date), date_text(now_s, today));
    return enrol_again(p, cause, err);
}

static enum rc explain_own_cert(const struct profile *p, const char *failure, struct err *err)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_life life = {0};
    if (strstr(failure, ": revoked certificate")) /* from a TLS alert, or from sshd */
        return enrol_again(p, "has been revoked", err);
    enum rc rc = read_cert(p, &pem, &life, err);
    return rc == RC_OK ? check_dates(p, &life, err) : rc;
}

bool renew_is_unknown_ca(const char *failure)
{
    return strstr(failure, "not trusted: unable to get local issuer certificate") ||
           strstr(failure, "remote error: tls: unknown certificate authority") ||
           strstr(failure, BASTION_CERT_REFUSED);
}

enum rc renew_explain(const struct profile *p, const char *failure, struct err *err)
{
    if (!renew_is_unknown_ca(failure))
        return explain_own_cert(p, failure, err);
    if (strstr(failure, BASTION_CERT_REFUSED))
        return explain_own_cert(p, failure, err) != RC_OK
                   ? RC_PERMISSION
                   : enrol_again(
                         p,
                         "is refused by sshd. First run `moat doctor` on that host, which shows a "
                         "fault of its sshd, or that it is no longer a member. If all members "
                         "refuse it, this machine may have missed a rotation of the CAs",
                         err);
    return enrol_again(p,
                       "is from a CA that the server does not use: this machine has missed a "
                       "rotation of the CAs, or the server belongs to another cluster or was "
                       "restored from an older snapshot",
                       err);
}

/* ---- Calls ---- */

static void on_trouble(void *arg, const char *sentence)
{
    struct visit *v = arg;
    err_set(&v->trouble, RC_CLOSED, "%s", sentence);
}

/* Unlike client_unary, this gives up at the first failure: there may be other endpoints to try. */
static enum rc call(struct visit *v, const struct client_request *request, void *response)
{
    struct client_unary *u = client_unary_begin(v->client, request);
    enum rc rc;
    v->trouble = (struct err){0};
    while ((rc = client_unary_next(u, v->arena, response, &v->status)) == RC_AGAIN &&
           v->trouble.rc == RC_OK)
        if (!follow_wait(v->loop, request->deadline_ns))
            err_set(&v->trouble, RC_CANCELED, "the renewal was canceled");
    client_unary_free(u);
    if (rc != RC_OK && v->trouble.rc == RC_OK) {
        AUTO(buf_fini) struct buf text = {0};
        client_status_print(&v->status, &text);
        buf_append_u8(&text, '\0');
        err_set(&v->trouble, rc, "%s: %s", v->url.p, text.p);
    }
    return rc;
}

static enum rc read_offer(struct visit *v, bool serializable, uint64_t deadline_ns)
{
    AUTO(mem_free_at) char *key = mem_printf(MAILBOX_CERT_PREFIX "%s", v->profile->settings.user);
    const struct pb_range_request request = {.key = slice_str(key), .serializable = serializable};
    struct pb_range_response response;
    enum rc rc = call(v, &(struct client_request){METHOD_RANGE, &request, deadline_ns}, &response);
    if (rc == RC_OK && response.kvs_n > 0)
        v->offered = response.kvs[0].value;
    v->denied = rc != RC_OK && rc != RC_AGAIN && v->status.code == GRPC_PERMISSION_DENIED;
    return v->denied ? RC_OK : rc;
}

/* A serializable read works without a quorum. Returns RC_AGAIN if the endpoint does not answer. */
static enum rc try_endpoint(struct visit *v, struct slice url, uint64_t ms, struct err *err)
{
    const struct profile *p = v->profile;
    const struct tls_options files = {.cacert = p->servers, .cert = p->cert, .key = p->key};
    const struct pb_member_list_request ask = {.linearizable = true};
    uint64_t deadline_ns = blocking_deadline(ms);
    struct err why = {0};
    struct tls *tls = client_tls_new(&files, &why);
    if (!tls)
        return profile_damaged(p, &why, err);
    client_free(v->client);
    v->client = client_new(v->loop, &(struct client_options){.endpoints = &url,
                                                             .endpoints_n = 1,
                                                             .tls = tls,
                                                             .secure = true,
                                                             .trouble = on_trouble,
                                                             .arg = v});
    v->url = url;
    if (read_offer(v, true, deadline_ns) != RC_OK)
        return explain_own_cert(p, v->trouble.text, err) == RC_OK ? RC_AGAIN : RC_PERMISSION;
    v->current = call(v, &(struct client_request){METHOD_MEMBER_LIST, &ask, deadline_ns},
                      &v->members) == RC_OK;
    if (v->current) /* the first read may have missed a renewal that was just published */
        (void)read_offer(v, false, deadline_ns);
    return RC_OK;
}

static uint64_t ms_left(const struct visit *v)
{
    uint64_t now_ns = blocking_now_ns();
    return now_ns < v->deadline_ns ? (v->deadline_ns - now_ns) / NS_PER_MS : 0;
}

#define CAUSE_SHORT_MAX 250 /* leaves room for more advice within ERR_TEXT_MAX */

static const char *find_shortcut(const struct visit *v)
{
    const struct profile *p = v->profile;
    if (p->tests_route)
        return NULL;
    const char *url = local_ports_shortcut(p, v->arena);
    const bool has_standby = p->routed && v->learner_suffices && *p->settings.standby_url;
    return !url && has_standby ? p->settings.standby_url : url;
}

/* Ask the endpoints in turn, until one with a quorum has answered. */
static enum rc ask_cluster(struct visit *v, struct err *err)
{
    const struct profile_settings *s = &v->profile->settings;
    struct err first = {0};
    bool answered = false;
    const char *shortcut = find_shortcut(v);
    if (shortcut) {
        enum rc rc = try_endpoint(v, slice_str(shortcut), ms_left(v) / 3, err);
        v->by_shortcut = v->current;
        if (v->current || (rc != RC_OK && rc != RC_AGAIN))
            return rc;
        answered = rc == RC_OK;
        if (answered && v->learner_suffices && !v->denied &&
            client_status_is(&v->status, ETCD_NOT_SUPPORTED_FOR_LEARNER))
            return RC_OK;
    }
    bool probes = v->profile->routed && s->endpoints_n > 1;
    size_t start =
        probes ? follow_find_endpoint(v->profile, v->loop, blocking_deadline(ms_left(v) / 2)) : 0;
    for (size_t i = 0; i < s->endpoints_n && !v->current && (i == 0 || ms_left(v) > 0); i++) {
        /* After a probe, the other members are needed only if the first has no quorum. */
        uint64_t share_ms =
            probes && i == 0 ? ms_left(v) * 3 / 4 : ms_left(v) / (s->endpoints_n - i);
        enum rc rc = try_endpoint(v, s->endpoints[(start + i) % s->endpoints_n],
                                  share_ms > DIAL_MS_MIN ? share_ms : DIAL_MS_MIN, err);
        if (rc != RC_OK && rc != RC_AGAIN)
            return rc;
        answered |= rc == RC_OK;
        /* A rejection says more than a member that is down. */
        if (first.rc == RC_OK || strstr(v->trouble.text, "tls: ") ||
            renew_is_unknown_ca(v->trouble.text))
            first = v->trouble;
    }
    if (answered)
        return RC_OK;
    if (renew_is_unknown_ca(first.text))
        return renew_explain(v->profile, first.text, err);
    /* A long cause, such as an SSH server's refusal, has its own fix, which must not be cut off. */
    const char *moved = strlen(first.text) > CAUSE_SHORT_MAX
                            ? ""
                            : ". If the cluster has moved, run `moat join --renew --endpoints "
                              "https://HOST:2379`";
    return err_set(err, RC_TIMEOUT,
                   "cannot renew %s: no member of the cluster answered (%s); to find the cause, "
                   "run `moat doctor`%s%s",
                   v->profile->dir, first.text, moved,
                   *moved && v->profile->routed ? "; after a restore, add its printed --ssh-route"
                                                : "");
}

/* Returns true if other endpoints were stored. Only a member list that a quorum has confirmed is
 * used. A read-only directory is not an error, because its endpoints have just worked. */
static bool refresh_endpoints(const struct visit *v)
{
    const struct profile_settings *s = &v->profile->settings;
    if (!v->current)
        return false;
    /* A local port does not show which member has answered. */
    const bool is_listed =
        !v->by_shortcut || endpoints_contain(s->endpoints, s->endpoints_n, v->url);
    const struct slice answered = is_listed ? v->url : SLICE_LIT("");
    struct url_list now = endpoints_update(s, answered, &v->members, v->arena);
    struct url_list learners = endpoints_of_learners(answered, &v->members, v->arena);
    /* Commands start with the first endpoint, and should not wait for a member that is off. */
    if (v->profile->routed && is_listed && !slice_eq(now.v[0], v->url) &&
        !local_ports_is_own_url(now.v[0]))
        endpoints_rotate(&now, v->url);
    bool changed = endpoints_differ(&now, s->endpoints, s->endpoints_n);
    if (!changed && !endpoints_differ(&learners, s->learners, s->learners_n))
        return false;
    return profile_set_members(v->profile, now.v, now.n, &learners, NULL) == RC_OK && changed;
}

struct url_list renew_ask_members(const struct profile *p, uint64_t timeout_ms, struct arena *arena)
{
    struct blocking_loop loop = {.stop_fd = -1};
    struct visit v = {p, &loop, arena, blocking_deadline(timeout_ms)};
    struct url_list urls = {arena_alloc(arena, PROFILE_ENDPOINTS_MAX * sizeof(struct slice)), 0};
    const struct bastion_options ssh = {
        .url = p->ssh, .unattended = true, .notes = refusals_of_logins(p)};
    if (blocking_loop_init(&loop, &(struct err){0}) == RC_OK &&
        (!p->routed || bastion_open(loop.io, &ssh, &(struct err){0}) == RC_OK) &&
        ask_cluster(&v, NULL) == RC_OK)
        refresh_endpoints(&v);
    for (size_t i = 0; v.current && i < v.members.members_n; i++) {
        const struct pb_member *m = &v.members.members[i];
        for (size_t j = 0; j < m->client_urls_n && urls.n < PROFILE_ENDPOINTS_MAX; j++)
            if (profile_endpoint_valid(m->client_urls[j]))
                urls.v[urls.n++] = m->client_urls[j];
    }
    visit_fini(&v);
    blocking_loop_fini(&loop);
    return urls;
}

/* ---- Renewal ---- */

/* A member without a quorum may still have an earlier bundle. */
static void take_bundle(const struct visit *v, struct err *rejected)
{
    struct trust_bundle next;
    struct err why = {0};
    enum rc rc = trust_parse(v->offered, v->arena, &next, &why);
    if (rc == RC_NOT_FOUND)
        return;
    if (rc == RC_OK)
        rc = profile_set_trust(v->profile, &next, false, &why);
    if (rc != RC_OK && rc != RC_END && (rc != RC_EXISTS || v->current))
        err_set(rejected, rc, "trust bundle in the key " MAILBOX_CERT_PREFIX "%s: %s%s",
                v->profile->settings.user, why.text,
                rc == RC_PERMISSION ? ". If an operator has replaced the recovery key, run the "
                                      "`moat join --trust` command that was printed then"
                                    : "");
}

/* The route comes before the TLS certificate, which must never outlast the SSH certificate. A
 * member without a quorum may still have a route from a retired CA. */
static enum rc take_route(const struct visit *v, struct err *rejected, struct err *err)
{
    struct err why = {0};
    if (route_parse(v->offered, v->arena, &(struct route){0}, NULL) == RC_NOT_FOUND ||
        access(v->profile->dir, W_OK) != 0)
        return RC_OK;
    enum rc rc = profile_set_route(v->profile->dir, v->offered, &why);
    if (rc != RC_PERMISSION && rc != RC_MALFORMED)
        return rc == RC_OK ? rc : err_set(err, RC_IO, "%s", why.text);
    if (v->current)
        err_set(rejected, rc, "SSH route in the key " MAILBOX_CERT_PREFIX "%s: %s",
                v->profile->settings.user, why.text);
    return RC_OK;
}

static bool offers_route(const struct visit *v)
{
    struct route route;
    return route_parse(v->offered, v->arena, &route, NULL) == RC_OK && route.active;
}

/* A denial is normal: the user loses access to the key once the attendant has read it. */
static enum rc confirm_rotation(struct visit *v, struct slice cert, struct err *err)
{
    AUTO(secret_buf_fini) struct buf pem = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct pki_key *key = NULL;
    struct pb_range_response found;
    char id[CA_KEY_HASH_LEN + 1];
    if (profile_copy_await(v->profile->dir, cert, err) != RC_OK ||
        profile_read_file(v->profile->dir, PROFILE_KEY_FILE, &pem, err) != RC_OK ||
        pki_key_read(buf_slice(&pem), NULL, &key, err) != RC_OK)
        return RC_CORRUPT;
    ca_key_hash(key, id);
    signed_text_write(RENEW_CONFIRM_LABEL, key, cert, &text);
    const struct pb_range_request get = {
        .key =
            slice_str(arena_printf(v->arena, MAILBOX_RENEWED_PREFIX "%.*s", MACHINE_ID_LEN, id))};
    const struct pb_put_request put = {.key = get.key, .value = buf_slice(&text)};
    enum rc rc = call(v, &(struct client_request){METHOD_RANGE, &get, v->deadline_ns}, &found);
    struct slice old = rc == RC_OK && found.kvs_n > 0 ? found.kvs[0].value : SLICE_LIT("");
    if (rc == RC_OK && !(slice_eq(signed_text_body(old), cert) &&
                         signed_text_verify(RENEW_CONFIRM_LABEL, key, old)))
        rc = call(v, &(struct client_request){METHOD_PUT, &put, v->deadline_ns},
                  &(struct pb_put_response){0});
    pki_key_free(key);
    if (rc == RC_OK || v->status.code == GRPC_PERMISSION_DENIED)
        return RC_OK;
    return err_set(err, RC_TIMEOUT,
                   "cannot confirm that %s trusts the new CAs (%s); run `moat join --renew` again",
                   v->profile->dir, v->trouble.text);
}

/* Store the published certificate if it is a renewal, and update *life. Returns RC_NOT_FOUND if it
 * is none; `rejected` then has the reason if the published certificate is invalid. */
static enum rc take_offer(const struct visit *v, struct slice own, struct pki_life *life,
                          struct err *rejected, struct err *err)
{
    AUTO(buf_fini) struct buf servers = {0};
    AUTO(buf_fini) struct buf chosen = {0};
    if (!v->offered.p)
        return RC_NOT_FOUND;
    if (profile_read_file(v->profile->dir, PROFILE_SERVERS_FILE, &servers, err) != RC_OK)
        return RC_CORRUPT;
    const struct renewal_input in = {own, buf_slice(&servers), v->offered, time(NULL), v->new_ca};
    struct err why = {0};
    enum rc rc = renewal_choose(&in, &chosen, &why);
    if (rc == RC_INVALID)
        err_set(rejected, rc, "certificate in the key " MAILBOX_CERT_PREFIX "%s, because %s",
                v->profile->settings.user, why.text);
    if (rc != RC_OK)
        return RC_NOT_FOUND;
    rc = profile_set_cert(v->profile, own, buf_slice(&chosen), &why);
    if (rc != RC_OK && rc != RC_AGAIN) /* RC_AGAIN: another process was faster */
        return err_set(err, RC_IO, "%s", why.text);
    return life_of(buf_slice(&chosen), life, err);
}

static void describe(const struct profile *p, const struct pki_life *life,
                     const struct err *rejected, struct renew_result *out)
{
    char due[DATE_TEXT_MAX];
    char until[DATE_TEXT_MAX];
    struct err line = {0};
    date_text(due_s(life), due);
    date_text(life->to_s, until);
    if (out->state == RENEW_RENEWED)
        err_set(&line, RC_END, "%s: renewed the certificate; it is valid until %s", p->dir, until);
    else if (rejected->rc != RC_OK)
        err_set(&line, RC_END, "%s: ignored the %s; the current certificate is valid until %s",
                p->dir, rejected->text, until);
    else if (out->rotating)
        err_set(
            &line, RC_END,
            "%s: trusts the new CAs of a rotation, but its new certificate is not published "
            "yet. Run `moat pki rotate-ca --status` on the machine with the CA: if this machine is "
            "listed as adopted, it loses access without --keep. Otherwise renew again later",
            p->dir);
    else if (out->due)
        err_set(&line, RC_END,
                "%s: the certificate has been due for renewal since %s, but no renewal has been "
                "published; it is valid until %s. Run `moat pki attend` on the machine with the CA",
                p->dir, due, until);
    else
        err_set(&line, RC_END, "%s: the certificate is valid until %s; its renewal is due on %s",
                p->dir, until, due);
    snprintf(out->text, sizeof(out->text), "%s", line.text);
}

/* Only a voter lists the members and accepts a rotation's confirmation. However, root's service
 * renews for each change of the route while a new member is a learner, and that many logins would
 * exceed the rate limit of the voter's SSH port. The stored member list is still recent then. */
static bool needs_voter(const struct profile *p, struct slice cert, const struct pki_life *life)
{
    struct pki_cert *new_ca = NULL;
    const enum renewal_stage stage = renewal_find_stage(p->dir, cert, &new_ca);
    pki_cert_free(new_ca);
    return !profile_is_copy(p->dir) || stage != STAGE_NO_ROTATION ||
           time(NULL) - life->from_s > RECENT_S;
}

enum rc renew_on(const struct profile *p, struct blocking_loop *loop, uint64_t timeout_ms,
                 struct renew_result *out, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf own = {0};
    AUTO(visit_fini) struct visit v = {p, loop, &arena, blocking_deadline(timeout_ms)};
    struct pki_life life = {0};
    struct err rejected = {0};
    enum rc rc = read_cert(p, &own, &life, err);
    if (rc == RC_OK)
        rc = check_dates(p, &life, err);
    if (rc != RC_OK)
        return rc;
    v.learner_suffices = !needs_voter(p, buf_slice(&own), &life);
    rc = ask_cluster(&v, err);
    if (rc != RC_OK)
        return rc;
    bool changed = refresh_endpoints(&v);
    if (v.denied)
        return enrol_again(p,
                           "cannot be renewed: its user was deleted, or may not read its key "
                           "under " MAILBOX_CERT_PREFIX,
                           err);
    take_bundle(&v, &rejected);
    rc = take_route(&v, &rejected, err);
    if (rc != RC_OK)
        return rc;
    /* Only a later call confirms a new certificate. It has then been seen to work, and a second
     * directory with the same key has had its turn. */
    enum renewal_stage stage = renewal_find_stage(p->dir, buf_slice(&own), &v.new_ca);
    if (stage == STAGE_NEW_CERT && (rc = confirm_rotation(&v, buf_slice(&own), err)) != RC_OK)
        return rc;
    rc = take_offer(&v, buf_slice(&own), &life, &rejected, err);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return rc;
    int64_t late_s = time(NULL) - due_s(&life);
    *out = (struct renew_result){.state = rejected.rc != RC_OK     ? RENEW_IGNORED
                                          : rc == RC_OK            ? RENEW_RENEWED
                                          : late_s > RENEW_GRACE_S ? RENEW_OVERDUE
                                                                   : RENEW_CURRENT,
                                 .due = late_s >= 0,
                                 .rotating = stage == STAGE_OLD_CERT && rejected.rc == RC_OK,
                                 .endpoints_changed = changed,
                                 .lacks_route = v.current && v.offered.p && !offers_route(&v),
                                 .until_s = life.to_s};
    describe(p, &life, &rejected, out);
    return RC_OK;
}

void renew_if_due(const struct profile *p, struct blocking_loop *loop)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_life life = {0};
    if (read_cert(p, &pem, &life, NULL) == RC_OK && time(NULL) >= due_s(&life))
        renew_briefly(p, loop);
}
