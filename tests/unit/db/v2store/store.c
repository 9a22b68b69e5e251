/* Listings are sorted, leave out what is hidden; no shape of the tree holds others up. */
#include "db/v2store/listing.h"
#include "lab.h"

static void test_listings_are_sorted_and_lack_hidden_nodes(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/z", "1");
    lab_set(l, "/d/e/f", "2");
    lab_set(l, "/d/_h/i", "3");
    lab_set(l, "/d/a/_only", "4");
    assert_string_equal(lab_get(l, "/", false),
                        "{'action':'get','node':{'dir':true,'nodes':[{'key':'/"
                        "d','dir':true,'modifiedIndex':5,'createdIndex':5},{'key':'/"
                        "z','value':'1','modifiedIndex':4,'createdIndex':4}]}}");
    assert_string_equal(lab_get(l, "d/", true),
                        "{'action':'get','node':{'key':'/d','dir':true,'nodes':[{'key':'/d/"
                        "a','dir':true,'modifiedIndex':7,'createdIndex':7},{'key':'/d/"
                        "e','dir':true,'nodes':[{'key':'/d/e/"
                        "f','value':'2','modifiedIndex':5,'createdIndex':5}],'modifiedIndex':5,'"
                        "createdIndex':5}],'modifiedIndex':5,'createdIndex':5}}");
    assert_non_null(strstr(lab_get(l, "/d/_h", false), "'key':'/d/_h/i'"));
    assert_string_equal(lab_get(l, "/z/y", false),
                        "{'errorCode':104,'message':'Not a directory','cause':'/z','index':7}");
}

static bool note_name(void *names, const struct v2_node *child)
{
    buf_append_slice(names, child->name);
    return !slice_eq(child->name, S("b"));
}

static void test_the_server_sees_hidden_children(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/d/c", "");
    lab_set(l, "/d/b", "");
    lab_set(l, "/d/_", "");
    v2_each(l->store, V2_KEYS, S("/d"), note_name, &l->json);
    assert_true(slice_eq(buf_slice(&l->json), S("_b")));
}

static void test_the_deepest_tree_is_made_listed_and_removed(void **state)
{
    struct lab *l = *state;
    static char path[V2_PATH_MAX + 1];
    for (size_t i = 0; i < V2_PATH_MAX; i++)
        path[i] = i % 2 ? 'a' : '/';
    lab_set(l, path, "deep");
    assert_non_null(strstr(lab_get(l, path, false), "'value':'deep'"));
    assert_non_null(strstr(lab_get(l, path + V2_PATH_MAX - 2, false), "'key':'/a/a','dir':true"));
    struct v2_listing *all = v2_listing_new(l->store, &(struct v2_query){.recursive = true});
    assert_int_equal(v2_listing_read(all, 1u << 20, &l->json), RC_OK);
    assert_true(l->json.cap <= 4u << 20);
    buf_clear(&l->json);
    v2_listing_free(all);
    WRITE(l, "/a", .method = V2_DELETE, .recursive = true);
    assert_string_equal(lab_get(l, "/", true), "{'action':'get','node':{'dir':true}}");
}

static void test_a_digest_is_known_as_far_as_the_history_goes(void **state)
{
    struct lab *l = *state;
    uint64_t first = 0;
    uint64_t later = 0;
    lab_set(l, "/a", "1");
    assert_true(v2_digest(l->store, 4, &first));
    assert_false(v2_digest(l->store, 5, &later));
    for (unsigned i = 1; i < V2_HISTORY_EVENTS; i++)
        lab_set(l, "/a", "1");
    assert_true(v2_digest(l->store, 4, &later) && later == first);
    assert_true(v2_digest(l->store, 5, &later) && later != first);
    lab_set(l, "/a", "1");
    assert_false(v2_digest(l->store, 4, &later));
}

static void test_a_large_directory_is_gone_at_once_and_freed_in_slices(void **state)
{
    struct lab *l = *state;
    uint64_t before = 0;
    uint64_t after = 1;
    unsigned slices = 0;
    lab_set(l, "/stays", "");
    assert_true(v2_digest(l->store, v2_index(l->store), &before));
    lab_fill(l, "/d/e", V2_REMOVE_AT_ONCE + 998);
    WRITE(l, "/d", .method = V2_DELETE, .recursive = true);
    assert_int_equal(v2_nodes(l->store), 1001);
    assert_non_null(strstr(lab_get(l, "/d/e", false), "'errorCode':100,"));
    assert_null(strstr(lab_get(l, "/", true), "/d"));
    for (; !v2_is_tidy(l->store); slices++)
        v2_tidy(l->store, 100);
    assert_int_equal(slices, 10);
    lab_fill(l, "/d", 2 * V2_REMOVE_AT_ONCE);
    WRITE(l, "/d", .method = V2_DELETE, .recursive = true);
    assert_true(v2_digest(l->store, v2_index(l->store), &after) && after == before);

    lab_fill(l, "/d", V2_REMOVE_AT_ONCE + 1);
    WRITE(l, "/d", .method = V2_DELETE, .recursive = true);
    uint64_t index = v2_index(l->store);
    lab_set(l, "/d/new", ""); /* it does not wait for slices */
    assert_true(v2_digest(l->store, index, &after) && after == before);
    assert_int_equal(v2_nodes(l->store), 3);
}

static void test_after_a_large_directory_nothing_more_expires_at_once(void **state)
{
    struct lab *l = *state;
    WRITE(l, "/d", .dir = true, .expiration_ns = NOON + 1);
    WRITE(l, "/d/e", .dir = true, .expiration_ns = NOON + 2);
    WRITE(l, "/k", .expiration_ns = NOON + 3);
    lab_fill(l, "/d/e", V2_REMOVE_AT_ONCE + 1);
    uint64_t index = v2_index(l->store);
    lab_expire(l, NOON + 3);
    assert_int_equal(v2_index(l->store), index + 1);
    lab_expire(l, NOON + 3);
    assert_int_equal(v2_index(l->store), index + 2);
    assert_int_equal(v2_nodes(l->store), 0);
}

static bool follows(void *last, const struct v2_node *child)
{
    assert_true(slice_cmp(buf_slice(last), child->name) < 0);
    buf_clear(last);
    buf_append_slice(last, child->name);
    return true;
}

static bool count_one(void *n, const struct v2_node *child)
{
    (void)child;
    return ++*(uint64_t *)n;
}

static void test_names_stay_in_order_whatever_comes_and_goes(void **state)
{
    struct lab *l = *state;
    struct rng rng;
    rng_seed(&rng, 3);
    for (unsigned round = 0; round < 500; round++) {
        uint64_t n = 0;
        for (unsigned i = 0; i < 20; i++) {
            char path[] = {'/', (char)rng_between(&rng, 'a', 'z'),
                           (char)rng_between(&rng, 'a', 'j'), 0};
            WRITE(l, path, .method = rng_below(&rng, 2) ? V2_PUT : V2_DELETE);
        }
        v2_each(l->store, V2_KEYS, S("/"), follows, &l->json);
        buf_clear(&l->json);
        v2_each(l->store, V2_KEYS, S("/"), count_one, &n);
        assert_int_equal(n, v2_nodes(l->store));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_listings_are_sorted_and_lack_hidden_nodes),
        LAB_TEST(test_the_server_sees_hidden_children),
        LAB_TEST(test_the_deepest_tree_is_made_listed_and_removed),
        LAB_TEST(test_a_digest_is_known_as_far_as_the_history_goes),
        LAB_TEST(test_a_large_directory_is_gone_at_once_and_freed_in_slices),
        LAB_TEST(test_after_a_large_directory_nothing_more_expires_at_once),
        LAB_TEST(test_names_stay_in_order_whatever_comes_and_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
