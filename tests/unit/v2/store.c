/* Listings are sorted, leave out what is hidden, and are bounded however the tree is shaped. */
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
    v2_get(l->store, &(struct v2_query){.recursive = true, .room = 1u << 20}, &l->outcome,
           &l->json);
    assert_int_equal(v2_status(&l->outcome), 500);
    assert_true(l->json.cap <= 4u << 20);
    assert_non_null(strstr(lab_text(l), "{'errorCode':300,"));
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_listings_are_sorted_and_lack_hidden_nodes),
        LAB_TEST(test_the_server_sees_hidden_children),
        LAB_TEST(test_the_deepest_tree_is_made_listed_and_removed),
        LAB_TEST(test_a_digest_is_known_as_far_as_the_history_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
