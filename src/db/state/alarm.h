/* alarm - replicated alarms, which record a member's problem until they are disarmed.
 *
 * As in etcd (server/etcdserver/api/v3alarm, apply/capped.go, apply/corrupt.go), entries that add
 * keys or leases are rejected while any member has a NOSPACE alarm, and all changes are rejected
 * while any member has a CORRUPT alarm. Reads are still served. Alarms are stored in TABLE_ALARM as
 * in etcd's bucket: the key is the encoded AlarmMember, and the value is empty. */
#ifndef MOAT_DB_STATE_ALARM_H
#define MOAT_DB_STATE_ALARM_H

#include "db/state/state.h"

#define STATE_ALARMS_MAX 1024u /* maximum active alarms; further ones are not recorded */

struct alarms {
    struct pb_alarm_member *v; /* sorted by member, then by type */
    size_t n;
};

/* Return true if any member has an alarm of this type. */
bool state_has_alarm(const struct state *s, enum pb_alarm_type type);
const struct alarms *state_alarms(const struct state *s);

/* Return the error if an active alarm forbids the entry, otherwise ETCD_OK. cost is the number of
 * bytes that the entry may add, as counted for the quota (db/state/check.h). */
enum etcd_error alarm_refusal(const struct state *s, uint32_t field, size_t cost);

#endif
