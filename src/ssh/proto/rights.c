/* Encodes and decodes the requests in which a client asks the hub which forwards its key may use,
 * and the hub's answers. */
#include "ssh/proto/rights.h"

#include "ssh/proto/wire.h"

enum { ALLOWED = 1, TAKEN = 2, PUBLISHED = 4, EXPOSED = 8, STRICT = 16, DIALS = 32 };

void ssh_forward_write(struct buf *out, const struct ssh_forward *f)
{
    buf_append_u8(out, f->listens);
    buf_append_u8(out, f->addr.is_path);
    ssh_wr_address(out, &f->addr);
    ssh_wr_string(out, slice_str(f->account));
}

struct ssh_forward ssh_forward_read(struct rd *r)
{
    struct ssh_forward f = {.listens = rd_u8(r)};
    bool is_path = rd_u8(r);
    f.addr = ssh_rd_address(r, is_path);
    /* Read the account name with the parser for socket paths, which allows any printable text. */
    struct address account = ssh_rd_address(r, true);
    memcpy(f.account, account.name, sizeof(f.account));
    return f;
}

void ssh_forward_answer_write(struct buf *out, const struct ssh_forward_answer *a)
{
    buf_append_u32_big(out, (a->allowed ? ALLOWED : 0) | (a->taken ? TAKEN : 0) |
                                (a->published ? PUBLISHED : 0) | (a->exposed ? EXPOSED : 0) |
                                (a->strict ? STRICT : 0) | (a->dials ? DIALS : 0));
    ssh_wr_string(out, a->text);
    ssh_wr_string(out, a->rule);
}

enum rc ssh_forward_answer_read(struct slice body, struct ssh_forward_answer *out)
{
    struct rd r = {.in = body};
    uint32_t flags = rd_u32_big(&r);
    struct slice text = ssh_rd_string(&r);
    struct slice rule = ssh_rd_string(&r);
    if (r.failed)
        return RC_MALFORMED;
    *out = (struct ssh_forward_answer){.allowed = flags & ALLOWED,
                                       .taken = flags & TAKEN,
                                       .published = flags & PUBLISHED,
                                       .exposed = flags & EXPOSED,
                                       .strict = flags & STRICT,
                                       .dials = flags & DIALS,
                                       .text = text,
                                       .rule = rule};
    return RC_OK;
}
