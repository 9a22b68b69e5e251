/* A part of a snapshot is the same after its blocks of zeros were left out and put back. */
#include "server/peer/sparse_part.h"

#include "core/base/rng.h"
#include "server/peer/transfer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEADER_BYTES 13u

/* The header is followed by zeros, except for `bytes` random places. */
static void make_part(struct buf *out, struct rng *rng, size_t bytes)
{
    uint8_t *p = memset(buf_extend(out, HEADER_BYTES + TRANSFER_PART_BYTES), 7, HEADER_BYTES);
    p[0] = TRANSFER_PART;
    memset(p + HEADER_BYTES, 0, TRANSFER_PART_BYTES);
    for (size_t i = 0; i < bytes; i++)
        p[HEADER_BYTES + rng_below(rng, TRANSFER_PART_BYTES)] = 1;
}

static void a_part_with_zeros_is_shorter_and_comes_back_whole(void **state)
{
    (void)state;
    struct rng rng;
    rng_seed(&rng, 1);
    for (size_t bytes = 0; bytes < 128; bytes++) {
        AUTO(buf_fini) struct buf part = {0};
        AUTO(buf_fini) struct buf sent = {0};
        AUTO(buf_fini) struct buf received = {0};
        make_part(&part, &rng, bytes);
        buf_append_u8(&sent, 0); /* an earlier message */
        buf_append_slice(&sent, buf_slice(&part));
        sparse_part_pack(&sent, 1);
        assert_int_equal(sent.p[1], TRANSFER_SPARSE);
        assert_in_range(sent.n, 0, 30 + bytes * 256);
        assert_int_equal(sparse_part_unpack(slice_skip(buf_slice(&sent), 1), &received), RC_OK);
        assert_true(slice_eq(buf_slice(&received), buf_slice(&part)));
    }
}

static void a_dense_part_and_a_short_one_stay_as_they_are(void **state)
{
    (void)state;
    struct rng rng;
    rng_seed(&rng, 1);
    for (size_t missing = 0; missing <= 1; missing++) {
        AUTO(buf_fini) struct buf part = {0};
        make_part(&part, &rng, missing ? 0 : TRANSFER_PART_BYTES);
        part.n -= missing;
        sparse_part_pack(&part, 0);
        assert_int_equal(part.p[0], TRANSFER_PART);
        assert_int_equal(part.n, HEADER_BYTES + TRANSFER_PART_BYTES - missing);
    }
}

static void blocks_that_do_not_match_the_mask_are_rejected(void **state)
{
    (void)state;
    uint8_t message[HEADER_BYTES + 256 + 16 + 1] = {TRANSFER_SPARSE};
    for (size_t n = 0; n <= sizeof(message); n++) {
        AUTO(buf_fini) struct buf part = {0};
        memset(message + 1, 0, sizeof(message) - 1);
        message[n > 1 ? n - 1 : 1] = 1; /* one block */
        assert_int_equal(sparse_part_unpack(slice_of(message, n), &part),
                         n == sizeof(message) - 1 ? RC_OK : RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_part_with_zeros_is_shorter_and_comes_back_whole),
        cmocka_unit_test(a_dense_part_and_a_short_one_stay_as_they_are),
        cmocka_unit_test(blocks_that_do_not_match_the_mask_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
