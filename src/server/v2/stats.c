#include "server/v2/stats.h"

#include "db/raft/traffic.h"
#include "db/v2store/store.h"
#include "db/v2store/text.h"
#include "server/v2/members.h"

#include <inttypes.h>

/* As Go's time.ParseDuration reads it, to the millisecond. */
static void append_uptime(struct buf *out, uint64_t ns)
{
    uint64_t s = ns / NS_PER_S;
    if (s >= 3600)
        buf_printf(out, "%" PRIu64 "h", s / 3600);
    if (s >= 60)
        buf_printf(out, "%" PRIu64 "m", s / 60 % 60);
    buf_printf(out, "%" PRIu64 ".%03" PRIu64 "s", s % 60, ns / NS_PER_MS % 1000);
}

static void append_flow(struct buf *out, const char *way, const struct traffic_flow *f,
                        uint64_t now_ns)
{
    struct traffic_rate rate = traffic_rate(f, now_ns);
    buf_printf(out, ",\"%sAppendRequestCnt\":%" PRIu64, way, f->messages);
    if (rate.messages > 0)
        buf_printf(out, ",\"%sPkgRate\":%" PRIu64 ",\"%sBandwidthRate\":%" PRIu64, way,
                   rate.messages, way, rate.bytes);
}

void v2_stats_self(struct v2_call *call)
{
    if (!v2_members_may_know(call, API_MEMBERS_FULL))
        return;
    const struct api *a = call->api;
    struct v2_reply reply = {0};
    struct buf *out = &reply.body;
    uint64_t now_ns = env_now_ns(a->opt.env);
    buf_append_str(out, "{\"name\":");
    v2_text_string(out, slice_str(a->opt.self.name));
    buf_printf(out, ",\"id\":\"%" PRIx64 "\",\"state\":\"%s\",\"startTime\":", a->opt.self.id,
               api_raft_state(a));
    v2_text_time(out, (int64_t)a->started.wall_ns);
    buf_append_str(out, ",\"leaderInfo\":{\"leader\":\"");
    if (consensus_leader(a->consensus) != 0)
        buf_printf(out, "%" PRIx64, consensus_leader(a->consensus));
    buf_append_str(out, "\",\"uptime\":\"");
    append_uptime(out, now_ns - a->led.mono_ns);
    buf_append_str(out, "\",\"startTime\":");
    v2_text_time(out, (int64_t)a->led.wall_ns);
    buf_append_u8(out, '}');
    append_flow(out, "recv", &consensus_traffic(a->consensus)->received, now_ns);
    append_flow(out, "send", &consensus_traffic(a->consensus)->sent, now_ns);
    buf_append_u8(out, '}');
    v2_call_answer(call, &reply);
}

static void append_follower(struct buf *out, const struct traffic_follower *f)
{
    buf_printf(out,
               "\"%" PRIx64 "\":{\"latency\":{\"current\":%.6f,\"average\":%.6f,"
               "\"standardDeviation\":%.6f,\"minimum\":%.6f,\"maximum\":%.6f},"
               "\"counts\":{\"fail\":%" PRIu64 ",\"success\":%" PRIu64 "}}",
               f->id, (double)f->last_ns / NS_PER_MS, f->mean_ns / NS_PER_MS,
               traffic_deviation_ns(f) / NS_PER_MS, (double)f->least_ns / NS_PER_MS,
               (double)f->most_ns / NS_PER_MS, f->lost, f->sent);
}

void v2_stats_leader(struct v2_call *call)
{
    const struct api *a = call->api;
    if (!v2_members_may_know(call, API_MEMBERS_FULL))
        return;
    if (!consensus_is_leader(a->consensus)) {
        v2_call_refuse(call, 403, "not current leader", NULL, false);
        return;
    }
    struct v2_reply reply = {0};
    const char *comma = "";
    size_t n;
    const struct pb_member *members = api_members(a, &call->arena, &n);
    buf_printf(&reply.body, "{\"leader\":\"%" PRIx64 "\",\"followers\":{", a->opt.self.id);
    for (size_t i = 0; i < n; i++) {
        if (members[i].id == a->opt.self.id)
            continue;
        struct traffic_follower f =
            traffic_follower(consensus_traffic(a->consensus), members[i].id);
        buf_append_str(&reply.body, comma);
        append_follower(&reply.body, &f);
        comma = ",";
    }
    buf_append_str(&reply.body, "}}");
    v2_call_answer(call, &reply);
}

void v2_stats_store(struct v2_call *call)
{
    struct v2_reply reply = {0};
    v2_stats_json(state_v2(call->api->state), &reply.body);
    v2_call_answer(call, &reply);
}
