/* offer - creates and cancels invitations. */
#include "core/base/ip.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/random.h"
#include "core/x509/der.h"
#include "pki/ca/issue.h"
#include "setup/attendant/inner.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- The token ---- */

/* The CA that signs comes first. During a rotation, servers may still use the other. */
static enum rc add_anchors(const struct ca_dir *ca, struct token *t, struct err *err)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_chain trusted = {0};
    ca_append_trusted(ca, CA_ROLE_MEMBERS, &pem);
    enum rc rc = pki_chain_read(buf_slice(&pem), &trusted, err);
    for (size_t i = 0; i < trusted.n && i < TOKEN_ANCHORS_MAX && rc == RC_OK; i++) {
        AUTO(buf_fini) struct buf der = {0};
        struct pki_template contents = {0};
        struct pki_key *key = pki_cert_key(trusted.v[i]);
        rc = pki_cert_template(trusted.v[i], &contents, err);
        const char *name = pki_list_find(&contents.subject, PKI_COMMON_NAME);
        if (key && name) {
            pki_der_write_public_key(key, &der);
            t->anchors[t->anchors_n++] = (struct token_anchor){
                arena_string(&t->arena, slice_str(name)), arena_copy(&t->arena, buf_slice(&der))};
        }
        pki_key_free(key);
        pki_template_fini(&contents);
    }
    pki_chain_fini(&trusted);
    return rc;
}

static enum rc add_certificate(struct step *s, struct ca_dir *ca, int64_t valid_s, struct token *t)
{
    AUTO(secret_buf_fini) struct buf pem = {0};
    AUTO(buf_fini) struct buf der = {0};
    const struct issue_request r = {.name = step_printf(s, ACCOUNTS_INVITATION_PREFIX "%s", t->id),
                                    .profile = RULES_INVITATION};
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    token_write_key(t, &pem);
    enum rc rc = pki_key_read(buf_slice(&pem), NULL, &key, s->err);
    if (rc == RC_OK)
        rc = ca_issue_for_key(ca, &r, key, valid_s, s->err);
    if (rc == RC_OK)
        rc = pki_cert_read(slice_str(ca_find(ca, r.name)->cert), &cert, s->err);
    if (rc == RC_OK) {
        pki_der_write_cert(cert, &der);
        t->cert = arena_copy(&t->arena, buf_slice(&der));
        t->created_s = ca->now_s;
        t->expires_s = pki_cert_not_after_s(cert);
    }
    pki_cert_free(cert);
    pki_key_free(key);
    return rc;
}

/* The member that is replaced is not worth the newcomer's attempt. */
static void add_endpoints(struct step *s, const char *replaced, struct token *t)
{
    const struct pb_member *lost = *replaced ? members_find_replaced(s, replaced) : NULL;
    const struct texts *urls = &s->cluster.endpoints;
    for (size_t i = 0; i < urls->n && t->endpoints_n < TOKEN_ENDPOINTS_MAX; i++)
        if (urls->n == 1 || !lost || lost->client_urls_n == 0 ||
            !slice_is(lost->client_urls[0], urls->v[i]))
            t->endpoints[t->endpoints_n++] = urls->v[i];
}

static bool has_endpoint_on(const struct token *t, const char *host)
{
    struct address at;
    for (size_t i = 0; i < t->endpoints_n; i++)
        if (grant_parse_url(t->endpoints[i], &at, NULL) == RC_OK && ip_is_same_host(at.name, host))
            return true;
    return false;
}

static void add_route(struct step *s, const struct ca_dir *ca, struct token *t)
{
    AUTO(buf_fini) struct buf cert = {0};
    const struct route all = route_read(ca->dir, &t->arena);
    struct route needed = {0};
    struct route_host h;
    if (!all.active)
        return;
    for (size_t i = 0; i < all.hosts.n; i++)
        if (route_host_parse(all.hosts.v[i], &t->arena, &h) && has_endpoint_on(t, h.name))
            texts_add(&needed.hosts, &t->arena, all.hosts.v[i]);
    forwarding_certify(ca, ca_find(ca, step_printf(s, ACCOUNTS_INVITATION_PREFIX "%s", t->id)),
                       &cert);
    t->ssh_cert = arena_copy(&t->arena, buf_slice(&cert));
    t->ssh_hosts = slice_str(route_hosts_text(&needed, &t->arena));
    if (t->kind == TOKEN_MEMBER)
        t->ssh_authorities = slice_str(route_authorities_text(&all, &t->arena));
}

static enum rc make_token(struct step *s, struct invitation *i)
{
    const struct invitation_terms *terms = &i->terms;
    AUTO(token_fini) struct token t = {.kind = terms->kind, .standby = terms->standby};
    AUTO(secret_buf_fini) struct buf text = {0};
    struct ca_dir ca;
    t.name = terms->kind == TOKEN_USER ? terms->user : terms->replace;
    t.name = authority_check_name(t.kind, t.name, NULL) == RC_OK ? t.name : "";
    t.host = terms->host;
    snprintf(t.cluster, sizeof(t.cluster), "%s", s->cluster.id);
    add_endpoints(s, terms->replace, &t);
    do {
        os_random(t.seed, sizeof(t.seed));
        token_derive_id(&t);
    } while (invitations_find(&s->list, t.id));
    enum rc rc = step_open_ca(s, &ca);
    if (rc == RC_OK)
        rc = add_anchors(&ca, &t, s->err);
    if (rc == RC_OK)
        rc = add_certificate(s, &ca, terms->valid_s, &t);
    if (rc == RC_OK)
        add_route(s, &ca, &t);
    rc = step_close_ca(s, &ca, rc);
    if (rc != RC_OK)
        return rc;
    token_write(&t, &text);
    i->id = step_printf(s, "%s", t.id);
    i->token = arena_string(&s->calls.arena, buf_slice(&text));
    i->created_s = t.created_s;
    i->expires_s = t.expires_s;
    return RC_OK;
}

/* ---- Creating ---- */

static struct invitation_terms complete_terms(struct step *s, const struct invitation_terms *given)
{
    struct invitation_terms t = *given;
    t.user = t.user ? t.user : "";
    t.host = t.host ? t.host : "";
    t.replace = t.replace ? t.replace : "";
    t.rights.root = t.rights.root || strcmp(t.user, "root") == 0;
    const struct pb_member *m = *t.replace ? members_find_replaced(s, t.replace) : NULL;
    if (m && m->name.n > 0)
        t.replace = arena_string(&s->calls.arena, m->name);
    return t;
}

/* A token that is never shown must not act later, so a failure cancels the invitation. */
static enum rc create(struct step *s, const struct invitation_terms *terms, const char **id)
{
    struct invitation i = {.terms = *terms};
    enum rc rc = review_terms(s, terms);
    if (rc == RC_OK)
        rc = make_token(s, &i);
    if (rc == RC_OK)
        rc = invitation_save(s->a->opt.dir, &i, s->err);
    if (rc != RC_OK)
        return rc;
    *id = i.id;
    rc = admit_prepare(s, &i);
    i.cancelled = rc != RC_OK;
    if (i.cancelled)
        (void)!invitation_save(s->a->opt.dir, &i, NULL);
    return rc;
}

static bool is_open(const struct step *s, const struct invitation *i)
{
    return i->state == INVITATION_OPEN && *i->token && !i->cancelled && s->now_s < i->expires_s;
}

/* A member can be replaced only once, so repeating the command gives the same token. */
static struct invitation *find_same_replacement(const struct step *s,
                                                const struct invitation_terms *t)
{
    for (size_t k = 0; k < s->list.n && *t->replace; k++) {
        struct invitation *i = &s->list.v[k];
        if (is_open(s, i) && strcmp(i->terms.replace, t->replace) == 0 &&
            strcmp(i->terms.host, t->host) == 0 && i->terms.standby == t->standby &&
            !(i->prepared && members_with_name(s, t->replace)))
            return i;
    }
    return NULL;
}

static enum rc begin_locked(struct step *s, struct attendant *a, struct err *err)
{
    enum rc rc = step_begin(s, a, err);
    if (rc == RC_OK)
        rc = step_connect(s);
    if (rc == RC_OK)
        rc = step_lock(s, true);
    return rc == RC_OK ? step_list_members(s) : rc;
}

static struct texts list_addresses(struct step *s)
{
    struct texts urls = s->cluster.endpoints;
    struct texts addresses = {0};
    for (size_t k = 0; k < s->members.members_n; k++) {
        const struct pb_member *m = &s->members.members[k];
        if (m->is_learner && m->client_urls_n > 0)
            texts_add(&urls, &s->calls.arena, arena_string(&s->calls.arena, m->client_urls[0]));
    }
    for (size_t k = 0; k < urls.n; k++)
        if (grant_parse_url(urls.v[k], &(struct address){0}, NULL) == RC_OK)
            texts_add(&addresses, &s->a->kept, urls.v[k] + strlen("https://"));
    return addresses;
}

static enum rc invite(struct step *s, const struct invitation_terms *given, struct invitation *out)
{
    struct invitation_terms terms = complete_terms(s, given);
    enum rc rc = review_keep_standby(s, &terms);
    if (rc != RC_OK)
        return rc;
    struct invitation *same = find_same_replacement(s, &terms);
    const char *id = same ? same->id : NULL;
    struct invitations now = {0};
    rc = !same ? create(s, &terms, &id) : same->prepared ? RC_OK : admit_prepare(s, same);
    if (rc == RC_OK)
        rc = publish_all(s);
    if (rc == RC_OK && *terms.replace)
        rc = crl_numbers_await(s);
    if (rc == RC_OK)
        rc = invitations_load(s->a->opt.dir, &now, s->err);
    const struct invitation *made = rc == RC_OK ? invitations_find(&now, id) : NULL;
    if (made)
        invitation_copy(made, &s->a->kept, out);
    else if (rc == RC_OK)
        rc = err_set(s->err, RC_IO, "the invitation %s was deleted from %s", id, s->a->opt.dir);
    out->addresses = list_addresses(s);
    invitations_fini(&now);
    return rc;
}

enum rc attendant_invite(struct attendant *a, const struct invitation_terms *terms,
                         struct invitation *out, struct err *err)
{
    struct step s;
    enum rc rc = begin_locked(&s, a, err);
    return step_end(&s, rc == RC_OK ? invite(&s, terms, out) : rc);
}

enum rc attendant_note_hub(const struct attendant_options *opt, const char *id, const char *hub_key,
                           struct err *err)
{
    struct attendant *a = NULL;
    struct step s;
    if (attendant_new(opt, &a, err) != RC_OK)
        return err->rc;
    enum rc rc = step_begin(&s, a, err);
    if (rc == RC_OK)
        rc = step_lock(&s, true);
    struct invitation *i = rc == RC_OK ? invitations_find(&s.list, id) : NULL;
    if (i && !(i->cancelled && *hub_key)) {
        i->hub_key = hub_key;
        rc = invitation_save(opt->dir, i, err);
    } else {
        rc = err_set(err, RC_END, "the invitation %s was cancelled", id);
    }
    step_end(&s, rc);
    attendant_free(a);
    return rc;
}

/* ---- The founders ---- */

static bool is_pending_founder(const struct invitation *i, int64_t now_s)
{
    bool ended = i->cancelled || now_s >= i->expires_s || !*i->token;
    return i->terms.members > 0 && i->state < INVITATION_USED &&
           (!ended || i->state == INVITATION_JOINING || i->state == INVITATION_HELD);
}

static enum rc invite_founders(struct step *s, unsigned members, int64_t valid_s)
{
    const struct invitation_terms given = {.valid_s = valid_s, .members = members};
    const struct invitation_terms terms = complete_terms(s, &given);
    size_t expected = s->members.members_n;
    enum rc rc = RC_OK;
    if (s->a->voters >= members) {
        s->cluster.founded = true;
        return step_save_cluster(s);
    }
    for (size_t k = 0; k < s->list.n && rc == RC_OK; k++) {
        struct invitation *i = &s->list.v[k];
        if (!is_pending_founder(i, s->now_s))
            continue;
        expected += !members_with_url(s, i->request.peer_url);
        rc = i->prepared ? RC_OK : admit_prepare(s, i);
    }
    for (const char *id = NULL; expected < members && rc == RC_OK; expected++)
        rc = create(s, &terms, &id);
    return rc == RC_OK ? publish_all(s) : rc;
}

enum rc attendant_invite_founders(struct attendant *a, unsigned members, int64_t valid_s,
                                  struct invitations *out, struct err *err)
{
    struct step s;
    *out = (struct invitations){0};
    enum rc rc = step_begin(&s, a, err);
    bool needed = rc == RC_OK && members > 1 && !s.cluster.founded;
    if (step_end(&s, rc) != RC_OK || !needed)
        return rc;
    rc = begin_locked(&s, a, err);
    if (rc == RC_OK)
        rc = invite_founders(&s, members, valid_s);
    if (rc == RC_OK && !s.cluster.founded)
        rc = invitations_load(a->opt.dir, out, err);
    size_t n = 0;
    for (size_t k = 0; k < out->n; k++)
        if (is_pending_founder(&out->v[k], s.now_s))
            out->v[n++] = out->v[k];
    out->n = n;
    return step_end(&s, rc);
}

/* ---- Cancelling ---- */

static enum rc explain_used(struct step *s, const struct invitation *i)
{
    char at[EVENT_TIME_LEN + 1];
    event_time(i->used_s, at);
    if (i->terms.kind == TOKEN_USER)
        return err_set(s->err, RC_EXISTS,
                       "the invitation %s was already used by %s at %s. To end that user's access, "
                       "run: moat pki revoke %s",
                       i->id, i->request.from, at, i->terms.user);
    return err_set(s->err, RC_EXISTS,
                   "the invitation %s was already used by %s at %s, for the member %s. To end that "
                   "member's access, run: moat ctl member remove %" PRIx64 " && moat pki revoke %s",
                   i->id, i->request.from, at, i->request.name, i->member_id, i->request.name);
}

static enum rc mark_cancelled(struct step *s, const char *id)
{
    char quoted[TEXT_QUOTED_MAX];
    struct invitation *i = invitations_find(&s->list, id);
    if (!i)
        return err_set(s->err, RC_NOT_FOUND,
                       "there is no invitation %s: `moat invite --list` shows all IDs",
                       text_quote(slice_str(id), quoted));
    if (i->state == INVITATION_HELD || i->state == INVITATION_USED)
        return explain_used(s, i);
    if (invitation_is_finished(i))
        return RC_OK;
    i->cancelled = true;
    return invitation_save(s->a->opt.dir, i, s->err);
}

enum rc attendant_cancel(struct attendant *a, const char *id, bool *published, struct err *err)
{
    struct step s;
    struct err why = {0};
    *published = false;
    enum rc rc = step_begin(&s, a, err);
    if (rc == RC_OK)
        rc = step_lock(&s, true);
    if (rc == RC_OK)
        rc = mark_cancelled(&s, id);
    if (rc != RC_OK)
        return step_end(&s, rc);
    s.err = &why;
    rc = step_connect(&s);
    if (rc == RC_OK)
        rc = admit_one(&s, invitations_find(&s.list, id));
    s.err = err;
    if (invitations_find(&s.list, id)->state == INVITATION_USED) /* it had become a voter */
        return step_end(&s, explain_used(&s, invitations_find(&s.list, id)));
    *published = step_end(&s, rc) == RC_OK;
    return rc == RC_OK || rc == RC_TIMEOUT ? RC_OK : err_set(err, rc, "%s", why.text);
}
