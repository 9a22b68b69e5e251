#include "setup/node/locate.h"

#include "setup/attendant/attendant.h"
#include "setup/node/data.h"
#include "setup/node/host.h"
#include "setup/node/membership.h"

/* A member keeps its connection to a silent peer for up to 6 s (server/peer/sender.h). */
#define STALE_CONNECTION_MS 7000u
#define POLL_MS             250u

static bool ask_locally(struct node *n, struct pb_status_response *out)
{
    const struct slice url = membership_local_url(n);
    const struct membership_call ask = {METHOD_STATUS, &(struct pb_status_request){0}, out,
                                        MEMBERSHIP_ASK_MS};
    return membership_call(n, &url, ask, NULL) == RC_OK;
}

/* Another member may have taken over the address, so the name must match. */
static bool answers_at_its_address(struct node *n)
{
    const struct slice url = slice_before(slice_str(plan_client_urls(n->s, &n->plan)), ',');
    struct pb_diagnose_response seen;
    const struct membership_call ask = {METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &seen,
                                        MEMBERSHIP_ASK_MS};
    return membership_call(n, &url, ask, NULL) == RC_OK && slice_is(seen.name, n->plan.name);
}

static enum rc ask_is_connected(struct node *n, uint64_t id, bool *out)
{
    struct pb_level_response level;
    const struct membership_call ask = {METHOD_LEVEL_GET, &(struct pb_level_request){0}, &level,
                                        MEMBERSHIP_ASK_MS};
    enum rc rc = membership_call(n, NULL, ask, NULL);
    if (rc == RC_OK)
        *out = attendant_sees_member(&level, id, n->plan.name);
    return rc;
}

/* The members send their messages only to the listed peer URL, so a copy's server never learns of a
 * leader. The members stop a copy of an outbound member while the original answers them. An
 * outbound member's name leads to whichever server they have accepted, and its LAN address proves
 * nothing. */
enum member_location locate_member(struct node *n, uint64_t id, bool has_quorum)
{
    const bool outbound = n->plan.outbound;
    const bool own_address = !outbound && host_is_own(n->plan.address);
    const uint64_t deadline_ns = blocking_deadline(STALE_CONNECTION_MS);
    if (own_address && !has_quorum)
        return RUNS_UNSEEN;
    for (;; setup_sleep_ms(POLL_MS)) {
        struct pb_status_response local;
        if (outbound && node_data_is_copy(n))
            return RUNS_ELSEWHERE;
        const bool is_last = blocking_now_ns() >= deadline_ns;
        const bool runs = node_data_is_in_use(n);
        const bool answers = runs && ask_locally(n, &local);
        if (answers && local.leader)
            return RUNS_HERE;
        bool connected = false;
        const bool known = has_quorum && ask_is_connected(n, id, &connected) == RC_OK;
        if (known && !connected)
            return RUNS_UNSEEN;
        /* NAT, or the network of a container, can lead the address to the server of these files. */
        const bool may_be_local =
            own_address || (runs && (!answers || n->plan.behind_nat || outbound));
        /* systemd may have started the server here during the request. */
        if (!may_be_local && answers_at_its_address(n) && !(outbound && node_data_is_in_use(n)))
            return RUNS_ELSEWHERE;
        if (!has_quorum)
            return RUNS_UNSEEN;
        if (is_last)
            return connected && !runs ? RUNS_ELSEWHERE : RUNS_UNCLEAR;
    }
}

enum rc locate_check_not_copy(struct node *n, enum member_location where)
{
    struct setup *s = n->s;
    if (where == RUNS_ELSEWHERE) {
        setup_advise(s, "To clear only this copy, without changing the cluster, run:");
        setup_advise(s, "  %s", node_leave_command(n));
        setup_advise(s, "This machine can then join with a token from `moat invite --member`.");
        return err_set(&s->err, RC_EXISTS,
                       "the member %s runs on another machine, so %s is only a copy of its files",
                       n->plan.name, n->dir);
    }
    if (where != RUNS_UNCLEAR)
        return RC_OK;
    setup_advise(s, "Stop the server on this machine if it runs, and repeat this command%s",
                 service_is_unit(&n->server) ? ":" : ".");
    if (service_is_unit(&n->server))
        setup_advise(s, "  systemctl stop moat");
    return err_set(&s->err, RC_AGAIN,
                   "cannot find out whether the member %s runs here, or on a machine from which "
                   "this one was copied",
                   n->plan.name);
}

bool locate_port_is_served(struct node *n)
{
    return ask_locally(n, &(struct pb_status_response){0});
}
