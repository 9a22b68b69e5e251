#include "setup/node/join_plan.h"

#include "core/text/url_split.h"
#include "setup/attendant/attendant.h"
#include "setup/node/config.h"
#include "setup/node/host.h"
#include "setup/node/join_outbound.h"
#include "setup/node/leave_marker.h"
#include "setup/node/locate.h"
#include "setup/node/preflight.h"
#include "setup/node/ssh.h"
#include "setup/node/takeover.h"
#include "setup/node/user_members.h"

#include <stdlib.h>
#include <unistd.h>

#define PORT_SLOTS    46 /* 2379, 22379 to 62379, then 22381 to 62381, and so on */
#define REMOVAL_S_MAX (2 * ATTENDANT_UNREACHABLE_S)

struct planning {
    struct joining *j;
    struct setup *s;
    struct node *n;
    struct user_members user_members;
    struct pb_member_list_response members;
    struct plan earlier; /* the plan that was in the node's directory */
    struct dir_decision decision;
};

static const struct pb_member *member_at(struct planning *c, const struct plan *p, int64_t port)
{
    const char *url = plan_url(c->s, p, port);
    for (size_t i = 0; i < c->members.members_n; i++) {
        const struct pb_member *m = &c->members.members[i];
        for (size_t k = 0; k < m->peer_urls_n; k++)
            if (slice_is(m->peer_urls[k], url))
                return m;
    }
    return NULL;
}

static bool is_of_cluster(const struct planning *c, const struct plan *p)
{
    return strcmp(p->cluster, c->j->token.cluster) == 0;
}

/* A member's URL, ID or name may have changed, but not all of them. */
static bool is_listed(struct planning *c, const struct plan *p)
{
    bool listed = member_at(c, p, p->peer_port);
    for (size_t i = 0; i < c->members.members_n; i++) {
        const struct pb_member *m = &c->members.members[i];
        listed = listed || (p->member_id ? m->id == p->member_id : slice_is(m->name, p->name));
    }
    return listed;
}

static struct join_facts read_facts(struct planning *c, const struct plan *p, struct dir_facts dir)
{
    return (struct join_facts){dir, .same_token = strcmp(p->invitation, c->j->token.id) == 0,
                               .same_cluster = is_of_cluster(c, p), .is_listed = is_listed(c, p)};
}

static bool is_removed(struct planning *c, const struct plan *p)
{
    const struct join_facts facts = read_facts(c, p, plan_facts(p));
    return dir_member_is_removed(&facts);
}

static bool is_other_member(struct planning *c, const struct user_member *b)
{
    const char *own = c->n->s ? strrchr(c->n->dir, '/') + 1 : "";
    return strcmp(b->dir_name, own) != 0;
}

/* ---- The name ---- */

static bool name_is_taken(struct planning *c, const char *name)
{
    for (size_t i = 0; i < c->user_members.n; i++) {
        const struct user_member *b = &c->user_members.v[i];
        if (is_other_member(c, b) &&
            (strcmp(b->dir_name, name) == 0 || strcmp(b->plan.name, name) == 0))
            return true;
    }
    for (size_t i = 0; i < c->members.members_n; i++)
        if (slice_is(c->members.members[i].name, name))
            return true;
    return false;
}

/* Returns the first free name of HOST, HOST-2, and so on. `after`, unless NULL, is a name that
 * was refused; it may come from an earlier command's --name. */
static enum rc choose_name(struct planning *c, const char *after, const char **out)
{
    const char *base;
    enum rc rc = host_choose_name(c->s, &base);
    if (rc != RC_OK)
        return rc;
    if (c->s->options.name) {
        *out = base;
        return RC_OK;
    }
    size_t n = strlen(base);
    bool numbered = after && strncmp(after, base, n) == 0 && after[n] == '-';
    bool plain = after && strcmp(after, base) == 0;
    unsigned long i = numbered ? strtoul(after + n + 1, NULL, 10) + 1 : plain ? 2 : 1;
    for (;; i++) {
        *out = i == 1 ? base : setup_text(c->s, "%s-%lu", base, i);
        if (!name_is_taken(c, *out))
            return RC_OK;
    }
}

/* ---- The address and the ports ---- */

static const char *peer_host(struct planning *c, const struct pb_member *m)
{
    struct slice url = m->peer_urls_n > 0 ? m->peer_urls[0] : SLICE_LIT("");
    (void)url_take_scheme(&url);
    return arena_string(&c->s->arena, url_split_host(url).name);
}

static bool has_remote_members(struct planning *c)
{
    for (size_t i = 0; i < c->members.members_n; i++)
        if (!host_is_own(peer_host(c, &c->members.members[i])))
            return true;
    return false;
}

static enum rc choose_address(struct planning *c, struct plan *p)
{
    struct setup *s = c->s;
    const char *bound = c->j->token.host;
    if (*bound && !p->address)
        return host_check_address(s, bound, p->behind_nat, &p->address);
    if (p->address)
        return RC_OK;
    struct slice url = slice_str(newcomer_endpoint(c->j->newcomer));
    (void)url_take_scheme(&url);
    struct slice host = url_split_host(url_split(url, "/").host_port).name;
    p->address = host_address_towards(s, arena_string(&s->arena, host));
    return p->address ? RC_OK : host_choose_address(s, &p->address);
}

/* Members on different loopback addresses can share a port, but others also use 127.0.0.1. */
static bool port_is_of_member(struct planning *c, const struct plan *p, int64_t peer_port)
{
    const char *suffix = setup_text(c->s, ":%d", (int)peer_port);
    const struct pb_member *same = member_at(c, p, peer_port);
    for (size_t i = 0; i < c->user_members.n; i++) {
        const struct user_member *b = &c->user_members.v[i];
        bool apart = host_is_loopback(p->address) && host_is_loopback(b->plan.address) &&
                     strcmp(p->address, b->plan.address) != 0;
        if (is_other_member(c, b) && is_of_cluster(c, &b->plan) && b->plan.peer_port == peer_port &&
            !apart)
            return true;
    }
    /* A learner may be about to start here. A voter that does not listen has lost its data. */
    if (same && same->is_learner && !c->n->places.system && c->earlier.peer_port != peer_port)
        return true;
    if (preflight_port_is_free(p, peer_port))
        return false;
    for (size_t i = 0; !same && i < c->members.members_n; i++) {
        const struct pb_member *m = &c->members.members[i];
        struct slice url = m->peer_urls_n > 0 ? m->peer_urls[0] : SLICE_LIT("");
        if (slice_has_suffix(url, slice_str(suffix)) && host_is_own(peer_host(c, m)))
            return true;
    }
    return same;
}

static int64_t slot_offset(int slot)
{
    return slot == 0 ? 0 : (2 + (slot - 1) % 5) * 10000 + (slot - 1) / 5 * 2;
}

static void choose_ports(struct planning *c, struct plan *p)
{
    int slot = 0;
    if (c->s->options.has_client_port && c->s->options.has_peer_port)
        return;
    /* If an earlier member has avoided the default ports, this one does too. */
    if (!preflight_port_is_free(p, PLAN_PEER_PORT) || !preflight_port_is_free(p, PLAN_CLIENT_PORT))
        slot = port_is_of_member(c, p, PLAN_PEER_PORT + slot_offset(1));
    while (slot < PORT_SLOTS - 1 && port_is_of_member(c, p, PLAN_PEER_PORT + slot_offset(slot)))
        slot++;
    if (!c->s->options.has_client_port)
        p->client_port = PLAN_CLIENT_PORT + slot_offset(slot);
    if (!c->s->options.has_peer_port)
        p->peer_port = PLAN_PEER_PORT + slot_offset(slot);
}

/* ---- The directory ---- */

enum rc join_plan_find_node(struct joining *j, struct node *n)
{
    struct user_members all;
    if (geteuid() == 0 || *j->s.options.dir)
        return node_open(n, &j->s, "");
    if (user_members_list(&all, &j->s) != RC_OK)
        return j->s.err.rc;
    const struct user_member *own = user_members_find(&all, j->token.id);
    return own ? node_open(n, &j->s, own->dir_name) : RC_OK;
}

bool join_plan_resumes(const struct joining *j, struct node *n)
{
    const struct join_facts facts = {node_read_facts(n),
                                     .same_token = strcmp(n->plan.invitation, j->token.id) == 0};
    return dir_decide_join(&facts).action == DIR_RESUME;
}

static enum rc open_user_member(struct planning *c)
{
    const char *name = "";
    for (size_t i = 0; i < c->user_members.n;
         i++) /* the same command, started at the same moment */
        if (strcmp(c->user_members.v[i].plan.invitation, c->j->token.id) == 0)
            return node_open(c->n, c->s, c->user_members.v[i].dir_name);
    for (size_t i = 0; !c->s->options.name && i < c->user_members.n; i++) {
        const struct plan *p = &c->user_members.v[i].plan;
        if (is_removed(c, p) &&
            (p->progress == PLAN_FAILED || strcmp(p->name, c->j->token.name) == 0))
            return node_open(c->n, c->s, c->user_members.v[i].dir_name);
    }
    enum rc rc = choose_name(c, NULL, &name);
    return rc == RC_OK ? node_open(c->n, c->s, name) : rc;
}

static enum rc refuse_occupied(struct planning *c)
{
    struct setup *s = c->s;
    struct node *n = c->n;
    const struct plan *p = &c->earlier;
    bool ours = is_of_cluster(c, p);
    if (ours && preflight_require_data(n) != RC_OK)
        return RC_NOT_FOUND;
    if (ours && locate_member(n, p->member_id, false) == RUNS_ELSEWHERE)
        return locate_check_not_copy(n, RUNS_ELSEWHERE);
    if (ours) {
        setup_advise(s, "Use this token on another machine. To replace the member instead, run "
                        "this where the CA is:");
        setup_advise(s, "  moat invite --member --replace %s", setup_word(s, p->name));
    }
    setup_advise(s, "To take that member out of its cluster and clear this machine, run: %s",
                 node_leave_command(n));
    setup_advise(s, "To run a second member on this machine, run:");
    setup_advise(s, "  %s", setup_command(s, "dir", setup_new_dir(s, "second-member")));
    return err_set(&s->err, RC_EXISTS, "%s already belongs to the member %s of %s cluster", n->dir,
                   p->name, ours ? "this" : "another");
}

/* A learner that an attempt with another token has left would take the name and the address. */
static enum rc await_removal(struct planning *c)
{
    const struct plan *p = &c->earlier;
    const struct join_facts facts = read_facts(c, p, plan_facts(p));
    enum rc rc = RC_OK;
    if (!dir_may_have_left_learner(&facts))
        return RC_OK;
    for (int i = 0; i < REMOVAL_S_MAX && rc == RC_OK; i++) {
        const struct pb_member *m = member_at(c, p, p->peer_port);
        if (!m || !m->is_learner || m->name.n > 0)
            break;
        if (i == 0)
            setup_say("Waiting up to %d s for the cluster to remove the earlier attempt.",
                      ATTENDANT_UNREACHABLE_S);
        setup_sleep_ms(1000);
        rc = newcomer_list_members(c->j->newcomer, &c->s->arena, &c->members, &c->s->err);
    }
    return rc;
}

/* ---- The plan ---- */

static enum rc make_plan(struct planning *c, struct plan *p)
{
    const struct plan *was = &c->earlier;
    const struct token *t = &c->j->token;
    /* The cluster may already have granted this request, so it is sent again as it was. */
    if (c->decision.repeats_request) {
        *p = *was;
        return plan_apply_flags(c->s, p);
    }
    *p = (struct plan){.invitation = t->id,
                       .cluster = t->cluster,
                       .ssh = t->ssh_cert.n > 0,
                       .ssh_url = "",
                       .ssh_id = "",
                       .ssh_hostkey = "",
                       .ca_dir = is_of_cluster(c, was) ? was->ca_dir : ""};
    if (is_of_cluster(c, was)) /* a member that is replaced on its machine stays in its site */
        p->leader_priority = config_read_priority(c->s, c->n->places.config);
    enum rc rc = plan_apply_flags(c->s, p);
    if (rc == RC_OK && !p->name && *t->name) /* the name of the member that is replaced */
        p->name = t->name;
    else if (rc == RC_OK && !p->name && is_removed(c, was) && !name_is_taken(c, was->name))
        p->name = was->name;
    else if (rc == RC_OK)
        rc = choose_name(c, NULL, &p->name);
    return rc == RC_OK ? choose_address(c, p) : rc;
}

static enum rc decide(struct planning *c)
{
    struct node *n = c->n;
    enum rc rc = newcomer_list_members(c->j->newcomer, &c->s->arena, &c->members, &c->s->err);
    if (rc == RC_OK && !n->s)
        rc = open_user_member(c);
    if (rc != RC_OK)
        return rc;
    c->earlier = n->plan;
    rc = await_removal(c);
    c->s->has_remote_members = has_remote_members(c);
    const struct join_facts facts = read_facts(c, &c->earlier, node_read_facts(n));
    c->decision = dir_decide_join(&facts);
    return rc;
}

/* An outbound member needs sshd only for the links to other outbound members on its LAN. */
static enum rc check_sshd(struct planning *c)
{
    struct plan *p = &c->n->plan;
    enum rc rc = node_ssh_check(c->n, p);
    if (!c->n->lacks_sshd || (!p->outbound && !join_outbound_is_allowed(c->j, p)))
        return rc;
    setup_forget(c->s);
    setup_say("sshd is not running on this machine, so %s joins as an outbound member.", p->name);
    p->outbound = true;
    return RC_OK;
}

/* Leaves the new plan in the node, but does not store it. */
static enum rc check(struct planning *c)
{
    struct node *n = c->n;
    struct plan plan;
    enum rc rc = make_plan(c, &plan);
    if (rc == RC_OK && !*plan.ssh_url) /* a tunnel can end at a loopback address */
        rc = host_check_reachable(c->s, plan.address);
    if (rc == RC_OK)
        rc = node_check_client_dir(n, c->j->token.cluster);
    if (rc != RC_OK)
        return rc;
    /* DIR_RESUME means here that the same command, started at the same time, has finished. */
    if (c->decision.action != DIR_BEGIN)
        return refuse_occupied(c);
    n->plan = plan;
    rc = preflight_check_files(n, &c->decision);
    if (rc != RC_OK)
        return rc;
    if (plan.client_port == 0 || plan.peer_port == 0)
        choose_ports(c, &n->plan);
    rc = check_sshd(c); /* without root, other ports would not help */
    if (rc == RC_OK)
        rc = preflight_check_ports(n);
    return rc == RC_OK ? preflight_check_takeover(n, &c->decision) : rc;
}

static enum rc take_over(struct planning *c)
{
    struct node *n = c->n;
    const bool retired = leave_marker_names_ca(n, n->places.ca);
    const struct takeover t = {c->decision, .earlier_name = c->earlier.name,
                               .retired_ca = retired ? n->places.ca : NULL, .ca_may_stay = true};
    return takeover_run(n, &t);
}

enum rc join_plan_make(struct joining *j, struct node *n, const char **replaced)
{
    struct planning c = {.j = j, .s = &j->s, .n = n};
    enum rc rc = user_members_open(&c.user_members, c.s);
    if (rc == RC_OK)
        rc = decide(&c);
    if (rc == RC_OK)
        rc = check(&c);
    if (rc == RC_OK)
        rc = take_over(&c);
    if (rc == RC_OK && c.decision.drops_keys)
        *replaced = c.earlier.name;
    user_members_close(&c.user_members);
    if (rc != RC_OK && n->s)
        preflight_undo(n);
    return rc;
}

bool join_plan_choose_again(struct joining *j, struct node *n, bool name_taken)
{
    struct planning c = {.j = j, .s = &j->s, .n = n};
    struct plan *p = &n->plan;
    const struct plan before = *p;
    enum rc rc = user_members_open(&c.user_members, c.s);
    if (rc == RC_OK)
        rc = newcomer_list_members(j->newcomer, &c.s->arena, &c.members, &(struct err){0});
    if (rc == RC_OK && name_taken && !c.s->options.name)
        rc = choose_name(&c, before.name, &p->name);
    if (rc == RC_OK)
        choose_ports(&c, p);
    bool changed = rc == RC_OK && (p->name != before.name || p->peer_port != before.peer_port);
    if (changed) {
        setup_forget(c.s);
        changed = preflight_check_ports(n) == RC_OK && node_save(n) == RC_OK;
    }
    user_members_close(&c.user_members);
    return changed;
}
