#include "setup/node/removal.h"

#include "setup/connect/connection.h"
#include "setup/profile/profile.h"
#include "setup/profile/renew.h"

#define ASK_MS   3000u
#define PAUSE_MS 100u

#define REVOKED "remote error: tls: revoked certificate"

static bool is_rejected(const struct pb_diagnose_response *seen, struct arena *arena)
{
    for (size_t i = 0; i < seen->peers_n; i++)
        if (strstr(arena_string(arena, seen->peers[i].error), REVOKED))
            return true;
    return false;
}

/* Ask the member's own server what its peers answer. It has not received the revocation lists, so
 * it still accepts the client certificate. */
static bool peers_reject(struct node *n, const struct profile *p)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(connect_close) struct connection c = {0};
    const struct tls_options files = {.cacert = p->servers, .cert = p->cert, .key = p->key};
    const struct slice url = slice_str(plan_url(n->s, &n->plan, n->plan.client_port));
    const struct client_request ask = {METHOD_DIAGNOSE, &(struct pb_diagnose_request){0},
                                       blocking_deadline(ASK_MS)};
    struct pb_diagnose_response seen;
    bool rejected = false;
    const struct connect_settings to = {
        .endpoints = &url, .endpoints_n = 1, .tls = files, .secure = true};
    if (connect_open(&c, &to, &(struct err){0}) != RC_OK)
        return false;
    while (!rejected && blocking_now_ns() < ask.deadline_ns &&
           calls_run_until(&c.calls, &ask, &arena, &seen) == RC_OK) {
        rejected = is_rejected(&seen, &arena);
        setup_sleep_ms(PAUSE_MS);
    }
    return rejected;
}

/* The revocation of the member's client certificate is quick to see, but is no proof: an operator
 * can revoke it alone. */
enum rc removal_check(struct node *n)
{
    struct setup *s = n->s;
    AUTO(profile_fini) struct profile p = {0};
    struct renew_result result;
    if (renew_dir(n->client_dir, RENEW_BRIEF_MS, &result, &(struct err){0}) != RC_PERMISSION ||
        profile_read(&p, n->client_dir, NULL) != RC_OK || !peers_reject(n, &p))
        return RC_OK;
    setup_advise(s, "To join again, run `moat join` here with a new member token, such as the one "
                    "that --replace printed.");
    setup_advise(s, "If you have none, run this where the CA is:");
    setup_advise(s, "  moat invite --member");
    return err_set(&s->err, RC_PERMISSION,
                   "the member %s was removed from the cluster: the other members reject its "
                   "certificate as revoked",
                   n->plan.name);
}
