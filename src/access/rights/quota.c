#include "access/rights/quota.h"

#include "access/rights/key_text.h"
#include "core/base/compare.h"
#include "core/text/binary_size.h"

#include <inttypes.h>

#define ADD_LEASES                                                                                 \
    "add `leases: N` under limits.default, with N above the usage in `moat ctl limits`"

static uint64_t add(uint64_t x, uint64_t y)
{
    return x > UINT64_MAX - y ? UINT64_MAX : x + y;
}

static uint64_t history(const struct access_space *s, uint64_t retention_s)
{
    uint64_t product;
    return __builtin_mul_overflow(s->write_bytes, retention_s, &product) ? UINT64_MAX : product;
}

static void add_leases(struct access_space *s, const struct access_user *u, uint64_t limit)
{
    uint64_t each = ACCESS_LEASE_BYTES + u->name.n;
    s->lease_bytes = add(s->lease_bytes, each * min_u64(limit, ACCESS_LEASES_MAX));
    if (limit == 0 && !u->may[ACCESS_MAY_ROOT])
        s->unlimited_lease_bytes = max_u64(s->unlimited_lease_bytes, each * ACCESS_LEASES_MAX);
}

static uint64_t leases(const struct access_space *s)
{
    return max_u64(s->lease_bytes, s->unlimited_lease_bytes);
}

struct access_space access_space_of(const struct access_model *m, struct arena *a)
{
    struct access_space s = {.unbounded = arena_alloc(a, (m->users_n + 1) * sizeof(void *))};
    for (size_t i = 0; i < m->users_n; i++) {
        const struct access_user *u = &m->users[i];
        struct access_limits l = access_user_limits(m, u);
        uint64_t bytes = l.value[ACCESS_LIMIT_BYTES];
        uint64_t rate = l.value[ACCESS_LIMIT_WRITE_BYTES];
        bool root = u->may[ACCESS_MAY_ROOT];
        bool limited =
            u->write.n > 0 ? bytes > 0 && rate > 0 : l.value[ACCESS_LIMIT_LEASES] > 0 || rate > 0;
        if (!root && (!limited || l.enforce == ACCESS_OFF))
            s.unbounded[s.unbounded_n++] = u;
        add_leases(&s, u, l.value[ACCESS_LIMIT_LEASES]);
        if (u->write.n == 0 || (root && bytes == 0 && rate == 0))
            continue;
        s.writers++;
        s.bytes = add(s.bytes, bytes);
        s.write_bytes = add(s.write_bytes, rate);
    }
    return s;
}

uint64_t access_space_needed(const struct access_space *s, uint64_t retention_s)
{
    return add(add(s->bytes, leases(s)), history(s, retention_s));
}

void access_space_explain_user(struct buf *out, const struct access_model *m,
                               const struct access_user *u)
{
    struct access_limits l = access_user_limits(m, u);
    bool bytes = l.value[ACCESS_LIMIT_BYTES] > 0;
    bool rate = l.value[ACCESS_LIMIT_WRITE_BYTES] > 0;
    key_text_word(out, u->name);
    if (u->write.n == 0) {
        buf_printf(out, " can fill the quota with leases: the user in line %u %s", u->line,
                   l.enforce == ACCESS_OFF ? "has limits that are only reported (enforce: false)"
                                           : "has no leases limit");
        if (l.enforce == ACCESS_OFF)
            buf_append_str(out, "; add `enforce: true` to the user's limits");
        else
            buf_append_str(out, "; " ADD_LEASES);
        return;
    }
    buf_printf(out, " can fill any quota: the user in line %u can write, but ", u->line);
    if (bytes && rate)
        buf_append_str(out, "its limits are only reported (enforce: false)");
    else if (bytes)
        buf_append_str(out, "has no write-bytes limit, which bounds the history");
    else
        buf_printf(out, "has no bytes limit%s", rate ? "" : " and no write-bytes limit");
}

void access_space_explain(struct buf *out, const struct access_space *s, uint64_t quota,
                          uint64_t retention_s)
{
    uint64_t needed = access_space_needed(s, retention_s);
    buf_append_str(out, "the limits allow ");
    binary_size_append(out, needed);
    buf_append_str(out, " (");
    binary_size_append(out, s->bytes);
    buf_append_str(out, " of keys, ");
    binary_size_append(out, leases(s));
    buf_append_str(out, " of leases, and ");
    binary_size_append(out, s->write_bytes);
    buf_printf(out, "/s of history for %" PRIu64 " s), which is ", retention_s);
    binary_size_append(out, needed > quota ? needed - quota : quota - needed);
    buf_printf(out, " %s than the quota of ", needed > quota ? "more" : "less");
    binary_size_append(out, quota);
    if (s->unlimited_lease_bytes > s->lease_bytes)
        buf_append_str(out, "; give every user a leases limit: " ADD_LEASES);
}
