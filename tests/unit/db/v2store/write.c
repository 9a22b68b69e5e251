/* Each write is answered as etcd 3.4 answers it. */
#include "lab.h"

#define IN(seconds) .expiration_ns = (NOON + (seconds)*SECOND)

static void refused(struct lab *l, const char *answer, unsigned status, const char *expected)
{
    assert_string_equal(answer, expected);
    assert_int_equal(v2_status(&l->outcome), status);
    assert_int_equal(l->outcome.index, v2_index(l->store));
}

static void test_set_makes_a_new_node_and_update_keeps_it(void **state)
{
    struct lab *l = *state;
    assert_string_equal(
        lab_set(l, "/d/a", "1"),
        "{'action':'set','node':{'key':'/d/a','value':'1','modifiedIndex':4,'createdIndex':4}}");
    assert_int_equal(v2_status(&l->outcome), 201);
    assert_string_equal(lab_set(l, "/d/a", ""),
                        "{'action':'set','node':{'key':'/d/"
                        "a','value':'','modifiedIndex':5,'createdIndex':5},'prevNode':{'key':'/d/"
                        "a','value':'1','modifiedIndex':4,'createdIndex':4}}");
    assert_int_equal(v2_status(&l->outcome), 200);
    assert_string_equal(WRITE(l, "/d/a", .value = S("3"), .prev_exist = V2_EXIST_YES),
                        "{'action':'update','node':{'key':'/d/"
                        "a','value':'3','modifiedIndex':6,'createdIndex':5},'prevNode':{'key':'/d/"
                        "a','value':'','modifiedIndex':5,'createdIndex':5}}");
    assert_string_equal(WRITE(l, "/d", .method = V2_POST, .value = S("q")),
                        "{'action':'create','node':{'key':'/d/"
                        "00000000000000000007','value':'q','modifiedIndex':7,'createdIndex':7}}");
    assert_string_equal(WRITE(l, "/e", .no_value = true), "{'action':'set'}");
    assert_int_equal(v2_status(&l->outcome), 201);
}

static void test_refusals_name_their_cause_and_change_nothing(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/d/a", "1");
    refused(l, WRITE(l, "/x/y", .prev_exist = V2_EXIST_YES), 404,
            "{'errorCode':100,'message':'Key not found','cause':'/x','index':4}");
    refused(l, lab_set(l, "/d", "1"), 403,
            "{'errorCode':102,'message':'Not a file','cause':'/d','index':4}");
    refused(l, lab_set(l, "/d/a/b/c", "1"), 400,
            "{'errorCode':104,'message':'Not a directory','cause':'/d/a','index':4}");
    refused(l, WRITE(l, "/d/a", .method = V2_POST), 400,
            "{'errorCode':104,'message':'Not a directory','cause':'/d/a','index':4}");
    refused(l, WRITE(l, "/d", .prev_exist = V2_EXIST_NO), 412,
            "{'errorCode':105,'message':'Key already exists','cause':'/d','index':4}");
    refused(l, lab_set(l, "/", "1"), 400,
            "{'errorCode':107,'message':'Root is read only','cause':'/','index':4}");
    refused(l, WRITE(l, "/", .method = V2_DELETE, .prev_index = 1), 403,
            "{'errorCode':102,'message':'Not a file','index':4}");
    refused(l, WRITE(l, "/d", .method = V2_DELETE), 403,
            "{'errorCode':102,'message':'Not a file','cause':'/d','index':4}");
    refused(l, WRITE(l, "/d", .method = V2_DELETE, .dir = true), 403,
            "{'errorCode':108,'message':'Directory not empty','cause':'/d','index':4}");
    v2_stats_json(l->store, &l->json);
    buf_append_u8(&l->json, '\n');
    assert_string_equal(
        lab_text(l),
        "{'getsSuccess':0,'getsFail':0,'setsSuccess':1,'setsFail':4,'deleteSuccess':0,'deleteFail':"
        "2,'updateSuccess':0,'updateFail':1,'createSuccess':0,'createFail':2,'"
        "compareAndSwapSuccess':0,'compareAndSwapFail':0,'compareAndDeleteSuccess':1,'"
        "compareAndDeleteFail':0,'expireCount':0,'watchers':0}");
}

static void test_comparisons_say_what_differs(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/a", "1");
    refused(l, WRITE(l, "/a", .prev_value = S("2"), .prev_index = 9), 412,
            "{'errorCode':101,'message':'Compare failed','cause':'[2 != 1] [9 != 4]','index':4}");
    refused(l, WRITE(l, "/a", .method = V2_DELETE, .prev_value = S("1"), .prev_index = 9), 412,
            "{'errorCode':101,'message':'Compare failed','cause':'[9 != 4]','index':4}");
    assert_string_equal(WRITE(l, "/a", .prev_value = S("1"), .value = S("22")),
                        "{'action':'compareAndSwap','node':{'key':'/"
                        "a','value':'22','modifiedIndex':5,'createdIndex':4},'prevNode':{'key':'/"
                        "a','value':'1','modifiedIndex':4,'createdIndex':4}}");
    assert_string_equal(WRITE(l, "/a", .method = V2_DELETE, .prev_index = 5),
                        "{'action':'compareAndDelete','node':{'key':'/"
                        "a','modifiedIndex':6,'createdIndex':4},'prevNode':{'key':'/"
                        "a','value':'22','modifiedIndex':5,'createdIndex':4}}");
}

static void test_a_directory_keeps_its_index_and_goes_with_all_in_it(void **state)
{
    struct lab *l = *state;
    lab_set(l, "/d/e/_f", "1");
    assert_string_equal(
        WRITE(l, "/d", .prev_exist = V2_EXIST_YES, IN(5)),
        "{'action':'update','node':{'key':'/"
        "d','dir':true,'expiration':'2025-01-01T12:00:05Z','ttl':5,'modifiedIndex':5,'createdIndex'"
        ":4},'prevNode':{'key':'/d','dir':true,'modifiedIndex':4,'createdIndex':4}}");
    assert_int_equal(
        v2_deletes(l->store,
                   &(struct v2_request){.method = V2_DELETE, .path = S("/d"), .recursive = true},
                   UINT64_MAX),
        3);
    assert_string_equal(WRITE(l, "/d", .method = V2_DELETE, .recursive = true),
                        "{'action':'delete','node':{'key':'/"
                        "d','dir':true,'modifiedIndex':6,'createdIndex':4},'prevNode':{'key':'/"
                        "d','dir':true,'expiration':'2025-01-01T12:00:05Z','ttl':5,'modifiedIndex':"
                        "4,'createdIndex':4}}");
    assert_string_equal(lab_get(l, "/", true), "{'action':'get','node':{'dir':true}}");
    assert_false(v2_next_expiration(l->store, &(int64_t){0}));
}

static void test_a_node_expires_by_a_request_alone(void **state)
{
    struct lab *l = *state;
    int64_t next = 0;
    WRITE(l, "/a", .value = S("1"), IN(-3));
    assert_string_equal(lab_get(l, "/a", false),
                        "{'action':'get','node':{'key':'/"
                        "a','value':'1','expiration':'2025-01-01T11:59:57Z','ttl':-3,'"
                        "modifiedIndex':4,'createdIndex':4}}");
    assert_non_null(strstr(WRITE(l, "/a", .refresh = true, IN(9)),
                           "'node':{'key':'/"
                           "a','value':'1','expiration':'2025-01-01T12:00:09Z','ttl':9,'"
                           "modifiedIndex':5,'createdIndex':5}"));
    lab_expire(l, NOON + 9 * SECOND - 1);
    assert_true(v2_next_expiration(l->store, &next) && next == NOON + 9 * SECOND);
    lab_expire(l, next);
    refused(l, WRITE(l, "/a", .refresh = true, IN(9)), 404,
            "{'errorCode':100,'message':'Key not found','cause':'/a','index':6}");
    /* A TTL so large that it wraps around is none. */
    WRITE(l, "/b", .expiration_ns = v2_expiration(NOON, 9000000000));
    assert_false(v2_next_expiration(l->store, &next));
}

static void test_one_request_lets_a_limited_number_expire(void **state)
{
    struct lab *l = *state;
    for (unsigned i = 0; i <= V2_EXPIRE_MAX; i++)
        WRITE(l, "/q", .method = V2_POST, IN(1));
    uint64_t before = v2_index(l->store);
    lab_expire(l, NOON + SECOND);
    assert_int_equal(v2_index(l->store), before + V2_EXPIRE_MAX);
    lab_expire(l, NOON + SECOND);
    assert_int_equal(v2_index(l->store), before + V2_EXPIRE_MAX + 1);
}

static void test_the_second_root_is_apart_and_guards_writes(void **state)
{
    struct lab *l = *state;
    struct v2_node n;
    uint64_t seen = v2_admin_index(l->store);
    lab_set(l, "/key", "1");
    WRITE(l, "/users/root", .root = V2_ADMIN, .value = S("x"), .admin_index = seen);
    assert_int_equal(l->outcome.code, V2_OK);
    assert_int_equal(v2_admin_index(l->store), 5);
    WRITE(l, "/enabled", .root = V2_ADMIN, .admin_index = seen);
    assert_int_equal(l->outcome.code, V2_TEST_FAILED);
    assert_true(v2_find(l->store, V2_ADMIN, S("users/root"), &n) && slice_eq(n.value, S("x")));
    assert_false(v2_find(l->store, V2_ADMIN, S("/key"), &n));
    assert_null(strstr(lab_get(l, "/..", true), "users"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_set_makes_a_new_node_and_update_keeps_it),
        LAB_TEST(test_refusals_name_their_cause_and_change_nothing),
        LAB_TEST(test_comparisons_say_what_differs),
        LAB_TEST(test_a_directory_keeps_its_index_and_goes_with_all_in_it),
        LAB_TEST(test_a_node_expires_by_a_request_alone),
        LAB_TEST(test_one_request_lets_a_limited_number_expire),
        LAB_TEST(test_the_second_root_is_apart_and_guards_writes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
