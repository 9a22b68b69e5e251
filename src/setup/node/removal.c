#include "setup/node/removal.h"

#include "net/io/blocking.h"
#include "setup/node/data.h"
#include "setup/profile/renew.h"

#define PAUSE_MS 100u

/* Ask the member's own server what its peers answer. It has not received the revocation lists, so
 * it still accepts the client certificate. */
static bool peers_reject(struct node *n)
{
    const struct slice url = slice_str(plan_url(n->s, &n->plan, n->plan.client_port));
    struct pb_diagnose_response seen;
    const struct membership_call ask = {METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &seen,
                                        MEMBERSHIP_ASK_MS};
    const uint64_t deadline_ns = blocking_deadline(MEMBERSHIP_ASK_MS);
    while (blocking_now_ns() < deadline_ns && node_data_is_in_use(n)) {
        if (membership_call(n, &url, ask, NULL) != RC_OK)
            break;
        for (size_t k = 0; k < seen.peers_n; k++)
            if (strstr(arena_string(&n->s->arena, seen.peers[k].error), MEMBERSHIP_REVOKED))
                return true;
        setup_sleep_ms(PAUSE_MS);
    }
    return false;
}

/* A revoked client certificate is no proof, because an operator can revoke it alone. A removed
 * member's server is also rejected, or has exited. */
bool removal_is_shown(struct node *n, const struct membership *m)
{
    return m->removed || (m->revoked && (peers_reject(n) || !node_data_is_in_use(n)));
}

enum rc removal_check(struct node *n)
{
    struct setup *s = n->s;
    const struct membership m = membership_ask(n, RENEW_BRIEF_MS);
    if (!removal_is_shown(n, &m))
        return RC_OK;
    setup_advise(s, "To clear this machine, run: %s", node_leave_command(n));
    setup_advise(s, "To join again, run `moat join` here with a new member token, such as the one "
                    "that --replace printed.");
    setup_advise(s, "If you have none, run this where the CA is:");
    setup_advise(s, "  moat invite --member");
    return err_set(&s->err, RC_PERMISSION, "the member %s was removed from the cluster: %s",
                   n->plan.name,
                   m.revoked ? "the other members reject its certificate as revoked"
                             : "the other members no longer list it");
}
