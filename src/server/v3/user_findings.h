/* user_findings - a member's findings about its users' limits, for `moat doctor`. */
#ifndef MOAT_SERVER_V3_USER_FINDINGS_H
#define MOAT_SERVER_V3_USER_FINDINGS_H

#include "server/v3/api.h"

#define USER_FINDINGS_RECENT_S  600u /* how long a refusal is reported */
#define USER_FINDINGS_USERS_MAX 10u  /* refused users that get a finding */

/* Append the findings to out, which must have the member's quota and compaction settings. */
void user_findings_add(struct api *a, struct arena *arena, struct pb_diagnose_response *out);

#endif
