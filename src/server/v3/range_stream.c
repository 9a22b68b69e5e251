/* KV.RangeStream (etcd 3.7) returns a range in several messages. All messages are read at one
 * revision, which is protected from compaction in the meantime. Each message has whole key-value
 * pairs; the last one also has the fields `header`, `more` and `count`. A call needs memory for
 * only one message, however large the range is. Sort orders and filters are supported, although
 * etcd rejects them. */
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/state/check.h"
#include "db/state/lease_deferred.h"
#include "server/v3/access.h"
#include "server/v3/postpone.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

/* The next message is built when fewer than this many bytes wait to be sent. */
#define QUEUED_FEW (32u << 10)

struct range_stream {
    struct member_read waiting;
    struct postponed postponed;
    struct list link; /* in api.range_streams */
    struct api *api;
    struct rpc_call *call;
    struct pb_range_request request; /* points into the request message */
    struct kv_range range;
    struct range_cursor cursor;
    bool open; /* `range` is open and counts against API_LAZY_RANGES_MAX */
    struct user_share_charge charged;
};

static void free_stream(struct range_stream *s)
{
    member_read_cancel(&s->waiting);
    list_remove(&s->postponed.link);
    if (s->open) {
        kv_range_close(&s->range);
        api_release_range_slot(s->api, &s->charged);
    }
    range_cursor_end(&s->cursor);
    list_remove(&s->link);
    free(s);
}

static void fail(struct range_stream *s, enum etcd_error e, const char *explain)
{
    struct rpc_call *call = s->call;
    free_stream(s);
    rpc_fail_etcd(call, e, explain);
}

/* Send one RangeStreamResponse. Its only field is a RangeResponse, which is the concatenation of
 * the already encoded `header`, `pairs` and `tail`. */
static void send_part(struct range_stream *s, struct slice header, struct slice pairs,
                      struct slice tail)
{
    struct buf body = {0};
    size_t n = header.n + pairs.n + tail.n;
    buf_reserve(&body, RPC_FRAME_LEN + 1 + VARINT_MAX + n);
    rpc_body_begin(&body);
    buf_append_u8(&body, 1 << 3 | 2);
    buf_append_varint(&body, n);
    buf_append_slice(&body, header);
    buf_append_slice(&body, pairs);
    buf_append_slice(&body, tail);
    rpc_send(s->call, &body);
}

static void send_last(struct range_stream *s, struct slice pairs)
{
    struct pb_response_header h = api_header(s->api);
    struct rpc_call *call = s->call;
    struct buf header = {0};
    struct buf tail = {0};
    h.revision = s->range.revision;
    codec_header(&h, &header);
    codec_range_tail(s->range.more, s->range.count, &tail);
    send_part(s, buf_slice(&header), pairs, buf_slice(&tail));
    buf_fini(&header);
    buf_fini(&tail);
    free_stream(s);
    rpc_end(call);
}

static void send_more(struct range_stream *s)
{
    struct buf pairs = {0};
    do {
        buf_clear(&pairs);
        enum rc rc = range_cursor_read(&s->cursor, &pairs, API_RANGE_PART_BYTES);
        if (rc == RC_AGAIN)
            break;
        if (rc == RC_END) {
            send_last(s, buf_slice(&pairs));
            break;
        }
        if (rc != RC_OK) {
            fail(s, ETCD_CORRUPT, "the stored data of a key in the range is damaged");
            break;
        }
        send_part(s, (struct slice){0}, buf_slice(&pairs), (struct slice){0});
    } while (rpc_queued(s->call) < QUEUED_FEW);
    buf_fini(&pairs);
}

static struct range_stream *stream_of(struct range_cursor *a)
{
    return CONTAINER_OF(a, struct range_stream, cursor);
}

static enum rc read_pairs(struct range_cursor *a, struct buf *out, size_t max)
{
    /* Ignore `max`, so that messages have the same size even when they are buffered for a slow
     * client. */
    (void)max;
    return kv_range_read_pairs(&stream_of(a)->range, out, API_RANGE_PART_BYTES);
}

static void unpin(struct range_cursor *a)
{
    kv_range_close(&stream_of(a)->range);
}

static void ready(struct range_cursor *a)
{
    send_more(stream_of(a));
}

static void lost(struct range_cursor *a, const char *explain)
{
    fail(stream_of(a), ETCD_TIMEOUT, explain);
}

static void open_range(struct range_stream *s)
{
    static const struct range_cursor_ops cursor_ops = {
        .read = read_pairs, .unpin = unpin, .ready = ready, .lost = lost, .whole = true};
    struct api *a = s->api;
    const struct pb_range_request *r = &s->request;
    struct rpc_call *call = s->call;
    if (!access_allows(a, call, AUTH_READ, r->key, r->range_end)) {
        free_stream(s);
        return;
    }
    if (deferred_slows_range(a->state, r)) {
        postpone(a, &s->postponed);
        return;
    }
    enum etcd_error e = kv_range_open(state_kv(a->state), r, &s->range);
    if (e != ETCD_OK) {
        fail(s, e, NULL);
        return;
    }
    size_t bytes = sizeof(*s) + kv_range_held(&s->range) + API_RANGE_PART_BYTES;
    if (!api_acquire_range_slot(a, call, &s->charged, bytes)) {
        kv_range_close(&s->range);
        free_stream(s);
        return;
    }
    s->open = true;
    kv_range_pin(&s->range);
    range_cursor_begin(&s->cursor, &a->cursors, &cursor_ops, s->range.at);
    s->range.load = &s->cursor.load;
    send_more(s);
}

static void may_read(struct member_read *r, enum rc rc)
{
    struct range_stream *s = CONTAINER_OF(r, struct range_stream, waiting);
    if (rc == RC_OK)
        open_range(s);
    else if (rc == RC_TIMEOUT)
        fail(s, ETCD_TIMEOUT, api_explain_voters(s->api));
    else
        fail(s, ETCD_STOPPED, NULL);
}

static void resume(struct postponed *p, enum rc rc)
{
    may_read(&CONTAINER_OF(p, struct range_stream, postponed)->waiting, rc);
}

static void drained(void *arg, struct rpc_call *call)
{
    struct range_stream *s = call->user;
    (void)arg;
    if (s && s->open)
        send_more(s);
}

static void closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    if (call->user)
        free_stream(call->user);
}

const struct rpc_stream_ops api_range_stream = {
    .drained = drained, .closed = closed, .parts = true};

void serve_range_stream(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_range_request r;
    enum rc rc = codec_range_request_parse(message, &r);
    if (rc != RC_OK) {
        api_bad_message(call, rc);
        return;
    }
    enum etcd_error e = check_range(&r);
    if (e != ETCD_OK) {
        rpc_fail_etcd(call, e, NULL);
        return;
    }
    if (!user_share_admit_range(a, call, &r))
        return;
    struct range_stream *s = mem_zalloc(sizeof(*s));
    s->api = a;
    s->call = call;
    s->request = r;
    s->waiting.done = may_read;
    s->postponed.done = resume;
    list_init(&s->postponed.link);
    call->user = s;
    list_add_tail(&a->range_streams, &s->link);
    /* Both open_range and member_read may free s. */
    if (r.serializable)
        open_range(s);
    else
        member_read(a->member, &s->waiting);
}

const struct pb_range_request *api_range_stream_request(const struct rpc_call *call)
{
    return &((const struct range_stream *)call->user)->request;
}

void api_stop_range_streams(struct api *a)
{
    list_each (item, &a->range_streams)
        fail(CONTAINER_OF(item, struct range_stream, link), ETCD_STOPPED, NULL);
}
