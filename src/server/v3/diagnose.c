/* The method Diagnose of moatpb.Inspect: what a member knows about itself, for `moat doctor`. */
#include "server/v3/inner.h"

void serve_diagnose(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    (void)message;
    struct pb_response_header header = api_header(a);
    struct clock *clock = a->opt.env->clock;
    struct pb_diagnose_response out = {.header = &header,
                                       .name = slice_str(a->opt.self.name),
                                       .time_ns = (int64_t)clock->wall_ns(clock),
                                       .quota_bytes = a->opt.quota_bytes};
    api_reply(call, &wire_diagnose_response, &out);
}
