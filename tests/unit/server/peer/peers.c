/* Members find each other and agree, over connections that come and go. */
#include "lab.h"

#include "db/state/members.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct lab lab;

static struct lab *opened(void)
{
    lab_open(&lab);
    for (size_t i = 0; i < LAB_SIDES; i++)
        lab_start(&lab, i);
    lab_until(&lab, lab_all_connected);
    return &lab;
}

static void put(struct lab *l)
{
    const struct pb_put_request r = {.key = SLICE_LIT("k"), .value = SLICE_LIT("v")};
    lab_write(l, RAFT_REQUEST_PUT, &wire_put_request, &r);
}

static bool all_have_written(struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++)
        if (l->sides[i].member && kv_revision(state_kv(member_state(l->sides[i].member))) < 2)
            return false;
    return true;
}

static bool all_are_measured(struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++)
        for (size_t k = 0; k < LAB_SIDES; k++)
            if (i != k && peers_rtt_ns(l->sides[i].peers, LAB_FIRST + k) == 0)
                return false;
    return true;
}

static void members_find_each_other(void **state)
{
    (void)state;
    struct lab *l = opened();
    put(l);
    lab_until(l, all_have_written);
    lab_until(l, all_are_measured);
    for (size_t i = 0; i < LAB_SIDES; i++) {
        assert_string_equal(peers_last_error(l->sides[i].peers, LAB_FIRST + (i + 1) % LAB_SIDES),
                            "");
        assert_int_equal(peers_rtt_ns(l->sides[i].peers, 0x9999), 0);
    }
    assert_string_equal(l->logged, "");
    lab_close(l);
}

static bool is_missed(struct lab *l)
{
    return peers_last_error(l->sides[0].peers, LAB_FIRST + 2)[0] &&
           peers_last_error(l->sides[1].peers, LAB_FIRST + 2)[0];
}

static void a_member_may_be_away(void **state)
{
    (void)state;
    struct lab *l = opened();
    lab_stop(l, 2);
    lab_until(l, is_missed);
    put(l);
    lab_start(l, 2);
    lab_until(l, lab_all_connected);
    lab_until(l, all_have_written);
    assert_string_equal(peers_last_error(l->sides[0].peers, LAB_FIRST + 2), "");
    lab_close(l);
}

static bool is_told(struct lab *l)
{
    return l->sides[2].removed > 0;
}

static void who_was_removed_is_told(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct pb_member self = {.id = LAB_FIRST};
    struct pb_member gone = {.id = LAB_FIRST + 2};
    const struct pb_member_change_request r = {.self = &self, .member = &gone};
    lab_write(l, RAFT_REQUEST_MEMBER_REMOVE, &wire_member_change_request, &r);
    lab_until(l, is_told);
    lab_close(l);
}

static void say_that_it_is_at(struct lab *l, size_t i, const char *text)
{
    struct pb_member self = {.id = LAB_FIRST};
    struct slice url = slice_str(text);
    struct pb_member moved = {.id = LAB_FIRST + i, .peer_urls = &url, .peer_urls_n = 1};
    const struct pb_member_change_request r = {.self = &self, .member = &moved};
    lab_write(l, RAFT_REQUEST_MEMBER_UPDATE, &wire_member_change_request, &r);
}

#define NOWHERE "http://127.0.0.1:1"

static bool all_believe_it(struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++) {
        const struct members *ms = state_members(member_state(l->sides[i].member));
        bool believes = false;
        for (size_t k = 0; k < ms->n; k++)
            believes = believes || slice_eq(ms->v[k]->m.peer_urls[0], SLICE_LIT(NOWHERE));
        if (!believes)
            return false;
    }
    return true;
}

/* That it has moved stands in an entry that the other can only get once it answers. */
static void move_while_one_is_away(struct lab *l)
{
    put(l); /* by now there is a leader */
    size_t leader = lab_leader(l);
    size_t away = (leader + 1) % LAB_SIDES;
    say_that_it_is_at(l, leader, NOWHERE);
    lab_until(l, all_believe_it);
    lab_stop(l, away);
    say_that_it_is_at(l, leader, l->sides[leader].url);
    put(l);
    lab_start(l, away);
    lab_until(l, lab_all_connected);
    lab_until(l, all_have_written);
    lab_close(l);
}

static void who_was_away_finds_a_member_that_has_moved(void **state)
{
    (void)state;
    move_while_one_is_away(opened());
}

static void a_moved_member_confirms_its_instance_at_the_new_url(void **state)
{
    (void)state;
    lab_open(&lab);
    lab.instance = 1;
    for (size_t i = 0; i < LAB_SIDES; i++)
        lab_start(&lab, i);
    lab_until(&lab, lab_all_connected);
    move_while_one_is_away(&lab);
}

static bool is_reached(struct lab *l)
{
    return peers_rtt_ns(l->sides[0].peers, LAB_FIRST + 1) > 0;
}

/* Members that were replaced long ago, or others that connect, do not keep out who leads now. */
static void the_newest_guests_count(void **state)
{
    (void)state;
    struct lab *l = &lab;
    lab_open(l);
    lab_start(l, 0);
    struct peers *p = l->sides[0].peers;
    for (uint64_t i = 0; i < 2 * PEERS_MAX; i++)
        peers_note_announced(p, 1000 + i, slice_str(l->sides[0].url));
    assert_int_equal(p->announced_n, PEERS_MAX);
    assert_int_equal(p->announced[0].id, 1000 + PEERS_MAX);
    assert_int_equal(p->announced[PEERS_MAX - 1].id, 1000 + 2 * PEERS_MAX - 1);
    lab_start(l, 1);
    lab_until(l, is_reached);
    for (uint64_t i = 0; i < 2 * PEERS_MAX; i++)
        peers_note_announced(p, 2000 + i, slice_str(l->sides[0].url));
    lab_turns(l, 10);
    assert_int_equal(p->n, PEERS_MAX);
    lab_close(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_find_each_other),
        cmocka_unit_test(a_member_may_be_away),
        cmocka_unit_test(who_was_removed_is_told),
        cmocka_unit_test(who_was_away_finds_a_member_that_has_moved),
        cmocka_unit_test(a_moved_member_confirms_its_instance_at_the_new_url),
        cmocka_unit_test(the_newest_guests_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
