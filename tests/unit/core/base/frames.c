/* Messages come out of a stream as they went in, however it was cut, and one that is too long is
 * refused before its bytes are taken. */
#include "core/base/frames.h"

#include "core/base/wr.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MESSAGES 7
#define LONGEST  200000u

static const size_t sizes[MESSAGES] = {1, 0, 300, 70000, 0, 3, LONGEST};

static uint8_t byte_of(size_t message, size_t at)
{
    return (uint8_t)(message * 31 + at);
}

static void write_all(struct buf *out)
{
    for (size_t i = 0; i < MESSAGES; i++) {
        size_t begun = frame_begin(out);
        for (size_t at = 0; at < sizes[i]; at++)
            buf_append_u8(out, byte_of(i, at));
        frame_end(out, begun);
    }
}

static void expect_message(size_t i, struct slice message)
{
    assert_true(i < MESSAGES);
    assert_int_equal(message.n, sizes[i]);
    for (size_t at = 0; at < message.n; at++)
        if (message.p[at] != byte_of(i, at))
            fail_msg("message %zu differs at byte %zu", i, at);
}

static void messages_come_whole_however_the_stream_is_cut(void **state)
{
    static const size_t pieces[] = {1, 2, 3, 4, 5, 7, 303, 4096, 65536, SIZE_MAX};
    struct buf stream = {0};
    (void)state;
    write_all(&stream);
    for (size_t p = 0; p < ARRAY_LEN(pieces); p++) {
        struct frames f = {.max = LONGEST};
        struct slice left = buf_slice(&stream);
        struct slice message;
        size_t n = 0;
        while (left.n > 0) {
            struct slice piece = slice_of(left.p, left.n < pieces[p] ? left.n : pieces[p]);
            left = slice_skip(left, piece.n);
            enum rc rc;
            while ((rc = frames_next(&f, &piece, &message)) == RC_OK)
                expect_message(n++, message);
            assert_int_equal(rc, RC_AGAIN);
            assert_int_equal(piece.n, 0);
        }
        assert_int_equal(n, MESSAGES);
        assert_true(f.part.cap <= 64u << 10); /* the long ones' room is given back */
        frames_fini(&f);
    }
    buf_fini(&stream);
}

static void what_lies_in_one_piece_is_not_copied(void **state)
{
    struct buf stream = {0};
    struct frames f = {.max = LONGEST};
    struct slice message;
    (void)state;
    write_all(&stream);
    struct slice in = buf_slice(&stream);
    for (size_t i = 0; i < MESSAGES; i++) {
        const uint8_t *at = in.p + FRAME_HEAD_BYTES;
        assert_int_equal(frames_next(&f, &in, &message), RC_OK);
        assert_ptr_equal(message.p, at);
    }
    assert_int_equal(frames_next(&f, &in, &message), RC_AGAIN);
    assert_int_equal(f.part.cap, 0);
    frames_fini(&f);
    buf_fini(&stream);
}

/* The head is enough, in one piece or in several. */
static void a_message_that_is_too_long_is_refused_at_once(void **state)
{
    uint8_t head[FRAME_HEAD_BYTES];
    struct slice message;
    (void)state;
    for (size_t piece = 1; piece <= sizeof(head); piece++) {
        for (unsigned more = 0; more < 2; more++) {
            struct frames f = {.max = 100};
            enum rc rc = RC_AGAIN;
            store_u32(head, 100 + more);
            for (size_t at = 0; at < sizeof(head) && rc == RC_AGAIN; at += piece) {
                size_t n = sizeof(head) - at < piece ? sizeof(head) - at : piece;
                struct slice in = slice_of(head + at, n);
                rc = frames_next(&f, &in, &message);
            }
            assert_int_equal(rc, more ? RC_LIMIT : RC_AGAIN);
            frames_fini(&f);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_come_whole_however_the_stream_is_cut),
        cmocka_unit_test(what_lies_in_one_piece_is_not_copied),
        cmocka_unit_test(a_message_that_is_too_long_is_refused_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
