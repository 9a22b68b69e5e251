/* A slow peer is kept, and a dead one is given up in time. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MEGABYTE (1u << 20)

static void log_in(struct lab *lab)
{
    lab_init(lab, 1);
    assert_true(lab_login(lab));
    lab_run(lab, 100);
    ssh_session_keep_alive(lab->client.session, 3000, 3);
}

/* For one second the server gets so many bytes; the rest waits on the way, without limit. */
static void trickle(struct lab *lab, size_t bytes)
{
    lab->server.deaf = true;
    lab_run(lab, 1000);
    for (struct flight *f; bytes > 0 && lab->server.session && (f = first_flight(&lab->client));) {
        struct layer *l = &lab->server.session->layer;
        size_t n = least(bytes, f->bytes.n - f->at);
        assert_int_equal(l->ops->feed(l, slice_of(f->bytes.p + f->at, n)), RC_OK);
        bytes -= n;
        f->at += n;
        if (f->at == f->bytes.n)
            drop_flight(&lab->client);
    }
}

/* Without its heartbeats the server is as quiet as OpenSSH. */
static void trickle_to_quiet_server(struct lab *lab, size_t bytes)
{
    lab->server.session->alive.spoke_ns = lab->now_ns + NS_PER_S;
    trickle(lab, bytes);
}

static void an_upload_completes_at_8_kbit_without_help_from_the_transport(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    const struct stream *s = lab_open(&lab.client, 0, MEGABYTE / 2, 0);
    while (far(s)->got < MEGABYTE / 2 && !lab.client.closed)
        trickle_to_quiet_server(&lab, 1000);
    assert_false(lab.client.closed);
}

static void the_peer_s_exchange_may_wait_behind_an_upload(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    ssh_session_rekey_after(lab.server.session, MEGABYTE / 3, 0);
    const struct stream *s = lab_open(&lab.client, 0, MEGABYTE, 0);
    while (far(s)->got < MEGABYTE && !lab.client.closed)
        trickle_to_quiet_server(&lab, 6000);
    assert_false(lab.client.closed);
    assert_true(lab.client.session->facts.exchanges > 1);
}

static void a_link_that_breaks_during_an_upload_is_noticed_as_soon_as_ever(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    (void)lab_open(&lab.client, 0, MEGABYTE, 0);
    for (int i = 0; i < 60; i++)
        trickle(&lab, 6000);
    assert_false(lab.client.closed);
    lab_run(&lab, 12100);
    assert_int_equal(lab.client.rc, RC_TIMEOUT);
}

static void a_fast_link_carries_few_probes(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    const struct stream *s = lab_open(&lab.client, 0, 64 * MEGABYTE, 0);
    LAB_UNTIL(&lab, is_whole(far(s)));
    assert_in_range(lab.client.session->out.sequence, 1, 64 * MEGABYTE / SSH_DATA_MAX * 3 / 2);
}

static void few_probes_wait_at_a_peer_that_may_use_go_s_library(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    lab.client.session->facts.version = "SSH-2.0-Teleport";
    const struct stream *s = lab_open(&lab.client, 0, MEGABYTE, 0);
    size_t most = 0;
    while (far(s)->got < MEGABYTE && !lab.client.closed) {
        trickle(&lab, 100000);
        size_t open = lab.client.session->alive.checkpoints.n / sizeof(uint64_t);
        most = open > most ? open : most;
    }
    assert_in_range(most, 1, 15);
}

static void log_in_to_openssh(struct lab *lab)
{
    log_in(lab);
    lab->client.session->facts.version = "SSH-2.0-OpenSSH_9.2p1";
}

static void ask_for(struct lab *lab, struct address addr)
{
    static const struct ssh_opener opener = {stream_opened, stream_refused};
    (void)ssh_channel_open(lab->client.session, &(struct ssh_open){SSH_CHANNEL_DIRECT, addr},
                           &opener, &lab->client.streams[0]);
}

static void only_a_name_excuses_silence_and_not_for_ever(void **state)
{
    static const struct address targets[] = {
        {"db.example", 1}, {"localhost", 1}, {"10.0.0.1", 1}, {"late.example", 1}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(targets); i++) {
        AUTO(lab_fini) struct lab lab;
        log_in_to_openssh(&lab);
        lab.server.deaf = true;
        lab_run(&lab, i == 3 ? 4000 : 2000);
        ask_for(&lab, targets[i]);
        LAB_UNTIL(&lab, lab.client.closed);
        assert_int_equal(lab.now_ns / NS_PER_S, i == 0 ? SSH_RESOLVING_S : 12);
    }
}

static void a_name_does_not_excuse_the_silence_of_a_hub(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    lab.server.deaf = true;
    ask_for(&lab, (struct address){"db.example", 1});
    LAB_UNTIL(&lab, lab.client.closed);
    assert_int_equal(lab.now_ns / NS_PER_S, 12);
}

static void a_name_is_no_excuse_once_a_later_probe_is_answered(void **state)
{
    (void)state;
    for (int is_later = 0; is_later < 2; is_later++) {
        AUTO(lab_fini) struct lab lab;
        log_in_to_openssh(&lab);
        lab.server.holds = true;
        lab_run(&lab, 10000);
        ask_for(&lab, (struct address){"db.example", 1});
        lab_run(&lab, is_later ? 4000 : 1000);
        lab.server.deaf = true;
        lab_run(&lab, 12100);
        assert_int_equal(lab.client.closed, is_later);
        ssh_channel_refuse(lab.server.streams[1].channel, SSH_REFUSAL_CONNECT_FAILED, "timed out");
        lab.server.streams[1].channel = NULL;
    }
}

/* The answers to probes must not keep a session whose stream can no longer be read. */
static void an_impossible_length_ends_a_session_with_plain_hmac_at_once(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.client.offer = (struct ssh_offer){.ciphers = "aes128-ctr", .macs = "hmac-sha2-256"};
    assert_true(lab_login(&lab));
    lab_run(&lab, 100);
    lab.server.flip_bit = 8 * lab.server.emitted + 6;
    ssh_session_send_ignore(lab.server.session);
    lab_run(&lab, 100);
    assert_int_equal(lab.client.rc, RC_PROTOCOL);
    assert_string_equal(lab.client.why, "Bad packet length");
}

/* All that was emitted and that the server has not read is unacknowledged. */
static struct transit transit_of_way(void *arg)
{
    const struct end *e = arg;
    const struct flight *f = first_flight(e);
    return (struct transit){.unacked = e->flying - (f ? f->at : 0)};
}

static void acknowledged_data_keeps_a_link_that_has_become_slow(void **state)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, .transit = transit_of_way};
    (void)state;
    AUTO(lab_fini) struct lab lab;
    log_in(&lab);
    lab.client.session->ops = &ops;
    const struct stream *s = lab_open(&lab.client, 0, 64 * MEGABYTE, 0);
    LAB_UNTIL(&lab, far(s)->got > 32 * MEGABYTE);
    for (int i = 0; i < 100 && !lab.client.closed; i++)
        trickle_to_quiet_server(&lab, 6000);
    assert_false(lab.client.closed);
    lab_run(&lab, 12100);
    assert_int_equal(lab.client.rc, RC_TIMEOUT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_upload_completes_at_8_kbit_without_help_from_the_transport),
        cmocka_unit_test(the_peer_s_exchange_may_wait_behind_an_upload),
        cmocka_unit_test(a_link_that_breaks_during_an_upload_is_noticed_as_soon_as_ever),
        cmocka_unit_test(a_fast_link_carries_few_probes),
        cmocka_unit_test(few_probes_wait_at_a_peer_that_may_use_go_s_library),
        cmocka_unit_test(only_a_name_excuses_silence_and_not_for_ever),
        cmocka_unit_test(a_name_does_not_excuse_the_silence_of_a_hub),
        cmocka_unit_test(a_name_is_no_excuse_once_a_later_probe_is_answered),
        cmocka_unit_test(an_impossible_length_ends_a_session_with_plain_hmac_at_once),
        cmocka_unit_test(acknowledged_data_keeps_a_link_that_has_become_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
