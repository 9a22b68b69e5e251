/* A member says who it is, speaks once it is taken, and goes on trying otherwise; what is wrong is
 * known, and in the log once. */
#include "server/peer/sender.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct lab lab;

/* What answers at the address of member 1, on the newest connection. */
static struct other {
    struct layer *layer; /* NULL: it is gone */
    unsigned accepted;
    struct buf in;
    struct buf out;
} other;

static enum rc feed(struct layer *l, struct slice in)
{
    if (l == other.layer)
        buf_append_slice(&other.in, in);
    return RC_OK;
}

static enum rc emit(struct layer *l, struct buf *out, size_t max)
{
    (void)max;
    if (l != other.layer)
        return RC_OK;
    buf_append_slice(out, buf_slice(&other.out));
    buf_clear(&other.out);
    return RC_OK;
}

static bool pending(const struct layer *l)
{
    return l == other.layer && other.out.n > 0;
}

static void closed(struct layer *l, enum rc why)
{
    (void)why;
    if (l == other.layer)
        other.layer = NULL;
    free(l);
}

static struct layer *take(struct side *s)
{
    static const struct layer_ops ops = {feed, emit, pending, closed, NULL};
    (void)s;
    other.layer = calloc(1, sizeof(*other.layer));
    assert_non_null(other.layer);
    other.layer->ops = &ops;
    other.accepted++;
    buf_clear(&other.in);
    buf_clear(&other.out);
    return other.layer;
}

static bool has_greeted(struct lab *l)
{
    (void)l;
    return other.layer && other.in.n > PEER_PREFACE_BYTES + FRAME_HEAD_BYTES;
}

/* Member 0 has just connected. */
static struct lab *greeted(void)
{
    other = (struct other){0};
    lab_open(&lab);
    lab.sides[1].instead = take;
    lab_listen(&lab, 1);
    lab_start(&lab, 0);
    lab_until(&lab, has_greeted);
    return &lab;
}

static void end(struct lab *l)
{
    lab_close(l);
    buf_fini(&other.in);
    buf_fini(&other.out);
}

static void answer(enum peer_refusal refusal, const char *why)
{
    peer_answer_encode(
        &(struct peer_answer){refusal, PEER_VERSION_NEWEST, slice_str(why), LEVEL_NEWEST},
        &other.out);
    other.layer->below->wake(other.layer->below);
}

static const char *trouble(const struct lab *l)
{
    return peers_last_error(l->sides[0].peers, LAB_FIRST + 1);
}

static bool is_troubled(struct lab *l)
{
    return trouble(l)[0];
}

static bool is_connected(struct lab *l)
{
    return member_reaches(l->sides[0].member, LAB_FIRST + 1);
}

static bool is_disconnected(struct lab *l)
{
    return !is_connected(l);
}

static void a_member_says_who_it_is(void **state)
{
    (void)state;
    struct lab *l = greeted();
    struct frames f = {.max = PEER_HELLO_BYTES_MAX};
    struct slice in = buf_slice(&other.in);
    struct slice message;
    struct peer_hello h;
    assert_memory_equal(in.p, PEER_PREFACE, PEER_PREFACE_BYTES);
    in = slice_skip(in, PEER_PREFACE_BYTES);
    assert_int_equal(frames_next(&f, &in, &message), RC_OK);
    assert_int_equal(peer_hello_decode(message, &h), RC_OK);
    assert_int_equal(h.cluster, LAB_CLUSTER);
    assert_int_equal(h.from, LAB_FIRST);
    assert_int_equal(h.to, LAB_FIRST + 1);
    assert_int_equal(peer_version(&h), PEER_VERSION_NEWEST);
    assert_true(slice_eq(h.urls, slice_str(l->sides[0].url)));
    assert_int_equal(in.n, 0); /* the rest when it is taken */
    frames_fini(&f);
    end(l);
}

/* Find a ping, and answer it; what else comes is for consensus. */
static bool is_pinged(struct lab *l)
{
    struct frames f = {.max = PEER_HELLO_BYTES_MAX};
    struct slice in = buf_slice(&other.in);
    struct slice message;
    bool found = false;
    (void)l;
    while (!found && frames_next(&f, &in, &message) == RC_OK)
        found = message.p[0] == PEER_PING;
    if (found) {
        size_t begun = frame_begin(&other.out);
        buf_append_slice(&other.out, message);
        frame_end(&other.out, begun);
        other.layer->below->wake(other.layer->below);
        buf_clear(&other.in);
    }
    frames_fini(&f);
    return found;
}

static bool is_measured(struct lab *l)
{
    return peers_rtt_ns(l->sides[0].peers, LAB_FIRST + 1) > 0;
}

static void who_is_taken_speaks(void **state)
{
    (void)state;
    struct lab *l = greeted();
    buf_clear(&other.in);
    answer(PEER_ACCEPTED, "");
    lab_until(l, is_connected);
    lab_skip_ms(l, SENDER_PING_MS);
    lab_until(l, is_pinged);
    lab_until(l, is_measured);
    assert_string_equal(trouble(l), "");
    end(l);
}

static bool is_called_again(struct lab *l)
{
    return other.accepted > 1 && has_greeted(l);
}

static void silence_ends_a_connection(void **state)
{
    (void)state;
    struct lab *l = greeted();
    answer(PEER_ACCEPTED, "");
    lab_until(l, is_connected);
    lab_skip_ms(l, SENDER_PING_MS + 1);
    lab_turns(l, 20);
    assert_true(is_connected(l)); /* one ping without an answer is nothing */
    lab_skip_ms(l, SENDER_SILENT_MS + 1);
    lab_until(l, is_disconnected);
    assert_string_equal(trouble(l), "the peer has stopped responding");
    lab_until(l, is_called_again);
    end(l);
}

static void who_does_not_answer_the_hello_is_left(void **state)
{
    (void)state;
    struct lab *l = greeted();
    lab_skip_ms(l, SENDER_DIAL_MS + 1);
    lab_until(l, is_troubled);
    assert_string_equal(trouble(l), "the peer does not respond");
    end(l);
}

static bool is_in_log(struct lab *l)
{
    return l->logged[0];
}

static bool is_tried_often(struct lab *l)
{
    lab_skip_ms(l, 10); /* its pauses grow */
    if (has_greeted(l)) {
        answer(PEER_REFUSED, "for this reason");
        buf_clear(&other.in);
    }
    return other.accepted > 12;
}

static void a_refusal_is_told_once(void **state)
{
    (void)state;
    struct lab *l = greeted();
    answer(PEER_REFUSED, "for this reason");
    lab_until(l, is_troubled);
    lab_until(l, is_tried_often);
    assert_string_equal(trouble(l), "the peer rejected this member: for this reason");
    lab_until(l, is_in_log);
    const char *line =
        strstr(l->logged, "peer.unreachable the peer rejected this member: for this reason\n");
    assert_non_null(line);
    assert_null(strstr(strchr(line, '\n'), "for this reason"));
    assert_int_equal(l->sides[0].removed, 0);
    end(l);
}

static bool is_told(struct lab *l)
{
    if (has_greeted(l)) {
        buf_clear(&other.in);
        answer(PEER_REMOVED, "you were removed");
    }
    lab_skip_ms(l, 20);
    return l->sides[0].stopped > 0;
}

static void an_unverified_removal_ends_in_an_error(void **state)
{
    (void)state;
    struct lab *l = greeted();
    lab_until(l, is_told);
    assert_int_equal(l->sides[0].removed, 0);
    end(l);
}

static void another_program_is_recognized(void **state)
{
    (void)state;
    struct lab *l = greeted();
    buf_append_str(&other.out, "HTTP/1.1 400 Bad Request\r\n\r\n");
    other.layer->below->wake(other.layer->below);
    lab_until(l, is_troubled);
    assert_non_null(strstr(trouble(l), "is not moat"));
    end(l);
}

static bool is_hung_up_on(struct lab *l)
{
    if (other.layer)
        other.layer->below->finish(other.layer->below);
    return other.accepted > 0 && strcmp(trouble(l), "Connection refused") != 0;
}

static bool is_refused(struct lab *l)
{
    return strcmp(trouble(l), "Connection refused") == 0;
}

/* … not of the one before. */
static void the_reason_is_that_of_the_last_try(void **state)
{
    (void)state;
    other = (struct other){0};
    lab_open(&lab);
    lab.sides[1].instead = take;
    lab_start(&lab, 0);
    lab_until(&lab, is_refused);
    lab_listen(&lab, 1);
    lab_until(&lab, is_hung_up_on);
    assert_true(is_troubled(&lab));
    end(&lab);
}

static void answers_without_a_meaning_do_no_harm(void **state)
{
    static const uint8_t nonsense[] = {0, 0, 0, 0, 1, 0, 0, 0, 0, 2, 0, 0, 0, 7, 7};
    (void)state;
    struct lab *l = greeted();
    answer(PEER_ACCEPTED, "");
    buf_append(&other.out, nonsense, sizeof(nonsense));
    lab_until(l, is_connected);
    lab_turns(l, 20);
    assert_true(is_connected(l));
    assert_int_equal(peers_rtt_ns(l->sides[0].peers, LAB_FIRST + 1), 0);
    end(l);
}

static void without_tls_there_is_no_way_to_https(void **state)
{
    (void)state;
    struct lab *l = greeted();
    struct sender *o = sender_new(l->sides[0].peers, 0x99, "https://127.0.0.1:1");
    while (!sender_last_error(o)[0])
        lab_turns(l, 1);
    assert_non_null(strstr(sender_last_error(o), "--peer-cert-file"));
    assert_int_equal(sender_id(o), 0x99);
    sender_close(o);
    end(l);
}

/* … and is found there, also by who rests at the moment. */
static void a_member_may_move(void **state)
{
    (void)state;
    struct lab *l = greeted();
    struct sender *o = sender_new(l->sides[0].peers, LAB_FIRST + 2, "http://127.0.0.1:1");
    while (!sender_last_error(o)[0])
        lab_turns(l, 1);
    lab_listen(l, 2);
    l->sides[2].instead = take;
    sender_set_urls(o, l->sides[2].url);
    unsigned before = other.accepted;
    while (other.accepted == before)
        lab_turns(l, 1);
    sender_close(o);
    end(l);
}

/* It goes on with where the member is, not with where it was. */
static void a_member_may_move_while_it_is_dialled(void **state)
{
    (void)state;
    struct lab *l = greeted();
    struct side *s = &l->sides[2];
    char secure[sizeof(s->url) + 1];
    snprintf(secure, sizeof(secure), "https%s", s->url + 4);
    lab_listen(l, 2);
    s->instead = take;
    struct sender *o = sender_new(l->sides[0].peers, LAB_FIRST + 2, s->url);
    timers_run(&l->timers, env_now_ns(&l->sides[0].outside));
    sender_set_urls(o, secure);
    while (!sender_last_error(o)[0])
        lab_turns(l, 1);
    assert_non_null(strstr(sender_last_error(o), "the peer URL is https"));
    sender_close(o);
    end(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_says_who_it_is),
        cmocka_unit_test(who_is_taken_speaks),
        cmocka_unit_test(silence_ends_a_connection),
        cmocka_unit_test(who_does_not_answer_the_hello_is_left),
        cmocka_unit_test(a_refusal_is_told_once),
        cmocka_unit_test(an_unverified_removal_ends_in_an_error),
        cmocka_unit_test(another_program_is_recognized),
        cmocka_unit_test(the_reason_is_that_of_the_last_try),
        cmocka_unit_test(answers_without_a_meaning_do_no_harm),
        cmocka_unit_test(without_tls_there_is_no_way_to_https),
        cmocka_unit_test(a_member_may_move),
        cmocka_unit_test(a_member_may_move_while_it_is_dialled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
