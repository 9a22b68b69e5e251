/* join_member - `moat join` with a member's token: requests the certificates, starts the server,
 * and waits until the member has caught up. */
#include "setup/authority/member_url.h"
#include "setup/node/config.h"
#include "setup/node/data.h"
#include "setup/node/firewall.h"
#include "setup/node/host.h"
#include "setup/node/join_outbound.h"
#include "setup/node/join_plan.h"
#include "setup/node/join_progress.h"
#include "setup/node/joining.h"
#include "setup/node/move.h"
#include "setup/node/paths.h"
#include "setup/node/preflight.h"
#include "setup/node/server.h"
#include "setup/node/ssh.h"
#include "setup/node/steps.h"
#include "setup/profile/renew.h"

#include <inttypes.h>

#define REQUESTS_MAX 20 /* with other names or ports, because other newcomers took them */
#define STARTS_MAX   10 /* with a newer list of members, because other newcomers were added */

#define UPGRADE_ADVICE "upgrade moat to 0.6 or later on the CA's machine and on all members."

struct member_join {
    struct joining *j;
    struct setup *s;
    struct node n;
    const char *replaced; /* as for node_share_client_dir */
    struct message_answer answer;
    struct pb_member_list_response members; /* for an outbound member: when it had caught up */
    const char *ssh_host;                   /* as in the last request; NULL before the first */
    struct callers callers;
    const char *unreachable; /* the result of join_outbound_test */
    bool answered;           /* the cluster has granted this command's request */
    bool started;            /* the server was started with the current answer */
};

static enum rc connect_to_cluster(struct member_join *c)
{
    bool stored =
        c->n.s && strcmp(c->n.plan.invitation, c->j->token.id) == 0 && !c->s->options.has_ssh_url;
    return stored
               ? joining_connect(c->j, c->n.plan.ssh_url, c->n.plan.ssh_id, c->n.plan.ssh_hostkey)
               : joining_connect(c->j, c->s->options.ssh_url, c->s->options.ssh_id,
                                 c->s->options.ssh_hostkey);
}

static enum rc prepare_sshd(struct member_join *c)
{
    enum rc rc = node_ssh_prepare(&c->n, &c->n.plan, &c->ssh_host);
    if (!c->n.lacks_sshd || !c->n.plan.outbound)
        return rc;
    setup_forget(c->s);
    return RC_OK;
}

static enum rc send_request(struct member_join *c)
{
    struct node *n = &c->n;
    enum rc rc = node_make_keys(n);
    if (rc == RC_OK)
        rc = node_ssh_expect(n, c->j->token.ssh_authorities);
    if (rc == RC_OK && !c->ssh_host)
        rc = prepare_sshd(c);
    if (rc != RC_OK)
        return rc;
    c->callers = join_outbound_prepare(c->j, n, c->ssh_host);
    const struct newcomer_request request = {.client_key = n->client_key,
                                             .issuer_key = n->issuer_key,
                                             .name = n->plan.name,
                                             .ssh_host = c->ssh_host,
                                             .peer_url =
                                                 plan_url(c->s, &n->plan, n->plan.peer_port),
                                             .client_url = plan_address_url(c->s, &n->plan)};
    return newcomer_send_request(c->j->newcomer, &request, &c->s->err);
}

/* ---- Starting the server ---- */

/* Return the current members as a value of initial-cluster, or NULL if that is not known or lacks
 * this member. A member that has never started has no name yet. */
static const char *list_members(struct member_join *c, bool *removed)
{
    struct pb_member_list_response list;
    AUTO(buf_fini) struct buf text = {0};
    *removed = false;
    if (newcomer_list_members(c->j->newcomer, &c->s->arena, &list, &(struct err){0}) != RC_OK)
        return NULL;
    *removed = true;
    for (size_t i = 0; i < list.members_n; i++) {
        const struct pb_member *m = &list.members[i];
        const char *name = m->name.n > 0 ? arena_string(&c->s->arena, m->name)
                                         : setup_text(c->s, "member-%" PRIx64, m->id);
        if (m->id == c->n.plan.member_id) {
            name = c->n.plan.name;
            *removed = false;
        }
        for (size_t k = 0; k < m->peer_urls_n; k++)
            buf_printf(&text, "%s%s=%.*s", text.n > 0 ? "," : "", name, (int)m->peer_urls[k].n,
                       (const char *)m->peer_urls[k].p);
    }
    return *removed ? NULL : arena_string(&c->s->arena, buf_slice(&text));
}

/* Name the members that the server connects to. `members` is a value of initial-cluster. */
static void advise_members(struct member_join *c, const char *members)
{
    struct setup *s = c->s;
    for (struct slice rest = slice_str(members); rest.n > 0;) {
        struct slice url = slice_take_until(&rest, ',');
        const char *name = arena_string(&s->arena, slice_take_until(&url, '='));
        struct address at;
        if (strcmp(name, c->n.plan.name) == 0 ||
            member_url_parse(arena_string(&s->arena, url), &at, NULL) != RC_OK ||
            member_url_is_reserved(at.name))
            continue;
        const char *port =
            c->n.plan.ssh ? "its SSH port" : setup_text(s, "its peer port, TCP port %u", at.port);
        setup_advise(s, "The firewall of the member %s (%s) must allow %s.", name, at.name, port);
    }
}

static void advise_network(struct member_join *c, const char *members)
{
    struct setup *s = c->s;
    if (c->unreachable) {
        setup_advise(s, "%s.", c->unreachable);
        firewall_advise(s, firewall_ports_of(&c->n));
        setup_advise(s, "If this machine is behind NAT, join as an outbound member: %s",
                     *c->j->token.host ? "use a token without --host" : "leave --address out");
        return;
    }
    advise_members(c, members);
    if (!c->n.plan.outbound && !*c->n.plan.ssh_url && !host_is_loopback(c->n.plan.address))
        firewall_advise(s, firewall_ports_of(&c->n));
    if (c->answered && !c->answer.admits_outbound)
        setup_advise(s, "If this machine is behind NAT, " UPGRADE_ADVICE);
}

/* At its first start, the server requires that initial-cluster lists exactly the members. */
static enum rc start_server(struct member_join *c, const char *granted)
{
    struct node *n = &c->n;
    const char *tried = "";
    bool removed;
    enum rc rc = RC_AGAIN;
    for (int i = 0; i < STARTS_MAX && rc != RC_OK; i++) {
        const char *members = list_members(c, &removed);
        members = members ? members : setup_text(c->s, "%s", granted);
        if (i > 0 && strcmp(tried, members) == 0)
            break;
        tried = members;
        setup_forget(c->s);
        rc = config_write(n, members);
        if (rc == RC_OK)
            rc = node_save(n);
        if (rc != RC_OK)
            return rc;
        rc = node_server_start(n);
        if (rc != RC_OK)
            service_disable(&n->server);
    }
    if (rc != RC_OK && !node_data_exists(n))
        advise_network(c, tried);
    return rc;
}

static enum rc accept_grant(struct member_join *c, const struct message_answer *a)
{
    struct node *n = &c->n;
    enum rc rc = RC_OK;
    if (n->plan.member_id != a->member_id) {
        service_disable(&n->server); /* the cluster has removed the member, and added it again */
        node_data_await_unlocked(n);
        rc = path_delete(n, node_data_path(n));
    }
    n->plan.member_id = a->member_id;
    if (rc == RC_OK)
        rc = node_install(n, a, c->j->token.standby);
    if (rc == RC_OK)
        rc = node_data_exists(n) ? node_server_start(n) : start_server(c, a->initial_cluster);
    c->started = rc == RC_OK;
    if (rc == RC_OK && a->state == ANSWER_GRANTED)
        setup_say("%s has started at %s, and is catching up.", n->plan.name,
                  plan_address_url(c->s, &n->plan));
    return rc;
}

/* ---- Following the answers ---- */

static void give_up(struct member_join *c)
{
    struct node *n = &c->n;
    service_disable(&n->server);
    node_data_await_unlocked(n);
    if (steps_abandon(n) != RC_OK || path_delete(n, node_data_path(n)) != RC_OK)
        return;
    n->plan.member_id = 0; /* any data that appears from now on is not the removed learner's */
    (void)!node_save(n);
}

/* Data is deleted only if the cluster confirms that it no longer has this member. */
static enum rc handle_refusal(struct member_join *c, enum rc rc)
{
    bool removed = false;
    if (rc == RC_INVALID || rc == RC_PERMISSION)
        (void)list_members(c, &removed);
    if (removed && c->started && service_is_unit(&c->n.server))
        (void)!node_server_check(&c->n); /* adds the log of a server that has failed */
    if (removed)
        give_up(c);
    return rc;
}

/* Returns RC_OK with the final answer. */
static enum rc follow_answers(struct member_join *c, struct message_answer *a)
{
    enum rc rc = RC_OK;
    for (bool exited = false;; rc = joining_await(c->j, a)) {
        if (rc == RC_OK && (!c->started || a->member_id != c->n.plan.member_id))
            rc = accept_grant(c, a);
        if (rc == RC_OK && a->state != ANSWER_GRANTED)
            return RC_OK;
        if (rc != RC_OK && rc != RC_AGAIN)
            return rc;
        /* A server exits when it is removed. One more wait gets the answer that explains why. */
        if (exited)
            return node_server_check(&c->n);
        exited = c->started && !service_is_unit(&c->n.server) && !service_is_running(&c->n.server);
    }
}

static enum rc await_grant(struct member_join *c)
{
    enum rc rc = send_request(c);
    if (rc == RC_OK)
        while ((rc = joining_await(c->j, &c->answer)) == RC_AGAIN)
            ;
    c->answered = rc == RC_OK;
    return rc;
}

/* ---- Continuing an earlier command ---- */

/* The member's own certificate shows whether the cluster has kept it, because a removal revokes the
 * certificate. */
static enum rc confirm_without_token(struct member_join *c)
{
    struct node *n = &c->n;
    struct renew_result result;
    enum rc rc = renew_dir(n->client_dir, RENEW_TIMEOUT_MS, &result, &(struct err){0});
    if (rc == RC_PERMISSION)
        service_disable(&n->server);
    if (rc != RC_OK)
        return RC_PERMISSION;
    setup_forget(c->s);
    return RC_OK;
}

/* The server starts first, because the cluster may need this member for its quorum. */
static enum rc resume_joining(struct member_join *c)
{
    struct node *n = &c->n;
    bool running = node_server_start(n) == RC_OK;
    enum rc rc;
    for (bool reported = false;; reported = true) {
        setup_forget(c->s);
        rc = connect_to_cluster(c);
        if (rc != RC_TIMEOUT || !running ||
            (!service_is_unit(&n->server) && !service_is_running(&n->server)))
            break;
        if (!reported)
            setup_say("Waiting: %s", c->s->err.text);
        setup_sleep_ms(NODE_POLL_MS);
    }
    return rc == RC_PERMISSION ? confirm_without_token(c) : rc;
}

static enum rc repeat_receipt(struct member_join *c)
{
    enum rc rc = connect_to_cluster(c);
    if (rc == RC_OK)
        rc = send_request(c);
    if (rc == RC_OK)
        rc = joining_await(c->j, &c->answer);
    if (rc == RC_OK || rc == RC_AGAIN)
        rc = newcomer_send_receipt(c->j->newcomer, &c->s->err);
    return rc == RC_PERMISSION ? RC_OK : rc;
}

/* ---- The steps ---- */

/* The member has no plan yet. With SSH, the port of its sshd is not known either. */
static void advise_own_ports(struct member_join *c)
{
    const struct setup_options *o = &c->s->options;
    struct firewall_ports ports = {
        {o->has_client_port ? (unsigned)o->client_port : PLAN_CLIENT_PORT,
         o->has_peer_port ? (unsigned)o->peer_port : PLAN_PEER_PORT}};
    if (joining_uses_route(c->j))
        ports = (struct firewall_ports){{(unsigned)o->ssh_port}};
    if (*o->ssh_url)
        return;
    firewall_advise(c->s, ports);
    if (!o->address && !*c->j->token.host)
        setup_advise(c->s, "Otherwise, this machine will join as an outbound member.");
}

static enum rc make_or_resume_plan(void *arg)
{
    struct member_join *c = arg;
    struct node *n = &c->n;
    bool resumes = n->s && join_plan_resumes(c->j, n);
    enum rc rc = resumes ? move_if_wanted(n, NULL, NULL) : connect_to_cluster(c);
    if (rc == RC_TIMEOUT && !resumes)
        advise_own_ports(c);
    if (rc == RC_OK && resumes)
        return plan_check_flags(c->s, n->places.config, &n->plan);
    return rc == RC_OK ? join_plan_make(c->j, n, &c->replaced) : rc;
}

static enum rc request_until_granted(struct member_join *c)
{
    enum rc rc = await_grant(c);
    for (int i = 1; i < REQUESTS_MAX && rc == RC_INVALID; i++) {
        if (!join_plan_choose_again(c->j, &c->n, c->answer.name_taken))
            break;
        c->ssh_host = NULL; /* sshd must forward to the new ports */
        rc = await_grant(c);
    }
    return rc;
}

/* Return why the member cannot use its address, or NULL. rc is the result of the request. */
static const char *find_address_problem(struct member_join *c, enum rc rc)
{
    if (rc == RC_INVALID && c->answer.address_taken)
        return setup_text(c->s, "Another member of the cluster has the address %s",
                          c->n.plan.address);
    if (rc == RC_OK)
        c->unreachable = join_outbound_test(c->j, &c->n, &c->callers, &c->answer);
    return c->unreachable;
}

/* The server starts only after the choice, so a fallback has no data to delete. The attendant
 * removes the first learner when it reads the second request. */
static enum rc request_address_or_name(struct member_join *c)
{
    struct node *n = &c->n;
    enum rc rc = request_until_granted(c);
    const char *problem = find_address_problem(c, rc);
    if (problem && join_outbound_is_allowed(c->j, &n->plan)) {
        setup_forget(c->s);
        c->unreachable = NULL;
        rc = join_outbound_fall_back(n, problem);
        if (rc == RC_OK)
            rc = request_until_granted(c);
    }
    /* The operator may open the firewall before repeating the command. */
    if (rc == RC_INVALID && n->plan.outbound && c->answer.state == ANSWER_REFUSED) {
        if (!c->answer.admits_outbound)
            setup_advise(c->s, "To join from this machine, " UPGRADE_ADVICE);
        setup_advise(c->s, "If the members can connect to this machine, add: --address %s",
                     n->plan.address);
        n->plan.outbound = false;
        (void)!node_save(n);
    }
    return rc;
}

static enum rc request_membership(void *arg)
{
    struct member_join *c = arg;
    struct node *n = &c->n;
    enum rc rc = request_address_or_name(c);
    if (rc != RC_OK)
        return rc;
    n->plan.member_id = c->answer.member_id;
    rc = node_install(n, &c->answer, c->j->token.standby);
    if (rc == RC_OK && c->unreachable)
        setup_say("Warning: %s.", c->unreachable);
    if (rc == RC_OK) /* before the member waits for connections */
        firewall_report(n);
    return rc == RC_OK ? config_write(n, c->answer.initial_cluster) : rc;
}

static enum rc catch_up(void *arg)
{
    struct member_join *c = arg;
    enum rc rc = c->answered ? RC_OK : resume_joining(c);
    if (rc != RC_OK || !c->j->newcomer) /* it has joined, and the token is withdrawn */
        return rc;
    if (!c->answered)
        rc = await_grant(c);
    if (rc == RC_OK) {
        struct join_progress progress;
        join_progress_start(&progress, &c->n, &c->j->loop);
        rc = follow_answers(c, &c->answer);
        join_progress_stop(&progress);
    }
    rc = handle_refusal(c, rc);
    if (rc == RC_OK && c->n.plan.outbound &&
        newcomer_list_members(c->j->newcomer, &c->s->arena, &c->members, &(struct err){0}) != RC_OK)
        c->members = (struct pb_member_list_response){0};
    return rc;
}

static enum rc serve(void *arg)
{
    struct member_join *c = arg;
    struct node *n = &c->n;
    enum rc rc = preflight_require_data(n);
    if (rc == RC_OK && !c->started)
        rc = node_server_restart(n);
    if (rc == RC_OK)
        node_share_client_dir(n, plan_is_done(&n->plan) ? NULL : c->replaced);
    return rc;
}

/* Without the receipt, the token is withdrawn when it expires. */
static enum rc send_receipt(void *arg)
{
    struct member_join *c = arg;
    enum rc rc =
        c->answered ? newcomer_send_receipt(c->j->newcomer, &c->s->err) : repeat_receipt(c);
    setup_forget(c->s);
    return rc == RC_OK ? RC_OK : STEP_LATER;
}

static const struct node_step steps[] = {
    {"plan", make_or_resume_plan, PLAN_BEGUN, .always = true},
    {"request", request_membership, PLAN_CONFIGURED},
    {"catch-up", catch_up, PLAN_JOINED},
    {"serve", serve, .always = true},
    {"receipt", send_receipt, PLAN_DONE},
    {NULL},
};

static void print_result(struct member_join *c)
{
    const struct plan *p = &c->n.plan;
    if (p->outbound)
        join_outbound_explain(&c->n, &c->members);
    if (c->answered) /* the member itself may not have applied its promotion yet */
        c->s->result.state = c->answer.state == ANSWER_VOTER ? "voter" : "learner";
    if (!c->answered)
        setup_say("%s has already joined, and is serving %s.", p->name,
                  plan_url(c->s, p, p->client_port));
    else if (c->answer.state == ANSWER_VOTER)
        setup_say("%s is a voter. Next: moat status", p->name);
    else if (c->j->token.standby)
        setup_say("%s has caught up, and stays a standby (a learner).", p->name);
    else
        setup_say("%s has caught up. It stays a learner until the next member has joined, because "
                  "two voters could not survive a failure.",
                  p->name);
}

int join_member(struct joining *j)
{
    struct member_join c = {.j = j, .s = &j->s, .replaced = j->token.name};
    enum rc rc = join_plan_find_node(j, &c.n);
    if (rc == RC_OK)
        rc = steps_run(&c.n, &(struct operation){"join", steps}, &c);
    joining_disconnect(j);
    if (rc == RC_OK)
        print_result(&c);
    return node_server_end(&c.n, c.s, rc == RC_OK ? node_server_stay(&c.n, NULL) : rc);
}
