#include "server/peer/hello.h"

#include "core/base/frames.h"
#include "core/base/rd.h"
#include "core/base/wr.h"

static void put_text(struct buf *out, struct slice text)
{
    size_t n = text.n < UINT16_MAX ? text.n : UINT16_MAX;
    buf_append_u16(out, (uint16_t)n);
    buf_append(out, text.p, n);
}

static struct slice take_text(struct rd *r)
{
    return rd_bytes(r, rd_u16(r));
}

/* Read the peer's two cluster feature levels (see struct peer_hello). Both are optional, because
 * moat 0.2 and older do not send them. */
static void take_levels(struct rd *r, unsigned *level, unsigned *founding_level)
{
    *level = r->in.n > 0 ? rd_u8(r) : LEVEL_BASE;
    *founding_level = r->in.n > 0 ? rd_u8(r) : 0;
}

void peer_hello_encode(const struct peer_hello *h, struct buf *out)
{
    size_t begun = frame_begin(out);
    buf_append_u8(out, (uint8_t)h->oldest);
    buf_append_u8(out, (uint8_t)h->newest);
    buf_append_u64(out, h->cluster);
    buf_append_u64(out, h->from);
    buf_append_u64(out, h->to);
    put_text(out, h->urls);
    buf_append_u8(out, h->for_state);
    buf_append_u8(out, (uint8_t)h->level);
    buf_append_u8(out, (uint8_t)h->founding_level);
    bool starting = h->instance && h->starting;
    if (h->instance || h->name.n > 0)
        buf_append_u64(out, h->instance);
    if (starting || h->name.n > 0)
        buf_append_u8(out, starting);
    if (h->name.n > 0)
        put_text(out, h->name);
    frame_end(out, begun);
}

enum rc peer_hello_decode(struct slice in, struct peer_hello *out)
{
    struct rd r = {.in = in};
    out->oldest = rd_u8(&r);
    out->newest = rd_u8(&r);
    out->cluster = rd_u64(&r);
    out->from = rd_u64(&r);
    out->to = rd_u64(&r);
    out->urls = take_text(&r);
    out->for_state = rd_u8(&r) != 0;
    take_levels(&r, &out->level, &out->founding_level);
    out->instance = r.in.n >= sizeof(out->instance) ? rd_u64(&r) : 0;
    out->starting = r.in.n > 0 && (rd_u8(&r) & 1) && out->instance;
    struct rd rest = r; /* an incomplete name is ignored */
    struct slice name = take_text(&rest);
    out->name = rest.failed ? (struct slice){0} : name;
    return r.failed ? RC_MALFORMED : RC_OK;
}

void peer_answer_encode(const struct peer_answer *a, struct buf *out)
{
    size_t begun = frame_begin(out);
    buf_append_u8(out, (uint8_t)a->refusal);
    buf_append_u8(out, (uint8_t)a->version);
    put_text(out, a->why);
    buf_append_u8(out, (uint8_t)a->level);
    buf_append_u8(out, (uint8_t)a->founding_level);
    for (size_t i = 0; a->refusal == PEER_REMOVED && i < ARRAY_LEN(a->marks); i++)
        buf_append_u64(out, a->marks[i]);
    if (a->instance && a->refusal != PEER_REMOVED)
        buf_append_u64(out, a->instance);
    frame_end(out, begun);
}

enum rc peer_answer_decode(struct slice in, struct peer_answer *out)
{
    struct rd r = {.in = in};
    unsigned refusal = rd_u8(&r);
    out->refusal = refusal > PEER_COPY ? PEER_REFUSED : (enum peer_refusal)refusal;
    out->version = rd_u8(&r);
    out->why = take_text(&r);
    take_levels(&r, &out->level, &out->founding_level);
    bool has_marks = out->refusal == PEER_REMOVED && r.in.n >= sizeof(out->marks);
    for (size_t i = 0; i < ARRAY_LEN(out->marks); i++)
        out->marks[i] = has_marks ? rd_u64(&r) : 0;
    out->instance =
        out->refusal != PEER_REMOVED && r.in.n >= sizeof(out->instance) ? rd_u64(&r) : 0;
    return r.failed ? RC_MALFORMED : RC_OK;
}

unsigned peer_version(const struct peer_hello *h)
{
    unsigned newest = h->newest < PEER_VERSION_NEWEST ? h->newest : PEER_VERSION_NEWEST;
    return newest >= h->oldest && newest >= PEER_VERSION_OLDEST ? newest : 0;
}
