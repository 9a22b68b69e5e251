/* Who asks need not know which HTTP is spoken. */
#include "asker.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct lab lab;
static struct asker asker;

static void begin(unsigned version)
{
    lab_open(&lab, NULL, UINT64_MAX);
    asker_open(&asker, &lab, version, NULL);
    asker_journal(&asker);
}

static void end(void)
{
    asker_close(&asker, RC_CLOSED);
    buf_fini(&asker.journal);
    lab_close(&lab);
}

static void test_answers_are_the_same(void **state)
{
    (void)state;
    for (unsigned version = 1; version <= 2; version++) {
        struct question q = {.left = 3, .ended = true};
        begin(version);
        asker_ask(&asker, "POST", "/echo", &q);
        assert_string_equal(asker_journal(&asker), "200 text/plain\ndata bbb\nend\nclose ok\n");
        assert_null(q.source.ops); /* released */
        asker_ask(&asker, "HEAD", "/list?2", NULL);
        assert_string_equal(asker_journal(&asker), "200 text/plain\nend\nclose ok\n");
        end();
    }
}

static void test_a_lost_connection_ends_what_is_on_it(void **state)
{
    (void)state;
    for (unsigned version = 1; version <= 2; version++) {
        struct question q = {0};
        begin(version);
        asker_ask(&asker, "POST", "/hold", &q);
        asker.below.why = "unplugged";
        asker_close(&asker, RC_CLOSED);
        assert_string_equal(asker_journal(&asker), "close closed\nlost closed: unplugged\n");
        assert_null(q.source.ops);
        end();
    }
}

/* As who asked for something else may do. */
static void test_the_head_of_an_answer_may_be_enough(void **state)
{
    (void)state;
    for (unsigned version = 1; version <= 2; version++) {
        struct question q = {.ended = true};
        begin(version);
        asker.curt = true;
        asker_ask(&asker, "GET", "/list?3", &q);
        assert_memory_equal(asker_journal(&asker), "200 text/plain\nclose closed", 27);
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_are_the_same),
        cmocka_unit_test(test_the_head_of_an_answer_may_be_enough),
        cmocka_unit_test(test_a_lost_connection_ends_what_is_on_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
