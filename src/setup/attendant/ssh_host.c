#include "setup/attendant/ssh_host.h"

#include "core/base/fd.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "pki/ca/machines.h"
#include "pki/doctor/dial.h"
#include "setup/attendant/inner.h"
#include "setup/authority/member_url.h"
#include "ssh/client/bastion.h"
#include "ssh/client/pause.h"

#define TRIAL_MS       10000u /* includes the time that a member needs to apply the route */
#define TRIAL_PAUSE_MS 250u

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

static bool lists_all_members(struct turn *t, const struct route *r)
{
    struct arena *arena = &t->calls.arena;
    for (size_t k = 0; k < t->members.members_n; k++) {
        const struct pb_member *m = &t->members.members[k];
        struct address peer;
        if (m->peer_urls_n == 0 ||
            member_url_parse(arena_string(arena, m->peer_urls[0]), &peer, NULL) != RC_OK ||
            !route_find_host(r, peer.name, arena, &(struct route_host){0}))
            return false;
    }
    return true;
}

/* A member that is about to be added has no entry yet. */
static bool is_adding_member(const struct turn *t)
{
    for (size_t k = 0; k < t->list.n; k++)
        if (t->list.v[k].state == INVITATION_ADDING && t->list.v[k].terms.kind == TOKEN_MEMBER)
            return true;
    return false;
}

static size_t count_voters(const struct turn *t)
{
    size_t voters = 0;
    for (size_t k = 0; k < t->members.members_n; k++)
        voters += !t->members.members[k].is_learner;
    return voters;
}

static enum rc open_identity(struct turn *t, struct ca_dir *ca, const struct route *route,
                             struct identity *out)
{
    AUTO(buf_fini) struct buf cert = {0};
    AUTO(secret_buf_fini) struct buf key = {0};
    if (ca_find(ca, AUTHORITY_USER))
        forwarding_certify(ca, ca_find(ca, AUTHORITY_USER), &cert);
    enum rc rc = atomic_file_read(turn_printf(t, "%s/issued/" AUTHORITY_USER "/key.pem", ca->dir),
                                  &key, t->err);
    return rc == RC_OK ? identity_set_ssh(out, buf_slice(&cert), buf_slice(&key),
                                          route_hosts_text(route, &t->calls.arena), t->err)
                       : rc;
}

static enum rc await_handshake(struct turn *t, struct blocking_loop *loop, const char *peer_url)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint to = {0};
    const uint64_t deadline_ns = blocking_deadline(TRIAL_MS);
    fetch_endpoint_parse(slice_str(peer_url), &to);
    for (;;) {
        AUTO(probe_fini) struct probe seen = {0};
        probe_server(loop, &to, &(struct probe_options){.host = to.host, .out = &seen});
        if (seen.handshake_done)
            return RC_OK;
        if (blocking_now_ns() >= deadline_ns ||
            calls_pause(loop, blocking_deadline(TRIAL_PAUSE_MS)) != RC_OK)
            return err_set(t->err, RC_TIMEOUT,
                           "the CA's machine cannot reach %s through SSH (%s): let all members "
                           "connect to this machine's sshd",
                           peer_url, seen.why);
    }
}

/* Each member has tried the members that were prepared before it. A firewall or NAT may still keep
 * the others from the last one, whose own trial did not leave its machine. */
static enum rc try_last_member(struct turn *t, struct ca_dir *ca, const struct route *route,
                               const char *peer_url)
{
    AUTO(identity_close) struct identity own = {0};
    struct blocking_loop loop = {.stop_fd = -1};
    struct address peer = {0};
    enum rc rc = open_identity(t, ca, route, &own);
    const struct bastion_options ssh = {.url = identity_member_url(&own), .unattended = true};
    if (rc == RC_OK)
        rc = blocking_loop_init(&loop, t->err);
    if (rc == RC_OK)
        rc = bastion_open(loop.io, &ssh, t->err);
    /* The operator may have opened the port since the last trial, so end the pause after it. */
    if (rc == RC_OK && member_url_parse(peer_url, &peer, NULL) == RC_OK)
        pause_wake(io_loop_env(loop.io), peer.name, SSH_SIGN_CHANGED);
    if (rc == RC_OK)
        rc = await_handshake(t, &loop, peer_url);
    blocking_loop_fini(&loop);
    return rc;
}

/* They have no route, so the CA would refuse their members. */
static enum rc cancel_member_tokens(struct turn *t)
{
    enum rc rc = RC_OK;
    for (size_t k = 0; k < t->list.n && rc == RC_OK; k++) {
        struct invitation *i = &t->list.v[k];
        if (i->state != INVITATION_OPEN || i->cancelled || i->terms.kind != TOKEN_MEMBER)
            continue;
        i->cancelled = true;
        rc = turn_note(t, i, "The token %s is from before the move to SSH: create another.", i->id);
    }
    return rc;
}

static enum rc update(struct turn *t, struct ca_dir *ca, const char *member,
                      const struct request *r, struct request_answer *out)
{
    struct address peer = {0};
    struct route route = {0};
    enum rc rc = forwarding_check_host(ca, member, r->subject, r->ssh_host, t->err);
    if (rc != RC_OK || member_url_parse(r->subject, &peer, t->err) != RC_OK)
        return RC_INVALID;
    const struct issued *issuer = find_issuer(ca, member, peer.name);
    if (!issuer)
        return err_set(t->err, RC_INVALID,
                       "the member %s has no valid certificate for %s. To add the machine again, "
                       "run: moat invite --member --replace %s",
                       member, peer.name, member);
    /* Without a key, the lost CA cannot give its members an SSH certificate. */
    if (ca_issuer_of(ca, issuer)->last_crl && !route_read(ca->dir, &ca->arena).active)
        return err_set(t->err, RC_INVALID,
                       "the member %s still has a certificate from the lost CA: finish `moat pki "
                       "rotate-ca` before you move the cluster to SSH",
                       member);
    struct forwarding_change change = {
        .ssh_host = r->ssh_host, .peer_url = r->subject, .owner = issuer->key->hash};
    rc = forwarding_update(ca, &change, &route, t->err);
    /* The CA's machine cannot try its own sshd from outside. With two voters, the quorum depends
     * on that connection, so only the other voter may finish the move. */
    change.activates = r->activate && lists_all_members(t, &route) && !is_adding_member(t) &&
                       !(r->local && count_voters(t) == 2);
    if (rc == RC_OK && change.activates && !route.active && !r->local &&
        !outbound_is_host(slice_str(peer.name)))
        rc = try_last_member(t, ca, &route, r->subject);
    if (rc == RC_OK && change.activates && !route.active)
        rc = cancel_member_tokens(t);
    if (rc == RC_OK && change.activates)
        rc = forwarding_update(ca, &change, &route, t->err);
    const struct machine *m = machines_with_key(machines_list(ca, &t->calls.arena), issuer->key);
    out->route = forwarding_offer(ca, issuer, m ? m->client : NULL, &t->a->kept);
    return rc;
}

enum rc ssh_host_grant(struct turn *t, const char *member, const struct request *r,
                       struct request_answer *out)
{
    struct ca_dir ca = {.record.fd = -1};
    invitations_fini(&t->list);
    enum rc rc = turn_lock(t, true); /* no member may be added meanwhile */
    if (rc == RC_OK)
        rc = turn_list_members(t);
    if (rc == RC_OK) /* an older copy of the directory learns the current route */
        rc = publish_all(t);
    if (rc == RC_OK)
        rc = turn_open_ca(t, &ca);
    if (rc == RC_OK)
        rc = update(t, &ca, member, r, out);
    ca_close(&ca);
    fd_close_at(&t->lock_fd);
    t->lock_fd = -1;
    return rc == RC_OK ? publish_all(t) : rc;
}

enum rc ssh_host_locally(struct attendant *a, const char *member, const struct request *r,
                         struct request_answer *out, struct err *err)
{
    struct turn t;
    enum rc rc = turn_begin(&t, a, err);
    if (rc == RC_OK)
        rc = turn_connect(&t);
    return turn_end(&t, rc == RC_OK ? ssh_host_grant(&t, member, r, out) : rc);
}
