/* lease_messages - the messages about leases that peer protocol 4 adds
 * (docs/internals/formats/peer.md, Leases).
 *
 * The functions neither write nor read a message's first byte, its kind. Decoding returns
 * RC_MALFORMED for any input that encoding cannot produce, and its results borrow from the input.
 */
#ifndef MOAT_DB_MEMBER_LEASE_MESSAGES_H
#define MOAT_DB_MEMBER_LEASE_MESSAGES_H

#include "db/state/auth.h"
#include "db/state/lessor.h"

#define LEASE_TIMES_MAX 2048u /* maximum number of leases in one message */

/* Asks the leader to authorize and renew a lease. */
struct renewal_request {
    uint64_t number;
    int64_t id;
    struct auth_caller caller;
};

void renewal_request_encode(const struct renewal_request *r, struct buf *out);
MUST_USE enum rc renewal_request_decode(struct slice in, struct renewal_request *out);

/* One message's part of the remaining lease times that a former leader sends to the new leader. */
struct lease_times {
    uint64_t term;     /* the term in which the sender was the leader */
    uint64_t as_of;    /* the times do not apply to leases granted after this log index */
    uint64_t total;    /* the number of leases in all parts */
    uint64_t position; /* the number of leases in the earlier parts */
    struct slice rows; /* made by lease_time_append */
};

void lease_time_append(struct buf *rows, struct lease_time time);
/* Remove the first row. Returns false if there is none. */
bool lease_time_take(struct slice *rows, struct lease_time *out);

void lease_times_encode(const struct lease_times *t, struct buf *out);
MUST_USE enum rc lease_times_decode(struct slice in, struct lease_times *out);

#endif
