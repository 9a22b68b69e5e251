/* alarm - the replicated alarms: problems of members, kept until somebody disarms them.
 *
 * As in etcd (server/etcdserver/api/v3alarm, apply/capped.go, apply/corrupt.go): while any member
 * has NOSPACE, entries that add keys or leases are refused; while any has CORRUPT, every change is.
 * Reads go on. Stored in TABLE_ALARM as in etcd's bucket: the key is the encoded AlarmMember, the
 * value is empty. */
#ifndef MOAT_DB_STATE_ALARM_H
#define MOAT_DB_STATE_ALARM_H

#include "db/state/state.h"

#define STATE_ALARMS_MAX 1024u /* active at the same time; more are not recorded */

struct alarms {
    struct pb_alarm_member *v; /* by member, then type */
    size_t n;
};

/* Does any member have this alarm? */
bool state_has_alarm(const struct state *s, enum pb_alarm_type type);
const struct alarms *state_alarms(const struct state *s);

/* The error if an alarm forbids the entry, else ETCD_OK. cost: bytes that the entry may add, as the
 * quota counts them (db/state/check.h). */
enum etcd_error alarm_refusal(const struct state *s, uint32_t field, size_t cost);

#endif
