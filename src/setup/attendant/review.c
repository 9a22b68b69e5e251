/* review - decides whether an invitation may be created, and whether a request is granted. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/outbound.h"
#include "core/text/utf8.h"
#include "pki/ca/names.h"
#include "pki/ca/revoke.h"
#include "setup/attendant/inner.h"
#include "setup/authority/issuers.h"
#include "setup/authority/member_url.h"

#include <inttypes.h>

#define FROM_MAX    128u
#define PATTERN_MAX 1024u

static bool is_in_progress(const struct invitation *i)
{
    return i->state > INVITATION_OPEN && i->state < INVITATION_USED;
}

/* ---- Requests ---- */

/* A key belongs to one machine, and anybody who can read a mailbox can copy a request from it. */
static enum rc check_key(const struct ca_dir *ca, const char *csr, struct err *refusal)
{
    struct pki_key *key = message_csr_key(csr);
    bool proven = key;
    bool strong = key && pki_key_type(key) != PKI_OTHER_KEY &&
                  (pki_key_type(key) == PKI_ED25519 ||
                   pki_key_bits(key) >= (pki_key_type(key) == PKI_RSA ? PKI_RSA_BITS_MIN : 256));
    const struct ca_key *known = strong ? ca_key_of(ca, key) : NULL;
    pki_key_free(key);
    if (known && (known->revoked || ca_key_is_in_use(known)))
        return err_set(
            refusal, RC_INVALID,
            "the request has a key that %s: run `moat leave`, or use a new --dir, and join again",
            known->revoked ? "was revoked" : "is already enrolled");
    if (strong)
        return RC_OK;
    return err_set(refusal, RC_INVALID, "the request %s: run `moat join` again with a new --dir",
                   proven ? "has a key that is too weak"
                          : "is not signed with the key that it wants a certificate for");
}

static enum rc check_inviter(struct ca_dir *ca, const char *id, struct err *refusal)
{
    const struct machine *m = NULL;
    if (*id && machines_find(machines_list(ca, &ca->arena), id, &m, NULL) == RC_OK && m->revoked)
        return err_set(refusal, RC_INVALID,
                       "the machine that created the token was revoked: ask for a new token");
    return RC_OK;
}

static bool is_promised(const struct turn *t, const struct invitation *own, const char *name,
                        const char *admin)
{
    for (size_t k = 0; k < t->list.n; k++) {
        const struct invitation *i = &t->list.v[k];
        if (i == own || i->state >= INVITATION_USED)
            continue;
        if ((is_in_progress(i) && strcmp(i->request.name, name) == 0) ||
            strcmp(i->terms.user, name) == 0 || strcmp(i->terms.user, admin) == 0)
            return true;
    }
    return false;
}

/* A member's name is also the name of its certificates, and part of its user's name. */
static enum rc check_name_is_free(struct turn *t, const struct ca_dir *ca,
                                  const struct invitation *i, const char *name, struct err *refusal)
{
    const char *admin = turn_printf(t, "%s" AUTHORITY_ADMIN_SUFFIX, name);
    bool certified = ca_find_valid(ca, &ca->issued, name) || ca_find_valid(ca, &ca->issued, admin);
    bool is_user = false;
    if (members_with_name(t, name) || is_promised(t, i, name, admin))
        return err_set(refusal, RC_EXISTS,
                       "the name %s is taken in this cluster: run `moat join` again with another "
                       "--name. To replace a lost member, run on the CA's machine: moat invite "
                       "--member --replace %s",
                       name, name);
    enum rc rc = accounts_find(t->calls.client, name, &is_user, t->err);
    if (rc == RC_OK && !is_user)
        rc = accounts_find(t->calls.client, admin, &is_user, t->err);
    if (rc != RC_OK || (!is_user && !certified))
        return rc;
    return err_set(
        refusal, RC_EXISTS,
        "the name %s is taken by a user or by an earlier member's certificate: run `moat "
        "join` again with another --name. To reuse an earlier member's name, run on the "
        "CA's machine: moat invite --member --replace %s",
        name, name);
}

/* An outbound member's host identifies the member, whatever the port is. */
static bool is_same_peer(const char *url, const char *other)
{
    struct address a;
    struct address b;
    return strcasecmp(url, other) == 0 ||
           (outbound_is_url(slice_str(url)) && member_url_parse(url, &a, NULL) == RC_OK &&
            member_url_parse(other, &b, NULL) == RC_OK && ip_is_same_host(a.name, b.name));
}

static enum rc check_url_is_free(struct turn *t, const struct invitation *own, const char *url,
                                 struct err *refusal)
{
    const struct pb_member *m = members_with_url(t, url);
    const char *holder = !m              ? NULL
                         : m->name.n > 0 ? arena_string(&t->calls.arena, m->name)
                                         : turn_printf(t, "%" PRIx64, m->id);
    for (size_t k = 0; k < t->list.n; k++) {
        const struct invitation *i = &t->list.v[k];
        if (i != own && is_in_progress(i) && is_same_peer(i->request.peer_url, url))
            holder = i->request.name;
    }
    if (!holder)
        return RC_OK;
    /* A lost member is probably this machine's predecessor, and should be replaced. */
    bool is_lost = false;
    if (m && m->name.n > 0) {
        bool connected = false;
        enum rc rc = members_is_connected(t, m->id, &connected);
        if (rc != RC_OK)
            return rc;
        is_lost = !connected;
    }
    return err_set(
        refusal, is_lost ? RC_INVALID : RC_ADDR_IN_USE,
        "the member %s already has the peer URL %s: run `moat join` again with another "
        "--address or --peer-port. If that member is lost, run on the CA's machine: moat "
        "invite --member --replace %s",
        holder, url, holder);
}

/* An outbound member's issuer has its name and its LAN address, so it could pass as a member with
 * either of them. Two names can have the same host only if one contains the other's hash. */
static enum rc check_no_outbound_holder(const struct ca_dir *ca, const struct message_request *r,
                                        struct err *refusal)
{
    struct address peer;
    enum rc rc = member_url_parse(r->peer_url, &peer, refusal);
    if (rc != RC_OK || member_url_is_loopback(peer.name))
        return rc;
    const char *holder = issuers_find_holder(ca, peer.name, ISSUERS_OUTBOUND, r->name);
    if (!holder)
        return RC_OK;
    if (outbound_is_host(slice_str(peer.name)))
        return err_set(refusal, RC_EXISTS,
                       "the member %s already has the host %s: run `moat join` again with another "
                       "--name",
                       holder, peer.name);
    return err_set(refusal, RC_ADDR_IN_USE,
                   "%s is the LAN address in the certificate of the outbound member %s: run `moat "
                   "join` again with another --address, or without that flag",
                   peer.name, holder);
}

/* A newcomer that is still waiting has no issuer yet, so the CA's record does not show its host. */
const char *review_lan_url(const struct turn *t, const struct invitation *own)
{
    struct address lan;
    struct address peer;
    if (member_url_parse(own->request.client_url, &lan, NULL) != RC_OK)
        return NULL;
    for (size_t k = 0; k < t->list.n; k++)
        if (is_in_progress(&t->list.v[k]) &&
            member_url_parse(t->list.v[k].request.peer_url, &peer, NULL) == RC_OK &&
            ip_is_same_host(peer.name, lan.name))
            return NULL;
    return own->request.client_url;
}

static enum rc check_ssh_host(struct ca_dir *ca, const struct message_request *r,
                              struct err *refusal)
{
    if (*r->ssh_host)
        return forwarding_check_host(ca, r->name, r->peer_url, r->ssh_host, refusal);
    if (!route_read(ca->dir, &ca->arena).active || outbound_is_url(slice_str(r->peer_url)))
        return RC_OK;
    return err_set(refusal, RC_INVALID,
                   "the members of this cluster connect through SSH: install moat 0.5.0 or later, "
                   "and join with a new token from `moat invite --member`");
}

enum rc review_request(struct turn *t, const struct invitation *i, const struct message_request *r,
                       struct err *refusal)
{
    if (strlen(r->from) > FROM_MAX || (i->terms.kind == TOKEN_USER && (*r->name || *r->issuer_csr)))
        return err_set(refusal, RC_INVALID,
                       "the request does not fit the invitation: use the same release of moat on "
                       "both machines");
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    if (rc == RC_OK)
        rc = check_inviter(&ca, i->terms.inviter, refusal);
    if (rc == RC_OK)
        rc = check_key(&ca, r->client_csr, refusal);
    if (rc != RC_OK || i->terms.kind == TOKEN_USER)
        return rc;
    rc = check_key(&ca, r->issuer_csr, refusal);
    if (rc == RC_OK)
        rc = authority_check_name(TOKEN_MEMBER, r->name, refusal);
    if (rc == RC_OK)
        rc = grant_check_urls(r->name, r->peer_url, r->client_url, i->terms.host, refusal);
    if (rc == RC_OK)
        rc = issuers_check_peer_url(&ca, r->peer_url, refusal);
    /* An outbound member's URL is taken because its name is, so that is reported first. */
    if (rc == RC_OK && outbound_is_url(slice_str(r->peer_url)))
        rc = check_name_is_free(t, &ca, i, r->name, refusal);
    if (rc == RC_OK)
        rc = check_url_is_free(t, i, r->peer_url, refusal);
    if (rc == RC_OK)
        rc = check_no_outbound_holder(&ca, r, refusal);
    if (rc == RC_OK)
        rc = check_ssh_host(&ca, r, refusal);
    return rc == RC_OK ? check_name_is_free(t, &ca, i, r->name, refusal) : rc;
}

/* ---- New invitations ---- */

static enum rc check_patterns(struct texts patterns, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (patterns.n > TEXTS_MAX)
        return err_set(err, RC_LIMIT, "an invitation can have at most %u patterns of each kind",
                       TEXTS_MAX);
    for (size_t i = 0; i < patterns.n; i++) {
        struct slice pattern = slice_str(patterns.v[i]);
        const char *star = strchr(patterns.v[i], '*');
        struct err why = {0};
        if (pattern.n == 0 || pattern.n > PATTERN_MAX || !utf8_valid(pattern))
            err_set(&why, RC_INVALID, "it must have 1 to %u bytes of UTF-8", PATTERN_MAX);
        else if (star && star[1])
            err_set(&why, RC_INVALID, "\"*\" is allowed only at the end, as in '/service/*'");
        else
            (void)!text_check(pattern, &why);
        if (*why.text)
            return err_set(err, RC_INVALID, "%s is not a valid key pattern: %s",
                           text_quote(pattern, quoted), why.text);
    }
    return RC_OK;
}

/* Certificates from `moat pki issue` have their keys in the CA directory, where they may be in use.
 */
static enum rc check_user_certificates(struct turn *t, const char *user, bool *certified)
{
    struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    const struct issued *is = rc == RC_OK ? ca_find(&ca, user) : NULL;
    *certified = ca_find_valid(&ca, &ca.issued, user);
    if (members_with_name(t, user))
        rc = err_set(t->err, RC_EXISTS, "%s is the name of a member: choose another user name",
                     user);
    else if (is && ca_is_valid(&ca, is) && strcmp(is->profile, RULES_ENROLLED) != 0)
        rc = err_set(t->err, RC_EXISTS,
                     "%s already has a certificate with the profile %s: choose another user name, "
                     "or first run: moat pki revoke %s",
                     user, is->profile, user);
    ca_close(&ca);
    return rc;
}

/* A user keeps its roles, so the token would grant more than its patterns say. */
static enum rc check_not_root(struct turn *t, const char *user)
{
    bool root = false;
    enum rc rc = accounts_is_root(t->calls.client, user, &root, t->err);
    for (size_t k = 0; k < t->list.n; k++) {
        const struct invitation *i = &t->list.v[k];
        root = root ||
               (is_in_progress(i) && i->terms.kind == TOKEN_MEMBER &&
                strcmp(turn_printf(t, "%s" AUTHORITY_ADMIN_SUFFIX, i->request.name), user) == 0);
    }
    if (rc != RC_OK || !root)
        return rc;
    return err_set(
        t->err, RC_EXISTS,
        "the user %s has the role root, so --read, --write and --may would not limit the token: "
        "choose another user name, or run: moat invite --user %s --root",
        user, user);
}

static void warn(const struct turn *t, const char *text)
{
    if (t->a->opt.report)
        t->a->opt.report(t->a->opt.arg, &(struct attendant_event){ATTENDANT_TROUBLE, "", text});
}

static enum rc review_user(struct turn *t, const struct invitation_terms *terms)
{
    bool limited = terms->rights.read.n + terms->rights.write.n + terms->rights.may.n > 0;
    bool certified = false;
    bool exists = false;
    enum rc rc = authority_check_name(TOKEN_USER, terms->user, t->err);
    if (rc == RC_OK)
        rc = check_patterns(terms->rights.read, t->err);
    if (rc == RC_OK)
        rc = check_patterns(terms->rights.write, t->err);
    if (rc == RC_OK)
        rc = check_user_certificates(t, terms->user, &certified);
    if (rc == RC_OK && limited)
        rc = check_not_root(t, terms->user);
    if (rc == RC_OK)
        rc = accounts_find(t->calls.client, terms->user, &exists, t->err);
    if (rc == RC_OK && !exists)
        rc = accounts_clear_role(t->calls.client, terms->user, t->err);
    if (rc != RC_OK || exists)
        return rc;
    if (certified)
        warn(t, turn_printf(
                    t,
                    "warning: a deleted user %s still has a valid certificate, which will get the "
                    "new user's rights. To prevent that, run before the token is used: moat pki "
                    "revoke %s",
                    terms->user, terms->user));
    /* This suits Prometheus or a proxy, but is often an oversight. */
    if (!terms->rights.root && !limited)
        warn(t,
             turn_printf(t,
                         "warning: the new user %s will have no rights on keys, and can read only "
                         "metrics. To grant rights, use --read, --write or --root, as in: moat "
                         "invite --user %s --write '/%s/*'",
                         terms->user, terms->user, terms->user));
    return RC_OK;
}

static enum rc explain_unknown_member(struct turn *t, const char *name)
{
    AUTO(buf_fini) struct buf names = {0};
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < t->members.members_n; i++) {
        struct slice known = t->members.members[i].name;
        buf_append_str(&names, i ? ", " : "");
        if (known.n > 0)
            buf_append_slice(&names, known);
        else
            buf_printf(&names, "%" PRIx64, t->members.members[i].id);
    }
    return err_set(t->err, RC_NOT_FOUND, "there is no member %s to replace; the members are %.*s",
                   text_quote(slice_str(name), quoted), (int)names.n, (const char *)names.p);
}

/* The member may have been removed already, by hand or by an invitation that was not used. */
static enum rc review_replacement(struct turn *t, const char *name)
{
    struct ca_dir ca;
    for (size_t k = 0; k < t->list.n; k++) {
        const struct invitation *i = &t->list.v[k];
        if (is_in_progress(i) && i->state != INVITATION_HELD && strcmp(i->request.name, name) == 0)
            return err_set(t->err, RC_EXISTS,
                           "%s is still joining. To remove it, run: moat invite --cancel %s", name,
                           i->id);
    }
    if (members_find_replaced(t, name))
        return members_check_lost(t, name);
    enum rc rc = turn_read_ca(t, &ca);
    const struct issued *is = rc == RC_OK ? ca_find(&ca, name) : NULL;
    if (rc == RC_OK && (!is || ca_issuer_of(&ca, is)->role != CA_ROLE_MEMBERS))
        rc = explain_unknown_member(t, name);
    ca_close(&ca);
    return rc;
}

static enum rc check_host(struct turn *t, const char *host)
{
    struct address address;
    char quoted[TEXT_QUOTED_MAX];
    const char *url = strchr(host, ':') ? turn_printf(t, "https://[%s]:1", host)
                                        : turn_printf(t, "https://%s:1", host);
    if (member_url_is_reserved(host))
        return err_set(t->err, RC_INVALID,
                       "--host %s is reserved for outbound members, whose machine the cluster "
                       "cannot verify: leave the flag out",
                       text_quote(slice_str(host), quoted));
    if (member_url_parse(url, &address, NULL) == RC_OK)
        return RC_OK;
    return err_set(t->err, RC_INVALID, "--host %s is not the address or name of one machine: %s",
                   text_quote(slice_str(host), quoted), names_host_hint(host));
}

/* A voter in a distant site would slow down writes and change the quorum. */
enum rc review_keep_standby(struct turn *t, struct invitation_terms *terms)
{
    enum members_past past = PAST_OTHER;
    if (!*terms->replace || terms->standby || terms->voter)
        return RC_OK;
    enum rc rc = members_find_past(t, terms->replace, &past);
    terms->standby = past == PAST_STANDBY;
    if (past == PAST_STANDBY)
        warn(t, turn_printf(t,
                            "%s was a standby, so the new member will be a standby too. To invite "
                            "a voting member instead, add --standby=false",
                            terms->replace));
    else if (past == PAST_MAYBE_STANDBY)
        warn(t, turn_printf(t,
                            "warning: the new member will vote, but the cluster had a standby that "
                            "is no longer a member. If that standby was %s, do not use this token, "
                            "and run: moat invite --member --standby --replace %s",
                            terms->replace, terms->replace));
    return rc;
}

/* A newcomer's server must ask a member for the membership before any member can call it. */
static void warn_if_unreachable(struct turn *t, const char *replaced)
{
    const struct pb_member *lost = *replaced ? members_find_replaced(t, replaced) : NULL;
    size_t outbound = 0;
    for (size_t k = 0; k < t->members.members_n; k++) {
        const struct pb_member *m = &t->members.members[k];
        if (m == lost)
            continue;
        if (!outbound_in_urls(m->peer_urls, m->peer_urls_n))
            return;
        outbound++;
    }
    if (outbound > 0)
        warn(t, "warning: no machine can join while all members are outbound members. Forward one "
                "member's ports at its router, and run this there: moat join --address "
                "PUBLIC-ADDRESS --behind-nat. Then create another token");
}

enum rc review_terms(struct turn *t, const struct invitation_terms *terms)
{
    if (terms->valid_s < 1 || terms->valid_s > INVITATION_VALID_S_MAX)
        return err_set(t->err, RC_INVALID, "a token must be valid for 1 s to %ld days",
                       INVITATION_VALID_S_MAX / 86400);
    if (terms->kind == TOKEN_USER)
        return review_user(t, terms);
    warn_if_unreachable(t, terms->replace);
    enum rc rc = *terms->host ? check_host(t, terms->host) : RC_OK;
    return rc == RC_OK && *terms->replace ? review_replacement(t, terms->replace) : rc;
}
