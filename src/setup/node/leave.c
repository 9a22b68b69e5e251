#include "setup/node/leave.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "pki/trust/bundle.h"
#include "setup/attendant/revocation.h"
#include "setup/authority/authority.h"
#include "setup/decide/leave.h"
#include "setup/node/client_ports.h"
#include "setup/node/data.h"
#include "setup/node/leave_marker.h"
#include "setup/node/locate.h"
#include "setup/node/paths.h"
#include "setup/node/removal.h"
#include "setup/node/server.h"
#include "setup/node/ssh.h"
#include "setup/node/steps.h"
#include "setup/node/user_members.h"
#include "setup/profile/renew.h"
#include "setup/service/systemd.h"

#include <unistd.h>

#define REMOVE_POLLS 32 /* a member refuses removals for a while after a peer has connected */
#define REVOKE_MS    5000u
#define UNLOCK_POLLS 60 /* a foreground command may first have to finish a request */

#define ADD_REACHABLE                                                                              \
    "First add a member on a machine that the others can reach: moat invite --member"

/* In the default client directory: a member has left, and repeating that must not delete this key.
 */
#define KEPT_FILE ".kept-by-leave"

struct leaving {
    struct setup *s;
    struct node n;
    bool yes, force;
    enum rc (*remove_tunnel)(struct setup *s, const struct profile *client);
    struct membership m;
    struct other_voters others;
    bool is_last_reachable;
    bool can_remove; /* the cluster keeps its quorum without this member */
    bool only_local; /* the cluster must not change, because the member may run elsewhere */
};

/* ---- Reading the facts ---- */

/* An ordinary user's members share one CA directory. It belongs to the member that created it, or
 * else to the last member that leaves. */
static enum rc find_own_ca(struct leaving *c, const char **ca)
{
    const struct plan *p = &c->n.plan;
    struct user_members all;
    if (!*p->cluster) { /* init was interrupted before it stored the cluster's identity */
        *ca = authority_exists(p->ca_dir) ? p->ca_dir : NULL;
        return RC_OK;
    }
    enum rc rc = user_members_list(&all, c->s);
    *ca = node_find_ca(&c->n);
    for (size_t i = 0; i < all.n && !*p->ca_dir; i++)
        if (strcmp(all.v[i].plan.cluster, p->cluster) == 0 && strcmp(all.v[i].dir, c->n.dir) != 0)
            *ca = NULL;
    return rc;
}

/* Return true if the cluster has moved its CA to another directory. */
static bool is_superseded(struct leaving *c, const char *ca)
{
    struct trust_bundle own;
    struct trust_bundle current;
    return trust_read(ca, &c->s->arena, &own, NULL) == RC_OK && own.pem &&
           trust_read(c->n.places.pki, &c->s->arena, &current, NULL) == RC_OK && current.pem &&
           own.generation < current.generation;
}

static void ask_cluster(struct leaving *c, struct leave_facts *f)
{
    struct node *n = &c->n;
    AUTO(profile_fini) struct profile p = {0};
    c->m = membership_ask(n, MEMBERSHIP_ASK_MS);
    const uint64_t id = c->m.self ? c->m.self->id : n->plan.member_id;
    const bool answered = c->m.why.rc == RC_OK;
    f->location = c->m.removed || c->m.revoked ? RUNS_UNSEEN : locate_member(n, id, answered);
    if (c->m.self) {
        f->listing = LEAVE_LISTED;
        c->others = membership_count(n, &c->m.list, id);
        f->is_outbound = outbound_in_urls(c->m.self->peer_urls, c->m.self->peer_urls_n);
        f->links_others = c->others.linked <= c->others.count / 2;
        f->is_last_reachable = c->is_last_reachable =
            !f->is_outbound && !c->m.self->is_learner && c->others.outbound == c->others.count;
    } else if (removal_is_shown(n, &c->m)) {
        f->listing = LEAVE_REMOVED;
    } else {
        f->listing = answered ? LEAVE_NAME_REUSED : LEAVE_UNANSWERED;
    }
    f->other_voters = c->others.count;
    f->other_voters_up = c->others.up;
    f->has_lost_address = plan_has_lost_address(&n->plan);
    f->knows_no_other_member = n->plan.members == 1 &&
                               profile_read(&p, n->client_dir, NULL) == RC_OK &&
                               p.settings.endpoints_n == 1;
}

/* ---- Refusals ---- */

static enum rc advise_force(struct leaving *c, const char *problem, const char *remedy)
{
    setup_advise(c->s, "%s", remedy);
    setup_advise(c->s, "To leave anyway, run:");
    setup_advise(c->s, "  %s", setup_command(c->s, "force", NULL));
    return err_set(&c->s->err, RC_INVALID, "%s cannot leave: %s", c->n.plan.name, problem);
}

static enum rc refuse_unclear_location(struct leaving *c)
{
    enum rc rc = locate_check_not_copy(&c->n, RUNS_UNCLEAR);
    setup_advise(c->s, "To clear only this machine, without changing the cluster, run:");
    setup_advise(c->s, "  %s", setup_command(c->s, "force", NULL));
    return rc;
}

static enum rc report_objection(struct leaving *c, enum leave_objection objection, const char *ca)
{
    struct setup *s = c->s;
    switch (objection) {
    case LEAVE_NO_OBJECTION:
        break;
    case LEAVE_LOCATION_UNCLEAR:
        return refuse_unclear_location(c);
    case LEAVE_LAST_VOTER:
        return advise_force(c, "it is the last voter, so the cluster would end",
                            "To keep the cluster, first add a member: moat invite --member");
    case LEAVE_LOSES_QUORUM:
        return advise_force(
            c,
            setup_text(s, "the cluster would lose its quorum; these voters are down:%s",
                       c->others.down),
            "First start them, or remove them with `moat ctl member remove`.");
    case LEAVE_LINKS_OTHERS:
        return advise_force(c,
                            "the cluster would lose its quorum, because the remaining voters are "
                            "outbound members that cannot connect to each other",
                            ADD_REACHABLE);
    case LEAVE_LAST_REACHABLE:
        return advise_force(c,
                            "all other voters are outbound members, so no client or new member "
                            "outside their LAN could reach the cluster",
                            ADD_REACHABLE);
    case LEAVE_OUTBOUND_UNSEEN:
        return advise_force(
            c,
            "it is an outbound member that is not connected to the cluster, so this machine may "
            "be a copy",
            "Start the member on the original machine, and repeat this command. Leaving anyway "
            "removes the member from the cluster.");
    case LEAVE_ADDRESS_LOST:
        return advise_force(
            c,
            setup_text(s, "this machine does not have its address %s, and may be a copy",
                       c->n.plan.address),
            "If this machine is a copy, start the original, and repeat this command. Leaving "
            "anyway removes the member from the cluster.");
    case LEAVE_OTHER_MEMBER:
        return advise_force(
            c, "the cluster's member of that name has another ID and peer URL",
            "If that is this member, first remove it with `moat ctl member remove`.");
    case LEAVE_NO_QUORUM:
        return advise_force(
            c, setup_text(s, "the cluster is unreachable or has no quorum: %s", c->m.why.text),
            "Start the members, and repeat this command. The cluster may need this member for its "
            "quorum.");
    case LEAVE_HOLDS_CA:
        return advise_force(c, setup_text(s, "this machine has the cluster's CA in %s", ca),
                            "First move the CA. On another member, run: moat pki recover "
                            "--recovery-key FILE --force");
    }
    return RC_OK;
}

/* ---- The cluster ---- */

static enum rc request_removal(struct leaving *c)
{
    struct node *n = &c->n;
    const struct pb_move_leader_request move = {.target_id = c->others.available->id};
    const struct pb_member_remove_request removal = {.id = c->m.self->id};
    /* Another member's answer would pass through this one, which stops when it is removed. */
    const struct pb_member *asked = c->is_last_reachable ? c->m.self : c->others.available;
    struct err why = {.rc = RC_AGAIN};
    if (c->others.leader == removal.id) /* after a failure, the others elect a leader */
        (void)!membership_call(n, c->m.self->client_urls,
                               (struct membership_call){METHOD_MOVE_LEADER, &move}, NULL);
    for (int i = 0; i < REMOVE_POLLS && why.rc == RC_AGAIN; i++) {
        why = (struct err){0};
        if (membership_call(n, asked->client_urls,
                            (struct membership_call){METHOD_MEMBER_REMOVE, &removal},
                            &why) == RC_OK)
            return RC_OK;
        setup_sleep_ms(NODE_POLL_MS);
    }
    c->m = membership_ask(n, MEMBERSHIP_ASK_MS); /* perhaps only the answer was lost */
    if (removal_is_shown(n, &c->m))
        return RC_OK;
    return err_set(&c->s->err, RC_IO, "cannot remove the member %s: %s", n->plan.name, why.text);
}

static enum rc confirm(struct leaving *c)
{
    if (c->only_local)
        return setup_confirm(c->s, "Delete the keys on this machine, and set its data aside?");
    return setup_confirm(
        c->s,
        setup_text(c->s, "Take %s out of its cluster, delete its keys and set its data aside?",
                   c->n.plan.name));
}

/* This step runs without the directory's lock, which a foreground command holds. */
static enum rc remove_member(void *arg)
{
    struct leaving *c = arg;
    struct plan *p = &c->n.plan;
    const char *ca;
    if (find_own_ca(c, &ca) != RC_OK)
        return c->s->err.rc;
    struct leave_facts facts = {node_read_facts(&c->n)};
    if (plan_is_startable(p))
        ask_cluster(c, &facts);
    facts.holds_ca = ca && !is_superseded(c, ca);
    const struct leave_decision d = leave_decide(&facts);
    enum rc rc = c->force ? RC_OK : report_objection(c, d.objection, ca);
    if (rc == RC_OK && d.only_local)
        setup_say("The member %s %s on another machine, so it stays in the cluster.", p->name,
                  facts.location == RUNS_ELSEWHERE ? "runs" : "may run");
    c->only_local = d.only_local;
    if (rc == RC_OK && !c->yes)
        rc = confirm(c);
    if (rc != RC_OK)
        return rc;
    c->can_remove = d.removes_member;
    p->ends_cluster = d.ends_cluster; /* a repeated command needs this decision */
    if (c->m.self && !d.only_local)
        p->member_id = c->m.self->id;
    if (d.removes_member)
        return request_removal(c);
    if (!c->m.removed && !p->ends_cluster)
        setup_say(
            "If the cluster still lists %s, run this on another member: moat ctl member remove %s",
            p->name, setup_word(c->s, p->name));
    return RC_OK;
}

/* ---- The machine ---- */

/* A foreground command ends when it finds this operation in the plan. */
static enum rc stop_server(void *arg)
{
    struct node *n = &((struct leaving *)arg)->n;
    service_disable(&n->server);
    for (int i = 0; i < UNLOCK_POLLS && path_check_lock(n->dir, NULL) == RC_LOCKED; i++)
        setup_sleep_ms(NODE_POLL_MS);
    if (path_check_lock(n->dir, NULL) != RC_LOCKED && node_data_await_unlocked(n))
        return node_lock(n);
    setup_advise(n->s, "Stop that process, and repeat this command.");
    return err_set(&n->s->err, RC_LOCKED, "a server, `moat init` or `moat join` still uses %s",
                   n->dir);
}

/* No other attendant is left to revoke this machine. */
static void revoke_self(struct leaving *c, const struct attendant_options *opt)
{
    struct revocation d = {.name = c->n.plan.name, .arena = &c->s->arena};
    struct attendant *attendant = NULL;
    struct err why = c->m.why;
    if (c->m.revoked || (c->m.self && !c->can_remove))
        return;
    if (why.rc != RC_OK || revocation_run(opt, &d, &why) != RC_OK ||
        attendant_new(opt, &attendant, &why) != RC_OK ||
        attendant_publish_revocation(attendant, &(struct err){0}, &why) != RC_OK)
        setup_say("Warning: the revocation of %s is pending: %s", d.name, why.text);
    else if (d.incomplete.rc != RC_OK)
        setup_say("Warning: %s. Then run: moat pki revoke %s", d.incomplete.text, d.name);
    attendant_free(attendant);
}

/* The original of a copied directory may run on this machine. */
static bool is_beside_original(struct leaving *c)
{
    return c->only_local && *c->s->options.dir && locate_port_is_served(&c->n);
}

static enum rc release_ca(void *arg)
{
    struct leaving *c = arg;
    /* The copied plan names the original's CA, which is in use. Only a copy of it is obsolete. */
    if (is_beside_original(c))
        return leave_marker_write(&c->n, c->n.places.ca);
    struct attendant_options opt = {.stop_fd = -1};
    if (find_own_ca(c, &opt.dir) != RC_OK)
        return c->s->err.rc;
    bool obsolete = opt.dir && (c->n.plan.ends_cluster || is_superseded(c, opt.dir));
    if (opt.dir && service_is_unit(&c->n.server))
        (void)systemd_try(c->s, ARGV("disable", "--now", "moat-ca.service"));
    if (opt.dir)
        setup_say("The CA stays in %s, unattended.", opt.dir);
    if (opt.dir && !obsolete) {
        setup_say("To move it, run this on a member: moat pki recover --recovery-key FILE");
        revoke_self(c, &opt);
    }
    return leave_marker_write(&c->n, obsolete ? opt.dir : NULL);
}

/* An interrupted deletion can leave a directory without a key and a certificate. */
static bool is_copy(struct leaving *c, const char *dir)
{
    AUTO(secret_buf_fini) struct buf own = {0};
    AUTO(secret_buf_fini) struct buf other = {0};
    if (atomic_file_read(setup_text(c->s, "%s/" PROFILE_KEY_FILE, dir), &other, NULL) ==
        RC_NOT_FOUND)
        return access(setup_text(c->s, "%s/" PROFILE_CERT_FILE, dir), F_OK) != 0;
    return atomic_file_read(setup_text(c->s, "%s/" PROFILE_KEY_FILE, c->n.client_dir), &own,
                            NULL) == RC_OK &&
           slice_eq(buf_slice(&own), buf_slice(&other));
}

static enum rc delete_client_dir(struct leaving *c, const char *dir)
{
    (void)unlink(setup_text(c->s, "%s/" KEPT_FILE, dir));
    enum rc rc = client_ports_remove(c->s, dir);
    if (rc == RC_OK)
        rc = profile_delete(dir, &c->s->err);
    if (rc == RC_OK && !renew_has_dirs() && systemd_is_booted())
        (void)systemd_try(c->s, geteuid() == 0
                                    ? ARGV("disable", "--now", "moat-renew@root.timer")
                                    : ARGV("--user", "disable", "--now", "moat-renew.timer"));
    return rc;
}

/* The remaining members must confirm the removal to the attendant, so the next member should not
 * leave before this one is revoked. */
static void await_revocation(struct leaving *c)
{
    const uint64_t deadline_ns = blocking_deadline(REVOKE_MS);
    for (; blocking_now_ns() < deadline_ns; setup_sleep_ms(NODE_POLL_MS))
        if (membership_ask(&c->n, MEMBERSHIP_ASK_MS).revoked)
            return;
    setup_say("This machine is not revoked yet. On the CA's machine, run: moat pki revoke %s",
              setup_word(c->s, c->n.plan.name));
}

static enum rc delete_keys(void *arg)
{
    struct leaving *c = arg;
    AUTO(mem_free_at) char *shared = places_client_dir();
    if (c->can_remove)
        await_revocation(c);
    if (node_ssh_remove(&c->n) != RC_OK)
        return c->s->err.rc;
    if (shared && !is_beside_original(c) && is_copy(c, shared)) { /* it would share the key */
        if (delete_client_dir(c, shared) != RC_OK)
            return c->s->err.rc;
    } else if (shared && !*c->s->options.dir) {
        (void)!atomic_file_write(setup_text(c->s, "%s/" KEPT_FILE, shared), SLICE_LIT(""),
                                 ATOMIC_FILE_PUBLIC, &(struct err){0});
    }
    account_enter(&c->n.account); /* the server has issued these keys to itself */
    (void)unlink(setup_text(c->s, "%s/fixtures/client/key.pem", c->n.places.data));
    (void)unlink(setup_text(c->s, "%s/fixtures/peer/key.pem", c->n.places.data));
    account_leave(&c->n.account);
    node_drop_keys(&c->n);
    return delete_client_dir(c, c->n.client_dir);
}

/* The plan is the last file, because a repeated command needs it. */
static enum rc rename_files(void *arg)
{
    static const char *const data[] = {"moat", "member", "fixtures", "prepared-by-setup"};
    static const char *const files[] = {"moat.yaml", "pki", "client", PLACES_PLAN_FILE};
    struct leaving *c = arg;
    struct node *n = &c->n;
    enum rc rc = RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(data) && rc == RC_OK; i++)
        rc = path_set_aside(n, setup_text(c->s, "%s/%s", n->places.data, data[i]));
    for (size_t i = 0; i < ARRAY_LEN(files) && rc == RC_OK; i++)
        rc = path_set_aside(n, setup_text(c->s, "%s/%s", n->dir, files[i]));
    if (rc != RC_OK)
        return rc;
    setup_say("%s %s. The kept directories no longer contain its private keys.", n->plan.name,
              c->only_local ? "is no longer set up on this machine" : "has left the cluster");
    c->s->result.name = n->plan.name;
    c->s->result.member_id = n->plan.member_id;
    c->s->changed = true;
    n->plan = (struct plan){0};
    return RC_OK;
}

static const struct node_step steps[] = {
    {"remove", remove_member},    {"stop", stop_server, .always = true}, {"release-ca", release_ca},
    {"delete-keys", delete_keys}, {"rename-files", rename_files},        {NULL},
};

/* ---- Finding the member or client ---- */

static enum rc leave_as_client(struct leaving *c)
{
    struct setup *s = c->s;
    const char *given = s->options.dir;
    AUTO(mem_free_at) char *dir = *given ? places_absolute(given) : places_client_dir();
    AUTO(profile_fini) struct profile p = {0};
    if (s->options.name || !dir || profile_read(&p, dir, NULL) == RC_NOT_FOUND) {
        if (!*given && geteuid() != 0 && places_has_plan(PLACES_SYSTEM_DATA))
            return err_set(&s->err, RC_PERMISSION,
                           "the member here belongs to root; run: sudo moat leave");
        setup_say("Nothing to do: found no member or client of `moat init` or `moat join`. If it "
                  "was set up with --dir, give the same --dir.");
        return RC_OK;
    }
    if (!*given && access(setup_text(s, "%s/" KEPT_FILE, dir), F_OK) == 0) {
        setup_say("The member has already left. To also delete the client's key, run: %s",
                  setup_command(s, "dir", dir));
        return RC_OK;
    }
    const char *user = setup_text(s, "%s", p.settings.user ? p.settings.user : "");
    if (!*given && *user &&
        (*p.settings.ca_dir ||
         slice_has_suffix(slice_str(user), SLICE_LIT(AUTHORITY_ADMIN_SUFFIX)))) {
        setup_advise(s, "Give that member's directory with --dir. To delete only this key, run:");
        setup_advise(s, "  %s", setup_command(s, "dir", dir));
        return err_set(&s->err, RC_INVALID,
                       "%s seems to belong to a member that was set up with --dir", dir);
    }
    const char *id = output_machine_id(dir, &s->arena);
    enum rc rc =
        c->yes ? RC_OK : setup_confirm(s, setup_text(s, "Delete the client's key in %s?", dir));
    if (rc == RC_OK)
        rc = c->remove_tunnel(s, &p);
    if (rc == RC_OK)
        rc = delete_client_dir(c, dir);
    if (rc != RC_OK)
        return rc;
    s->result.name = user;
    s->changed = true;
    setup_say("The client's key in %s is deleted. If it has been copied, an administrator must "
              "also run: moat pki revoke --machine %s",
              dir, *id ? id : "ID");
    return RC_OK;
}

static enum rc find_member(struct leaving *c)
{
    struct setup *s = c->s;
    const char *name = s->options.name;
    const char *dir_name = "";
    struct user_members all;
    size_t matches = 0;
    if (user_members_list(&all, s) != RC_OK)
        return s->err.rc;
    for (size_t i = 0; i < all.n; i++) {
        if (name && strcmp(all.v[i].plan.name, name) != 0)
            continue;
        matches++;
        dir_name = all.v[i].dir_name;
        setup_advise(s, "  %s", setup_command(s, "dir", all.v[i].dir));
    }
    if (matches > 1)
        return err_set(&s->err, RC_INVALID, "this account has several members; choose one:");
    setup_forget(s);
    enum rc rc = node_find(&c->n, s, dir_name);
    if (rc == RC_OK)
        rc = node_load(&c->n);
    if (rc != RC_OK || !plan_exists(&c->n.plan))
        return rc;
    if (name && strcmp(name, c->n.plan.name) != 0)
        return err_set(&s->err, RC_INVALID,
                       "the member in %s is %s, not %s; run the command on that member's machine",
                       c->n.dir, c->n.plan.name, name);
    if (*s->options.dir && strcmp(c->n.places.config, PLACES_SYSTEM_CONFIG) == 0 &&
        access(c->n.places.data, F_OK) != 0)
        return err_set(&s->err, RC_INVALID, "%s belongs to the system's member; omit --dir",
                       c->n.dir);
    if (!setup_can_write(s, c->n.dir))
        return err_set(&s->err, RC_PERMISSION, "cannot write to %s; run the command as its owner",
                       c->n.dir);
    rc = path_check_lock(c->n.dir, &s->err); /* find a broken lock before the member is removed */
    return rc == RC_LOCKED ? RC_OK : rc;
}

int leave_cluster(struct setup *s, bool yes, bool force,
                  enum rc (*remove_tunnel)(struct setup *s, const struct profile *client))
{
    struct leaving c = {.s = s, .yes = yes, .force = force, .remove_tunnel = remove_tunnel};
    s->result.state = "left";
    enum rc rc = find_member(&c);
    c.only_local = steps_are_pending(&c.n.plan, "leave") && c.n.plan.ends_cluster;
    if (rc == RC_OK && plan_exists(&c.n.plan))
        rc = steps_run(&c.n, &(struct operation){"leave", steps}, &c);
    else if (rc == RC_OK)
        rc = leave_as_client(&c);
    return node_server_end(&c.n, s, rc);
}
