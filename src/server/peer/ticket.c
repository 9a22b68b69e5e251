#include "server/peer/ticket.h"

#include "core/base/rd.h"
#include "core/base/wr.h"

void ticket_request_encode(const struct ticket_request *r, struct buf *out)
{
    buf_append_u8(out, TICKET_REQUEST);
    buf_append(out, r->ticket.bytes, TICKET_BYTES);
    buf_append_u16(out, r->port);
}

enum rc ticket_request_decode(struct slice message, struct ticket_request *out)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    struct slice ticket = rd_bytes(&r, TICKET_BYTES);
    out->port = rd_u16(&r);
    if (rd_done(&r) != RC_OK || kind != TICKET_REQUEST || out->port == 0)
        return RC_MALFORMED;
    memcpy(out->ticket.bytes, ticket.p, TICKET_BYTES);
    return RC_OK;
}

void ticket_preface_encode(const struct ticket *t, struct buf *out)
{
    buf_append_str(out, TICKET_PREFACE);
    buf_append(out, t->bytes, TICKET_BYTES);
}

enum rc ticket_preface_decode(struct slice in, struct ticket *out)
{
    const struct slice preface = SLICE_LIT(TICKET_PREFACE);
    if (in.n > TICKET_PREFACE_BYTES ||
        !(slice_has_prefix(in, preface) || slice_has_prefix(preface, in)))
        return RC_MALFORMED;
    if (in.n < TICKET_PREFACE_BYTES)
        return RC_AGAIN;
    memcpy(out->bytes, in.p + preface.n, TICKET_BYTES);
    return RC_OK;
}
