#include "setup/node/join_outbound.h"

#include "core/base/ip.h"
#include "core/text/outbound.h"
#include "setup/authority/member_url.h"
#include "setup/node/firewall.h"
#include "setup/node/host.h"

#include <stdlib.h>

/* With --ssh-url, the connections arrive through a tunnel, so their sources say nothing. */
static bool can_test(const struct plan *p)
{
    return !p->outbound && !p->behind_nat && !*p->ssh_url && ip_is_address(p->address) &&
           !host_is_loopback(p->address);
}

bool join_outbound_is_allowed(const struct joining *j, const struct plan *p)
{
    return can_test(p) && !j->s.options.address && !*j->token.host;
}

static bool is_running(void *newcomer, const char *host)
{
    return newcomer_expects_caller(newcomer, host);
}

struct callers join_outbound_prepare(struct joining *j, struct node *n, const char *ssh_host)
{
    const struct plan *p = &n->plan;
    struct callers c = {.address = p->address,
                        .port = (unsigned)(p->ssh ? strtol(ssh_host, NULL, 10) : p->peer_port),
                        .listens = !p->ssh,
                        .waits_long = p->ssh && *j->token.name,
                        .is_running = is_running,
                        .arg = j->newcomer};
    if (can_test(p))
        callers_begin(&c, &n->s->arena);
    return c;
}

static const char *name_of_host(struct joining *j, const char *host)
{
    struct arena *arena = &j->s.arena;
    struct pb_member_list_response list;
    struct address peer;
    if (newcomer_list_members(j->newcomer, arena, &list, &(struct err){0}) != RC_OK)
        return host;
    for (size_t i = 0; i < list.members_n; i++) {
        const struct pb_member *m = &list.members[i];
        if (m->name.n > 0 && m->peer_urls_n > 0 &&
            member_url_parse(arena_string(arena, m->peer_urls[0]), &peer, NULL) == RC_OK &&
            ip_is_same_host(peer.name, host))
            return arena_string(arena, m->name);
    }
    return host;
}

/* Over SSH, the wait costs each member a login, which is not worth a better message alone. */
const char *join_outbound_test(struct joining *j, struct node *n, const struct callers *c,
                               const struct message_answer *grant)
{
    const struct plan *p = &n->plan;
    if (!can_test(p) || grant->state != ANSWER_GRANTED ||
        (p->ssh && !join_outbound_is_allowed(j, p)))
        return NULL;
    const char *host = callers_await(c, grant->callers);
    return host ? setup_text(n->s, "The member %s could not connect to this machine at %s",
                             name_of_host(j, host), host_and_port(n->s, c->address, c->port))
                : NULL;
}

enum rc join_outbound_fall_back(struct node *n, const char *cause)
{
    setup_say("%s, so %s joins as an outbound member.", cause, n->plan.name);
    n->plan.outbound = true;
    return node_save(n);
}

/* ---- The explanation ---- */

/* Equal subnets do not show that two members share a LAN, and their link may not be up yet. */
static void explain_layout(struct setup *s, const struct pb_member_list_response *members)
{
    const char *reachable = "";
    size_t count = 0;
    for (size_t i = 0; i < members->members_n; i++) {
        const struct pb_member *m = &members->members[i];
        if (m->name.n > 0 && !outbound_in_urls(m->peer_urls, m->peer_urls_n))
            reachable = setup_text(s, "%s%s%s", reachable, count++ > 0 ? ", " : "",
                                   arena_string(&s->arena, m->name));
    }
    if (count == 1)
        setup_say("%s is the only reachable member. If %s is lost, the cluster stops, unless the "
                  "outbound members on one LAN form a quorum. A second reachable member removes "
                  "this weakness.",
                  reachable, reachable);
    else if (count > 1)
        setup_say("If all reachable members (%s) are lost, the cluster stops, unless the outbound "
                  "members on one LAN form a quorum.",
                  reachable);
    setup_say("To see which losses the cluster survives, run: moat doctor");
}

void join_outbound_explain(struct node *n, const struct pb_member_list_response *members)
{
    struct setup *s = n->s;
    const struct plan *p = &n->plan;
    const char *command = plan_start_command(s, p, n->places.dir);
    const struct firewall_ports ports = firewall_ports_of(n);
    /* sshd's port may be open only to some addresses on purpose. */
    const char *opens = p->ssh ? NULL : firewall_command(s, ports);
    setup_say("%s is an outbound member: it opens all connections to the other sites itself, "
              "because they cannot reach %s at %s. That is normal behind NAT.",
              p->name, firewall_describe(s, ports), p->address);
    if (opens)
        setup_say("If this machine's firewall is the cause, first run: %s", opens);
    setup_say("If a firewall%s blocks that by mistake, correct it, and run: %s --address %s",
              n->lacks_sshd ? " or the missing sshd" : "", command, p->address);
    if (n->lacks_sshd)
        setup_say("To let outbound members on this LAN connect, start sshd, and run: %s --ssh",
                  command);
    setup_say(
        "If a router can forward connections to this machine, run: %s --address PUBLIC_ADDRESS "
        "--behind-nat",
        command);
    explain_layout(s, members);
}
