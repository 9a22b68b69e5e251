#include "switch/transport/decoder.h"

#include "core/base/rd.h"

enum frame_type { FRAME_HEARTBEAT, FRAME_ENTRIES, FRAME_MESSAGE };

#define KEPT_BYTES_MAX (2u << 20) /* of an empty buffer */

void decoder_fini(struct decoder *d)
{
    buf_fini(&d->in);
    arena_fini(&d->arena);
    *d = (struct decoder){0};
}

/* Check that r has `count` parts and `tail` more bytes. Continues where the last call stopped. */
static enum rc await_parts(struct decoder *d, struct rd r, uint64_t count, size_t tail)
{
    rd_bytes(&r, d->scanned);
    for (; d->parts < count; d->parts++) {
        uint64_t n = rd_u64_big(&r);
        if (n > RAFTHTTP_MESSAGE_MAX || d->scanned + n > RAFTHTTP_MESSAGE_MAX)
            return RC_LIMIT;
        rd_bytes(&r, n);
        if (r.failed)
            return RC_AGAIN;
        d->scanned += DECODER_NUMBER_BYTES + n;
    }
    return r.failed || r.in.n < tail ? RC_AGAIN : RC_OK;
}

static enum rc read_message(struct decoder *d, struct rd *r, struct raftpb_message *m)
{
    enum rc rc = await_parts(d, *r, 1, 0);
    if (rc == RC_OK)
        rc = raftpb_message_decode(rd_bytes(r, rd_u64_big(r)), &d->arena, m);
    if (rc != RC_OK)
        return rc;
    d->term = m->term;
    d->index = m->entry_n > 0 ? m->entries[m->entry_n - 1].index : m->index;
    return RC_OK;
}

static enum rc read_entries(struct decoder *d, struct rd *r, struct raftpb_message *m)
{
    uint64_t n = rd_u64_big(r);
    enum rc rc = n > RAFTPB_ENTRIES_MAX ? RC_LIMIT : await_parts(d, *r, n, DECODER_NUMBER_BYTES);
    if (rc != RC_OK)
        return rc;
    struct raftpb_entry *entries = arena_alloc(&d->arena, n * sizeof(*entries));
    for (size_t i = 0; i < n && rc == RC_OK; i++)
        rc = raftpb_entry_decode(rd_bytes(r, rd_u64_big(r)), &entries[i]);
    *m = (struct raftpb_message){.type = RAFTPB_APP,
                                 .to = d->to,
                                 .from = d->from,
                                 .term = d->term,
                                 .log_term = d->term,
                                 .index = d->index,
                                 .entries = entries,
                                 .entry_n = n,
                                 .commit = rd_u64_big(r)};
    d->index += n;
    return rc;
}

enum rc decoder_next(struct decoder *d, struct raftpb_message *out)
{
    struct rd r = {.in = slice_skip(buf_slice(&d->in), d->at)};
    struct raftpb_message m = {0};
    unsigned type = d->msgapp ? rd_u8(&r) : FRAME_MESSAGE;
    enum rc rc = RC_MALFORMED;
    arena_fini(&d->arena);
    if (type == FRAME_HEARTBEAT)
        rc = r.failed ? RC_AGAIN : RC_OK;
    else if (type == FRAME_ENTRIES)
        rc = read_entries(d, &r, &m);
    else if (type == FRAME_MESSAGE)
        rc = read_message(d, &r, &m);
    if (rc == RC_OK) {
        d->at = d->in.n - r.in.n;
        d->scanned = d->parts = 0;
        *out = m;
    } else if (d->at > 0) {
        buf_consume(&d->in, d->at);
        d->at = 0;
        if (d->in.n == 0 && d->in.cap > KEPT_BYTES_MAX)
            buf_fini(&d->in);
    }
    return rc;
}
