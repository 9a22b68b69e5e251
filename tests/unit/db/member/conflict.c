/* A member keeps track of a limited number of others, and unknown IDs cannot use up that room. */
#include "db/member/conflict.h"

#include "core/base/wr.h"
#include "db/member/inner.h"
#include "db/member/lineage.h"
#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define UNKNOWN_FIRST 0x1000u

static void report_as(struct member *to, uint64_t from)
{
    const struct lineage report = {.runs = {.first = 1, .n = 1, .v = {{from, RUN_IS_CURRENT}}}};
    AUTO(buf_fini) struct buf message = {0};
    struct err err = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_LINEAGE);
    lineage_encode(&report, &message);
    member_accepted(to, from);
    assert_int_equal(member_receive(to, from, buf_slice(&message), &err), RC_OK);
}

static void unknown_ids_do_not_keep_members_out(void **state)
{
    static struct group group;
    static const unsigned levels[GROUP_N] = {LEVEL_NEWEST, LEVEL_NEWEST, LEVEL_NEWEST};
    struct group *g = &group;
    (void)state;
    group_found(g, levels);
    for (unsigned i = 0; i < RUNS_SEEN_MAX; i++)
        report_as(g->m[0].node.member, UNKNOWN_FIRST + i);
    for (size_t i = 0; i < GROUP_N; i++)
        group_connect(g, i, true);
    for (size_t i = 1; i < GROUP_N; i++) /* the group's connections carry no reports otherwise */
        member_set_support(g->m[i].node.member, GROUP_FIRST,
                           (struct member_support){MEMBER_PROTOCOL_LINEAGE, LEVEL_NEWEST});
    group_lead(g, 0);
    group_pass_ms(g, 2 * (uint64_t)CONFLICT_REPORT_MS);
    for (size_t i = 1; i < GROUP_N; i++)
        assert_true(member_has_seen(g->m[0].node.member, g->m[i].node.member));
    group_close(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(unknown_ids_do_not_keep_members_out)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
