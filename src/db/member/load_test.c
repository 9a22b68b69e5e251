#include "db/member/load_test.h"

#include "core/base/compare.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/round_trip.h"

#define LIMIT_US (LOAD_TEST_LIMIT_MS * (uint64_t)1000)

static const uint8_t zeros[1024];

void load_test_encode(struct load_test_message message, struct buf *out)
{
    buf_append_u8(out, (uint8_t)message.step);
    buf_append_u32(out, message.bytes);
    for (size_t n = 0; message.step == LOAD_TEST_PADDING && n < message.bytes; n += sizeof(zeros))
        buf_append(out, zeros, min_u64(message.bytes - n, sizeof(zeros)));
}

enum rc load_test_decode(struct slice in, struct load_test_message *out)
{
    struct rd r = {.in = in};
    unsigned step = rd_u8(&r);
    uint32_t bytes = rd_u32(&r);
    struct slice padding = rd_bytes(&r, step == LOAD_TEST_PADDING ? bytes : 0);
    if (rd_done(&r) != RC_OK || step >= LOAD_TEST_STEPS || bytes == 0 ||
        bytes > LOAD_TEST_BYTES_MAX)
        return RC_MALFORMED;
    for (size_t n = 0; n < padding.n; n += sizeof(zeros))
        if (memcmp(padding.p + n, zeros, min_u64(padding.n - n, sizeof(zeros))) != 0)
            return RC_MALFORMED;
    *out = (struct load_test_message){(enum load_test_step)step, bytes};
    return RC_OK;
}

static uint32_t next_padding(struct load_test *t, uint32_t bytes, uint64_t now_ns)
{
    t->flying_bytes = (uint32_t)min_u64(bytes, t->left_bytes);
    t->left_bytes -= t->flying_bytes;
    t->sent_ns = now_ns;
    return t->flying_bytes;
}

static uint64_t delay_so_far_us(const struct load_test *t, uint64_t now_ns)
{
    uint32_t us = samples_us(now_ns - t->sent_ns);
    return t->delay_us + us - min_u64(us, t->rtt_us);
}

static void finish(struct load_test *t, uint64_t now_ns)
{
    bool failed = t->delay_us > LIMIT_US;
    uint64_t doublings = failed ? min_u64(t->failures, LOAD_TEST_DOUBLINGS_MAX) : 0;
    t->valid_until_ns = now_ns + (LOAD_TEST_VALID_MS * (uint64_t)NS_PER_MS << doublings);
    t->failures = failed ? t->failures + 1 : 0;
    t->flying_bytes = 0;
}

uint32_t load_test_begin(struct load_test *t, uint32_t bytes, uint32_t rtt_us, uint64_t now_ns)
{
    if (t->flying_bytes > 0 || now_ns < t->valid_until_ns)
        return 0;
    /* Reset the failure count if the last result expired long ago. */
    bool recent = now_ns - t->valid_until_ns < 4ull * LOAD_TEST_VALID_MS * NS_PER_MS;
    *t = (struct load_test){
        .left_bytes = bytes, .rtt_us = rtt_us, .failures = recent ? t->failures : 0};
    return next_padding(t, LOAD_TEST_FIRST_BYTES, now_ns);
}

uint32_t load_test_receipt(struct load_test *t, uint32_t bytes, uint64_t now_ns)
{
    if (bytes != t->flying_bytes)
        return 0;
    t->delay_us = delay_so_far_us(t, now_ns);
    if (t->left_bytes > 0 && t->delay_us <= LIMIT_US)
        return next_padding(t, 2 * bytes, now_ns);
    finish(t, now_ns);
    return 0;
}

uint32_t load_test_delay_us(struct load_test *t, uint64_t now_ns)
{
    if (t->flying_bytes > 0 && delay_so_far_us(t, now_ns) > LIMIT_US)
        (void)load_test_receipt(t, t->flying_bytes, now_ns);
    if (t->flying_bytes == 0 && now_ns >= t->valid_until_ns)
        return 0;
    return t->delay_us > LIMIT_US ? UINT32_MAX : (uint32_t)t->delay_us;
}
