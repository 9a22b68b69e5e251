/* The limits of applying entries ahead of the WAL that random seeds do not reach. */
#include "db/member/conflict.h"
#include "server/audit/log.h"
#include "unit/sim/scenario.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static uint64_t entries_ahead(const struct site *site)
{
    uint64_t applied = state_applied(site->node.state);
    return applied > durable_index(site) ? applied - durable_index(site) : 0;
}

/* The database's disk keeps working, as with --wal-dir. */
static void get_ahead(struct scenario *s, struct site *site)
{
    trouble_hang(site, SITE_WAL, MS(600000));
    scenario_pass(s, 2 * (uint64_t)STATE_DELAY_MS);
    scenario_await(s);
    assert_true(entries_ahead(site) > 100);
}

static void expect_recovery(struct scenario *s)
{
    trouble_end(s->c);
    s->pause_ms = 200;
    scenario_pass(s, 3000);
    scenario_measure(s, 2000);
    EACH_SITE (site, s) {
        assert_int_equal(scenario_prompt_percent(s, site), 100);
        assert_string_equal(member_warning(site->node.member), "");
        assert_false(member_is_stalled(site->node.member));
    }
}

/* New connections make the members exchange their lineage. */
static void lose_power(struct scenario *s)
{
    struct site *ahead = s->c->opt.seed % 2 ? s->followers[0] : s->leader;
    get_ahead(s, ahead);
    net_down(ahead);
    scenario_pass(s, 2000);
    site_stop(ahead, true);
    assert_int_equal(s->result.power_losses_ahead, 1);
    expect_recovery(s);
}

static void a_member_that_loses_power_while_it_is_ahead_has_lost_no_data(void **state)
{
    (void)state;
    scenario_run(3, lose_power);
    scenario_run(5, lose_power);
}

static void shut_down(struct scenario *s)
{
    get_ahead(s, s->followers[0]);
    site_notify(s->followers[0], LIFE_STOP);
    assert_int_equal(s->result.shutdowns, 1);
    expect_recovery(s);
}

static void a_member_that_is_stopped_while_it_is_ahead_starts_again(void **state)
{
    (void)state;
    scenario_run(3, shut_down);
}

static void applying_ahead_stops_at_its_memory_limit(void **state)
{
    (void)state;
    enum { PUTS = CONSENSUS_AHEAD_BYTES / MEGABYTE + 8 };
    struct scenario s;
    scenario_init(&s, 3, 1);
    scenario_start(&s);
    struct site *ahead = s.followers[0];
    get_ahead(&s, ahead);
    s.pause_ms = 0;
    for (size_t i = 0; i < PUTS; i++) {
        if (i == PUTS / 2) /* one leader alone would stop at its limit of unacknowledged bytes */
            assert_int_equal(
                member_transfer(s.leader->node.member, s.followers[1]->links.id, MOVE_OPERATOR),
                RC_OK);
        scenario_put(&s, s.leader, MEGABYTE);
        scenario_pass(&s, 200);
    }
    assert_int_equal(scenario_failures(&s), 0);
    assert_in_range(state_unflushed_bytes(ahead->node.state), MEGABYTE,
                    CONSENSUS_AHEAD_BYTES + 2 * MEGABYTE);
    scenario_pass(&s, 5000);
    assert_true(member_is_stalled(ahead->node.member));
    expect_recovery(&s);
    scenario_fini(&s);
}

/* ---- The audit log ---- */

static void audit_everybody(struct scenario *s)
{
    AUTO(buf_fini) struct buf body = {0};
    struct pb_user_limits users[AUTH_MODEL_MAX]; /* the model expects all of its users */
    struct pb_limits_document document = {.audit = true, .users = users, .users_n = AUTH_MODEL_MAX};
    for (size_t i = 0; i < AUTH_MODEL_MAX; i++)
        users[i] = (struct pb_user_limits){.name = auth_model_user(i)};
    wire_encode(&wire_limits_set_request, &(struct pb_limits_set_request){&document}, &body);
    scenario_write(
        s, s->leader,
        &(struct member_request){.field = RAFT_REQUEST_LIMITS_SET, .body = buf_slice(&body)});
    scenario_await(s);
    assert_int_equal(scenario_failures(s), 0);
}

static uint64_t size_when_idle(struct scenario *s, const char *path)
{
    struct stat st;
    s->pause_ms = 0;
    scenario_pass(s, 1000);
    s->pause_ms = 200;
    assert_int_equal(stat(path, &st), 0);
    return (uint64_t)st.st_size;
}

/* The audit log is a real file, so random seeds have none. */
static void no_audit_line_is_ahead_of_the_wal(void **state)
{
    (void)state;
    char path[] = "/tmp/moat-sim-audit-XXXXXX";
    struct scenario s;
    struct audit_log *log = NULL;
    assert_int_equal(close(mkstemp(path)), 0);
    scenario_init(&s, 3, 1);
    struct site *ahead = &s.c->sites[0];
    assert_int_equal(audit_log_open(&ahead->node.env, path, &log, NULL), RC_OK);
    ahead->audit = audit_log_observer(log);
    EACH_SITE (site, &s)
        site->links.raises_new_cluster = true;
    scenario_start(&s);
    audit_everybody(&s);
    uint64_t before = size_when_idle(&s, path);
    trouble_hang(ahead, SITE_WAL, MS(600000));
    scenario_pass(&s, 2 * (uint64_t)STATE_DELAY_MS);
    uint64_t during = size_when_idle(&s, path);
    expect_recovery(&s);
    uint64_t after = size_when_idle(&s, path);
    site_stop(ahead, false);
    audit_log_close(log);
    scenario_fini(&s);
    unlink(path);
    assert_int_equal(during, before);
    assert_true(after > before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_loses_power_while_it_is_ahead_has_lost_no_data),
        cmocka_unit_test(a_member_that_is_stopped_while_it_is_ahead_starts_again),
        cmocka_unit_test(applying_ahead_stops_at_its_memory_limit),
        cmocka_unit_test(no_audit_line_is_ahead_of_the_wal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
