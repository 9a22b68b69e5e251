/* Only who proves a key gets in, and no peer, nor anybody on the way, gets more than its due. */
#include "lab.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/cert.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void assert_ends(struct end *e, enum rc rc, const char *words)
{
    LAB_UNTIL(e->lab, e->closed);
    if (e->rc != rc || !strstr(e->why, words))
        fail_msg("%s: \"%s\", and not \"%s\"", rc_text(e->rc), e->why, words);
}

static void assert_carries(struct lab *lab)
{
    struct stream *s = lab_open(&lab->client, 0, 40000, 50000);
    LAB_UNTIL(lab, is_whole(s) && is_whole(far(s)));
}

/* ---- Logging in ---- */

static void every_method_cipher_and_mac_carries_a_stream(void **state)
{
    (void)state;
    for (size_t i = 0; ssh_algorithm(SSH_FOR_CIPHER, i); i++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.client.offer =
            (struct ssh_offer){ssh_algorithm(SSH_FOR_KEX, i % 4), NULL,
                               ssh_algorithm(SSH_FOR_CIPHER, i), ssh_algorithm(SSH_FOR_MAC, i % 4)};
        assert_true(lab_login(&lab));
        assert_carries(&lab);
        assert_string_equal(lab.server.session->facts.kex, lab.client.offer.kex);
        assert_string_equal(lab.server.session->facts.cipher, lab.client.offer.ciphers);
    }
}

static void plain_hmac_carries_a_stream_that_comes_byte_by_byte(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab.piece_max = 3;
    lab.client.offer = (struct ssh_offer){.ciphers = "aes128-ctr", .macs = "hmac-sha2-256"};
    assert_true(lab_login(&lab));
    assert_carries(&lab);
}

static void macs_are_compared_only_where_the_cipher_needs_one(void **state)
{
    (void)state;
    for (int aead = 0; aead < 2; aead++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.client.offer = (struct ssh_offer){.ciphers = aead ? NULL : "*-ctr", .macs = "-*"};
        assert_int_equal(lab_login(&lab), aead);
        if (!aead)
            assert_ends(&lab.client, RC_UNSUPPORTED, "no matching MAC found. Their offer: hmac-");
    }
}

static void every_kind_of_key_and_certificate_proves_host_and_user(void **state)
{
    (void)state;
    for (unsigned i = 2 * STRANGER; i < 2 * IDENTITIES; i++) {
        const struct identity *plain = identity(i / 2);
        struct identity certified = {plain->key};
        struct ssh_cert cert = {SSH_CERT_USER};
        assert_int_equal(ssh_key_parse(buf_slice(&plain->blob), &cert.key, NULL), RC_OK);
        ssh_cert_issue(&cert, identity(HOST)->key, &certified.blob);
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.welcome = lab.client.keys[1] = lab.server.keys[0] = i % 2 ? &certified : plain;
        assert_true(lab_login(&lab));
        assert_int_equal(lab.server.logins, 1);
        buf_fini(&certified.blob);
    }
}

static void strangers_are_denied_and_guessing_ends(void **state)
{
    (void)state;
    for (size_t keys = 0; keys <= LAB_TRIES; keys++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        for (size_t i = 0; i < keys; i++)
            lab.client.keys[i] = identity(STRANGER);
        lab.client.keys[keys] = keys == LAB_TRIES ? identity(USER) : NULL;
        assert_false(lab_login(&lab));
        if (keys < LAB_TRIES)
            assert_ends(&lab.client, RC_PERMISSION, "Permission denied (publickey)");
        else
            assert_ends(&lab.client, RC_END, "2: Too many authentication failures");
    }
}

static void a_public_key_alone_proves_nobody(void **state)
{
    (void)state;
    for (unsigned who = HOST; who <= USER; who++) {
        struct identity thief = {identity(STRANGER)->key, identity(who)->blob};
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        (who == HOST ? &lab.server : &lab.client)->keys[0] = &thief;
        assert_false(lab_login(&lab));
        assert_non_null(strstr(lab.client.why, who == HOST ? "incorrect signature" : "denied"));
        assert_int_equal(lab.server.logins, 0);
    }
}

static void the_host_cannot_change_its_key_within_a_session(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    lab.server.keys[0] = identity(STRANGER);
    ssh_session_rekey_after(lab.server.session, 0, 1);
    assert_ends(&lab.client, RC_PROTOCOL, "host key changed");
}

static void the_user_cannot_change_its_name(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab_start(&lab, false);
    LAB_UNTIL(&lab, lab.client.session->phase == PHASE_LOGIN);
    FORGE(&lab.client, "bttt", MSG_USERAUTH_REQUEST, "root", "ssh-connection", "none");
    assert_ends(&lab.server, RC_PROTOCOL, "Change of username");
}

static void a_user_s_name_has_nothing_hidden_in_it(void **state)
{
    static const struct slice names[] = {SLICE_INIT("tun\0x"), SLICE_INIT("tun\n"), SLICE_INIT("")};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab_start(&lab, false);
        LAB_UNTIL(&lab, lab.server.session->phase == PHASE_LOGIN);
        FORGE(&lab.client, "bstt", MSG_USERAUTH_REQUEST, names[i], "ssh-connection", "none");
        assert_ends(&lab.server, RC_PROTOCOL, "type 50 is malformed");
    }
}

static void what_a_peer_says_cannot_steer_a_terminal(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab_start(&lab, false);
    LAB_UNTIL(&lab, lab.server.session->phase == PHASE_LOGIN);
    ssh_session_notify(lab.server.session, "hello\033[2J");
    ssh_session_end(lab.server.session, SSH_REASON_APPLICATION, "bye\r");
    assert_ends(&lab.client, RC_END, "11: bye\\r");
    assert_string_equal(lab.client.notice, "hello\\x1b[2J");
}

/* ---- Phases ---- */

/* CVE-2018-10933 */
static void nothing_but_a_login_comes_before_the_login(void **state)
{
    (void)state;
    static const int types[] = {
        MSG_CHANNEL_OPEN,    MSG_GLOBAL_REQUEST, MSG_CHANNEL_DATA, MSG_NEWKEYS, 192,
        MSG_USERAUTH_SUCCESS};
    for (enum ssh_phase phase = PHASE_KEYS; phase <= PHASE_LOGIN; phase++)
        for (size_t i = 0; i < 2 * ARRAY_LEN(types) - (phase == PHASE_LOGIN); i++) {
            AUTO(lab_fini) struct lab lab;
            lab_init(&lab, 1);
            struct end *hostile = i % 2 ? &lab.server : &lab.client;
            lab.piece_max = 16;
            lab.think_ns = 1;
            lab_start(&lab, false);
            LAB_UNTIL(&lab, hostile->session->phase == phase);
            FORGE(hostile, i < 2 ? "btuuu" : "b", types[i / 2], "session", 0u, 1000u, 1000u);
            assert_ends(hostile->other, RC_PROTOCOL, "is unexpected");
            assert_false(hostile->other->ready);
        }
}

static void a_host_bound_login_names_this_host(void **state)
{
    (void)state;
    for (unsigned who = HOST; who <= USER; who++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab_start(&lab, false);
        LAB_UNTIL(&lab, lab.server.session->phase == PHASE_LOGIN);
        lab.client.deaf = true;
        FORGE(&lab.client, "btttbtss", MSG_USERAUTH_REQUEST, "tun", "ssh-connection",
              HOSTBOUND_METHOD, false, "ssh-ed25519", buf_slice(&identity(USER)->blob),
              buf_slice(&identity(who)->blob));
        lab_run(&lab, 100);
        assert_int_equal(lab.server.yes, who == HOST);
    }
}

static void a_stranger_may_send_a_few_unknown_messages(void **state)
{
    (void)state;
    for (unsigned n = SSH_UNKNOWN_MAX; n <= SSH_UNKNOWN_MAX + 1; n++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab_start(&lab, false);
        LAB_UNTIL(&lab, lab.client.session->phase == PHASE_LOGIN);
        for (unsigned i = 0; i < n; i++)
            FORGE(&lab.client, "b", 15);
        lab_run(&lab, 100);
        assert_int_equal(lab.client.ready, n == SSH_UNKNOWN_MAX);
    }
}

/* CVE-2023-48795: it would shift the numbers of packets, so that a later one can be taken out. */
static void no_packet_can_be_slipped_into_the_first_exchange(void **state)
{
    (void)state;
    for (int i = 0; i < 12; i++) {
        static const int types[] = {MSG_IGNORE, 15, 40};
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        struct end *e = i % 2 ? &lab.server : &lab.client;
        lab_start(&lab, false);
        struct buf first = e->session->sealed;
        size_t at = i % 4 < 2 ? strlen(SSH_VERSION "\r\n") : first.n;
        e->session->sealed = (struct buf){0};
        buf_append(&e->session->sealed, first.p, at);
        FORGE(e, "bt", types[i / 4], "");
        buf_append(&e->session->sealed, first.p + at, first.n - at);
        buf_fini(&first);
        assert_ends(e->other, RC_PROTOCOL, "is unexpected");
    }
}

static void nothing_else_is_sent_within_an_exchange_though_a_peer_goes_on(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    ssh_session_rekey_after(lab.client.session, 0, 1);
    LAB_UNTIL(&lab, lab.client.session->muted);
    lab.client.deaf = true;
    uint32_t before = lab.server.session->out.sequence;
    struct stream *s = lab_open(&lab.client, 0, 10, 10);
    FORGE(&lab.client, "r", slice_skip(buf_slice(&lab.client.session->queued), 4));
    buf_clear(&lab.client.session->queued);
    lab_run(&lab, 100);
    assert_non_null(far(s)->channel);
    assert_int_equal(lab.server.session->out.sequence, before + 1); /* its KEXINIT */
    lab.client.deaf = false;
    LAB_UNTIL(&lab, is_whole(s) && is_whole(far(s)));
}

static void a_login_has_a_deadline_however_much_is_said(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    lab_start(&lab, false);
    timer_stop(&lab.timers, &lab.client.session->alive_timer);
    LAB_UNTIL(&lab, lab.client.session->phase == PHASE_LOGIN);
    lab.client.deaf = true;
    for (unsigned ms = 0; ms < LAB_LOGIN_MS; ms += 1000) {
        assert_false(lab.server.closed);
        FORGE(&lab.client, "bt", MSG_IGNORE, "");
        lab_run(&lab, 1000);
    }
    assert_int_equal(lab.server.rc, RC_TIMEOUT);
}

static void an_owner_may_answer_while_it_hears_of_the_end(void **state)
{
    (void)state;
    for (unsigned question = 0; question < 5; question++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        lab.think_ns = NS_PER_S;
        lab_start(&lab, false);
        lab_run(&lab, 500 + 1000 * question);
        struct end *e = question == 1 ? &lab.client : &lab.server;
        assert_true(e->session->asking);
        hang_up(e);
        assert_true(e->closed && !e->ready);
    }
}

static void a_silent_peer_is_noticed_and_an_idle_one_kept(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    ssh_session_keep_alive(lab.client.session, 3000, 3);
    lab_run(&lab, 100000);
    assert_false(lab.client.closed);
    lab.server.deaf = true;
    assert_ends(&lab.client, RC_TIMEOUT, "not responding for 12 s");
}

/* ---- Floods ---- */

/* CVE-2025-26466: also while answers wait for an exchange that the peer does not go on with. */
static void answers_that_nobody_reads_do_not_pile_up(void **state)
{
    (void)state;
    for (int exchanging = 0; exchanging < 2; exchanging++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        assert_true(lab_login(&lab));
        lab.client.deaf = true;
        lab.flying_max = 4096;
        ssh_session_rekey_after(lab.server.session, exchanging ? 1 : 0, 0);
        for (unsigned i = 0; i < SSH_UNREAD_MAX / 60; i++) {
            FORGE(&lab.client, "bt", 192, "ping");
            FORGE(&lab.client, "btuuu", MSG_CHANNEL_OPEN, "x11", i, 1u, 1u);
        }
        assert_ends(&lab.server, RC_LIMIT, "the peer is not reading");
    }
}

static void requests_do_not_pile_up(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    for (unsigned i = 0; i < SSH_REQUESTS_BYTES_MAX / 32; i++)
        FORGE(&lab.client, "btbtu", MSG_GLOBAL_REQUEST, "tcpip-forward", true, "localhost", 1u);
    assert_ends(&lab.server, RC_LIMIT,
                "the peer sent too many SSH global requests that are still pending");
    assert_int_equal(lab.server.requests, 1);
}

static void a_window_is_neither_overrun_nor_overflowed(void **state)
{
    (void)state;
    for (int overrun = 0; overrun < 2; overrun++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        assert_true(lab_login(&lab));
        struct stream *s = lab_open(&lab.client, 0, 1u << 20, 0);
        far(s)->stalls = true;
        lab_run(&lab, 100);
        if (overrun)
            FORGE(&lab.client, "but", MSG_CHANNEL_DATA, 0u, "x");
        else
            FORGE(&lab.client, "buu", MSG_CHANNEL_WINDOW_ADJUST, 0u, UINT32_MAX);
        assert_ends(&lab.server, overrun ? RC_LIMIT : RC_PROTOCOL, overrun ? "window" : "type 93");
    }
}

static void channels_beyond_the_limit_are_refused_by_either_end(void **state)
{
    (void)state;
    for (int ours = 0; ours < 2; ours++) {
        AUTO(lab_fini) struct lab lab;
        lab_init(&lab, 1);
        assert_true(lab_login(&lab));
        (ours ? &lab.client : &lab.server)->session->channels_max = 1;
        struct stream *first = lab_open(&lab.client, 0, 10, 10);
        struct stream *second = lab_open(&lab.client, 1, 10, 10);
        lab_run(&lab, 100);
        assert_true(is_whole(first));
        assert_int_equal(second->refusal, SSH_REFUSAL_SHORTAGE);
    }
}

/* ---- Requests ---- */

static void note(void *arg, enum rc rc, struct slice body)
{
    buf_append_str(arg, rc == RC_OK ? " yes:" : rc == RC_PERMISSION ? " no" : " lost");
    buf_append_slice(arg, body);
}

static void a_probe_beside_a_listen_request_does_not_swallow_its_answer(void **state)
{
    (void)state;
    static const struct ssh_request requests[] = {{SSH_REQUEST_LISTEN, {"localhost", 8001}},
                                                  {SSH_REQUEST_PROBE},
                                                  {SSH_REQUEST_LISTEN, {"/run/a.sock", 0, true}},
                                                  {SSH_REQUEST_CANCEL, {"localhost", 8001}}};
    AUTO(buf_fini) struct buf heard = {0};
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    assert_true(lab_login(&lab));
    ssh_session_keep_alive(lab.client.session, 30, 0);
    for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
        ssh_request_send(lab.client.session, &requests[i], note, &heard);
        lab_run(&lab, 100);
    }
    assert_int_equal(heard.n, 0);
    for (size_t i = 0; i <= 2; i += 2) {
        assert_true(address_eq(&lab.server.addr, &requests[i].addr));
        ssh_request_answer(lab.server.session, true, slice_str(i ? "b" : "a"));
        lab_run(&lab, 100);
    }
    hang_up(&lab.client);
    assert_true(slice_eq(buf_slice(&heard), SLICE_LIT(" yes:a no yes:b lost")));
}

/* ---- On the way ---- */

/* A short session, of the same shape each time. If nothing fails, this end says goodbye. */
static void converse(struct end *e, const char *cipher)
{
    struct lab *lab = e->lab;
    lab->client.offer.ciphers = cipher;
    if (lab_login(lab))
        (void)lab_open(&lab->client, 0, 20, 20);
    lab_run(lab, 2 * LAB_LOGIN_MS);
    if (!e->closed)
        ssh_session_end(e->session, SSH_REASON_APPLICATION, "bye");
    LAB_UNTIL(lab, lab->client.closed && lab->server.closed);
}

/* What one end sends in it. */
struct record {
    size_t n;
    size_t data_end;    /* behind the packet with the stream's bytes */
    bool padding[8192]; /* of packets before there are keys: nothing protects it, or reads it */
};

static void record(const char *cipher, bool of_server, struct record *out)
{
    AUTO(buf_fini) struct buf sent = {0};
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    struct end *e = of_server ? &lab.server : &lab.client;
    e->tape = &sent;
    lab.piece_max = 1;
    converse(e, cipher);
    assert_true(is_whole(&e->streams[0]) && is_whole(far(&e->streams[0])));
    *out = (struct record){sent.n, far(&e->streams[0])->fed_at};
    assert_true(sent.n <= sizeof(out->padding));
    struct rd r = {.in = slice_skip(buf_slice(&sent), strlen(SSH_VERSION "\r\n"))};
    for (int i = 0; i < 3; i++) {
        struct slice packet = ssh_rd_string(&r);
        memset(out->padding + sent.n - r.in.n - packet.p[0], true, packet.p[0]);
    }
}

static void damage(const char *cipher, bool of_server, const struct record *r, size_t bit, bool cut)
{
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, 1);
    struct end *e = of_server ? &lab.server : &lab.client;
    const struct stream *s = far(&e->streams[0]);
    *(cut ? &e->cut_at : &e->flip_bit) = cut ? bit / 8 : bit;
    converse(e, cipher);
    bool harmless = !cut && r->padding[bit / 8];
    bool unnoticed = strstr(e->other->why, "bye");
    if (unnoticed != harmless || (s->got > 0) != (harmless || bit / 8 >= r->data_end))
        fail_msg("%s, bit %zu of the %s, %s: %zu bytes came, then \"%s\"", cipher, bit,
                 of_server ? "server" : "client", cut ? "cut" : "flipped", s->got, e->other->why);
}

/* Each bit takes a login, so only some are tried; with MOAT_SSH_BITS=all each one. */
static void no_byte_is_delivered_behind_a_flipped_bit_or_a_cut(void **state)
{
    (void)state;
    static const char *const ciphers[] = {"aes256-gcm*", "chacha20*", "aes128-ctr"};
    bool all = getenv("MOAT_SSH_BITS");
    struct rng rng;
    rng_seed(&rng, 1);
    for (size_t i = 0; i < 2 * ARRAY_LEN(ciphers); i++) {
        struct record r;
        record(ciphers[i / 2], i % 2, &r);
        for (size_t bit = 0; bit < 8 * r.n; bit += all ? 1 : rng_between(&rng, 1, 600)) {
            damage(ciphers[i / 2], i % 2, &r, bit, false);
            if (bit % 8 == 0)
                damage(ciphers[i / 2], i % 2, &r, bit, true);
        }
    }
}

static void no_packet_opens_with_any_bit_flipped_nor_twice(void **state)
{
    (void)state;
    static const struct ssh_keys keys = {"iv", "key", "mac"};
    static uint8_t wire[2 * SSH_PACKET_MAX]; /* enough behind it for any length */
    static uint8_t plain[SSH_PACKET_MAX];
    const char *cipher;
    for (size_t i = 0; (cipher = ssh_algorithm(SSH_FOR_CIPHER, i / 4)); i++) {
        const char *mac = ssh_algorithm(SSH_FOR_MAC, i % 4);
        AUTO(ssh_packets_fini) struct ssh_packets out = {0};
        AUTO(buf_fini) struct buf packet = {0};
        ssh_packets_key(&out, cipher, mac, &keys, true);
        (void)ssh_packet_begin(&packet);
        buf_append_str(&packet, "a payload of some blocks");
        ssh_packet_seal(&out, &packet, 0);
        for (size_t bit = 0; bit <= 8 * packet.n; bit++) {
            AUTO(ssh_packets_fini) struct ssh_packets p = {0};
            struct slice in = {wire, sizeof(wire)};
            struct slice payload = {0};
            ssh_packets_key(&p, cipher, mac, &keys, false);
            memcpy(mempcpy(wire, packet.p, packet.n), packet.p, packet.n);
            if (bit < 8 * packet.n)
                wire[bit / 8] ^= (uint8_t)(1u << bit % 8);
            else
                assert_int_equal(ssh_packet_open(&p, &in, plain, &payload), RC_OK);
            enum rc rc = ssh_packet_open(&p, &in, plain, &payload);
            assert_true(rc == RC_CORRUPT || rc == RC_MALFORMED);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_method_cipher_and_mac_carries_a_stream),
        cmocka_unit_test(plain_hmac_carries_a_stream_that_comes_byte_by_byte),
        cmocka_unit_test(macs_are_compared_only_where_the_cipher_needs_one),
        cmocka_unit_test(every_kind_of_key_and_certificate_proves_host_and_user),
        cmocka_unit_test(strangers_are_denied_and_guessing_ends),
        cmocka_unit_test(a_public_key_alone_proves_nobody),
        cmocka_unit_test(the_host_cannot_change_its_key_within_a_session),
        cmocka_unit_test(the_user_cannot_change_its_name),
        cmocka_unit_test(a_user_s_name_has_nothing_hidden_in_it),
        cmocka_unit_test(what_a_peer_says_cannot_steer_a_terminal),
        cmocka_unit_test(nothing_but_a_login_comes_before_the_login),
        cmocka_unit_test(a_host_bound_login_names_this_host),
        cmocka_unit_test(a_stranger_may_send_a_few_unknown_messages),
        cmocka_unit_test(no_packet_can_be_slipped_into_the_first_exchange),
        cmocka_unit_test(nothing_else_is_sent_within_an_exchange_though_a_peer_goes_on),
        cmocka_unit_test(a_login_has_a_deadline_however_much_is_said),
        cmocka_unit_test(an_owner_may_answer_while_it_hears_of_the_end),
        cmocka_unit_test(a_silent_peer_is_noticed_and_an_idle_one_kept),
        cmocka_unit_test(answers_that_nobody_reads_do_not_pile_up),
        cmocka_unit_test(requests_do_not_pile_up),
        cmocka_unit_test(a_window_is_neither_overrun_nor_overflowed),
        cmocka_unit_test(channels_beyond_the_limit_are_refused_by_either_end),
        cmocka_unit_test(a_probe_beside_a_listen_request_does_not_swallow_its_answer),
        cmocka_unit_test(no_byte_is_delivered_behind_a_flipped_bit_or_a_cut),
        cmocka_unit_test(no_packet_opens_with_any_bit_flipped_nor_twice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
