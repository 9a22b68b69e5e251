#include "server/v2/stats.h"

#include "core/text/json_write.h"
#include "db/raft/traffic.h"
#include "db/v2store/store.h"
#include "db/v2store/text.h"
#include "server/v2/members.h"

#include <inttypes.h>
#include <stdio.h>

/* Append a duration in the format of Go's time.ParseDuration, with millisecond precision. */
static void append_uptime(struct buf *out, uint64_t ns)
{
    uint64_t s = ns / NS_PER_S;
    buf_append_u8(out, '"');
    if (s >= 3600)
        buf_printf(out, "%" PRIu64 "h", s / 3600);
    if (s >= 60)
        buf_printf(out, "%" PRIu64 "m", s / 60 % 60);
    buf_printf(out, "%" PRIu64 ".%03" PRIu64 "s\"", s % 60, ns / NS_PER_MS % 1000);
}

static void put_flow(struct json_writer *w, bool sent, const struct traffic_flow *f,
                     uint64_t now_ns)
{
    struct traffic_rate rate = traffic_rate(f, now_ns);
    JSON_PUT(w, sent ? "sendAppendRequestCnt" : "recvAppendRequestCnt", U64(f->messages));
    if (rate.messages > 0)
        JSON_PUT(w, sent ? "sendPkgRate" : "recvPkgRate", U64(rate.messages),
                 sent ? "sendBandwidthRate" : "recvBandwidthRate", U64(rate.bytes));
}

void v2_stats_self(struct v2_call *call)
{
    if (!v2_members_may_know(call, API_MEMBERS_FULL))
        return;
    const struct api *a = call->api;
    struct v2_reply reply = {0};
    struct json_writer w = json_begin(&reply.body, JSON_V2);
    uint64_t now_ns = env_now_ns(a->opt.env);
    uint64_t leader = consensus_leader(a->consensus);
    JSON_PUT(&w, "name", STR(a->opt.self.name), "id", HEX64(a->opt.self.id), "state",
             STR(api_raft_state(a)));
    v2_text_time(json_next(&w, "startTime"), (int64_t)a->started.wall_ns);
    json_begin_object(&w, "leaderInfo");
    JSON_PUT(&w, "leader", leader != 0 ? HEX64(leader) : STR(""));
    append_uptime(json_next(&w, "uptime"), now_ns - a->led.mono_ns);
    v2_text_time(json_next(&w, "startTime"), (int64_t)a->led.wall_ns);
    json_end(&w);
    put_flow(&w, false, &consensus_traffic(a->consensus)->received, now_ns);
    put_flow(&w, true, &consensus_traffic(a->consensus)->sent, now_ns);
    json_finish(&w);
    v2_call_answer(call, &reply);
}

static void put_follower(struct json_writer *w, const struct traffic_follower *f)
{
    char id[17];
    snprintf(id, sizeof(id), "%" PRIx64, f->id);
    json_begin_object(w, id);
    json_begin_object(w, "latency");
    JSON_PUT_RAW(w, "current", "%.6f", (double)f->last_ns / NS_PER_MS);
    JSON_PUT_RAW(w, "average", "%.6f", f->mean_ns / NS_PER_MS);
    JSON_PUT_RAW(w, "standardDeviation", "%.6f", traffic_deviation_ns(f) / NS_PER_MS);
    JSON_PUT_RAW(w, "minimum", "%.6f", (double)f->least_ns / NS_PER_MS);
    JSON_PUT_RAW(w, "maximum", "%.6f", (double)f->most_ns / NS_PER_MS);
    json_end(w);
    JSON_PUT_OBJECT(w, "counts", "fail", U64(f->lost), "success", U64(f->sent));
    json_end(w);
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
    struct json_writer w = json_begin(&reply.body, JSON_V2);
    size_t n;
    const struct pb_member *members = api_members(a, &call->arena, &n);
    JSON_PUT(&w, "leader", HEX64(a->opt.self.id));
    json_begin_object(&w, "followers");
    for (size_t i = 0; i < n; i++) {
        if (members[i].id == a->opt.self.id)
            continue;
        struct traffic_follower f =
            traffic_follower(consensus_traffic(a->consensus), members[i].id);
        put_follower(&w, &f);
    }
    json_finish(&w);
    v2_call_answer(call, &reply);
}

void v2_stats_store(struct v2_call *call)
{
    struct v2_reply reply = {0};
    v2_stats_json(state_v2(call->api->state), &reply.body);
    v2_call_answer(call, &reply);
}
