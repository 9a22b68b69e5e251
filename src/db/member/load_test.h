/* load_test - finds out whether an idle link could carry the leader's traffic.
 *
 * Only the leader's links carry much traffic, so they look slower than equal links between
 * followers. Before leadership is transferred to reduce latency, the candidate therefore sends one
 * second's worth of that traffic, as padding, to each of the other followers. The padding doubles
 * after each receipt, so a test of a slow link ends early and leaves little data queued. */
#ifndef MOAT_DB_MEMBER_LOAD_TEST_H
#define MOAT_DB_MEMBER_LOAD_TEST_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define LOAD_TEST_FIRST_BYTES (8u << 10)
#define LOAD_TEST_BYTES_MAX   (4u << 20)
#define LOAD_TEST_LIMIT_MS    400u /* a link fails if the padding delays it for longer */
/* A test result is valid for this time. The time doubles with each consecutive failure. */
#define LOAD_TEST_VALID_MS      15000u
#define LOAD_TEST_DOUBLINGS_MAX 4u

/* The values are sent to peers. */
enum load_test_step { LOAD_TEST_REQUEST, LOAD_TEST_PADDING, LOAD_TEST_RECEIPT, LOAD_TEST_STEPS };

struct load_test_message {
    enum load_test_step step;
    /* size of the whole test (request), or of one piece of padding (padding, receipt) */
    uint32_t bytes;
};

/* The load test of one link. All zero if the link was never tested. */
struct load_test {
    uint32_t left_bytes;
    uint32_t flying_bytes; /* padding not yet acknowledged; 0 if no test is running */
    uint32_t rtt_us;       /* round-trip time of the idle link */
    uint64_t sent_ns;
    uint64_t delay_us; /* how much longer than an empty message the padding has taken so far */
    uint64_t valid_until_ns;
    unsigned failures;
};

void load_test_encode(struct load_test_message message, struct buf *out);
/* Returns RC_MALFORMED for any input that load_test_encode cannot produce. */
MUST_USE enum rc load_test_decode(struct slice in, struct load_test_message *out);

/* Start a test, or handle a receipt. Both functions return the size of the padding to send now, or
 * 0. No test starts while the previous result is valid. */
uint32_t load_test_begin(struct load_test *t, uint32_t bytes, uint32_t rtt_us, uint64_t now_ns);
uint32_t load_test_receipt(struct load_test *t, uint32_t bytes, uint64_t now_ns);

/* Return the delay that the load would add to the link: 0 if that is unknown, and UINT32_MAX if the
 * link has failed the test. This also ends a test whose receipt is overdue. */
uint32_t load_test_delay_us(struct load_test *t, uint64_t now_ns);

#endif
