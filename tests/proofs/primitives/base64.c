/* core/base/base64.h, for input of any size. */
#include "lib/buf.h"

NO_WRAP_EXCEPT(base64_encode); /* the shift's loop ends by wrapping around */

static uint8_t *encoded; /* the room that base64_encode has reserved */
static size_t decoded;   /* the bytes that base64_decode has appended */

#define LOOP_base64_encode_1                                                                       \
    INDUCTION(i <= in.n && i % 3 == 0 && p == encoded + i / 3 * 4, HAVOC(i),                       \
              __CPROVER_havoc_object(encoded), p = encoded + any_up_to(room_at(encoded)))

/* Each character has six bits, and each decoded byte eight. */
#define LOOP_base64_decode_1                                                                       \
    INDUCTION(i <= in.n && count < 4 && pads <= 2 && decoded <= OBJECT_MAX &&                      \
                  4 * decoded + 3 * count <= 3 * i,                                                \
              HAVOC(i), HAVOC(v), HAVOC(count), HAVOC(pads), HAVOC(decoded))

#include "core/base/base64.c"

uint8_t *stub_buf_extend(struct buf *b, size_t n)
{
    return encoded = any_bytes(n);
}

void prove_encode(void)
{
    STUBS(buf_extend);
    CADICAL();
    PLANTED("core/base/base64.c", "(in.n + 2) / 3 * 4", "in.n / 3 * 4");
    struct slice in = any_slice();
    base64_encode(in, NULL);
    REACH(in.n > UINT32_MAX);
}

void stub_buf_append_u8(struct buf *b, uint8_t v)
{
    decoded++;
}

void prove_decode(void)
{
    STUBS(buf_append_u8);
    CADICAL();
    PLANTED("core/base/base64.c", "i < in.n; i++", "i <= in.n; i++");
    struct slice in = any_slice();
    struct buf out = any_buf();
    enum rc rc = base64_decode(in, &out);
    CHECK(decoded <= in.n / 4 * 3 + 2); /* so the reserved room suffices */
    REACH(rc == RC_OK && decoded > UINT32_MAX);
}
