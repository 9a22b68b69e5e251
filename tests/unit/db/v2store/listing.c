/* A listing shows the store as it was at its beginning, whatever is written between its parts. */
#include "db/v2store/listing.h"

#include "lab.h"

#include <stdio.h>
#include <stdlib.h>

static void apply(struct v2_store *s, struct v2_request r)
{
    struct v2_outcome outcome;
    r.now_ns = NOON;
    v2_apply(s, &r, &outcome, NULL);
}

/* Of few names, so that writes meet; "a!" comes after "a/b" in a walk, and before it in bytes. */
static struct slice some_path(struct rng *rng, unsigned depth, char out[32])
{
    static const char *const names[] = {"a", "a!", "b", "c", "_h"};
    int n = 0;
    while (depth-- > 0)
        n += sprintf(out + n, "/%s", names[rng_below(rng, ARRAY_LEN(names))]);
    return slice_of(out, (size_t)n);
}

static void write_something(struct v2_store *s, struct rng *rng)
{
    char path[32];
    struct v2_request r = {.path = some_path(rng, 2 + (unsigned)rng_below(rng, 3), path)};
    switch (rng_below(rng, 12)) {
    case 0:
        r.path.n = (size_t)(strrchr(path, '/') - path);
        __attribute__((fallthrough));
    case 1:
        r.method = V2_DELETE;
        r.recursive = true;
        break;
    case 2:
        r.path.n = (size_t)(strrchr(path, '/') - path);
        r.prev_exist = V2_EXIST_YES;
        r.expiration_ns = NOON + SECOND * (int64_t)rng_below(rng, 50);
        break;
    case 3:
        r = (struct v2_request){.method = V2_EXPIRE};
        break;
    case 4:
    case 5:
        r.dir = true;
        break;
    default:
        r.value = r.path;
    }
    apply(s, r);
}

struct reading {
    struct v2_listing *listing;
    struct buf wanted;
    struct buf got;
};

/* Begin a listing, or read its next part. Returns whether one has ended. */
static bool read_some(struct v2_store *s, struct rng *rng, struct reading *r)
{
    char path[32];
    if (!r->listing) {
        const struct v2_query q = {.path = some_path(rng, (unsigned)rng_below(rng, 3), path),
                                   .recursive = rng_below(rng, 4) > 0,
                                   .now_ns = NOON};
        r->wanted.n = r->got.n = 0;
        v2_get(s, &q, &(struct v2_outcome){0}, &r->wanted);
        r->listing = v2_listing_new(s, &q);
    }
    enum rc rc =
        r->listing
            ? v2_listing_read(r->listing,
                              1 + rng_below(rng, 150) + (rng_below(rng, 8) ? 0 : 2 * V2_NODE_WORK),
                              &r->got)
            : RC_OK;
    if (rc == RC_OK)
        return false;
    assert_int_equal(rc, RC_END);
    buf_append_u8(&r->wanted, 0);
    buf_append_u8(&r->got, 0);
    assert_string_equal((const char *)r->got.p, (const char *)r->wanted.p);
    v2_listing_free(r->listing);
    r->listing = NULL;
    return true;
}

static void test_writes_between_parts_do_not_show(void **state)
{
    struct lab *l = *state;
    struct reading readings[3] = {0};
    struct rng rng;
    rng_seed(&rng, 1);
    for (unsigned ended = 0; ended < 5000;) {
        for (uint64_t n = rng_below(&rng, 8); n > 0; n--)
            write_something(l->store, &rng);
        ended += read_some(l->store, &rng, &readings[rng_below(&rng, ARRAY_LEN(readings))]);
    }
    for (size_t i = 0; i < ARRAY_LEN(readings); i++) {
        v2_listing_free(readings[i].listing);
        buf_fini(&readings[i].wanted);
        buf_fini(&readings[i].got);
    }
}

static struct v2_listing *begin(struct lab *l, const char *path, enum rc wanted)
{
    struct v2_listing *listing = v2_listing_new(l->store, &(struct v2_query){.path = S(path)});
    assert_int_equal(v2_listing_read(listing, 1, &l->json), wanted);
    return listing;
}

static void test_of_too_many_the_one_read_longest_ago_is_lost(void **state)
{
    static struct v2_listing *all[V2_LISTINGS_MAX + 1];
    struct lab *l = *state;
    lab_set(l, "/d/a", "1");
    for (size_t i = 0; i < V2_LISTINGS_MAX; i++)
        all[i] = begin(l, "/d", RC_OK);
    assert_int_equal(v2_listing_read(all[0], 1, &l->json), RC_OK);
    all[V2_LISTINGS_MAX] = begin(l, "/d", RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        assert_int_equal(v2_listing_read(all[i], 4096, &l->json), i == 1 ? RC_LIMIT : RC_END);
        v2_listing_free(all[i]);
    }
}

/* Of a listing of /d, those that are empty. */
static unsigned empty_parts(struct lab *l)
{
    struct v2_listing *listing = v2_listing_new(l->store, &(struct v2_query){.path = S("/d")});
    unsigned n = 0;
    for (enum rc rc = RC_OK; rc == RC_OK; buf_clear(&l->json)) {
        rc = v2_listing_read(listing, 10 * V2_NODE_WORK, &l->json);
        n += l->json.n == 0;
    }
    v2_listing_free(listing);
    return n;
}

static void test_a_directory_is_sorted_in_parts_and_each_node_once(void **state)
{
    struct lab *l = *state;
    lab_fill(l, "/d", 1000);
    assert_in_range(empty_parts(l), 98, 100);
    lab_set(l, "/d/8", "");
    assert_int_equal(empty_parts(l), 0);
}

static void test_hidden_keys_are_skipped_in_parts(void **state)
{
    struct lab *l = *state;
    const struct v2_query q = {.path = S("/d"), .now_ns = NOON};
    AUTO(buf_fini) struct buf got = {0};
    unsigned parts = 1;
    for (unsigned i = 0; i < 1000; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/d/_%u", i);
        lab_set(l, path, "hidden");
    }
    lab_set(l, "/d/shown", "value");
    assert_int_equal(v2_children(l->store, V2_KEYS, q.path, 2000), 1001);
    assert_int_equal(v2_children(l->store, V2_KEYS, q.path, 10), 10);
    AUTO(buf_fini) struct buf wanted = {0};
    v2_get(l->store, &q, &(struct v2_outcome){0}, &wanted); /* also sorts the directory */
    struct v2_listing *listing = v2_listing_new(l->store, &q);
    while (v2_listing_read(listing, (size_t)10 * V2_NODE_WORK, &got) == RC_OK)
        parts++;
    assert_in_range(parts, 90, 110);
    assert_true(slice_eq(buf_slice(&got), buf_slice(&wanted)));
    v2_listing_free(listing);
}

static void fill(struct lab *l, struct slice value)
{
    for (size_t i = 0; i <= V2_LISTING_KEPT_BYTES_MAX / value.n; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/big/%zu", i);
        apply(l->store, (struct v2_request){.path = S(path), .value = value});
    }
}

static void test_one_that_needs_too_much_kept_is_lost(void **state)
{
    struct lab *l = *state;
    struct buf value = {0};
    memset(buf_extend(&value, 1u << 20), 'x', 1u << 20);
    lab_set(l, "/small/a", "1");
    fill(l, buf_slice(&value));
    struct v2_listing *small = begin(l, "/small", RC_OK);
    struct v2_listing *rewritten = begin(l, "/big", RC_OK);
    fill(l, buf_slice(&value));
    assert_int_equal(v2_listing_read(rewritten, 1, &l->json), RC_LIMIT);
    struct v2_listing *removed = begin(l, "/big", RC_OK);
    apply(l->store, (struct v2_request){.method = V2_DELETE, .path = S("/big"), .recursive = true});
    assert_int_equal(v2_listing_read(removed, 1, &l->json), RC_LIMIT);
    assert_int_equal(v2_listing_read(small, 1000, &l->json), RC_END);
    v2_listing_free(small);
    v2_listing_free(rewritten);
    v2_listing_free(removed);
    buf_fini(&value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_writes_between_parts_do_not_show),
        LAB_TEST(test_of_too_many_the_one_read_longest_ago_is_lost),
        LAB_TEST(test_a_directory_is_sorted_in_parts_and_each_node_once),
        LAB_TEST(test_hidden_keys_are_skipped_in_parts),
        LAB_TEST(test_one_that_needs_too_much_kept_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
