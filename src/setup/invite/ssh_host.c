#include "setup/invite/ssh_host.h"

#include "core/base/fd.h"
#include "pki/ca/machines.h"
#include "setup/invite/inner.h"

/* The record decides which host a member has, because a member can change the member list. */
static const struct issued *find_issuer(const struct ca_dir *ca, const char *member,
                                        const char *host)
{
    for (size_t k = ca->issued.n; k-- > 0;) {
        const struct issued *i = &ca->issued.v[k];
        if (ca_key_is_in_use(i->key) && i->key->is_issuer && ca_is_valid(ca, i) &&
            strcmp(i->name, member) == 0 && reissue_covers(i, host))
            return i;
    }
    return NULL;
}

static bool lists_all_members(struct step *s, const struct route *r)
{
    struct arena *arena = &s->calls.arena;
    for (size_t k = 0; k < s->members.members_n; k++) {
        const struct pb_member *m = &s->members.members[k];
        struct address peer;
        if (m->peer_urls_n == 0 ||
            grant_parse_url(arena_string(arena, m->peer_urls[0]), &peer, NULL) != RC_OK ||
            !route_find_host(r, peer.name, arena, &(struct route_host){0}))
            return false;
    }
    return true;
}

/* A member that is about to be added has no entry yet. */
static bool is_adding_member(const struct step *s)
{
    for (size_t k = 0; k < s->list.n; k++)
        if (s->list.v[k].state == INVITATION_ADDING && s->list.v[k].terms.kind == TOKEN_MEMBER)
            return true;
    return false;
}

/* They have no route, so the CA would refuse their members. */
static enum rc cancel_member_tokens(struct step *s)
{
    enum rc rc = RC_OK;
    for (size_t k = 0; k < s->list.n && rc == RC_OK; k++) {
        struct invitation *i = &s->list.v[k];
        if (i->state != INVITATION_OPEN || i->cancelled || i->terms.kind != TOKEN_MEMBER)
            continue;
        i->cancelled = true;
        rc = step_note(s, i, "The token %s is from before the move to SSH: create another.", i->id);
    }
    return rc;
}

static enum rc update(struct step *s, struct ca_dir *ca, const char *member,
                      const struct request *r, struct request_answer *out)
{
    struct address peer = {0};
    struct route route = {0};
    enum rc rc = forwarding_check_host(ca, member, r->subject, r->ssh_host, s->err);
    if (rc != RC_OK || grant_parse_url(r->subject, &peer, s->err) != RC_OK)
        return RC_INVALID;
    const struct issued *issuer = find_issuer(ca, member, peer.name);
    if (!issuer)
        return err_set(s->err, RC_INVALID,
                       "the member %s has no valid certificate for %s. To add the machine again, "
                       "run: moat invite --member --replace %s",
                       member, peer.name, member);
    /* Without a key, the lost CA cannot give its members an SSH certificate. */
    if (ca_issuer_of(ca, issuer)->last_crl && !route_read(ca->dir, &ca->arena).active)
        return err_set(s->err, RC_INVALID,
                       "the member %s still has a certificate from the lost CA: finish `moat pki "
                       "rotate-ca` before you move the cluster to SSH",
                       member);
    struct forwarding_change change = {
        .ssh_host = r->ssh_host, .peer_url = r->subject, .owner = issuer->key->hash};
    rc = forwarding_update(ca, &change, &route, s->err);
    change.activates = r->activate && lists_all_members(s, &route) && !is_adding_member(s);
    if (rc == RC_OK && change.activates && !route.active)
        rc = cancel_member_tokens(s);
    if (rc == RC_OK && change.activates)
        rc = forwarding_update(ca, &change, &route, s->err);
    const struct machine *m = machines_with_key(machines_list(ca, &s->calls.arena), issuer->key);
    out->route = forwarding_offer(ca, issuer, m ? m->client : NULL, &s->a->kept);
    return rc;
}

enum rc ssh_host_grant(struct step *s, const char *member, const struct request *r,
                       struct request_answer *out)
{
    struct ca_dir ca = {.record.fd = -1};
    invitations_fini(&s->list);
    enum rc rc = step_lock(s, true); /* no member may be added meanwhile */
    if (rc == RC_OK)
        rc = step_list_members(s);
    if (rc == RC_OK) /* an older copy of the directory learns the current route */
        rc = publish_all(s);
    if (rc == RC_OK)
        rc = step_open_ca(s, &ca);
    if (rc == RC_OK)
        rc = update(s, &ca, member, r, out);
    ca_close(&ca);
    fd_close_at(&s->lock_fd);
    s->lock_fd = -1;
    return rc == RC_OK ? publish_all(s) : rc;
}

enum rc ssh_host_locally(struct attendant *a, const char *member, const struct request *r,
                         struct request_answer *out, struct err *err)
{
    struct step s;
    enum rc rc = step_begin(&s, a, err);
    if (rc == RC_OK)
        rc = step_connect(&s);
    return step_end(&s, rc == RC_OK ? ssh_host_grant(&s, member, r, out) : rc);
}
