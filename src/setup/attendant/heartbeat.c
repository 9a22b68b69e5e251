/* heartbeat - shows the cluster that an attendant is running. Renewing a lease creates no revision,
 * and the attendants of one machine share the lease. */
#include "setup/attendant/inner.h"
#include "wire/mailbox.h"

#include <sys/utsname.h>

#define LEASE_S  60
#define RENEW_MS 5000u

enum rc heartbeat_send(struct turn *t)
{
    struct pb_range_response keys = {0};
    struct pb_lease_keep_alive_response renewed = {0};
    struct pb_lease_grant_response granted = {0};
    struct utsname host;
    if (!t->a->opt.resident || blocking_now_ns() < t->a->heartbeat_ns || uname(&host) != 0)
        return RC_OK;
    enum rc rc = calls_get_prefix(&t->calls, MAILBOX_ALIVE, false, &keys);
    struct pb_key_value alive = calls_find(&keys, MAILBOX_ALIVE);
    if (alive.lease && slice_is(alive.value, host.nodename))
        rc = calls_run(&t->calls, METHOD_LEASE_KEEP_ALIVE,
                       &(struct pb_lease_keep_alive_request){alive.lease}, &renewed);
    if (rc == RC_OK && renewed.ttl != LEASE_S)
        rc = calls_run(&t->calls, METHOD_LEASE_GRANT,
                       &(struct pb_lease_grant_request){.ttl = LEASE_S}, &granted);
    const struct pb_put_request put = {
        .key = SLICE_LIT(MAILBOX_ALIVE), .value = slice_str(host.nodename), .lease = granted.id};
    if (rc == RC_OK && granted.id)
        rc = calls_run(&t->calls, METHOD_PUT, &put, NULL);
    if (rc == RC_OK)
        t->a->heartbeat_ns = blocking_deadline(RENEW_MS);
    return calls_explain(&t->calls, rc, "write " MAILBOX_ALIVE, t->err);
}
