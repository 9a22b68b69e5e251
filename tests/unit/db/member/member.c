/* A member is who its data say, and leaves nothing to replay. */
#include "db/member/inner.h"
#include "db/mvcc/map_storage.h"
#include "db/raft/driver.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

struct watcher {
    struct member_observer observer;
    unsigned applied;
    unsigned proposed;
    uint64_t leader;
};

static void applied(struct member_observer *o, struct state *s, const struct wal_entry *e,
                    struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns)
{
    struct watcher *w = CONTAINER_OF(o, struct watcher, observer);
    (void)took_ns;
    assert_int_equal(state_applied(s), e->index);
    assert_int_equal(reply->error, ETCD_OK);
    w->applied++;
    w->proposed += p != NULL;
}

static void led(struct member_observer *o, uint64_t leader)
{
    CONTAINER_OF(o, struct watcher, observer)->leader = leader;
}

static void observers_see_each_entry_and_who_leads(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    struct watcher w = {.observer = {.applied = applied, .led = led}};
    lab_open(&l);
    member_observe(l.node.member, &w.observer);
    assert_int_equal(w.leader, NODE_ID);
    assert_true(lab_put(&l, &a, "k", 1));
    lab_run(&l);
    assert_int_equal(w.applied, 1);
    assert_int_equal(w.proposed, 1);
    lab_add_voter(&l);
    lab_pass_ms(&l, CONSENSUS_ELECTION_MS);
    lab_pass_ms(&l, CONSENSUS_ELECTION_MS);
    assert_int_equal(w.leader, 0);
    lab_close(&l);
}

static void after_a_clean_stop_nothing_is_replayed(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    assert_true(lab_put(&l, &a, "k", 1));
    lab_run(&l);
    uint64_t last = state_applied(l.node.state);
    lab_restart(&l, false);
    assert_true(state_flushed(l.node.state) >= last);
    assert_int_equal(kv_revision(state_kv(l.node.state)), 2);
    lab_close(&l);
}

static uint64_t forgotten_after(struct lab *l, int writes)
{
    struct asker a;
    for (int i = 0; i < writes; i++) {
        assert_true(lab_put(l, &a, "k", 1));
        lab_run(l);
        lab_pass_ms(l, 100); /* storage has it */
        lab_run(l);
    }
    return l->node.member->consensus->raft.trail.offset;
}

/* Else another member that gets a copy of the state lacks what came after it. */
static void the_log_is_kept_while_somebody_needs_it(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    uint64_t before = forgotten_after(&l, 100);
    assert_true(before > 0);
    member_keep_log(l.node.member, 0x99, 20 * (uint64_t)NS_PER_S);
    assert_int_equal(forgotten_after(&l, 100), before);
    lab_pass_ms(&l, 10000);
    assert_true(forgotten_after(&l, 100) > before);
    lab_close(&l);
}

static void steady_writes_do_not_delay_a_trim(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    const struct member *m = l.node.member;
    for (unsigned ms = 0; ms < STATE_DELAY_MS / 2; ms += 10) {
        assert_true(lab_put(&l, &a, "k", 1));
        lab_run(&l);
        lab_pass_ms(&l, 10);
        assert_true(state_applied(m->state) < m->trimmed + m->opt.trim_step + 30);
    }
    lab_close(&l);
}

static void a_start_skips_what_the_first_trim_removes(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    member_keep_log(l.node.member, 0x99, 1000 * (uint64_t)NS_PER_S);
    assert_int_equal(forgotten_after(&l, 1000), 0);
    uint64_t bytes = wal_disk_bytes(l.node.member->wal);
    uint64_t stored = state_applied(l.node.state);
    lab_restart(&l, false);
    const struct member *m = l.node.member;
    assert_in_range(wal_first_index(m->wal), 2, stored - m->opt.trailing + 1);
    assert_true(wal_disk_bytes(m->wal) >= bytes);
    (void)forgotten_after(&l, 20);
    assert_true(wal_disk_bytes(m->wal) < bytes);
    lab_close(&l);
}

static enum rc open_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    (void)err;
    *id = (struct member_identity){.cluster = 0x2222, .member = NODE_ID};
    *out = arg;
    return RC_OK;
}

static enum rc refuse(void *arg, enum rc rc, uint64_t index, struct err *err)
{
    (void)arg;
    assert_int_equal(rc, RC_OK);
    return err_set(err, RC_NOT_FOUND, "no log for entry %d", (int)index);
}

/* The data's address counts; and who opens it may refuse to begin a log. */
static void the_data_say_who_it_is(void **state)
{
    (void)state;
    struct lab l;
    struct err err = {0};
    struct member *m = NULL;
    lab_open(&l);
    node_stop(&l.node);
    sim_disk_restart(l.disk);
    timers_fini(&l.node.timers);
    struct member_options opt = {.env = &l.node.env,
                                 .address = "http://elsewhere:2380",
                                 .log_dir = "/wal",
                                 .segment_bytes = 32u << 10,
                                 .trim_step = 1,
                                 .entry_bytes_max = 1000,
                                 .storage_name = "storage",
                                 .arg = l.storage,
                                 .open_storage = open_storage};
    assert_int_equal(member_open(&opt, &m, &err), RC_OK);
    assert_string_equal(member_identity(m).address, NODE_URL);
    member_stop(m);
    member_free(m);
    sim_disk_restart(l.disk);
    opt.loaded = refuse;
    assert_int_equal(member_open(&opt, &m, &err), RC_NOT_FOUND);
    assert_int_equal(strncmp(err.text, "no log for entry ", 17), 0);
    member_free(m);
    timers_fini(&l.node.timers);
    storage_close(l.storage);
    sim_disk_free(l.disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(observers_see_each_entry_and_who_leads),
        cmocka_unit_test(after_a_clean_stop_nothing_is_replayed),
        cmocka_unit_test(the_log_is_kept_while_somebody_needs_it),
        cmocka_unit_test(steady_writes_do_not_delay_a_trim),
        cmocka_unit_test(a_start_skips_what_the_first_trim_removes),
        cmocka_unit_test(the_data_say_who_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
