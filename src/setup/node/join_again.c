/* join_again - `moat join` without a token: starts the member that has joined on this machine. */
#include "setup/node/joining.h"
#include "setup/node/move.h"
#include "setup/node/preflight.h"
#include "setup/node/server.h"
#include "setup/node/ssh_publish.h"
#include "setup/node/user_members.h"

#include <unistd.h>

/* Choose the only member that has joined, or else the only one of them that is stopped. */
static enum rc open_member(struct setup *s, const struct user_members *all, struct node *n)
{
    const struct user_member *chosen = NULL;
    size_t stopped = 0;
    for (size_t i = 0; i < all->n; i++) {
        const struct user_member *b = &all->v[i];
        bool has_joined = *b->plan.invitation;
        bool is_stopped = all->n == 1 || !user_members_is_running(b);
        stopped += has_joined && is_stopped;
        if (has_joined && (is_stopped || !chosen))
            chosen = b;
    }
    if (chosen && stopped <= 1)
        return node_open(n, s, chosen->dir_name);
    for (size_t i = 0; i < all->n; i++)
        plan_advise_start(s, &all->v[i].plan, all->v[i].dir);
    return err_set(&s->err, RC_INVALID, "%s",
                   chosen ? "the token is missing, and several members on this machine are stopped"
                          : "the member on this machine was created by `moat init`, so `moat join` "
                            "cannot start or change it");
}

static enum rc start(struct node *n)
{
    struct setup *s = n->s;
    const struct plan *p = &n->plan;
    enum rc rc = move_if_wanted(n, NULL, NULL);
    if (rc == RC_OK)
        rc = plan_check_flags(s, n->places.config, p);
    if (rc == RC_OK)
        rc = preflight_require_data(n);
    if (rc == RC_OK)
        rc = node_server_restart(n);
    if (rc != RC_OK)
        return rc;
    setup_say("%s is serving %s.", p->name, plan_url(s, p, p->client_port));
    if (!plan_has_joined(p))
        setup_say("Its join was interrupted. To finish it, repeat `moat join` with the token.");
    else
        node_share_client_dir(n, NULL);
    ssh_publish_after_start(n);
    return node_server_stay(n, NULL);
}

int join_again(struct setup *s)
{
    struct node n = {0};
    struct user_members all = {0};
    enum rc rc = ssh_publish_if_running(s);
    if (rc != RC_END)
        return setup_end(s, rc);
    rc = user_members_select(s, &all);
    if (rc == RC_OK && all.n == 0) {
        setup_free(s);
        return JOIN_NO_MEMBER;
    }
    if (rc == RC_OK)
        rc = open_member(s, &all, &n);
    if (rc == RC_OK && node_read_state(&n) == DIR_JOIN_GRANTED)
        rc = err_set(&s->err, RC_INVALID,
                     "the join of %s was interrupted: repeat `moat join` with the token",
                     n.plan.name);
    return node_server_end(&n, s, rc == RC_OK ? start(&n) : rc);
}
