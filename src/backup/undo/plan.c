#include "backup/undo/plan.h"

#include "core/base/mem.h"
#include "wire/mailbox.h"

#include <stdlib.h>

struct planning {
    struct undo_plan *plan;
    const struct undo_options *opt;
    size_t cap; /* of plan->changes */
};

static bool note_pair(void *arg, const struct pb_key_value *backup,
                      const struct pb_key_value *cluster)
{
    struct planning *p = arg;
    struct undo_plan *plan = p->plan;
    /* An older sealed copy of the CA would lack revocations. The attendant restores these keys. */
    if (backup && slice_has_prefix(backup->key, SLICE_LIT(MAILBOX_AUTHORITY_PREFIX)))
        return true;
    bool same_value = backup && cluster && slice_eq(backup->value, cluster->value);
    if (!backup || (same_value && backup->lease == cluster->lease)) {
        ++*(backup ? &plan->unchanged : &plan->newer);
        return true;
    }
    if (plan->changes_n == p->cap) {
        p->cap = p->cap ? p->cap * 2 : 64;
        plan->changes = mem_realloc(plan->changes, p->cap * sizeof(*plan->changes));
    }
    struct undo_change *change = &plan->changes[plan->changes_n++];
    *change = (struct undo_change){.backup = *backup, .same_value = same_value};
    if (cluster) {
        change->mod_revision = cluster->mod_revision;
        change->value_bytes = cluster->value.n;
        if (p->opt->keep_values)
            change->value = arena_copy(&plan->values, cluster->value);
    }
    return true;
}

static void note_progress(void *arg, uint64_t done, uint64_t total)
{
    const struct planning *p = arg;
    if (p->opt->progress)
        p->opt->progress(p->opt->arg, done, total);
}

/* ---- Leases ---- */

static int compare_leases(const void *x, const void *y)
{
    const struct undo_lease *a = x;
    const struct undo_lease *b = y;
    return (a->id > b->id) - (a->id < b->id);
}

static struct undo_lease *find_lease(const struct undo_plan *p, int64_t id)
{
    return bsearch(&(struct undo_lease){.id = id}, p->leases, p->leases_n, sizeof(*p->leases),
                   compare_leases);
}

static void collect_leases(struct undo_plan *p)
{
    size_t n = 0;
    p->leases = mem_calloc(p->changes_n + 1, sizeof(*p->leases));
    for (size_t i = 0; i < p->changes_n; i++)
        if (p->changes[i].backup.lease != 0)
            p->leases[n++].id = p->changes[i].backup.lease;
    qsort(p->leases, n, sizeof(*p->leases), compare_leases);
    for (size_t i = 0; i < n; i++)
        if (i == 0 || p->leases[i].id != p->leases[p->leases_n - 1].id)
            p->leases[p->leases_n++] = p->leases[i];
}

static bool note_ttl(void *arg, struct slice key, struct slice value)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease stored;
    struct undo_lease *lease = NULL;
    (void)key;
    if (wire_decode(&wire_lease, value, &arena, &stored) == RC_OK)
        lease = find_lease(arg, stored.id);
    if (lease)
        lease->ttl = stored.ttl;
    return true;
}

static enum rc read_ttls(const struct bbolt *file, struct undo_plan *p, struct err *err)
{
    struct bbolt_bucket bucket;
    enum rc rc = bbolt_find(file, SLICE_LIT("lease"), &bucket);
    if (rc == RC_OK)
        rc = bbolt_rows(file, &bucket, note_ttl, p);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return err_set(err, rc, "cannot read the leases of the restored snapshot: %s", rc_text(rc));
    return RC_OK;
}

static enum rc ask_for_lease(struct calls *c, struct undo_lease *lease, struct err *err)
{
    const struct pb_lease_time_to_live_request ask = {.id = lease->id};
    struct pb_lease_time_to_live_response answer;
    AUTO(arena_fini) struct arena arena = {0};
    if (calls_run_in(c, METHOD_LEASE_TIME_TO_LIVE, &ask, &arena, &answer) == RC_OK)
        lease->alive = answer.ttl >= 0 && answer.granted_ttl > 0;
    else if (!client_status_is(&c->status, ETCD_LEASE_NOT_FOUND))
        return calls_cannot(c, "look up a lease", err);
    return RC_OK;
}

static void apply_lease_rules(struct undo_plan *p)
{
    size_t kept = 0;
    for (size_t i = 0; i < p->changes_n; i++) {
        struct undo_change change = p->changes[i];
        change.lease = find_lease(p, change.backup.lease);
        bool ended = change.lease && !change.lease->alive;
        /* The key's owner has written it again under a new lease. */
        if (ended && change.same_value) {
            p->unchanged++;
            continue;
        }
        if (ended && change.lease->ttl <= 0)
            change.state = UNDO_LEASE_ENDED;
        p->changes[kept++] = change;
    }
    p->changes_n = kept;
}

enum rc undo_plan_make(struct calls *c, const struct live_keys *keys,
                       const struct undo_options *opt, struct undo_plan *out, struct err *err)
{
    struct planning planning = {.plan = out, .opt = opt};
    const struct pairs_options walk = {
        .pair = note_pair, .progress = note_progress, .arg = &planning};
    *out = (struct undo_plan){0};
    enum rc rc = pairs_walk(c, keys, &walk, err);
    if (rc != RC_OK)
        return rc;
    collect_leases(out);
    if (opt->grant_from)
        rc = read_ttls(opt->grant_from, out, err);
    for (size_t i = 0; i < out->leases_n && rc == RC_OK; i++)
        rc = ask_for_lease(c, &out->leases[i], err);
    if (rc == RC_OK)
        apply_lease_rules(out);
    return rc;
}

void undo_plan_fini(struct undo_plan *p)
{
    free(p->changes);
    free(p->leases);
    arena_fini(&p->values);
    *p = (struct undo_plan){0};
}

size_t undo_plan_count(const struct undo_plan *p, enum undo_state state)
{
    size_t n = 0;
    for (size_t i = 0; i < p->changes_n; i++)
        n += p->changes[i].state == state;
    return n;
}
