#include "backup/undo/apply.h"

#include "core/base/mem.h"
#include "core/base/text.h"

#include <stdlib.h>

static enum rc grant_again(struct calls *c, struct undo_lease *lease, struct err *err)
{
    const struct pb_lease_grant_request ask = {.id = lease->id, .ttl = lease->ttl};
    struct pb_lease_grant_response answer;
    AUTO(arena_fini) struct arena arena = {0};
    if (calls_run_in(c, METHOD_LEASE_GRANT, &ask, &arena, &answer) != RC_OK &&
        !client_status_is(&c->status, ETCD_LEASE_EXIST))
        return calls_cannot(c, "grant a lease", err);
    lease->alive = true;
    return RC_OK;
}

/* Returns RC_EXISTS if a key has changed. After other failures, c->status has the reason. */
static enum rc send_txn(struct calls *c, struct undo_change *const *batch, size_t n)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_put_request *puts = arena_zalloc(&arena, n * sizeof(*puts));
    struct pb_txn_request txn = {.compare = arena_zalloc(&arena, n * sizeof(*txn.compare)),
                                 .compare_n = n,
                                 .success = arena_zalloc(&arena, n * sizeof(*txn.success)),
                                 .success_n = n};
    struct pb_txn_response answer;
    for (size_t i = 0; i < n; i++) {
        const struct pb_key_value *kv = &batch[i]->backup;
        /* The mod revision of a key that does not exist is 0. */
        txn.compare[i] = (struct pb_compare){.result = PB_COMPARE_RESULT_EQUAL,
                                             .target = PB_COMPARE_TARGET_MOD,
                                             .key = kv->key,
                                             .target_union_case = PB_TARGET_MOD_REVISION,
                                             .mod_revision = batch[i]->mod_revision};
        puts[i] = (struct pb_put_request){.key = kv->key, .value = kv->value, .lease = kv->lease};
        txn.success[i] = (struct pb_request_op){.request_case = PB_OP_PUT, .request_put = &puts[i]};
    }
    if (calls_run_in(c, METHOD_TXN, &txn, &arena, &answer) != RC_OK)
        return RC_PROTOCOL;
    return answer.succeeded ? RC_OK : RC_EXISTS;
}

/* gRPC refuses a request that is far too large before etcd sees it. */
static bool is_too_large(const struct client_status *s)
{
    static const char grpc_text[] = "message larger than max";
    return client_status_is(s, ETCD_REQUEST_TOO_LARGE) || client_status_is(s, ETCD_TOO_MANY_OPS) ||
           (s->code == GRPC_RESOURCE_EXHAUSTED && s->text.n > 0 &&
            memmem(s->text.p, s->text.n, grpc_text, sizeof(grpc_text) - 1));
}

/* Returns UNDO_PENDING if the failure is not caused by single keys. */
static enum undo_state outcome_of(const struct calls *c, enum rc rc)
{
    if (rc == RC_OK || rc == RC_EXISTS)
        return rc == RC_OK ? UNDO_WRITTEN : UNDO_CONFLICT;
    if (client_status_is(&c->status, ETCD_LEASE_NOT_FOUND))
        return UNDO_LEASE_ENDED;
    return is_too_large(&c->status) ? UNDO_TOO_LARGE : UNDO_PENDING;
}

static enum rc explain_batch(const struct calls *c, struct undo_change *const *batch, size_t n,
                             struct err *err)
{
    char key[TEXT_QUOTED_MAX];
    AUTO(mem_free_at)
    char *what = mem_printf("write %s%s", n > 1 ? "the keys from " : "",
                            text_quote(batch[0]->backup.key, key));
    return calls_cannot(c, what, err);
}

/* The recursion halves n, which is at most UNDO_TXN_KEYS. */
static enum rc write_batch(struct calls *c, struct undo_change *const *batch, size_t n,
                           struct err *err)
{
    enum undo_state state = outcome_of(c, send_txn(c, batch, n));
    if (state == UNDO_PENDING)
        return explain_batch(c, batch, n, err);
    if (state != UNDO_WRITTEN && n > 1) {
        enum rc rc = write_batch(c, batch, n / 2, err);
        return rc == RC_OK ? write_batch(c, batch + n / 2, n - n / 2, err) : rc;
    }
    for (size_t i = 0; i < n; i++)
        batch[i]->state = state;
    return RC_OK;
}

/* Collect the next pending changes from position *at. Returns their number. */
static size_t next_batch(struct undo_plan *p, size_t *at, struct undo_change **batch)
{
    size_t n = 0;
    size_t bytes = 0;
    for (; *at < p->changes_n && n < UNDO_TXN_KEYS; ++*at) {
        struct undo_change *change = &p->changes[*at];
        if (change->state != UNDO_PENDING)
            continue;
        bytes += 2 * change->backup.key.n + change->backup.value.n;
        if (n > 0 && bytes > UNDO_TXN_BYTES)
            break;
        batch[n++] = change;
    }
    return n;
}

enum rc undo_apply(struct calls *c, struct undo_plan *p, const struct undo_options *opt,
                   struct err *err)
{
    struct undo_change *batch[UNDO_TXN_KEYS];
    enum rc rc = RC_OK;
    for (size_t at = 0; at < p->changes_n && rc == RC_OK;) {
        size_t n = next_batch(p, &at, batch);
        /* A lease is granted as late as possible, because its TTL runs from then. */
        for (size_t i = 0; i < n && rc == RC_OK; i++)
            if (batch[i]->lease && !batch[i]->lease->alive)
                rc = grant_again(c, batch[i]->lease, err);
        if (rc == RC_OK && n > 0)
            rc = write_batch(c, batch, n, err);
        if (opt->progress)
            opt->progress(opt->arg, at, p->changes_n);
    }
    return rc;
}
