/* Rules about who can use the cluster: TLS as seen from outside, users, and revocation lists. */
#include "core/base/mem.h"
#include "core/crypto/x509.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"
#include "pki/ca/ca.h"
#include "pki/ca/names.h"
#include "wire/mailbox.h"

#include <inttypes.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#define CRL_METRIC "moat_tls_crl_number"

/* ---- Members whose settings are not known. The identifiers are those of the rules about
 * settings, and the first member that violates a rule stands for all. ---- */

static bool is_exposed_plaintext(struct slice url)
{
    return slice_has_prefix(url, SLICE_LIT("http://")) && !url_is_loopback(url);
}

static bool refer_to_member(const struct subject *s, struct rule_values *w)
{
    w->fix = mem_strdup(say_doctor_there(s->e, s->member));
    return true;
}

static bool names_plaintext(const struct subject *s, const struct slice *urls, size_t n,
                            struct rule_values *w)
{
    for (size_t i = 0; i < n; i++) {
        WORD(w->got, "%s", say_text(s->e, urls[i]));
        if (is_exposed_plaintext(urls[i]))
            return refer_to_member(s, w);
    }
    return false;
}

static bool has_plaintext_clients(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct pb_member *m = s->member->listed;
    if (exam_has_finding(s->e, "clients-plaintext"))
        return false;
    if (names_plaintext(s, m->client_urls, m->client_urls_n, w))
        return true;
    return s->member->answered &&
           names_plaintext(s, (const struct slice[]){slice_str(s->server->url)}, 1, w);
}

static bool has_plaintext_peers(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct pb_member *m = s->member->listed;
    return !exam_has_finding(s->e, "peers-plaintext") &&
           names_plaintext(s, m->peer_urls, m->peer_urls_n, w);
}

static bool asks_no_certificate(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || exam_has_finding(s->e, "clients-no-certificates"))
        return false;
    const struct probe *tls = &s->server->link->tries[PROBE_TLS];
    WORD(w->got, "%s", s->server->url);
    return tls->handshake_done && !tls->cert_requested &&
           !url_is_loopback(slice_str(s->server->url)) && refer_to_member(s, w);
}

static bool serves_v2(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || exam_has_finding(s->e, "v2-open"))
        return false;
    WORD(w->got, "%s", s->server->url);
    return s->server->serves_v2 && !url_is_loopback(slice_str(s->server->url)) &&
           refer_to_member(s, w);
}

static const struct diag_rule outside_rules[] = {
    {"clients-plaintext", has_plaintext_clients,
     "clients are served without TLS at {got}, so data and passwords cross the network "
     "unencrypted",
     "use plain HTTP only on loopback addresses",
     "{fix}on each member, use https:// in --listen-client-urls and --advertise-client-urls, and "
     "set "
     "--cert-file and --key-file",
     THOROUGH, .cis = "2.1"},
    {"peers-plaintext", has_plaintext_peers,
     "peers are served without TLS at {got}, so whoever can connect to that port can read and "
     "write all data",
     "members must use mutual TLS unless they listen only on loopback addresses",
     "{fix}on each member, use https:// in --listen-peer-urls, and set --peer-cert-file, "
     "--peer-key-file, --peer-trusted-ca-file and --peer-client-cert-auth; change its peer URL "
     "with `moat ctl member update`",
     THOROUGH, .cis = "2.4"},
    {"clients-no-certificates", asks_no_certificate,
     "{got} does not require client certificates, so anyone who can reach it can connect",
     "clients should be authenticated with mutual TLS",
     "{fix}on each member, set --trusted-ca-file and --client-cert-auth", THOROUGH, .warning = true,
     .cis = "2.2"},
    {"v2-open", serves_v2, "the v2 API is served to other machines at {got}",
     "the v2 API has its own keys, users and roles, and should be off unless clients need it",
     "{fix}on each member, set --enable-v2=false", THOROUGH, .warning = true},
};

/* ---- Users ---- */

static void append_administrator(const struct exam *e, const char *name, struct buf *fix)
{
    const char *user = say_quoted(e, slice_str(name));
    if (!exam_has_user(e->r, name))
        buf_printf(fix, "%s user add --no-password -- %s && ", say_ctl(e), user);
    buf_printf(fix, "%s user grant-role -- %s root && ", say_ctl(e), user);
}

/* root gets a password, because a server that ignores certificates would lock everybody out. */
static bool is_auth_off(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const char *ctl = say_ctl(e);
    const char *own = e->r->cert_user;
    struct buf fix = {0};
    if (e->r->auth != SURVEY_NO)
        return false;
    buf_append_str(&fix, "give every other client a user and a role, and then: ");
    if (!exam_has_user(e->r, "root"))
        buf_printf(&fix,
                   "pw=$(head -c 18 /dev/urandom | base64) && echo \"$pw\" | %s user add root "
                   "--interactive=false && echo \"The password of root is $pw\" && ",
                   ctl);
    buf_printf(&fix, "%s user grant-role root root && ", ctl);
    if (*own && strcmp(own, "root") != 0)
        append_administrator(e, own, &fix);
    /* With kubeadm's certificates, the API server would otherwise lose access. */
    if (strcmp(own, "kube-etcd-healthcheck-client") == 0)
        append_administrator(e, "kube-apiserver-etcd-client", &fix);
    buf_printf(&fix, "%s auth enable", ctl);
    buf_append_u8(&fix, 0);
    w->fix = (char *)fix.p;
    return true;
}

static bool is_login_refused(const void *subject, struct rule_values *w)
{
    const struct survey_result *r = exam_of(subject)->r;
    for (size_t i = 0; i < r->servers_n; i++) {
        WORD(w->got, "%s", r->servers[i].login_error);
        if (r->servers[i].login_refused)
            return true;
    }
    return false;
}

static bool is_certificate_ignored(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    for (size_t i = 0; *e->r->cert_user && i < e->r->servers_n; i++) {
        WORD(w->who, "%s", e->r->cert_user);
        WORD(w->got, "%s", e->r->servers[i].url);
        if (e->r->servers[i].ignores_certificate)
            return !e->context->borrowed_certificate && !exam_has_finding(e, "pki-cert-auth-off");
    }
    return false;
}

static bool lacks_own_user(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    if (e->r->cert_user_exists != SURVEY_NO || e->context->borrowed_certificate)
        return false;
    const char *user = say_quoted(e, slice_str(e->r->cert_user));
    WORD(w->who, "%s", e->r->cert_user);
    WORD(w->got, "%s", e->r->cert->path);
    if (e->context->invites)
        w->fix = mem_strdup(say_invite_again(e));
    else
        w->fix = mem_printf("%s --user root user add --no-password -- %s  # then grant it a role",
                            say_ctl(e), user);
    return true;
}

static const struct diag_rule user_rules[] = {
    {"auth-off", is_auth_off,
     "authentication is off, so every client that can connect can read and change everything",
     "enable authentication, and give each client only the permissions that it needs", "{fix}",
     THOROUGH, .warning = true},
    {"login-refused", is_login_refused, "the login was refused: {got}",
     "the user must exist, and the password or token must be valid",
     "pass the right --user and password; root can set a new password with `moat ctl user passwd`",
     THOROUGH},
    {"cert-ignored", is_certificate_ignored,
     "authentication is on, but {got} does not identify users by their certificates, so {who} "
     "cannot log in without a password",
     "certificates identify users only with --client-cert-auth",
     "on each member, set --client-cert-auth and restart it", THOROUGH, .cis = "2.2"},
    {"cert-no-user", lacks_own_user,
     "the certificate {got} names the user {who}, which does not exist",
     "the common name of a client certificate must be the name of a user", "{fix}", THOROUGH},
};

/* An invitation's user is deleted a moment before its certificate is revoked. */
static bool is_for_user(const struct issued *c)
{
    return c->name && c->profile && strncmp(c->name, "invite-", strlen("invite-")) != 0 &&
           (strcmp(c->profile, "client") == 0 || strcmp(c->profile, RULES_ENROLLED) == 0);
}

static void examine_issued_certificates(const struct exam *e)
{
    static const struct diag_rule rule = {
        "cert-no-user", .about = THOROUGH | CLUSTER_RULE_TRANSIENT, .warning = true,
        .rule = "the common name of a client certificate must be the name of a user"};
    const struct ca_dir *ca = e->context->ca;
    if (!ca || !e->r->users || e->r->auth != SURVEY_YES)
        return;
    for (size_t i = 0; i < ca->issued.n; i++) {
        const struct issued *c = &ca->issued.v[i];
        if (!is_for_user(c) || c->replaced || c->revoked_s != 0 || c->until_s < e->r->now_s ||
            exam_has_user(e->r, c->name))
            continue;
        const char *name = say_quoted(e, slice_str(c->name));
        const char *rest = strcmp(c->name, MACHINE_ATTENDANT) == 0
                               ? say(e, "&& %s user grant-role -- %s root", say_ctl(e), name)
                               : say(e, " # or: moat pki revoke --dir %s %s",
                                     say_quoted(e, slice_str(ca->dir)), name);
        rule_report_add(
            e->report, &rule, ca->dir,
            say(e, "the client certificate of %s is valid, but there is no such user", c->name),
            say(e, "%s user add --no-password -- %s %s", say_ctl(e), name, rest));
    }
}

/* ---- Removed members ---- */

static bool is_issuer_of_no_member(const struct survey_result *r, const char *name,
                                   struct slice pem)
{
    AUTO(pem_file_fini) struct pem_file file = {.path = "", .role = ROLE_CERT};
    for (size_t i = 0; i < r->members_n; i++)
        if (survey_may_be_named(&r->members[i], name))
            return false;
    if (!exam_has_user(r, name))
        pem_file_parse(&file, pem);
    return sk_X509_num(file.certs) > 0 && X509_check_ca(sk_X509_value(file.certs, 0)) != 0;
}

/* The CA withdraws a member's published issuer when it revokes the member. */
static void examine_removed_members(const struct exam *e)
{
    static const struct diag_rule rule = {
        "revocation-pending", .about = THOROUGH | CLUSTER_RULE_TRANSIENT, .warning = true,
        .rule = "the attendant revokes a removed member only if a majority of the other members "
                "confirms the removal, and the cluster ID is unchanged"};
    const struct pb_range_response *published = e->r->reference ? e->r->certificates : NULL;
    for (size_t i = 0; published && i < published->kvs_n; i++) {
        const struct pb_key_value *kv = &published->kvs[i];
        if (!slice_has_prefix(kv->key, SLICE_LIT(MAILBOX_CERT_PREFIX)))
            continue;
        const char *name = say_text(e, slice_skip(kv->key, strlen(MAILBOX_CERT_PREFIX)));
        if (names_check(name, NULL) == RC_OK && is_issuer_of_no_member(e->r, name, kv->value))
            rule_report_add(e->report, &rule, say_cluster(e),
                            say(e,
                                "%s is not a member any more, but its revocation is pending, so "
                                "its certificate still has full access",
                                name),
                            say(e, "moat pki revoke %s  # on the CA's machine; " IF_CA_LOST,
                                say_quoted(e, slice_str(name))));
    }
}

/* ---- Revocation lists ---- */

/* Return the number of the list that the member uses for this issuer, or 0. */
static int64_t crl_number(const struct survey_member *m, struct slice issuer)
{
    struct slice page = m->answered ? m->server->metrics : (struct slice){0};
    while (page.n > 0) {
        struct slice line = slice_take_until(&page, '\n');
        if (!slice_eq(metric_find_label(line, CRL_METRIC, "issuer"), issuer))
            continue;
        const uint8_t *end = memrchr(line.p, ' ', line.n);
        char digits[20] = {0};
        if (end && (size_t)(line.p + line.n - end) <= sizeof(digits) - 2)
            memcpy(digits, end + 1, (size_t)(line.p + line.n - end) - 1);
        return strtoll(digits, NULL, 10);
    }
    return 0;
}

static bool uses_older_list(const struct exam *e, const struct survey_member *newer,
                            struct slice issuer, struct rule_values *w)
{
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        int64_t number = crl_number(m, issuer);
        if (number == 0 || number >= crl_number(newer, issuer) || m->server->reads == SURVEY_NO ||
            !m->server->has_leader)
            continue;
        WORD(w->who, "%s", say_name(e, m->listed));
        WORD(w->got, "list %" PRId64 " of %s", number, say_text(e, issuer));
        WORD(w->want, "%s uses list %" PRId64, say_name(e, newer->listed),
             crl_number(newer, issuer));
        return true;
    }
    return false;
}

static char *publish_lists(const struct exam *e)
{
    const struct ca_dir *ca = e->context->ca;
    if (!ca)
        return mem_strdup("moat pki crl  # on the CA's machine; copy crl.pem and members-crl.pem "
                          "to members that do not use --pki");
    const char *dir = say_quoted(e, slice_str(ca->dir));
    if (e->context->invites)
        return mem_printf("moat pki crl --dir %s", dir);
    const char *ctl = say_ctl(e);
    return mem_printf("%s put " MAILBOX_CRL_CLIENTS " <%s/crl.pem && %s put " MAILBOX_CRL_MEMBERS
                      " <%s/members-crl.pem",
                      ctl, dir, ctl, dir);
}

static bool has_different_lists(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        struct slice page = m->answered ? m->server->metrics : (struct slice){0};
        for (size_t lists = 0; page.n > 0 && lists < SURVEY_SERVERS_MAX;) {
            struct slice issuer =
                metric_find_label(slice_take_until(&page, '\n'), CRL_METRIC, "issuer");
            lists += issuer.n > 0;
            if (issuer.n == 0 || !uses_older_list(e, m, issuer, w))
                continue;
            w->fix = publish_lists(e);
            return true;
        }
    }
    return false;
}

static bool has_revoked_any(const struct ca_dir *dir, const struct ca *ca)
{
    for (size_t i = 0; i < dir->issued.n; i++)
        if (dir->issued.v[i].revoked_s != 0 && strcmp(dir->issued.v[i].ca, ca->id) == 0)
            return true;
    return false;
}

static bool has_unpublished_list(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct ca_dir *dir = e->context->ca;
    for (size_t i = 0; dir && i < dir->cas_n; i++) {
        const struct ca *ca = &dir->cas[i];
        struct pem_file cert = {0};
        int64_t newest = 0;
        pem_file_parse(&cert, slice_str(ca->pem));
        w->who[0] = '\0';
        if (sk_X509_num(cert.certs) > 0)
            x509_name(X509_get_subject_name(sk_X509_value(cert.certs, 0)), w->who, sizeof(w->who));
        pem_file_fini(&cert);
        for (size_t k = 0; *w->who && k < e->r->members_n; k++) {
            int64_t number = crl_number(&e->r->members[k], slice_str(w->who));
            newest = number > newest ? number : newest;
        }
        if (ca->retired || newest == 0 || (uint64_t)newest >= ca->crl_number ||
            !has_revoked_any(dir, ca))
            continue;
        WORD(w->got, "%" PRId64, newest);
        WORD(w->want, "%s has list %" PRIu64, dir->dir, ca->crl_number);
        w->fix = publish_lists(e);
        return true;
    }
    return false;
}

static const struct diag_rule list_rules[] = {
    {"crl-not-published", has_unpublished_list,
     "the members use revocation list {got} of {who}, but {want}, so a revoked certificate may "
     "still be accepted",
     "a revocation takes effect only when the members have the new list", "{fix}",
     THOROUGH | CLUSTER_RULE_TRANSIENT, .last = true},
    {"crl-differs", has_different_lists,
     "the members use different revocation lists: {who} uses {got}, and {want}",
     "a revoked certificate is accepted by every member that lacks the newest list", "{fix}",
     THOROUGH | CLUSTER_RULE_TRANSIENT},
};

void examine_security(struct exam *e)
{
    const struct subject cluster = {.e = e};
    if (!(e->about & THOROUGH))
        return;
    for (size_t i = 0; e->r->reference && i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (!exam_knows_settings(e, m))
            (void)rule_apply(outside_rules, ARRAY_LEN(outside_rules), e->about,
                             &(struct subject){e, m, m->server}, say_place(e, m), e->report);
    }
    (void)rule_apply(user_rules, ARRAY_LEN(user_rules), e->about, &cluster, say_cluster(e),
                     e->report);
    examine_issued_certificates(e);
    examine_removed_members(e);
    (void)rule_apply(list_rules, ARRAY_LEN(list_rules), e->about, &cluster, say_cluster(e),
                     e->report);
}
