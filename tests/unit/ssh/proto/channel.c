/* Channels deliver each byte once and in order, within bounded memory, whatever else goes on. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MIB ((size_t)1 << 20)

static void a_slow_reader_costs_one_window_and_holds_up_nobody(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    struct stream *slow = lab_open(&lab.client, 0, 8 * MIB, 0);
    struct stream *quick = lab_open(&lab.client, 1, 4 * MIB, 0);
    far(slow)->stalls = true;
    lab_run(&lab, 100000);
    assert_true(is_whole(far(quick)));
    assert_in_range(far(slow)->got, 1, SSH_DATA_MAX);
    assert_in_range(slow->sent, SSH_WINDOW_MIN, far(slow)->got + SSH_WINDOW_MIN + 1);
    stream_read_on(far(slow));
    LAB_UNTIL(&lab, is_whole(far(slow)));
}

static void a_window_grows_to_fill_a_long_way_and_no_further(void **state)
{
    (void)state;
    for (int is_long = 0; is_long < 2; is_long++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.delay_ns = (is_long ? 20 : 1) * NS_PER_MS;
        assert_true(lab_login(&lab));
        struct stream *s = lab_open(&lab.client, 0, 40 * MIB, 0);
        s->stays = true;
        lab_run(&lab, 400); /* which is 100 MiB a second */
        assert_int_equal(far(s)->got, 40 * MIB);
        assert_int_equal(far(s)->channel->local_window_max,
                         is_long ? 40 * SSH_WINDOW_PER_MS : SSH_WINDOW_NEAR);
    }
}

/* Return the server's window after an upload over a round trip of 40 ms, with at most `flying`
 * bytes in flight. The client's key exchange takes 30 ms longer. */
static size_t window_after_upload(const char *version, size_t flying)
{
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.delay_ns = 20 * NS_PER_MS;
    lab.think_ns = 30 * NS_PER_MS;
    lab.flying_max = flying;
    lab.any_bytes = true;
    lab_start(&lab, false);
    LAB_UNTIL(&lab, lab.server.session->phase >= PHASE_SERVICE);
    lab.server.session->facts.version = version;
    LAB_UNTIL(&lab, lab.client.ready);
    struct stream *s = lab_open(&lab.client, 0, 24 * MIB, 0);
    s->stays = true;
    LAB_UNTIL(&lab, far(s)->got == 24 * MIB);
    return far(s)->channel->local_window_max;
}

static void a_window_for_openssh_grows_only_while_it_limits_the_rate(void **state)
{
    (void)state;
    const char *openssh = "SSH-2.0-OpenSSH_9.2p1";
    assert_int_equal(window_after_upload(openssh, MIB), SSH_WINDOW_OPENSSH);
    assert_in_range(window_after_upload(openssh, 32 * MIB), 12 * MIB, SSH_WINDOW_MAX);
    assert_in_range(window_after_upload("SSH-2.0-OpenSSH_10.7", MIB), 12 * MIB, SSH_WINDOW_MAX);
    assert_in_range(window_after_upload("SSH-2.0-Go", MIB), 12 * MIB, SSH_WINDOW_MAX);
}

static void a_slow_key_exchange_does_not_enlarge_the_window(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.think_ns = 30 * NS_PER_MS;
    assert_true(lab_login(&lab));
    struct stream *s = lab_open(&lab.client, 0, 0, 8 * MIB);
    s->stays = true;
    LAB_UNTIL(&lab, s->got == 8 * MIB);
    assert_int_equal(s->channel->local_window_max, SSH_WINDOW_NEAR);
}

static void a_finished_channel_is_aborted_only_if_its_data_makes_no_progress(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.delay_ns = 400 * NS_PER_MS;
    assert_true(lab_login(&lab));
    struct stream *both[] = {lab_open(&lab.client, 0, 8 * MIB, 0),
                             lab_open(&lab.client, 1, 8 * MIB, 0)};
    far(both[0])->stalls = true;
    LAB_UNTIL(&lab, both[1]->sent > 0);
    for (size_t i = 0; i < 2; i++) {
        ssh_channel_limit_drain(both[i]->channel, 1000);
        both[i]->layer.below->finish(both[i]->layer.below);
    }
    lab_run(&lab, 10000);
    assert_int_equal(both[0]->why, RC_CLOSED);
    assert_true(is_whole(far(both[1])));
}

static void refusals_keep_their_codes_and_sentences_apart(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.server.holds = true;
    assert_true(lab_login(&lab));
    struct stream *a = lab_open(&lab.client, 0, 0, 0);
    struct stream *b = lab_open(&lab.client, 1, 0, 0);
    lab_run(&lab, 100);
    ssh_channel_refuse(far(b)->channel, SSH_REFUSAL_CONNECT_FAILED, "Connection refused");
    ssh_channel_refuse(far(a)->channel, SSH_REFUSAL_PROHIBITED, "open failed: no permitopen");
    far(a)->channel = far(b)->channel = NULL;
    lab_run(&lab, 100);
    assert_int_equal(a->refusal, 1);
    assert_string_equal(a->text, "open failed: no permitopen");
    assert_int_equal(b->refusal, 2);
    assert_string_equal(b->text, "Connection refused");
}

static void a_channel_is_confirmed_when_its_backend_is_there_and_stays_half_open(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.server.holds = true;
    assert_true(lab_login(&lab));
    struct stream *s = lab_open(&lab.client, 0, 100, 0);
    FORGE(&lab.server, "buu", MSG_CHANNEL_WINDOW_ADJUST, 0u, 1u); /* late, for an earlier one */
    lab_run(&lab, 1000);
    assert_true(!s->layer.below && !s->closed);
    far(s)->stays = true;
    ssh_channel_accept(far(s)->channel, &far(s)->layer);
    lab_run(&lab, 100000);
    assert_true(far(s)->ended && !far(s)->closed && !s->ended);
    far(s)->stays = false;
    stream_send(far(s), MIB);
    LAB_UNTIL(&lab, is_whole(s) && is_whole(far(s)));
}

static void a_backend_may_come_after_the_opener_or_the_session_has_gone(void **state)
{
    (void)state;
    for (int canceled = 0; canceled < 2; canceled++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.server.holds = true;
        assert_true(lab_login(&lab));
        struct stream *s = lab_open(&lab.client, 0, 100, MIB);
        lab_run(&lab, 100);
        if (canceled)
            ssh_channel_cancel(s->channel);
        else
            hang_up(&lab.server);
        s->channel = NULL;
        ssh_channel_accept(far(s)->channel, &far(s)->layer);
        lab_run(&lab, 100);
        assert_true(far(s)->closed && s->got == 0);
        assert_int_equal(s->closed, !canceled);
    }
}

static void what_has_come_is_delivered_though_the_session_ends(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    struct stream *s = lab_open(&lab.client, 0, SSH_WINDOW_MIN, 0);
    far(s)->stalls = true;
    LAB_UNTIL(&lab, s->closed);
    ssh_session_end(lab.client.session, SSH_REASON_APPLICATION, "done");
    LAB_UNTIL(&lab, is_whole(far(s)));
}

static bool count_request(void *arg, struct slice name, struct slice body)
{
    (void)name;
    (void)body;
    ++*(unsigned *)arg;
    return true;
}

/* Send a keepalive on channel 0, as sshd does. Return whether the server has replied. */
static bool keepalive_is_answered(struct lab *lab)
{
    size_t before = lab->server.emitted;
    FORGE(&lab->client, "butb", MSG_CHANNEL_REQUEST, 0u, "keepalive@openssh.com", 1);
    lab_run(lab, 10);
    assert_false(lab->server.closed);
    return lab->server.emitted > before;
}

static void a_keepalive_after_the_peers_close_does_not_end_the_session(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    struct stream *s = lab_open(&lab.client, 0, SSH_WINDOW_MIN, 0);
    far(s)->stalls = true;
    LAB_UNTIL(&lab, s->closed);
    lab_run(&lab, 100);
    static const struct ssh_program_ops program = {.request = count_request};
    unsigned requests = 0;
    ssh_channel_set_program(far(s)->channel, &program, &requests);
    assert_true(keepalive_is_answered(&lab)); /* the server's reader has not finished */
    assert_int_equal(requests, 0);
    stream_read_on(far(s));
    lab_run(&lab, 100);
    assert_true(is_whole(far(s)));
    assert_false(keepalive_is_answered(&lab)); /* the channel no longer exists */

    struct stream *next = lab_open(&lab.server, 1, 100, 100); /* reuses the number */
    FORGE(&lab.client, "butb", MSG_CHANNEL_REQUEST, 0u, "keepalive@openssh.com", 1);
    FORGE(&lab.client, "bu", MSG_CHANNEL_FAILURE, 0u);
    lab_run(&lab, 100);
    assert_true(is_whole(next));
    assert_false(lab.server.closed);

    FORGE(&lab.client, "but", MSG_CHANNEL_DATA, 0u, "x"); /* late data remains an error */
    lab_run(&lab, 100);
    assert_int_equal(lab.server.rc, RC_PROTOCOL);
}

static void
a_backend_that_writes_before_it_reads_on_gets_all_from_a_peer_that_has_closed(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    struct stream *s = lab_open(&lab.client, 0, SSH_WINDOW_MIN, 4 * MIB);
    s->stalls = far(s)->echoes = true;
    lab_run(&lab, 100);
    s->layer.below->finish(s->layer.below);
    lab_run(&lab, 100);
    assert_true(is_whole(far(s)));
}

static void either_end_renews_keys_by_bytes_and_by_time_under_load(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.delay_ns = 200 * NS_PER_MS;
        lab.flying_max = 1;
        assert_true(lab_login(&lab));
        ssh_session_rekey_after((i % 2 ? &lab.server : &lab.client)->session, i < 2 ? MIB : 0,
                                i >= 2);
        struct stream *s = lab_open(&lab.client, 0, 5 * MIB, 5 * MIB);
        LAB_UNTIL(&lab, is_whole(s) && is_whole(far(s)));
        assert_in_range(lab.client.session->facts.exchanges, 3, 8);
    }
}

static void the_smallest_limit_starves_no_direction_and_comes_to_rest(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    ssh_session_rekey_after(lab.client.session, 1, 0);
    ssh_session_rekey_after(lab.server.session, 1, 0);
    struct stream *s = lab_open(&lab.client, 0, MIB, 8 * MIB);
    LAB_UNTIL(&lab, far(s)->ended);
    assert_true(s->got < 4 * MIB);
    lab_run(&lab, 1000);
    uint64_t exchanges = lab.client.session->facts.exchanges;
    lab_run(&lab, 1000);
    assert_true(is_whole(s));
    assert_int_equal(lab.client.session->facts.exchanges, exchanges);
}

/* As through a jump host. The inner ends are moved from their way onto the outer's channel. */
static void a_channel_carries_a_session(void **state)
{
    (void)state;
    static const struct ssh_opener opener = {stream_opened};
    AUTO(lab_fini) struct lab inner;
    lab_init(&inner, 1);
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.server.holds = true;
    assert_true(lab_login(&lab));
    inner.env = lab.env;
    lab_start(&inner, false);
    (void)ssh_channel_open(lab.client.session, &(struct ssh_open){SSH_CHANNEL_SESSION}, &opener,
                           ssh_session_layer(inner.client.session));
    lab_run(&lab, 100);
    ssh_channel_accept(lab.server.streams[0].channel, ssh_session_layer(inner.server.session));
    lab.server.streams[0].channel = NULL;
    LAB_UNTIL(&lab, inner.client.ready);
    ssh_session_rekey_after(inner.client.session, MIB, 0);
    struct stream *s = lab_open(&inner.client, 0, 3 * MIB, 3 * MIB);
    LAB_UNTIL(&lab, is_whole(s) && is_whole(far(s)));
    hang_up(&lab.server);
    lab_run(&lab, 100);
    assert_string_equal(inner.client.why, "Connection lost: the SSH session has ended");
    inner.client.session = inner.server.session = NULL;
}

/* ---- By seed ---- */

/* Small numbers as often as large ones. */
static size_t any_size(struct lab *lab, unsigned bits)
{
    return rng_below(&lab->rng, 2ull << rng_below(&lab->rng, bits));
}

static bool one_in(struct lab *lab, unsigned n)
{
    return rng_below(&lab->rng, n) == 0;
}

static struct end *any_end(struct lab *lab)
{
    return one_in(lab, 2) ? &lab->client : &lab->server;
}

static void disturb(struct lab *lab, bool broken[STREAMS])
{
    struct end *e = any_end(lab);
    size_t number = rng_below(&lab->rng, STREAMS);
    struct stream *s = &e->streams[number];
    if (e->closed)
        return;
    if (one_in(lab, 4))
        ssh_session_rekey_after(e->session, any_size(lab, 24), one_in(lab, 4) ? 30 : 0);
    if (one_in(lab, 40))
        e->cut_at = e->emitted + any_size(lab, 18);
    if (!s->channel || !s->layer.below)
        return;
    broken[number] = true;
    if (one_in(lab, 2))
        ssh_channel_abort(s->channel, "by seed");
    else
        s->layer.below->finish(s->layer.below);
}

static bool simulate(uint64_t seed)
{
    static const char *const ciphers[] = {"*gcm*", "chacha*", "*ctr"};
    bool broken[STREAMS] = {0};
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, seed);
    lab.delay_ns = any_size(&lab, 26);
    lab.think_ns = one_in(&lab, 2) ? 0 : any_size(&lab, 26);
    lab.piece_max = 1 + any_size(&lab, 20);
    lab.flying_max = 1 + any_size(&lab, 24);
    lab.client.offer.ciphers = ciphers[seed % 3];
    lab_start(&lab, one_in(&lab, 4));
    LAB_UNTIL(&lab, lab.client.ready && lab.server.ready);
    size_t size_max = least(500 * lab.piece_max, MIB / 2);
    for (unsigned i = 0; i < STREAMS && !lab.client.closed && !lab.server.closed; i++) {
        size_t there = any_size(&lab, 30) % size_max;
        size_t back = any_size(&lab, 30) % size_max;
        struct stream *s = lab_open(any_end(&lab), i, there, back);
        s->dozes = one_in(&lab, 2);
        far(s)->dozes = one_in(&lab, 2);
        for (size_t n = any_size(&lab, 8); n > 0; n--)
            (void)lab_turn(&lab, lab.now_ns + 10ull * NS_PER_MS);
        disturb(&lab, broken);
    }
    lab_run(&lab, 100000);
    bool cut = lab.client.emitted == lab.client.cut_at || lab.server.emitted == lab.server.cut_at;
    for (size_t i = 0; i < 2 * STREAMS; i++) {
        const struct end *e = i % 2 ? &lab.server : &lab.client;
        const struct stream *s = &e->streams[i / 2];
        if (cut ? e->rc != RC_CLOSED : e->closed || e->session->facts.channels || e->session->grown)
            return false;
        if (s->channel || (s->ended && s->got != far(s)->to_send))
            return false;
        if (!cut && !broken[i / 2] && !is_whole(s))
            return false;
    }
    return true;
}

static void no_byte_is_lost_or_repeated_by_seed(void **state)
{
    (void)state;
    const char *wanted = getenv("MOAT_SIM_SEEDS");
    for (unsigned seed = 1; seed <= (wanted ? strtoul(wanted, NULL, 10) : 60); seed++)
        if (!simulate(seed))
            fail_msg("seed %u", seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_reader_costs_one_window_and_holds_up_nobody),
        cmocka_unit_test(a_window_grows_to_fill_a_long_way_and_no_further),
        cmocka_unit_test(a_window_for_openssh_grows_only_while_it_limits_the_rate),
        cmocka_unit_test(a_slow_key_exchange_does_not_enlarge_the_window),
        cmocka_unit_test(a_finished_channel_is_aborted_only_if_its_data_makes_no_progress),
        cmocka_unit_test(refusals_keep_their_codes_and_sentences_apart),
        cmocka_unit_test(a_channel_is_confirmed_when_its_backend_is_there_and_stays_half_open),
        cmocka_unit_test(a_backend_may_come_after_the_opener_or_the_session_has_gone),
        cmocka_unit_test(what_has_come_is_delivered_though_the_session_ends),
        cmocka_unit_test(a_keepalive_after_the_peers_close_does_not_end_the_session),
        cmocka_unit_test(
            a_backend_that_writes_before_it_reads_on_gets_all_from_a_peer_that_has_closed),
        cmocka_unit_test(either_end_renews_keys_by_bytes_and_by_time_under_load),
        cmocka_unit_test(the_smallest_limit_starves_no_direction_and_comes_to_rest),
        cmocka_unit_test(a_channel_carries_a_session),
        cmocka_unit_test(no_byte_is_lost_or_repeated_by_seed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
