/* Whoever connects is a member of this cluster, and the one that it says, or is refused with a
 * sentence; and nothing that it says ends more than its connection. */
#include "server/peer/receiver.h"

#include "core/base/wr.h"
#include "wire/raft_request.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct lab lab;

/* The other end of a connection to member 0. */
struct caller {
    struct layer_below below;
    struct layer *layer;
    bool finished;
    struct buf heard;
};

static void wake(struct layer_below *b)
{
    (void)b; /* heard() looks */
}

static void finish(struct layer_below *b)
{
    CONTAINER_OF(b, struct caller, below)->finished = true;
}

static struct lab *opened(void)
{
    lab_open(&lab);
    lab_start(&lab, 0);
    return &lab;
}

static void call(struct lab *l, struct caller *c)
{
    *c = (struct caller){.below = {.wake = wake, .finish = finish}};
    c->layer = peers_accept(l->sides[0].peers, SLICE_LIT("127.0.0.1:7"), NULL, false);
    c->layer->below = &c->below;
}

static void hang_up(struct caller *c)
{
    c->layer->ops->close(c->layer, RC_END);
    buf_fini(&c->heard);
}

static enum rc say(struct caller *c, const struct buf *bytes)
{
    return c->layer->ops->feed(c->layer, buf_slice(bytes));
}

static enum rc say_message(struct caller *c, struct slice message)
{
    AUTO(buf_fini) struct buf bytes = {0};
    size_t begun = frame_begin(&bytes);
    buf_append_slice(&bytes, message);
    frame_end(&bytes, begun);
    return say(c, &bytes);
}

static enum rc greet(struct caller *c, const struct peer_hello *h)
{
    AUTO(buf_fini) struct buf bytes = {0};
    peer_hello_encode(h, &bytes);
    return say(c, &bytes);
}

/* What the member has said since. */
static struct slice heard(struct caller *c)
{
    buf_clear(&c->heard);
    assert_int_equal(c->layer->ops->emit(c->layer, &c->heard, 4096), RC_OK);
    assert_false(c->layer->ops->pending(c->layer));
    return buf_slice(&c->heard);
}

static struct peer_answer answer(struct caller *c)
{
    struct peer_answer a;
    struct slice bytes = heard(c);
    assert_true(bytes.n > FRAME_HEAD_BYTES);
    assert_int_equal(load_u32(bytes.p), bytes.n - FRAME_HEAD_BYTES);
    assert_int_equal(peer_answer_decode(slice_skip(bytes, FRAME_HEAD_BYTES), &a), RC_OK);
    return a;
}

static struct peer_hello hello(void)
{
    return (struct peer_hello){.oldest = PEER_VERSION_OLDEST,
                               .newest = PEER_VERSION_NEWEST,
                               .level = LEVEL_NEWEST,
                               .cluster = LAB_CLUSTER,
                               .from = LAB_FIRST + 1,
                               .to = LAB_FIRST,
                               .urls = SLICE_LIT("http://127.0.0.1:7")};
}

static void expect_refused(struct lab *l, struct peer_hello h, enum peer_refusal how,
                           const char *why)
{
    struct caller c;
    l->logged[0] = '\0';
    call(l, &c);
    assert_int_equal(greet(&c, &h), RC_OK);
    struct peer_answer a = answer(&c);
    assert_int_equal(a.refusal, how);
    assert_true(a.why.n > 0);
    if (!strstr(l->logged, why))
        fail_msg("%s", l->logged);
    assert_non_null(strstr(l->logged, "peer.refused"));
    assert_true(c.finished);
    assert_int_equal(say_message(&c, SLICE_LIT("\x07 nonsense")), RC_OK); /* nobody listens */
    hang_up(&c);
}

static void strangers_are_refused_in_words(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct peer_hello h = hello();
    h.oldest = h.newest = PEER_VERSION_NEWEST + 1;
    expect_refused(l, h, PEER_REFUSED, "upgrade one release at a time");
    h = hello();
    h.cluster++;
    expect_refused(l, h, PEER_REFUSED, "cluster ID mismatch");
    h = hello();
    h.from = LAB_FIRST;
    expect_refused(l, h, PEER_REFUSED, "the connecting peer claims member ID 50");
    lab_close(l);
}

static void a_late_probe_is_refused_without_a_warning(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct caller c;
    struct peer_hello h = hello();
    h.oldest = h.newest = 0;
    call(l, &c);
    assert_int_equal(greet(&c, &h), RC_OK);
    assert_int_equal(answer(&c).refusal, PEER_REFUSED);
    assert_true(c.finished);
    assert_null(strstr(l->logged, "peer.refused"));
    hang_up(&c);
    lab_close(l);
}

/* etcd#17813 */
static void messages_for_another_member_are_refused(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct peer_hello h = hello();
    h.to += 7;
    expect_refused(l, h, PEER_REFUSED, "meant for member 57 but reached member 50");
    lab_close(l);
}

static void who_was_removed_is_refused_for_good(void **state)
{
    (void)state;
    lab_open(&lab);
    for (size_t i = 0; i < LAB_SIDES; i++)
        lab_start(&lab, i);
    struct pb_member self = {.id = LAB_FIRST};
    struct pb_member gone = {.id = LAB_FIRST + 1};
    const struct pb_member_change_request r = {.self = &self, .member = &gone};
    lab_write(&lab, RAFT_REQUEST_MEMBER_REMOVE, &wire_member_change_request, &r);
    while (!member_has_left(lab.sides[0].member, gone.id))
        lab_turns(&lab, 1);
    expect_refused(&lab, hello(), PEER_REMOVED, "member 51 was removed from the cluster");
    lab_close(&lab);
}

static void a_member_is_taken_and_answered(void **state)
{
    static const uint8_t ping[] = {PEER_PING, 1, 2, 3, 4, 5, 6, 7, 8};
    (void)state;
    struct lab *l = opened();
    struct caller c;
    struct peer_hello h = hello();
    call(l, &c);
    assert_int_equal(greet(&c, &h), RC_OK);
    struct peer_answer a = answer(&c);
    assert_int_equal(a.refusal, PEER_ACCEPTED);
    assert_int_equal(a.version, PEER_VERSION_NEWEST);
    assert_false(c.finished);
    assert_int_equal(say_message(&c, slice_of(ping, sizeof(ping))), RC_OK);
    struct slice pong = heard(&c);
    assert_true(slice_eq(slice_skip(pong, FRAME_HEAD_BYTES), slice_of(ping, sizeof(ping))));
    assert_int_equal(heard(&c).n, 0);
    hang_up(&c);
    lab_close(l);
}

/* What is still on its way in the old one must not come after what the new one says. */
static void only_the_newest_connection_counts(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct caller first;
    struct caller second;
    struct caller other;
    struct peer_hello h = hello();
    call(l, &first);
    call(l, &second);
    call(l, &other);
    assert_int_equal(greet(&first, &h), RC_OK);
    h.from = LAB_FIRST + 2;
    assert_int_equal(greet(&other, &h), RC_OK);
    h = hello();
    assert_int_equal(greet(&second, &h), RC_OK);
    assert_true(first.finished);
    assert_false(second.finished || other.finished);
    (void)heard(&first);
    assert_int_equal(say_message(&first, SLICE_LIT("\0 ping")), RC_OK);
    assert_int_equal(heard(&first).n, 0);
    hang_up(&first);
    hang_up(&second);
    hang_up(&other);
    lab_close(l);
}

static void what_cannot_be_understood_ends_the_connection(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct caller c;
    struct peer_hello h = hello();
    uint8_t head[FRAME_HEAD_BYTES];
    struct buf bytes = {0};
    call(l, &c);
    assert_int_equal(say_message(&c, SLICE_LIT("no hello")), RC_MALFORMED);
    hang_up(&c);
    store_u32(head, PEER_HELLO_BYTES_MAX + 1); /* nobody is known yet who may say so much */
    buf_append(&bytes, head, sizeof(head));
    call(l, &c);
    assert_int_equal(say(&c, &bytes), RC_LIMIT);
    hang_up(&c);
    call(l, &c);
    assert_int_equal(greet(&c, &h), RC_OK);
    assert_int_equal(say(&c, &bytes), RC_OK);
    hang_up(&c);
    buf_fini(&bytes);
    call(l, &c);
    assert_int_equal(greet(&c, &h), RC_OK);
    assert_int_equal(say_message(&c, SLICE_LIT("\x01 nonsense")), RC_MALFORMED);
    assert_non_null(strstr(l->logged, "peer.not_understood member 51 sent a message of type 1"));
    hang_up(&c);
    lab_close(l);
}

/* A message that is cut short shows whether anybody has read it. */
static void who_is_no_member_may_lead_but_ask_for_nothing(void **state)
{
    static const uint8_t requests[] = {10, 64, 66, 68, 69, TRANSFER_ASK};
    (void)state;
    struct lab *l = opened();
    struct caller member;
    struct caller stranger;
    struct peer_hello h = hello();
    call(l, &member);
    assert_int_equal(greet(&member, &h), RC_OK);
    h.from = 0x99;
    call(l, &stranger);
    assert_int_equal(greet(&stranger, &h), RC_OK);
    for (size_t i = 0; i < sizeof(requests); i++) {
        assert_int_equal(say_message(&member, slice_of(&requests[i], 1)), RC_MALFORMED);
        assert_int_equal(say_message(&stranger, slice_of(&requests[i], 1)), RC_OK);
    }
    assert_int_equal(say_message(&stranger, SLICE_LIT("\x01")), RC_MALFORMED);
    hang_up(&member);
    hang_up(&stranger);
    lab_close(l);
}

/* Announce the largest message, and send two thirds of it. */
static void send_half(struct caller *c)
{
    static const uint8_t piece[1u << 20];
    uint8_t head[FRAME_HEAD_BYTES];
    store_u32(head, RECEIVER_MESSAGE_MAX);
    assert_int_equal(c->layer->ops->feed(c->layer, slice_of(head, sizeof(head))), RC_OK);
    for (size_t sent = 0; sent < RECEIVER_MESSAGE_MAX / 3 * 2; sent += sizeof(piece))
        assert_int_equal(c->layer->ops->feed(c->layer, slice_of(piece, sizeof(piece))), RC_OK);
}

static void unknown_ids_share_one_budget_for_unfinished_messages(void **state)
{
    static const uint64_t ids[] = {LAB_FIRST + 1, 0x98, 0x99};
    (void)state;
    struct lab *l = opened();
    struct caller callers[ARRAY_LEN(ids)];
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        struct peer_hello h = hello();
        h.from = ids[i];
        call(l, &callers[i]);
        assert_int_equal(greet(&callers[i], &h), RC_OK);
        send_half(&callers[i]);
    }
    assert_false(callers[0].finished); /* a member */
    assert_true(callers[1].finished);
    assert_false(callers[2].finished); /* the one that is sending may be the leader */
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        hang_up(&callers[i]);
    lab_close(l);
}

static struct caller silent;

static bool is_hung_up_on(struct lab *l)
{
    (void)l;
    return silent.finished;
}

static void who_does_not_say_who_it_is_is_hung_up_on(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct caller known;
    struct peer_hello h = hello();
    call(l, &silent);
    call(l, &known);
    assert_int_equal(greet(&known, &h), RC_OK);
    lab_turns(l, 20);
    assert_false(silent.finished);
    lab_skip_ms(l, PEER_SILENT_MS);
    lab_until(l, is_hung_up_on);
    assert_false(known.finished);
    hang_up(&silent);
    hang_up(&known);
    lab_close(l);
}

static void answers_that_nobody_reads_come_to_an_end(void **state)
{
    static const uint8_t ping[PEER_HELLO_BYTES_MAX] = {PEER_PING};
    (void)state;
    struct lab *l = opened();
    struct caller c;
    struct peer_hello h = hello();
    enum rc rc = RC_OK;
    call(l, &c);
    assert_int_equal(greet(&c, &h), RC_OK);
    for (size_t sent = 0; rc == RC_OK && sent <= 2 * (size_t)RECEIVER_UNREAD_MAX;
         sent += sizeof(ping))
        rc = say_message(&c, slice_of(ping, sizeof(ping)));
    assert_int_equal(rc, RC_LIMIT);
    hang_up(&c);
    lab_close(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strangers_are_refused_in_words),
        cmocka_unit_test(a_late_probe_is_refused_without_a_warning),
        cmocka_unit_test(messages_for_another_member_are_refused),
        cmocka_unit_test(who_was_removed_is_refused_for_good),
        cmocka_unit_test(a_member_is_taken_and_answered),
        cmocka_unit_test(only_the_newest_connection_counts),
        cmocka_unit_test(what_cannot_be_understood_ends_the_connection),
        cmocka_unit_test(who_is_no_member_may_lead_but_ask_for_nothing),
        cmocka_unit_test(unknown_ids_share_one_budget_for_unfinished_messages),
        cmocka_unit_test(who_does_not_say_who_it_is_is_hung_up_on),
        cmocka_unit_test(answers_that_nobody_reads_come_to_an_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
