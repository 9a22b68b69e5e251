/* answers - turns what the survey's targets have collected into the results of a run. Everything
 * is allocated in the run's arena. */
#ifndef MOAT_DOCTOR_CLUSTER_ANSWERS_H
#define MOAT_DOCTOR_CLUSTER_ANSWERS_H

#include "doctor/cluster/target.h"

/* Describe one server. May be called during a run, for what is known so far. */
void answers_describe_server(struct target *t, struct survey_server *out);

/* Fill in what concerns the whole cluster, from out->servers. `known` is the member list to use if
 * no server has reported one. Returns out->members. */
struct survey_member *answers_describe_cluster(const struct pb_member_list_response *known,
                                               struct arena *arena, struct survey_result *out);

/* Parse an entry of the errors in a status, such as "memberID:12 alarm:NOSPACE". */
bool answers_parse_alarm(struct slice text, struct pb_alarm_member *out);
/* Parse the value of an HTTP Date header (RFC 9110 5.6.7, IMF-fixdate) into Unix time. */
bool answers_parse_date(struct slice text, int64_t *out_s);

/* Return true if the survey may contact the member at its client URL with this index. The LAN
 * address of an outbound member may belong to another machine at the caller's site. */
bool answers_url_is_usable(const struct pb_member *m, size_t i);

#endif
