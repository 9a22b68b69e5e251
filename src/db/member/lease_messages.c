#include "db/member/lease_messages.h"

#include "core/base/rd.h"
#include "core/base/wr.h"

void renewal_request_encode(const struct renewal_request *r, struct buf *out)
{
    const struct auth_caller *c = &r->caller;
    buf_append_u64(out, r->number);
    buf_append_u64(out, (uint64_t)r->id);
    buf_append_u64(out, c->token_index);
    if (c->token_index != 0) {
        buf_append(out, c->token_digest, sizeof(c->token_digest));
        return;
    }
    buf_append_u64(out, c->who.revision);
    buf_append_u32(out, (uint32_t)c->who.user.n);
    buf_append_slice(out, c->who.user);
}

enum rc renewal_request_decode(struct slice in, struct renewal_request *out)
{
    struct rd r = {.in = in};
    struct renewal_request request = {.number = rd_u64(&r)};
    struct auth_caller *c = &request.caller;
    request.id = (int64_t)rd_u64(&r);
    c->token_index = rd_u64(&r);
    struct slice digest = rd_bytes(&r, c->token_index != 0 ? sizeof(c->token_digest) : 0);
    if (c->token_index == 0) {
        c->who.revision = rd_u64(&r);
        c->who.user = rd_bytes(&r, rd_u32(&r));
    }
    if (rd_done(&r) != RC_OK)
        return RC_MALFORMED;
    if (digest.n > 0)
        memcpy(c->token_digest, digest.p, digest.n);
    *out = request;
    return RC_OK;
}

void lease_time_append(struct buf *rows, struct lease_time time)
{
    buf_append_u64(rows, (uint64_t)time.id);
    buf_append_u64(rows, time.left_ns);
    buf_append_u8(rows, time.extended);
}

bool lease_time_take(struct slice *rows, struct lease_time *out)
{
    struct rd r = {.in = *rows};
    int64_t id = (int64_t)rd_u64(&r);
    uint64_t left_ns = rd_u64(&r);
    unsigned extended = rd_u8(&r);
    if (r.failed || extended > 1)
        return false;
    *out = (struct lease_time){id, left_ns, extended};
    *rows = r.in;
    return true;
}

void lease_times_encode(const struct lease_times *t, struct buf *out)
{
    buf_append_u64(out, t->term);
    buf_append_u64(out, t->as_of);
    buf_append_u64(out, t->total);
    buf_append_u64(out, t->position);
    buf_append_slice(out, t->rows);
}

enum rc lease_times_decode(struct slice in, struct lease_times *out)
{
    struct rd r = {.in = in};
    struct lease_times t = {.term = rd_u64(&r)};
    struct lease_time time;
    uint64_t n = 0;
    t.as_of = rd_u64(&r);
    t.total = rd_u64(&r);
    t.position = rd_u64(&r);
    t.rows = r.in;
    while (!r.failed && lease_time_take(&r.in, &time))
        n++;
    /* The list of leases is sent in parts. Each part must be full (LEASE_TIMES_MAX leases), except
     * the last. */
    uint64_t left = t.total - t.position;
    if (rd_done(&r) != RC_OK || t.position > t.total ||
        n != (left < LEASE_TIMES_MAX ? left : LEASE_TIMES_MAX))
        return RC_MALFORMED;
    *out = t;
    return RC_OK;
}
