/* Whoever deletes more keys than are deleted at once gets the same answer, and leaves the same
 * state, as if it was done in one go; and nobody sees anything of it before. */
#include "db/state/plan.h"

#include "db/mvcc/watch.h"
#include "db/state/check.h"
#include "db/state/lessor.h"
#include "lab.h"
#include "unit/seeds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS  60u
#define DEPTH 2u

struct twin {
    struct lab plain;
    struct lab sliced;
    struct rng rng;
    struct arena arena;
    uint64_t before; /* hash of the state */
    unsigned pauses;
};

static struct slice some_key(struct twin *t)
{
    char *p = arena_alloc(&t->arena, 8);
    snprintf(p, 8, "k%02u", (unsigned)rng_below(&t->rng, KEYS));
    return slice_str(p);
}

static struct slice some_end(struct twin *t)
{
    uint64_t kind = rng_below(&t->rng, 8);
    return kind == 0 ? (struct slice){0} : kind == 1 ? SLICE_LIT("\0") : some_key(t);
}

static void some_txn(struct twin *t, unsigned depth, struct pb_txn_request *out);

static void some_ops(struct twin *t, unsigned depth, struct pb_request_op **ops, size_t *n)
{
    *n = rng_below(&t->rng, 5);
    *ops = arena_zalloc(&t->arena, (*n + 1) * sizeof(**ops));
    for (size_t i = 0; i < *n; i++) {
        struct pb_request_op *op = &(*ops)[i];
        switch (rng_below(&t->rng, depth ? 5 : 4)) {
        case 0:
            op->request_case = PB_OP_RANGE;
            op->request_range = arena_zalloc(&t->arena, sizeof(*op->request_range));
            op->request_range->key = some_key(t);
            op->request_range->range_end = some_end(t);
            break;
        case 1:
            op->request_case = PB_OP_PUT;
            op->request_put = arena_zalloc(&t->arena, sizeof(*op->request_put));
            op->request_put->key = some_key(t);
            op->request_put->value = SLICE_LIT("new");
            break;
        case 4:
            op->request_case = PB_OP_TXN;
            op->request_txn = arena_zalloc(&t->arena, sizeof(*op->request_txn));
            some_txn(t, depth - 1, op->request_txn);
            break;
        default:
            op->request_case = PB_OP_DELETE_RANGE;
            op->request_delete_range = arena_zalloc(&t->arena, sizeof(*op->request_delete_range));
            op->request_delete_range->key = some_key(t);
            op->request_delete_range->range_end = some_end(t);
            op->request_delete_range->prev_kv = rng_below(&t->rng, 2);
        }
    }
}

static void some_txn(struct twin *t, unsigned depth, struct pb_txn_request *out)
{
    *out = (struct pb_txn_request){0};
    some_ops(t, depth, &out->success, &out->success_n);
}

static struct twin *of(struct lab *l)
{
    return CONTAINER_OF(l, struct twin, sliced);
}

/* What others do meanwhile. */
static void meanwhile(struct lab *l)
{
    struct twin *t = of(l);
    t->pauses++;
    assert_true(state_hash(l->state) == t->before);
    assert_int_equal(state_applied(l->state), l->index - 1);
    assert_true(state_turn(l->state));
    if (rng_below(&t->rng, 4) == 0)
        lab_pass_ms(l, STATE_FLUSH_MS);
}

static void open_twin(struct twin *t, uint64_t seed)
{
    *t = (struct twin){.sliced.keys_at_once = 3};
    lab_open(&t->plain);
    lab_open(&t->sliced);
    t->sliced.meanwhile = meanwhile;
    rng_seed(&t->rng, seed);
}

static void close_twin(struct twin *t)
{
    lab_close(&t->plain);
    lab_close(&t->sliced);
    arena_fini(&t->arena);
}

static void apply_both(struct twin *t, enum raft_request_field field, const struct wire_message *m,
                       const void *request)
{
    t->before = state_hash(t->sliced.state);
    enum etcd_error e = lab_apply(&t->plain, field, m, request);
    assert_int_equal(lab_apply(&t->sliced, field, m, request), e);
    assert_true(slice_eq(buf_slice(&t->plain.reply.body), buf_slice(&t->sliced.reply.body)));
    assert_true(state_hash(t->plain.state) == state_hash(t->sliced.state));
}

static void planned_or_not_the_outcome_is_the_same(void **state)
{
    (void)state;
    unsigned pauses = 0;
    for (uint64_t seed = 1; seed <= seed_count(10); seed++) {
        struct twin t;
        open_twin(&t, seed);
        for (unsigned i = 0; i < 2000; i++) {
            struct pb_txn_request txn;
            struct pb_put_request put = {.key = some_key(&t), .value = SLICE_LIT("old")};
            struct pb_delete_range_request del = {
                .key = some_key(&t), .range_end = some_end(&t), .prev_kv = rng_below(&t.rng, 2)};
            some_txn(&t, DEPTH, &txn);
            if (i % 20 == 0 && check_txn(&txn, 128) == ETCD_OK)
                apply_both(&t, RAFT_REQUEST_TXN, &wire_txn_request, &txn);
            else if (i % 50 == 1)
                apply_both(&t, RAFT_REQUEST_DELETE_RANGE, &wire_delete_range_request, &del);
            else
                apply_both(&t, RAFT_REQUEST_PUT, &wire_put_request, &put);
            arena_fini(&t.arena);
        }
        pauses += t.pauses;
        assert_int_equal(state_sync(t.sliced.state), RC_OK);
        uint64_t hash = state_hash(t.plain.state);
        assert_int_equal(lab_restart(&t.sliced), RC_OK);
        assert_true(state_hash(t.sliced.state) == hash);
        close_twin(&t);
    }
    assert_true(pauses > 100 * seed_count(10));
}

/* Return the number of pauses of a transaction that deletes all keys with two overlapping ranges.
 */
static unsigned pauses_of_txn(bool prev_kv)
{
    struct twin t;
    struct pb_delete_range_request first = {SLICE_LIT("k"), SLICE_LIT("kH"), prev_kv};
    struct pb_delete_range_request second = {SLICE_LIT("k"), SLICE_LIT("l"), prev_kv};
    struct pb_request_op ops[] = {
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &first},
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &second}};
    open_twin(&t, 1);
    for (unsigned i = 0; i < KEYS; i++) {
        const uint8_t key[] = {'k', (uint8_t)('0' + i)};
        const struct pb_put_request put = {.key = slice_of(key, 2), .value = SLICE_LIT("old")};
        apply_both(&t, RAFT_REQUEST_PUT, &wire_put_request, &put);
    }
    apply_both(&t, RAFT_REQUEST_TXN, &wire_txn_request,
               &(struct pb_txn_request){.success = ops, .success_n = 2});
    close_twin(&t);
    return t.pauses;
}

static void a_transaction_reads_previous_pairs_in_steps(void **state)
{
    (void)state;
    assert_int_equal(pauses_of_txn(true) - pauses_of_txn(false), KEYS / 3 - 1);
}

static void put_leased(struct twin *t, unsigned number, int64_t lease)
{
    char key[16];
    snprintf(key, sizeof(key), "k%u", number);
    const struct pb_put_request put = {.key = slice_str(key), .lease = lease};
    assert_int_equal(lab_apply(&t->plain, RAFT_REQUEST_PUT, &wire_put_request, &put), ETCD_OK);
    assert_int_equal(lab_apply(&t->sliced, RAFT_REQUEST_PUT, &wire_put_request, &put), ETCD_OK);
}

static void grant_both(struct twin *t, int64_t id)
{
    const struct pb_lease_grant_request grant = {.id = id, .ttl = 60};
    apply_both(t, RAFT_REQUEST_LEASE_GRANT, &wire_lease_grant_request, &grant);
}

/* Both have the same tombstones, in the same order, and the same counts in their indexes. */
static void assert_same_keys(struct twin *t)
{
    struct kv *plain = state_kv(t->plain.state);
    struct kv *sliced = state_kv(t->sliced.state);
    kv_check(sliced);
    assert_int_equal(kv_count(sliced, SLICE_LIT("k3"), SLICE_LIT("k7")),
                     kv_count(plain, SLICE_LIT("k3"), SLICE_LIT("k7")));
    assert_int_equal(state_sync(t->plain.state), RC_OK);
    assert_int_equal(state_sync(t->sliced.state), RC_OK);
    for (struct revision rev = {kv_revision(plain), 0};; rev.sub++) {
        uint8_t row[REVISION_TOMBSTONE_LEN];
        struct slice a;
        struct slice b;
        revision_key_store(row, rev, true);
        enum rc rc = storage_get(t->plain.storage, TABLE_KEY, slice_of(row, sizeof(row)), &a);
        assert_int_equal(storage_get(t->sliced.storage, TABLE_KEY, slice_of(row, sizeof(row)), &b),
                         rc);
        if (rc != RC_OK)
            return;
        assert_true(slice_eq(a, b));
    }
}

static void ignore_change(struct listener *l, const struct change *c)
{
    (void)l;
    (void)c;
}

/* With a listener, the tombstones of a lease are planned instead of deferred. */
static void listen_to_all(struct listener *l, struct lab *lab)
{
    *l = (struct listener){.changed = ignore_change};
    listener_begin(l, state_kv(lab->state), SLICE_LIT("\0"), SLICE_LIT("\0"));
}

/* The keys of three leases and keys without a lease are mixed, in an index of three levels. */
static void a_lease_ends_the_same_way_in_steps(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    t.sliced.keys_at_once = 200;
    assert_int_equal(lab_restart(&t.sliced), RC_OK);
    struct listener listener;
    listen_to_all(&listener, &t.sliced);
    for (unsigned round = 0; round < 4; round++) {
        int64_t ids[] = {9, 2, 3};
        for (int64_t id = 1; id <= 3; id++)
            grant_both(&t, id);
        for (unsigned i = 0; i < 6000; i++)
            put_leased(&t, (unsigned)rng_below(&t.rng, 9000), (int64_t)rng_below(&t.rng, 4));
        size_t keys = leases_find(state_leases(t.sliced.state), 1)->key_n;
        const struct pb_lease_revoke_request revoke = {.id = 1};
        const struct pb_lease_expire_request expire = {
            .ids = ids, .ids_n = ARRAY_LEN(ids), .as_of = t.plain.index};
        t.pauses = 0;
        apply_both(&t, RAFT_REQUEST_LEASE_REVOKE, &wire_lease_revoke_request, &revoke);
        assert_true(t.pauses >= 3 * keys / 200); /* collected, abbreviated and deleted */
        assert_same_keys(&t);
        t.pauses = 0;
        apply_both(&t, RAFT_REQUEST_LEASE_EXPIRE, &wire_lease_expire_request, &expire);
        assert_true(t.pauses > 10);
        assert_same_keys(&t);
        assert_int_equal(leases_key_count(state_leases(t.sliced.state)), 0);
    }
    listener_end(&listener);
    close_twin(&t);
}

struct renewing {
    struct lab lab;
    struct lessor_renewal renewal;
    unsigned pauses;
    enum rc rc;
};

static void renewed(struct lessor_renewal *r, enum rc rc, int64_t ttl)
{
    (void)ttl;
    CONTAINER_OF(r, struct renewing, renewal)->rc = rc;
}

static void renew_meanwhile(struct lab *l)
{
    struct renewing *r = CONTAINER_OF(l, struct renewing, lab);
    if (r->pauses++ == 0) {
        lessor_renew(state_lessor(l->state), 2, &r->renewal);
        assert_int_equal(r->rc, RC_OK);
        r->rc = RC_AGAIN;
        lessor_renew(state_lessor(l->state), 1, &r->renewal);
    }
    assert_int_equal(r->rc, RC_AGAIN);
}

/* Another member may already have answered the revocation, so the lease must not be renewed. */
static void only_the_renewal_of_the_ending_lease_waits(void **state)
{
    (void)state;
    struct renewing r = {.lab.keys_at_once = 2, .renewal.done = renewed, .rc = RC_AGAIN};
    lab_open(&r.lab);
    struct listener listener;
    listen_to_all(&listener, &r.lab);
    r.lab.meanwhile = renew_meanwhile;
    lessor_lead(state_lessor(r.lab.state), &(struct lessor_ops){0});
    for (int64_t id = 1; id <= 2; id++)
        lab_apply(&r.lab, RAFT_REQUEST_LEASE_GRANT, &wire_lease_grant_request,
                  &(struct pb_lease_grant_request){.id = id, .ttl = 60});
    for (uint8_t key = 'a'; key < 'k'; key++)
        lab_apply(&r.lab, RAFT_REQUEST_PUT, &wire_put_request,
                  &(struct pb_put_request){.key = slice_of(&key, 1), .lease = 1});
    lab_apply(&r.lab, RAFT_REQUEST_LEASE_REVOKE, &wire_lease_revoke_request,
              &(struct pb_lease_revoke_request){.id = 1});
    assert_true(r.pauses >= 10);
    assert_int_equal(r.rc, RC_NOT_FOUND);
    listener_end(&listener);
    lab_close(&r.lab);
}

/* A key that is put, and deleted again by what goes from a key on, has two revisions of one
 * transaction: such deletes are done in one go. */
static void what_is_taken_back_is_not_planned(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    for (unsigned i = 0; i < 10; i++) {
        struct pb_put_request put = {.key = some_key(&t), .value = SLICE_LIT("old")};
        apply_both(&t, RAFT_REQUEST_PUT, &wire_put_request, &put);
    }
    struct pb_put_request put = {.key = SLICE_LIT("k00"), .value = SLICE_LIT("new")};
    struct pb_delete_range_request del = {.key = SLICE_LIT("k"), .range_end = SLICE_LIT("\0")};
    struct pb_request_op ops[] = {
        {.request_case = PB_OP_PUT, .request_put = &put},
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &del}};
    struct pb_txn_request txn = {.success = ops, .success_n = 2};
    assert_int_equal(check_txn(&txn, 128), ETCD_OK);
    apply_both(&t, RAFT_REQUEST_TXN, &wire_txn_request, &txn);
    assert_int_equal(t.pauses, 0);
    close_twin(&t);
}

/* The process ends in the middle: the entry is applied anew, to the state before it. */
static void an_unfinished_entry_leaves_nothing(void **state)
{
    (void)state;
    struct lab l = {.keys_at_once = 2};
    struct buf entry = {0};
    struct buf body = {0};
    const struct pb_delete_range_request r = {.key = SLICE_LIT("k"), .range_end = SLICE_LIT("l")};
    lab_open(&l);
    for (unsigned i = 0; i < 10; i++) {
        const char key[] = {'k', (char)('0' + i), 0};
        lab_put(&l, key, "value");
    }
    wire_encode(&wire_delete_range_request, &r, &body);
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, RAFT_REQUEST_DELETE_RANGE, buf_slice(&body));
    uint64_t hash = state_hash(l.state);
    for (unsigned i = 0; i < 4; i++)
        assert_false(state_apply(l.state, l.index + 1, LAB_TERM, buf_slice(&entry), NULL));
    assert_int_equal(state_sync(l.state), RC_OK);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_int_equal(l.index, 10);
    assert_true(state_hash(l.state) == hash);
    while (!state_apply(l.state, l.index + 1, LAB_TERM, buf_slice(&entry), NULL)) {
    }
    assert_int_equal(kv_count(state_kv(l.state), SLICE_LIT("k"), SLICE_LIT("l")), 0);
    assert_int_equal(kv_revision(state_kv(l.state)), 12);
    buf_fini(&entry);
    buf_fini(&body);
    lab_close(&l);
}

/* Storage is damaged while the entry is not finished, so that its comparison can no longer be made:
 * then nothing of it may happen, and whoever runs the state is told to stop. */
static void damage_in_between_stops_the_member(void **state)
{
    (void)state;
    struct lab l = {.keys_at_once = 2};
    struct pb_compare compare = {.target = PB_COMPARE_TARGET_VALUE,
                                 .key = SLICE_LIT("k1"),
                                 .target_union_case = PB_TARGET_VALUE,
                                 .value = SLICE_LIT("value")};
    struct pb_delete_range_request del = {.key = SLICE_LIT("k"), .range_end = SLICE_LIT("l")};
    struct pb_request_op op = {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &del};
    const struct pb_txn_request txn = {
        .compare = &compare, .compare_n = 1, .success = &op, .success_n = 1};
    struct buf body = {0};
    struct buf entry = {0};
    uint8_t row[REVISION_TOMBSTONE_LEN];
    lab_open(&l);
    for (unsigned i = 0; i < 10; i++) {
        const char key[] = {'k', (char)('0' + i), 0};
        lab_put(&l, key, "value");
    }
    assert_int_equal(state_sync(l.state), RC_OK);
    wire_encode(&wire_txn_request, &txn, &body);
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, RAFT_REQUEST_TXN, buf_slice(&body));
    assert_false(state_apply(l.state, l.index + 1, LAB_TERM, buf_slice(&entry), NULL));
    revision_key_store(row, (struct revision){3, 0}, false); /* k1 */
    const struct storage_op damage = {TABLE_KEY, STORAGE_PUT, slice_of(row, REVISION_KEY_LEN),
                                      SLICE_LIT("no pair with a checksum")};
    assert_int_equal(storage_commit(l.storage, &damage, 1), RC_OK);
    storage_refresh(l.storage);
    struct state_reply reply = {0};
    unsigned turns = 0;
    while (!state_apply(l.state, l.index + 1, LAB_TERM, buf_slice(&entry), &reply))
        assert_true(++turns < 20);
    assert_int_equal(reply.error, ETCD_CORRUPT);
    assert_int_equal(l.storage_rc, RC_CORRUPT);
    assert_int_equal(kv_count(state_kv(l.state), SLICE_LIT("k"), SLICE_LIT("l")), 10);
    buf_fini(&entry);
    buf_fini(&body);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(planned_or_not_the_outcome_is_the_same),
        cmocka_unit_test(a_transaction_reads_previous_pairs_in_steps),
        cmocka_unit_test(a_lease_ends_the_same_way_in_steps),
        cmocka_unit_test(only_the_renewal_of_the_ending_lease_waits),
        cmocka_unit_test(what_is_taken_back_is_not_planned),
        cmocka_unit_test(an_unfinished_entry_leaves_nothing),
        cmocka_unit_test(damage_in_between_stops_the_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
