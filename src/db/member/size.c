#include "db/member/size.h"

#include "core/base/wr.h"
#include "db/member/inner.h"
#include "wire/field.h"
#include "wire/raft_request.h"

/* Return a dummy request ID whose varint encoding is as long as that of etcd's ID, so that request
 * sizes match etcd's. etcd's IDs are the low 16 bits of the member ID, followed by 48 bits of
 * time. */
static uint64_t typical_id(uint64_t member)
{
    return (member & UINT16_MAX) << 48 | 1ull << 47;
}

static size_t embedded_len(uint32_t field, size_t n)
{
    return varint_len(TAG_BYTES(field)) + varint_len(n) + n;
}

/* Return the request's size after re-encoding. Some clients send fields that have their default
 * value, and etcd does not count those. */
static size_t canonical_len(uint32_t field, struct slice request)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct wire_message *type = field == RAFT_REQUEST_PUT   ? &wire_put_request
                                      : field == RAFT_REQUEST_TXN ? &wire_txn_request
                                      : field == RAFT_REQUEST_DELETE_RANGE
                                          ? &wire_delete_range_request
                                          : NULL;
    if (!type)
        return request.n;
    void *decoded = arena_zalloc(&arena, wire_size(type));
    return wire_decode(type, request, &arena, decoded) == RC_OK ? wire_encoded_len(type, decoded)
                                                                : request.n;
}

bool size_is_allowed(const struct member *m, const struct auth_who *who, uint32_t field,
                     struct slice request)
{
    size_t max = m->opt.entry_bytes_max;
    size_t header = embedded_len(RAFT_REQUEST_HEADER, field_u64_len(typical_id(m->id.member)) +
                                                          field_bytes_len(who->user) +
                                                          field_u64_len(who->revision));
    return header + embedded_len(field, request.n) <= max ||
           header + embedded_len(field, canonical_len(field, request)) <= max;
}
