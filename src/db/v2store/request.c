#include "db/v2store/request.h"

#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/v2store/path.h"

enum {
    FLAG_DIR = 1,
    FLAG_RECURSIVE = 2,
    FLAG_REFRESH = 4,
    FLAG_NO_VALUE = 8,
    FLAG_V3_RIGHTS = 16,
    FLAGS_ALL = 31,
};

int64_t v2_expiration(int64_t now_ns, uint64_t ttl_s)
{
    return (int64_t)((uint64_t)now_ns + ttl_s * 1000000000u);
}

size_t v2_request_cost(const struct v2_request *r)
{
    bool creates = r->method == V2_POST || r->prev_exist == V2_EXIST_NO;
    /* A TTL refresh does not count against the quota, just like a lease renewal. Clients can then
     * keep their locks when the database is full. */
    if (r->root == V2_ADMIN || r->method == V2_DELETE || r->method == V2_EXPIRE ||
        (r->refresh && !creates))
        return 0;
    size_t nodes = 1;
    for (size_t i = 0; i < r->path.n; i++)
        nodes += r->path.p[i] == '/';
    return nodes * V2_NODE_BYTES + r->path.n + r->value.n;
}

enum rc v2_request_encode(const struct v2_request *r, struct buf *out)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice path = v2_path_clean(r->path, &scratch);
    if (path.n > V2_PATH_MAX)
        return RC_LIMIT;
    const uint8_t head[] = {(uint8_t)r->method, (uint8_t)r->root, (uint8_t)r->prev_exist,
                            (uint8_t)(r->dir * FLAG_DIR | r->recursive * FLAG_RECURSIVE |
                                      r->refresh * FLAG_REFRESH | r->no_value * FLAG_NO_VALUE |
                                      (r->v3_rights != 0) * FLAG_V3_RIGHTS)};
    buf_reserve(out, 64 + path.n + r->prev_value.n + r->value.n);
    buf_append(out, head, sizeof(head));
    buf_append_u64(out, (uint64_t)r->now_ns);
    buf_append_u64(out, (uint64_t)r->expiration_ns);
    buf_append_varint(out, r->prev_index);
    buf_append_varint(out, r->admin_index);
    if (r->v3_rights != 0)
        buf_append_varint(out, r->v3_rights);
    buf_append_sized(out, path);
    buf_append_sized(out, r->prev_value);
    buf_append_sized(out, r->value);
    return RC_OK;
}

enum rc v2_request_decode(struct slice in, struct v2_request *out)
{
    struct rd rd = {.in = in};
    unsigned method = rd_u8(&rd);
    unsigned root = rd_u8(&rd);
    unsigned exist = rd_u8(&rd);
    unsigned flags = rd_u8(&rd);
    if (method >= V2_METHOD_COUNT || root >= V2_ROOT_COUNT || exist >= V2_EXIST_COUNT ||
        flags > FLAGS_ALL)
        return RC_MALFORMED;
    struct v2_request r = {.method = (enum v2_method)method,
                           .root = (enum v2_root)root,
                           .prev_exist = (enum v2_exist)exist,
                           .dir = flags & FLAG_DIR,
                           .recursive = flags & FLAG_RECURSIVE,
                           .refresh = flags & FLAG_REFRESH,
                           .no_value = flags & FLAG_NO_VALUE};
    r.now_ns = (int64_t)rd_u64(&rd);
    r.expiration_ns = (int64_t)rd_u64(&rd);
    r.prev_index = rd_varint(&rd);
    r.admin_index = rd_varint(&rd);
    if (flags & FLAG_V3_RIGHTS) {
        r.v3_rights = rd_varint(&rd);
        rd.failed = rd.failed || r.v3_rights == 0;
    }
    r.path = rd_bytes(&rd, rd_varint(&rd));
    r.prev_value = rd_bytes(&rd, rd_varint(&rd));
    r.value = rd_bytes(&rd, rd_varint(&rd));
    if (rd_done(&rd) != RC_OK || r.path.n > V2_PATH_MAX || !v2_path_is_clean(r.path))
        return RC_MALFORMED;
    *out = r;
    return RC_OK;
}
