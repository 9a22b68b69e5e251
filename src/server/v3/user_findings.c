#include "server/v3/user_findings.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/gotext.h"
#include "server/v3/inner.h"

#include <inttypes.h>

/* Estimated size of a lease, the same as in `moat access plan` (access/rights/quota.h). */
#define LEASE_BYTES 80u

static void add_warning(struct pb_diagnose_response *out, const char *id, const char *cause,
                        const char *rule, const char *fix)
{
    out->findings[out->findings_n++] = (struct pb_finding){.id = slice_str(id),
                                                           .warning = true,
                                                           .where = SLICE_LIT("the users' limits"),
                                                           .cause = slice_str(cause),
                                                           .rule = slice_str(rule),
                                                           .fix = slice_str(fix)};
}

/* ---- Refusals ---- */

/* Report whether an access file can set limits for this user. It cannot for a deleted user, or for
 * the temporary user of an invitation. */
static bool is_permanent_user(struct api *a, struct slice name)
{
    return auth_has_user(state_auth(a->state), name) &&
           !slice_has_prefix(name, SLICE_LIT("invite-"));
}

/* Report whether the user's most recent refused request would still be refused. Assume not if the
 * limit has changed or the user has freed space since. */
static bool is_still_refused(struct api *a, const struct user_load *u, uint64_t now_ns)
{
    const struct user_refusal *r = &u->refusal;
    if (!r->happened || now_ns - r->at_ns > USER_FINDINGS_RECENT_S * (uint64_t)NS_PER_S)
        return false;
    const struct user_limits limits = limits_of(a->state, u->name);
    if (!limits.enforce || limits.max[r->kind] != r->limit)
        return false;
    /* The request would still be refused if the user's usage has not decreased. Assume so without
     * measuring while the keys of a large expired or revoked lease are being deleted in the
     * background. Measuring would then block the event loop. */
    return kv_is_deferring(state_kv(a->state)) || user_load_stored(u, r->kind) >= r->stored;
}

static void add_refusals(struct api *a, struct arena *arena, struct pb_diagnose_response *out)
{
    uint64_t now_ns = env_now_ns(a->opt.env);
    size_t found = 0;
    for (const struct user_load *u = NULL;
         found < USER_FINDINGS_USERS_MAX && (u = user_load_after(&a->throttle.users, u));) {
        if (!is_still_refused(a, u, now_ns) || !is_permanent_user(a, u->name))
            continue;
        const struct user_refusal *r = &u->refusal;
        const char *kind = limit_kind_name(r->kind);
        char name[TEXT_QUOTED_MAX];
        text_quote(u->name, name);
        found++;
        add_warning(out, "limit-refuses-user",
                    arena_printf(arena,
                                 "the limit `%s: %" PRIu64 "%s` refused a request of user %s "
                                 "%" PRIu64 " s ago",
                                 kind, r->limit, limit_is_rate(r->kind) ? "/s" : "", name,
                                 (now_ns - r->at_ns) / NS_PER_S),
                    "a user's requests fail while they exceed one of the user's limits",
                    arena_printf(arena,
                                 "raise `%s` for user %s in the access file and run `moat access "
                                 "apply`, or reduce the user's usage (see `moat ctl limits`)",
                                 kind, name));
    }
}

/* ---- The quota ---- */

static double limit_or_zero(const struct user_limits *l, enum pb_limit_kind kind)
{
    return l->max[kind] == LIMIT_NONE ? 0 : (double)l->max[kind];
}

static const char *size_text(struct arena *arena, double bytes)
{
    AUTO(buf_fini) struct buf text = {0};
    go_size(bytes < (double)INT64_MAX ? (uint64_t)bytes : INT64_MAX, &text);
    return arena_string(arena, buf_slice(&text));
}

/* Warn if the users' limits together allow more data than the quota. Only limits that are set are
 * added up; a missing limit counts as 0. */
static void add_overcommitment(struct api *a, struct arena *arena, struct pb_diagnose_response *out)
{
    double bytes = 0;
    double per_s = 0;
    for (size_t i = 0; i < limits_user_count(a->state); i++) {
        struct slice name = limits_user_name(a->state, i);
        const struct user_limits limits = limits_of(a->state, name);
        uint64_t leases = limits.max[PB_LIMIT_KIND_LEASES];
        if (leases != LIMIT_NONE)
            bytes += (double)(min_u64(leases, API_LEASES_MAX) * (LEASE_BYTES + name.n));
        if (limits_user_can_write(a->state, name)) {
            bytes += limit_or_zero(&limits, PB_LIMIT_KIND_BYTES);
            per_s += limit_or_zero(&limits, PB_LIMIT_KIND_WRITE_BYTES);
        }
    }
    double retention_s =
        out->compaction_by_revision ? 0 : (double)out->compaction_retention / NS_PER_S;
    if (out->quota_bytes <= 0 || bytes + per_s * retention_s <= (double)out->quota_bytes)
        return;
    add_warning(out, "limits-exceed-quota",
                arena_printf(arena,
                             "the limits do not fit the server's quota of %s: they allow %s of "
                             "keys and leases, and %s of history",
                             size_text(arena, (double)out->quota_bytes), size_text(arena, bytes),
                             size_text(arena, per_s * retention_s)),
                "users who stay within their limits must not be able to fill the quota",
                "lower `bytes`, `leases` or `write-bytes` in the access file and run `moat access "
                "apply`, or raise --quota-backend-bytes on every member");
}

void user_findings_add(struct api *a, struct arena *arena, struct pb_diagnose_response *out)
{
    size_t max = out->findings_n + USER_FINDINGS_USERS_MAX + 1;
    struct pb_finding *findings = arena_alloc(arena, max * sizeof(*findings));
    for (size_t i = 0; i < out->findings_n; i++)
        findings[i] = out->findings[i];
    out->findings = findings;
    add_refusals(a, arena, out);
    add_overcommitment(a, arena, out);
}
