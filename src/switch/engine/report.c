#include "switch/engine/report.h"

#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/state/level.h"

enum {
    FLAG_HOLDS = 1,
    FLAG_SUSPENDED = 2,
    FLAG_LOCKED = 4,
    FLAG_PROBES = 8,
    FLAG_SORTS_ROLES = 16
};

void takeover_report_encode(const struct takeover_report *r, struct buf *out)
{
    buf_append_u8(out, TAKEOVER_REPORT);
    buf_append_u8(out, (uint8_t)((r->holds ? FLAG_HOLDS : 0) | (r->suspended ? FLAG_SUSPENDED : 0) |
                                 (r->sorts_roles ? FLAG_SORTS_ROLES : 0) |
                                 (r->locked ? FLAG_LOCKED : 0) | (r->probes ? FLAG_PROBES : 0)));
    buf_append_u32(out, r->level);
    buf_append_u64(out, r->applied);
    buf_append_u64(out, r->marker);
    buf_append_u64(out, r->digest);
    buf_append_u64(out, r->agreed);
    buf_append_u64(out, r->differing);
    buf_append_u64(out, r->end);
    buf_append_u64(out, r->end_term);
    buf_append_u64(out, r->wanted);
    if (r->probes) {
        buf_append_u8(out, r->link);
        buf_append_u64(out, r->link_to);
    }
    if (r->sorts_roles) {
        buf_append_u64(out, r->unordered_digest);
        buf_append_u8(out, r->logins);
    }
}

enum rc takeover_report_decode(struct slice in, struct takeover_report *out)
{
    struct rd rd = {.in = in};
    unsigned flags = rd_u8(&rd);
    struct takeover_report r = {.holds = flags & FLAG_HOLDS,
                                .suspended = flags & FLAG_SUSPENDED,
                                .sorts_roles = flags & FLAG_SORTS_ROLES,
                                .locked = flags & FLAG_LOCKED,
                                .probes = flags & FLAG_PROBES};
    r.level = rd_u32(&rd);
    r.applied = rd_u64(&rd);
    r.marker = rd_u64(&rd);
    r.digest = rd_u64(&rd);
    r.agreed = rd_u64(&rd);
    r.differing = rd_u64(&rd);
    r.end = rd_u64(&rd);
    r.end_term = rd_u64(&rd);
    r.wanted = rd_u64(&rd);
    if (r.probes) {
        r.link = rd_u8(&rd);
        r.link_to = rd_u64(&rd);
    }
    if (r.sorts_roles) {
        r.unordered_digest = rd_u64(&rd);
        r.logins = rd_u8(&rd);
    }
    if (rd.failed || r.level <= LEVEL_BASE || (r.end == 0) != (r.end_term == 0))
        return RC_MALFORMED;
    *out = r;
    return RC_OK;
}
