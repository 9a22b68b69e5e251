#include "setup/attendant/revocation.h"

#include "pki/ca/revoke.h"
#include "setup/attendant/inner.h"
#include "wire/mailbox.h"

#include <inttypes.h>

static bool is_admin_of(const char *user, const char *member)
{
    return *member && strncmp(user, member, strlen(member)) == 0 &&
           strcmp(user + strlen(member), AUTHORITY_ADMIN_SUFFIX) == 0;
}

/* A member's keys can appear as further machines: its user after it was enrolled again, and an
 * issuer that an older copy of the directory has adopted. */
static bool is_chosen(const struct revocation *d, const struct machine *m)
{
    if (d->machine && machine_has_id(m, d->machine))
        return true;
    if (!*m->member)
        return d->member && is_admin_of(m->user, d->member);
    return d->member && strcmp(m->member, d->member) == 0 && (d->name || !*m->user);
}

static bool loses_access(const struct revocation *d, const struct machine *m)
{
    return is_chosen(d, m) || (d->name && strcmp(m->user, d->name) == 0);
}

static bool was_invited(const struct revocation *d, struct machines all, const char *inviter)
{
    for (size_t k = 0; inviter && *inviter && k < all.n; k++)
        if (machine_has_id(&all.v[k], inviter) && loses_access(d, &all.v[k]))
            return true;
    return false;
}

static enum rc check_not_member(struct turn *t, const struct machine *m)
{
    if (!m->has_issuer)
        return RC_OK;
    if (!t->members.header)
        return err_set(t->err, RC_TIMEOUT,
                       "nothing was revoked, because %s may still be a member, and the cluster "
                       "does not answer. Run `moat doctor`, or add --force to risk the quorum",
                       m->member);
    const struct pb_member *listed = removed_members_find(&t->members, m);
    if (!listed)
        return RC_OK;
    return err_set(t->err, RC_EXISTS,
                   "%s is a member of the cluster, so revoking it could cost the quorum, and needs "
                   "--force. Remove the member instead, which also revokes it: "
                   "moat ctl member remove %" PRIx64,
                   m->member, listed->id);
}

static enum rc choose(struct turn *t, struct revocation *d, struct machines *all)
{
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    if (rc != RC_OK)
        return rc;
    *all = machines_list(&ca, d->arena);
    const struct issued *known = d->serial ? ca_find_serial(&ca, d->serial) : NULL;
    const struct machine *m = known ? machines_with_key(*all, known->key) : NULL;
    if (d->machine)
        rc = machines_find(*all, d->machine, &m, t->err);
    d->machine = m ? m->key : NULL;
    d->member = m && m->client && m->has_issuer ? m->member : NULL;
    for (size_t k = 0; k < all->n && rc == RC_OK; k++) {
        if (d->name && all->v[k].issuer && strcmp(all->v[k].member, d->name) == 0)
            d->member = d->name;
        if (is_chosen(d, &all->v[k]) && !d->force)
            rc = check_not_member(t, &all->v[k]);
        all->v[k].client = all->v[k].issuer = NULL;
    }
    return rc;
}

/* A joining user gets no second certificate, but a joining member's token can become open again. */
static bool must_cancel(const struct revocation *d, struct machines all, const struct invitation *i)
{
    const char *name = i->terms.kind == TOKEN_MEMBER ? i->request.name : i->terms.user;
    if (i->cancelled || i->state >= INVITATION_HELD ||
        (i->terms.kind == TOKEN_USER && i->state == INVITATION_JOINING))
        return false;
    for (size_t k = 0; *name && k < all.n; k++)
        if (is_chosen(d, &all.v[k]) && !all.v[k].revoked && strcmp(all.v[k].member, name) == 0)
            return true;
    return (d->name && *name && strcmp(name, d->name) == 0) ||
           was_invited(d, all, i->terms.inviter);
}

static bool is_for_chosen(const struct revocation *d, const struct invitation *i)
{
    char hash[CA_KEY_HASH_LEN + 1] = "";
    struct pki_key *key = message_csr_key(i->request.client_csr);
    if (key)
        ca_key_hash(key, hash);
    pki_key_free(key);
    return d->name ? strcmp(d->name, i->terms.user) == 0
                   : d->machine && strcmp(d->machine, hash) == 0;
}

static void delete_admin(struct turn *t, struct revocation *d, struct machines all,
                         const struct machine *m)
{
    for (size_t k = 0; k < all.n; k++)
        if (!all.v[k].revoked && !is_chosen(d, &all.v[k]) && strcmp(all.v[k].user, m->user) == 0)
            return;
    if (is_admin_of(m->user, m->member))
        (void)!accounts_remove(t->calls.client, m->user, &d->incomplete);
}

static enum rc revoke_chosen(struct turn *t, struct revocation *d, struct machines all)
{
    struct ca_dir ca;
    enum rc rc = turn_open_ca(t, &ca);
    for (size_t k = 0; k < all.n && rc == RC_OK && d->name && d->cancelled == 0; k++)
        if (machine_has_id(&all.v[k], d->name) && !ca_find(&ca, d->name))
            rc = err_set(t->err, RC_NOT_FOUND, "%s is a machine's ID, not a name: use --machine %s",
                         d->name, d->name);
    if (rc == RC_OK && d->name &&
        (d->cancelled + d->with_ssh.n == 0 || ca_can_revoke(&ca, d->name)))
        rc = ca_revoke(&ca, d->name, &d->revoked, t->err);
    const char *admin =
        d->name && d->member ? turn_printf(t, "%s" AUTHORITY_ADMIN_SUFFIX, d->name) : "";
    size_t more = 0;
    if (rc == RC_OK && ca_can_revoke(&ca, admin))
        rc = ca_revoke(&ca, admin, &more, t->err);
    d->revoked += more;
    if (rc == RC_OK && d->serial && !d->machine)
        rc = ca_revoke_serial(&ca, d->serial, d->force, &d->revoked, t->err);
    d->invited.v = arena_alloc(d->arena, (all.n + 1) * sizeof(*all.v));
    for (size_t k = 0; k < all.n && rc == RC_OK; k++) {
        const struct machine *m = &all.v[k];
        if (*m->hub_key && !m->revoked && loses_access(d, m) &&
            !texts_contain(d->with_ssh, m->hub_key))
            texts_add(&d->with_ssh, d->arena, m->hub_key); /* a recovered CA has no invitations */
        if (is_chosen(d, m))
            rc = machine_revoke(&ca, m, &d->revoked, t->err);
        else if (ca_key_is_in_use(ca_key_find(&ca, m->key)) && was_invited(d, all, m->inviter))
            d->invited.v[d->invited.n++] = *m;
    }
    return turn_close_ca(t, &ca, rc);
}

/* The keys are revoked last. Until then, an attendant repeats an interrupted revocation. */
enum rc revocation_run_in_turn(struct turn *t, struct revocation *d)
{
    struct machines all = {0};
    enum rc rc = choose(t, d, &all);
    for (size_t k = 0; k < t->list.n && rc == RC_OK; k++) {
        struct invitation *i = &t->list.v[k];
        if (*i->hub_key && is_for_chosen(d, i))
            texts_add(&d->with_ssh, d->arena, i->hub_key);
        if (!must_cancel(d, all, i))
            continue;
        i->cancelled = true;
        d->cancelled += invitation_save(t->a->opt.dir, i, &d->incomplete) == RC_OK;
    }
    for (size_t k = 0; k < all.n && rc == RC_OK && t->members.header; k++)
        if (is_chosen(d, &all.v[k]))
            delete_admin(t, d, all, &all.v[k]);
    return rc == RC_OK ? revoke_chosen(t, d, all) : rc;
}

/* A copy of the directory cannot adopt what a CA from a later rotation has signed. */
static void check_published(struct turn *t, struct revocation *d, struct slice pem)
{
    AUTO(pki_chain_fini) struct pki_chain certs = {0};
    AUTO(ca_close) struct ca_dir ca;
    if (turn_read_ca(t, &ca) != RC_OK || pki_chain_read(pem, &certs, NULL) != RC_OK)
        return;
    for (size_t k = 0; k < certs.n; k++) {
        AUTO(pki_template_fini) struct pki_template template = {0};
        struct pki_key *key = pki_cert_key(certs.v[k]);
        if (key && !ca_key_of(&ca, key) &&
            pki_cert_template(certs.v[k], &template, NULL) == RC_OK &&
            pki_list_contains(&template.subject, d->name))
            err_set(&d->incomplete, RC_FOREIGN,
                    "the cluster has a certificate of %s from an unknown CA, so either that is "
                    "forged, or %s is an outdated copy: use the current CA directory",
                    d->name, ca.dir);
        pki_key_free(key);
    }
}

/* No failure here holds up the revocation of what the directory knows. `unread` is set if the
 * directory could not be compared with the cluster. */
static void prepare(struct turn *t, struct revocation *d, struct err *unread)
{
    const char *key = turn_printf(t, MAILBOX_CERT_PREFIX "%s", d->name ? d->name : "");
    struct pb_range_response published = {0};
    struct err why = {0};
    struct err *err = t->err;
    t->err = &why;
    enum rc rc = turn_connect(t);
    if (rc == RC_OK && d->name)
        rc = calls_explain(&t->calls, calls_get_prefix(&t->calls, key, false, &published),
                           "read the published certificates", &why);
    if (rc == RC_OK)
        rc = publish_all(t);
    rc = t->writes_refused ? RC_OK : rc; /* the members then get the lists directly */
    if (rc != RC_OK)
        err_set(unread, rc, "%s", why.text);
    else if (d->name)
        check_published(t, d, calls_find(&published, key).value);
    /* Members accept a revoked key from a list with any number, so --machine needs no check. */
    if (rc == RC_OK && !d->machine)
        (void)copies_check_current(t, &d->incomplete);
    why = (struct err){0};
    rc = turn_lock(t, true);
    if (rc != RC_OK)
        err_set(&d->incomplete, rc, "an invitation for %s may still be open: %s",
                d->name ? d->name : "the machine", why.text);
    t->err = err;
}

enum rc revocation_run(const struct attendant_options *opt, struct revocation *d, struct err *err)
{
    struct attendant *a = NULL;
    struct turn t;
    struct err unread = {0};
    enum rc rc = attendant_new(opt, &a, err);
    if (rc != RC_OK)
        return rc;
    rc = turn_begin(&t, a, err);
    if (rc == RC_OK) {
        prepare(&t, d, &unread);
        rc = revocation_run_in_turn(&t, d);
    }
    if (unread.rc != RC_OK) {
        if (rc == RC_OK)
            delivery_run(&t, false);
        d->incomplete = (struct err){0};
        delivery_explain(&t, &unread, &d->incomplete);
    }
    for (size_t k = 0; k < t.list.n && rc == RC_OK && d->incomplete.rc == RC_OK; k++)
        if (t.list.v[k].cancelled && (rc = turn_list_members(&t)) == RC_OK)
            rc = admit_one(&t, &t.list.v[k]);
    turn_end(&t, rc);
    attendant_free(a);
    return rc;
}
