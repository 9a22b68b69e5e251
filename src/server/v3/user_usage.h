/* user_usage - reports each user's usage and limits: the RPC moatpb.Limits/Usage, the users in
 * moatpb.Inspect/Top, and the metrics of limits. */
#ifndef MOAT_SERVER_V3_USER_USAGE_H
#define MOAT_SERVER_V3_USER_USAGE_H

#include "server/v3/api.h"

/* Maximum number of users whose keys are weighed for one request, and so of one page of Usage. */
#define USER_USAGE_PAGE_MAX 256u

void serve_limits_usage(void *arg, struct rpc_call *call, struct slice message);

/* Fill out->users with up to max users: first those beyond a limit, then the busiest, then the
 * largest. The list is empty while authentication is disabled. */
void user_usage_top(struct api *a, struct arena *arena, size_t max, struct pb_top_response *out);

/* Append the metrics of limits. They name no user, because /metrics needs no login. */
void user_usage_metrics(const struct api *a, struct buf *out);

#endif
