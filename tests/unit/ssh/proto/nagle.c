/* A session releases what sshd's kernel holds back, and sends nothing extra to other peers. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SSHD "SSH-2.0-OpenSSH_9.2p1 Debian-2"

struct counted {
    struct lab lab;
    unsigned acks;
};

static void on_acknowledge(void *arg)
{
    CONTAINER_OF(((struct end *)arg)->lab, struct counted, lab)->acks++;
}

static void log_in(struct counted *c, const char *version, uint64_t delay_ms)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, .acknowledge = on_acknowledge};
    lab_init(&c->lab, 1);
    c->lab.delay_ns = delay_ms * NS_PER_MS;
    c->acks = 0;
    assert_true(lab_login(&c->lab));
    c->lab.client.session->ops = &ops;
    c->lab.client.session->facts.version = version;
}

static void data_is_acknowledged_unless_the_next_request_does_it(void **state)
{
    (void)state;
    struct counted c;
    log_in(&c, SSHD, 5);
    struct stream *s = lab_open(&c.lab.client, 0, 0, 0);
    s->stays = far(s)->stays = true;
    lab_run(&c.lab, 100);
    c.acks = 0;
    stream_send(far(s), 1);
    LAB_UNTIL(&c.lab, s->got == 1);
    stream_send(s, 1);
    lab_run(&c.lab, 100);
    assert_int_equal(c.acks, 0);
    stream_send(far(s), 1);
    lab_run(&c.lab, 6);
    assert_int_equal(c.acks, 1);
    lab_fini(&c.lab);
}

static void the_reply_to_a_probe_is_acknowledged_at_once_except_to_moat(void **state)
{
    (void)state;
    for (unsigned is_sshd = 0; is_sshd < 2; is_sshd++) {
        struct counted c;
        log_in(&c, is_sshd ? SSHD : SSH_VERSION, 5);
        ssh_session_keep_alive(c.lab.client.session, 3000, 3);
        LAB_UNTIL(&c.lab, c.lab.client.session->alive.probes_answered == 1);
        assert_int_equal(c.acks, is_sshd);
        lab_fini(&c.lab);
    }
}

/* Return the bytes that the server sends during an upload that waits for its window. */
static size_t reply_bytes(const char *version, uint64_t delay_ms)
{
    struct counted c;
    log_in(&c, version, delay_ms);
    size_t before = c.lab.server.emitted;
    const struct stream *s = lab_open(&c.lab.client, 0, 3u << 20, 0);
    LAB_UNTIL(&c.lab, is_whole(far(s)));
    lab_fini(&c.lab);
    return c.lab.server.emitted - before;
}

static void only_a_distant_sshd_before_10_1_is_made_to_fill_a_segment(void **state)
{
    (void)state;
    size_t usual = reply_bytes(SSH_VERSION, 20);
    assert_in_range(reply_bytes(SSHD, 20) - usual, 1460, 6000);
    assert_in_range(reply_bytes("SSH-2.0-OpenSSH_10.0p2", 20) - usual, 1460, 6000);
    assert_int_equal(reply_bytes("SSH-2.0-OpenSSH_10.1p1", 20), usual);
    assert_int_equal(reply_bytes("SSH-2.0-Go", 20), usual);
    assert_int_equal(reply_bytes(SSHD, 4), reply_bytes(SSH_VERSION, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data_is_acknowledged_unless_the_next_request_does_it),
        cmocka_unit_test(the_reply_to_a_probe_is_acknowledged_at_once_except_to_moat),
        cmocka_unit_test(only_a_distant_sshd_before_10_1_is_made_to_fill_a_segment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
