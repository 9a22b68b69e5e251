/* The retry function against models of ufw's limit and of fail2ban, with their default settings. */
#include "ssh/client/retry.h"

#include "core/base/cc.h"
#include "core/base/rng.h"
#include "core/env/env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define STEP_MS  100u
#define START_MS 1000000u
#define SEEDS    50u
#define HOUR_S   3600u

struct events {
    uint64_t at_ms[8192];
    size_t n;
};

struct program {
    enum ssh_retry_share share;
    struct ssh_retry retry;
    bool connected;
    uint64_t last_ms, longest_pause_ms;
};

/* One host, and the programs of one machine that connect to it. */
struct world {
    struct rng rng;
    uint64_t now_ms;
    enum ssh_retry_result sshd;           /* the answer to a connection that passes the firewall */
    struct events counted;                /* by ufw */
    uint64_t refusals, first_ms, last_ms; /* fail2ban's record */
    unsigned attempts, blocked;
    bool banned;
    struct program programs[3];
    size_t n;
};

static void add(struct events *e, uint64_t now_ms)
{
    assert_true(e->n < ARRAY_LEN(e->at_ms));
    e->at_ms[e->n++] = now_ms;
}

static size_t recent(const struct events *e, uint64_t now_ms, uint64_t s)
{
    size_t n = 0;
    while (n < e->n && now_ms - e->at_ms[e->n - 1 - n] <= s * 1000)
        n++;
    return n;
}

static bool passes_ufw(struct world *w)
{
    add(&w->counted, w->now_ms);
    if (recent(&w->counted, w->now_ms, 30) < 6)
        return true;
    add(&w->counted, w->now_ms);
    w->blocked++;
    return false;
}

/* fail2ban keeps no list of times. It scales its count to the last 10 minutes, and rounds it. */
static void count_refusal(struct world *w)
{
    const uint64_t find_ms = 600000;
    if (w->now_ms - w->last_ms > find_ms) {
        w->refusals = 0;
        w->first_ms = w->now_ms;
    }
    const uint64_t span_ms = w->now_ms - w->first_ms;
    if (span_ms > find_ms) {
        w->refusals = (w->refusals * find_ms + span_ms / 2) / span_ms;
        w->first_ms = w->now_ms - find_ms;
    }
    w->last_ms = w->now_ms;
    w->banned |= ++w->refusals >= 5;
}

static void attempt(struct world *w, struct program *p)
{
    enum ssh_retry_result result = w->sshd;
    if (result != SSH_ATTEMPT_UNANSWERED && !passes_ufw(w))
        result = SSH_ATTEMPT_FAILED;
    if (result == SSH_ATTEMPT_REFUSED)
        count_refusal(w);
    w->attempts++;
    if (p->last_ms && w->now_ms - p->last_ms > p->longest_pause_ms)
        p->longest_pause_ms = w->now_ms - p->last_ms;
    p->last_ms = w->now_ms;
    p->connected = result == SSH_ATTEMPT_WORKED;
    ssh_retry_begin(&p->retry, w->now_ms * NS_PER_MS);
    ssh_retry_end(&p->retry, result, w->now_ms * NS_PER_MS, rng_below(&w->rng, UINT32_MAX));
}

static void run_ms(struct world *w, uint64_t ms)
{
    for (uint64_t end_ms = w->now_ms + ms; w->now_ms < end_ms; w->now_ms += STEP_MS)
        for (struct program *p = w->programs; p < w->programs + w->n; p++)
            if (!p->connected && ssh_retry_due_ns(&p->retry, p->share) <= w->now_ms * NS_PER_MS)
                attempt(w, p);
}

static void run(struct world *w, uint64_t s)
{
    run_ms(w, s * 1000);
}

static void world_init(struct world *w, uint64_t seed, enum ssh_retry_result sshd)
{
    *w = (struct world){.now_ms = START_MS, .sshd = sshd};
    rng_seed(&w->rng, seed);
}

static struct program *start(struct world *w, enum ssh_retry_share share)
{
    w->programs[w->n].share = share;
    return &w->programs[w->n++];
}

static void member_returns(struct world *w)
{
    ssh_retry_wake(&w->programs[0].retry, SSH_SIGN_CHANGED, w->now_ms * NS_PER_MS);
}

static void a_member_returns_within_12_s_of_a_late_sshd_and_is_never_blocked(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_FAILED);
        const struct program *member = start(&w, SSH_SHARE_MEMBER);
        run(&w, rng_below(&w.rng, 20));
        member_returns(&w);
        run(&w, rng_below(&w.rng, 300));
        w.sshd = SSH_ATTEMPT_WORKED;
        run(&w, 12);
        assert_true(member->connected);
        assert_int_equal(w.blocked, 0);
        assert_true(member->longest_pause_ms <= 12000);
    }
}

static void a_boot_with_sshd_10_s_late_leaves_room_for_the_administrator(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_FAILED);
        const struct program *member = start(&w, SSH_SHARE_MEMBER);
        run(&w, rng_below(&w.rng, 8));
        start(&w, SSH_SHARE_BESIDE_MEMBER);
        run_ms(&w, START_MS + 10000 - w.now_ms);
        w.sshd = SSH_ATTEMPT_WORKED;
        while (!member->connected)
            run(&w, 1);
        assert_true(passes_ufw(&w));
    }
}

static void a_connection_from_the_member_ends_the_pause(void **state)
{
    struct world w;
    (void)state;
    world_init(&w, 1, SSH_ATTEMPT_FAILED);
    const struct program *member = start(&w, SSH_SHARE_MEMBER);
    run(&w, 600);
    while (member->last_ms + STEP_MS < w.now_ms)
        run_ms(&w, STEP_MS);
    w.sshd = SSH_ATTEMPT_WORKED;
    run(&w, 1);
    assert_false(member->connected);
    member_returns(&w);
    run_ms(&w, STEP_MS);
    assert_true(member->connected);
}

/* The administrator causes the block. The member keeps connecting, as if it restarted in a loop. */
static void a_block_ends_although_all_programs_of_a_machine_keep_trying(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 2 * SEEDS; seed++) {
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_FAILED);
        start(&w, seed % 2 ? SSH_SHARE_MEMBER : SSH_SHARE_CLIENT);
        while (w.n < (seed % 2 ? 3u : 2u)) {
            run(&w, rng_below(&w.rng, 60));
            start(&w, seed % 2 ? SSH_SHARE_BESIDE_MEMBER : SSH_SHARE_CLIENT);
        }
        for (unsigned i = 0; i < 10; i++)
            (void)passes_ufw(&w);
        w.sshd = SSH_ATTEMPT_WORKED;
        for (unsigned s = 0; s < 300; s++) {
            member_returns(&w);
            run(&w, 1);
        }
        for (size_t i = 0; i < w.n; i++)
            assert_true(w.programs[i].connected);
    }
}

static void refused_logins_of_a_machine_cause_no_ban(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_REFUSED);
        start(&w, seed % 2 ? SSH_SHARE_MEMBER : SSH_SHARE_CLIENT);
        while (w.n < (seed % 4 == 1 ? 3u : 2u)) {
            run(&w, rng_below(&w.rng, 600));
            start(&w, seed % 2 ? SSH_SHARE_BESIDE_MEMBER : SSH_SHARE_CLIENT);
        }
        run(&w, rng_below(&w.rng, 1500));
        if (seed % 4 == 3) /* an operator restarts the member */
            w.programs[0].retry = (struct ssh_retry){0};
        run(&w, HOUR_S);
        assert_false(w.banned);
        w.sshd = SSH_ATTEMPT_WORKED;
        run(&w, 721);
        assert_true(w.programs[0].connected);
    }
}

static void a_member_that_restarts_in_a_loop_causes_no_ban(void **state)
{
    struct world w;
    (void)state;
    world_init(&w, 1, SSH_ATTEMPT_REFUSED);
    start(&w, SSH_SHARE_MEMBER);
    start(&w, SSH_SHARE_BESIDE_MEMBER);
    for (unsigned s = 0; s < HOUR_S; s += 5) {
        member_returns(&w);
        run(&w, 5);
    }
    assert_false(w.banned);
}

static void a_restart_after_a_repair_ends_the_pause_after_a_refusal(void **state)
{
    (void)state;
    for (uint64_t s = 1; s < 700; s += 17) {
        struct world w;
        world_init(&w, s, SSH_ATTEMPT_REFUSED);
        const struct program *member = start(&w, SSH_SHARE_MEMBER);
        run(&w, 2);
        member_returns(&w);                /* the boot that has caused the refusal */
        for (uint64_t i = 0; i < s; i++) { /* the member keeps sending its hello */
            ssh_retry_wake(&w.programs[0].retry, SSH_SIGN_RUNNING, w.now_ms * NS_PER_MS);
            run(&w, 1);
        }
        w.sshd = SSH_ATTEMPT_WORKED;
        member_returns(&w);
        run_ms(&w, STEP_MS);
        assert_true(member->connected);
    }
}

static void a_connection_that_closes_during_two_logins_counts_as_refused(void **state)
{
    struct world w;
    (void)state;
    world_init(&w, 1, SSH_ATTEMPT_CLOSED);
    start(&w, SSH_SHARE_MEMBER);
    run(&w, 10);
    assert_int_equal(w.attempts, 1);
    run(&w, 2);
    assert_int_equal(w.attempts, 2);
    run(&w, 700);
    assert_int_equal(w.attempts, 2);
}

static void a_starting_server_gets_three_quick_logins_and_no_block(void **state)
{
    struct world w;
    (void)state;
    world_init(&w, 1, SSH_ATTEMPT_EARLY);
    start(&w, SSH_SHARE_MEMBER);
    run(&w, 4);
    assert_int_equal(w.attempts, 3);
    run(&w, HOUR_S);
    assert_int_equal(w.blocked, 0);
}

static void sessions_that_end_at_once_leave_room_for_the_administrator(void **state)
{
    struct world w;
    (void)state;
    world_init(&w, 1, SSH_ATTEMPT_WORKED);
    struct program *client = start(&w, SSH_SHARE_CLIENT);
    for (unsigned s = 0; s < 600; s++) {
        client->connected = false;
        run(&w, 1);
        assert_true(recent(&w.counted, w.now_ms, 30) <= 4);
    }
    assert_true(w.attempts > 60);
}

static unsigned attempts_in_a_minute(struct world *w)
{
    unsigned before = w->attempts;
    run(w, 60);
    return w->attempts - before;
}

static void a_silent_host_or_a_hub_is_retried_quickly_for_two_minutes(void **state)
{
    (void)state;
    for (unsigned hub = 0; hub <= 1; hub++) {
        struct world w;
        world_init(&w, 1, hub ? SSH_ATTEMPT_FAILED : SSH_ATTEMPT_UNANSWERED);
        struct program *client = start(&w, SSH_SHARE_CLIENT);
        client->retry.host = hub ? SSH_HOST_HUB : SSH_HOST_DEFENDED;
        run(&w, 120);
        assert_true(client->longest_pause_ms <= SSH_RETRY_QUICK_MS_MAX);
        run(&w, 2);
        assert_in_range(attempts_in_a_minute(&w), 1, 2);
        w.sshd = SSH_ATTEMPT_WORKED;
        run(&w, 36);
        assert_true(client->connected);
    }
}

static void an_exempt_host_is_always_retried_quickly(void **state)
{
    struct world w;
    (void)state;
    world_init(&w, 1, SSH_ATTEMPT_FAILED);
    struct program *client = start(&w, SSH_SHARE_CLIENT);
    client->retry.host = SSH_HOST_EXEMPT;
    run(&w, 600);
    assert_true(client->longest_pause_ms <= SSH_RETRY_QUICK_MS_MAX);
}

static void start_outbound(struct world *w, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        start(w, SSH_SHARE_MEMBER)->retry.sharers = count;
        run_ms(w, rng_below(&w->rng, 1000));
    }
}

static bool all_are_connected(const struct world *w)
{
    for (size_t i = 0; i < w->n; i++)
        if (!w->programs[i].connected)
            return false;
    return true;
}

/* The host is off, then rejects connections, and then has an sshd but no server yet. */
static void outbound_members_behind_one_nat_are_never_blocked_by_a_boot(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 12 * SEEDS; seed++) {
        const unsigned count = 1 + (unsigned)(seed % 3);
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_UNANSWERED);
        start_outbound(&w, count);
        run(&w, rng_below(&w.rng, 60));
        w.sshd = SSH_ATTEMPT_FAILED;
        run(&w, rng_below(&w.rng, 5));
        w.sshd = SSH_ATTEMPT_EARLY;
        run(&w, rng_below(&w.rng, seed % 2 ? 10 : 200));
        w.sshd = SSH_ATTEMPT_WORKED;
        run(&w, count < 3 ? 28 : 35);
        assert_true(all_are_connected(&w));
        assert_int_equal(w.blocked, 0);
    }
}

static void outbound_members_return_within_5_s_of_a_quick_boot(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_UNANSWERED);
        start_outbound(&w, 2);
        run(&w, 20);
        w.sshd = SSH_ATTEMPT_EARLY;
        run_ms(&w, rng_below(&w.rng, SSH_RETRY_OUTBOUND_MS));
        w.sshd = SSH_ATTEMPT_WORKED;
        run(&w, 5);
        assert_true(all_are_connected(&w));
    }
}

static void a_block_of_a_shared_nat_ends(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        struct world w;
        world_init(&w, seed, SSH_ATTEMPT_WORKED);
        for (int i = 0; i < 6; i++)
            (void)passes_ufw(&w);
        start_outbound(&w, 2 + seed % 2);
        run(&w, 120);
        assert_true(w.blocked > 1);
        assert_true(all_are_connected(&w));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_returns_within_12_s_of_a_late_sshd_and_is_never_blocked),
        cmocka_unit_test(a_boot_with_sshd_10_s_late_leaves_room_for_the_administrator),
        cmocka_unit_test(a_connection_from_the_member_ends_the_pause),
        cmocka_unit_test(a_block_ends_although_all_programs_of_a_machine_keep_trying),
        cmocka_unit_test(refused_logins_of_a_machine_cause_no_ban),
        cmocka_unit_test(a_member_that_restarts_in_a_loop_causes_no_ban),
        cmocka_unit_test(a_restart_after_a_repair_ends_the_pause_after_a_refusal),
        cmocka_unit_test(a_connection_that_closes_during_two_logins_counts_as_refused),
        cmocka_unit_test(a_starting_server_gets_three_quick_logins_and_no_block),
        cmocka_unit_test(sessions_that_end_at_once_leave_room_for_the_administrator),
        cmocka_unit_test(a_silent_host_or_a_hub_is_retried_quickly_for_two_minutes),
        cmocka_unit_test(an_exempt_host_is_always_retried_quickly),
        cmocka_unit_test(outbound_members_behind_one_nat_are_never_blocked_by_a_boot),
        cmocka_unit_test(outbound_members_return_within_5_s_of_a_quick_boot),
        cmocka_unit_test(a_block_of_a_shared_nat_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
