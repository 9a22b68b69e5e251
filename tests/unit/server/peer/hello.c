/* Two members agree on a version, or part with a sentence, also when one of them is much newer. */
#include "server/peer/hello.h"

#include "core/base/frames.h"
#include "core/base/wr.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LEVEL_BYTES 2u /* at the end; moat 0.2 does not send them */

static const char urls[] = "https://10.0.0.1:2380,https://[::1]:2380";

static struct peer_hello example(void)
{
    return (struct peer_hello){.oldest = 1,
                               .newest = 3,
                               .cluster = 0x1122334455667788,
                               .from = 0x3e,
                               .to = 0x3f,
                               .urls = slice_str(urls)};
}

/* Without its frame. */
static struct slice body_of(const struct buf *message)
{
    assert_int_equal(load_u32(message->p), message->n - FRAME_HEAD_BYTES);
    return slice_skip(buf_slice(message), FRAME_HEAD_BYTES);
}

static void a_hello_survives_the_way(void **state)
{
    (void)state;
    const struct peer_hello said = example();
    struct peer_hello got;
    struct buf bytes = {0};
    peer_hello_encode(&said, &bytes);
    assert_int_equal(peer_hello_decode(body_of(&bytes), &got), RC_OK);
    assert_int_equal(got.oldest, 1);
    assert_int_equal(got.newest, 3);
    assert_int_equal(got.cluster, said.cluster);
    assert_int_equal(got.from, 0x3e);
    assert_int_equal(got.to, 0x3f);
    assert_true(slice_eq(got.urls, said.urls));
    buf_fini(&bytes);
}

static void a_joining_member_announces_its_name(void **state)
{
    (void)state;
    struct peer_hello said = example();
    struct peer_hello got;
    struct buf bytes = {0};
    said.name = SLICE_LIT("new");
    said.starting = true; /* meaningless without an instance */
    peer_hello_encode(&said, &bytes);
    struct slice body = body_of(&bytes);
    assert_int_equal(peer_hello_decode(body, &got), RC_OK);
    assert_true(slice_is(got.name, "new") && got.instance == 0 && !got.starting);
    assert_int_equal(peer_hello_decode(slice_of(body.p, body.n - 1), &got), RC_OK);
    assert_int_equal(got.name.n, 0);
    buf_fini(&bytes);
}

static void an_answer_survives_the_way(void **state)
{
    (void)state;
    struct peer_answer got;
    struct buf bytes = {0};
    peer_answer_encode(&(struct peer_answer){PEER_REMOVED, 1, SLICE_LIT("it was removed")}, &bytes);
    assert_int_equal(peer_answer_decode(body_of(&bytes), &got), RC_OK);
    assert_int_equal(got.refusal, PEER_REMOVED);
    assert_int_equal(got.version, 1);
    assert_true(slice_eq(got.why, SLICE_LIT("it was removed")));
    buf_fini(&bytes);
}

/* They must be the same in all versions: docs/internals/formats/peer.md. */
static void the_bytes_are_those_of_the_format(void **state)
{
    static const uint8_t hello[] = {32, 0, 0, 0, 1, 1, 5, 0, 0, 0, 0, 0, 0, 0, 6,   0, 0, 0,
                                    0,  0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 1, 0, 'u', 1, 4, 3};
    static const uint8_t answer[] = {7, 0, 0, 0, 1, 1, 1, 0, 'w', 4, 3};
    struct buf bytes = {0};
    (void)state;
    peer_hello_encode(&(struct peer_hello){1, 1, 5, 6, 7, SLICE_LIT("u"), true, 4, 3}, &bytes);
    assert_int_equal(bytes.n, sizeof(hello));
    assert_memory_equal(bytes.p, hello, sizeof(hello));
    buf_clear(&bytes);
    peer_answer_encode(&(struct peer_answer){PEER_REFUSED, 1, SLICE_LIT("w"), 4, 3}, &bytes);
    assert_int_equal(bytes.n, sizeof(answer));
    assert_memory_equal(bytes.p, answer, sizeof(answer));
    buf_fini(&bytes);
}

static void what_is_cut_is_refused_and_what_is_added_ignored(void **state)
{
    (void)state;
    const struct peer_hello said = example();
    struct peer_hello hello;
    struct peer_answer answer;
    struct buf h = {0};
    struct buf a = {0};
    peer_hello_encode(&said, &h);
    peer_answer_encode(&(struct peer_answer){PEER_REFUSED, 1, SLICE_LIT("why")}, &a);
    for (size_t n = 0; n < body_of(&h).n - LEVEL_BYTES; n++)
        assert_int_equal(peer_hello_decode(slice_of(body_of(&h).p, n), &hello), RC_MALFORMED);
    for (size_t n = 0; n < body_of(&a).n - LEVEL_BYTES; n++)
        assert_int_equal(peer_answer_decode(slice_of(body_of(&a).p, n), &answer), RC_MALFORMED);
    buf_append_str(&h, "of a later version");
    buf_append_str(&a, "of a later version");
    assert_int_equal(peer_hello_decode(slice_skip(buf_slice(&h), 4), &hello), RC_OK);
    assert_true(slice_eq(hello.urls, said.urls));
    a.p[FRAME_HEAD_BYTES] = 200; /* a kind of refusal that is not known here */
    assert_int_equal(peer_answer_decode(slice_skip(buf_slice(&a), 4), &answer), RC_OK);
    assert_int_equal(answer.refusal, PEER_REFUSED);
    buf_fini(&h);
    buf_fini(&a);
}

static void a_member_that_names_no_level_supports_level_3(void **state)
{
    static const uint8_t old_hello[] = {1, 1, 5, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0,   0,
                                        0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 1, 0, 'u', 0};
    static const uint8_t old_answer[] = {0, 1, 0, 0};
    struct peer_hello hello;
    struct peer_answer answer;
    (void)state;
    assert_int_equal(peer_hello_decode(slice_of(old_hello, sizeof(old_hello)), &hello), RC_OK);
    assert_int_equal(hello.level, 3);
    assert_int_equal(hello.founding_level, 0);
    assert_int_equal(peer_answer_decode(slice_of(old_answer, sizeof(old_answer)), &answer), RC_OK);
    assert_int_equal(answer.level, 3);
    assert_int_equal(answer.founding_level, 0);
}

static void the_newest_version_that_both_speak_is_used(void **state)
{
    static const struct {
        unsigned oldest, newest, version;
    } cases[] = {
        {PEER_VERSION_OLDEST, PEER_VERSION_NEWEST, PEER_VERSION_NEWEST},
        {PEER_VERSION_NEWEST, PEER_VERSION_NEWEST + 1, PEER_VERSION_NEWEST},
        {PEER_VERSION_NEWEST + 1, PEER_VERSION_NEWEST + 2, 0},
        {0, PEER_VERSION_OLDEST - 1, 0},
        {0, PEER_VERSION_OLDEST, PEER_VERSION_OLDEST},
        {255, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct peer_hello h = {.oldest = cases[i].oldest, .newest = cases[i].newest};
        assert_int_equal(peer_version(&h), cases[i].version);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hello_survives_the_way),
        cmocka_unit_test(a_joining_member_announces_its_name),
        cmocka_unit_test(an_answer_survives_the_way),
        cmocka_unit_test(the_bytes_are_those_of_the_format),
        cmocka_unit_test(what_is_cut_is_refused_and_what_is_added_ignored),
        cmocka_unit_test(a_member_that_names_no_level_supports_level_3),
        cmocka_unit_test(the_newest_version_that_both_speak_is_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
