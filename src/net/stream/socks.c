#include "net/stream/socks.h"

#include "core/base/ip.h"
#include "core/base/rd.h"

enum { CONNECT = 1, NO_PASSWORD = 0, NO_METHOD = 0xff, GRANTED_4 = 90, REJECTED_4 = 91 };
enum { BY_IPV4 = 1, BY_NAME = 3, BY_IPV6 = 4 };

struct request {
    uint8_t command;
    struct slice host;
    bool is_name; /* `host` is a name, not a binary IP address */
    uint16_t port;
};

static struct slice rd_until_zero(struct rd *r)
{
    struct slice text = {r->in.p, 0};
    while (rd_u8(r) != 0)
        text.n++;
    return text;
}

static struct request read_4(struct rd *r)
{
    struct request q = {.command = rd_u8(r)};
    q.port = __builtin_bswap16(rd_u16(r));
    q.host = rd_bytes(r, 4);
    (void)rd_until_zero(r); /* skip the user ID */
    q.is_name = slice_has_prefix(q.host, SLICE_LIT("\0\0\0")) && q.host.p[3] != 0;
    if (q.is_name)
        q.host = rd_until_zero(r);
    return q;
}

static struct request read_5(struct rd *r)
{
    struct request q = {.command = rd_u8(r)};
    (void)rd_u8(r); /* reserved */
    uint8_t type = rd_u8(r);
    q.is_name = type == BY_NAME;
    if (q.is_name || type == BY_IPV4 || type == BY_IPV6) {
        q.host = rd_bytes(r, q.is_name ? rd_u8(r) : type == BY_IPV4 ? 4 : 16);
        q.port = __builtin_bswap16(rd_u16(r));
    }
    return q;
}

static enum rc negotiate_method(struct socks *s, struct rd *r, struct buf *out)
{
    struct slice methods = rd_bytes(r, rd_u8(r));
    if (r->failed)
        return RC_AGAIN;
    s->greeted = slice_has_byte(methods, NO_PASSWORD);
    s->n = 0;
    buf_append(out, (uint8_t[]){5, s->greeted ? NO_PASSWORD : NO_METHOD}, 2);
    return s->greeted ? RC_AGAIN : RC_UNSUPPORTED;
}

static enum rc parse_request(struct socks *s, struct buf *out, struct address *target)
{
    char address[IP_TEXT_MAX];
    struct rd r = {.in = slice_of(s->request, s->n)};
    uint8_t version = rd_u8(&r);
    if (version == 5 && !s->greeted)
        return negotiate_method(s, &r, out);
    if (version != (s->greeted ? 5 : 4))
        return RC_MALFORMED;
    struct request q = s->greeted ? read_5(&r) : read_4(&r);
    if (r.failed)
        return s->n < SOCKS_REQUEST_MAX ? RC_AGAIN : RC_LIMIT;
    if (!q.is_name && ip_write(q.host, address))
        q.host = slice_str(address);
    if (q.command == CONNECT && q.host.n > 0 && address_set(q.host, q.port, false, target))
        return RC_OK;
    socks_reply(s, q.command == CONNECT ? SOCKS_BAD_ADDRESS : SOCKS_BAD_COMMAND, out);
    return RC_UNSUPPORTED;
}

/* Parse one byte at a time, so that no data after the request is consumed. */
enum rc socks_read(struct socks *s, struct slice *in, struct buf *out, struct address *target)
{
    enum rc rc = RC_AGAIN;
    for (; rc == RC_AGAIN && in->n > 0; *in = slice_skip(*in, 1)) {
        s->request[s->n++] = in->p[0];
        rc = parse_request(s, out, target);
    }
    return rc;
}

void socks_reply(const struct socks *s, enum socks_reply reply, struct buf *out)
{
    if (s->greeted)
        buf_append(out, (uint8_t[10]){5, (uint8_t)reply, 0, BY_IPV4}, 10);
    else
        buf_append(out, (uint8_t[8]){0, reply == SOCKS_GRANTED ? GRANTED_4 : REJECTED_4}, 8);
}
