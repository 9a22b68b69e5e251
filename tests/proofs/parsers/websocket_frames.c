/* The reader of WebSocket frames, for all inputs and however they are split. */
#include "lib/buf.h"
#include "lib/http_member.h"
/* The models must come first. */
#include "net/http/ws_frame.h"

STUBS(copy_anything);

static bool is_reader(const struct ws_reader *r);
static bool is_result(const struct ws_reader *r, enum ws_step step, const struct ws_found *found);
static void havoc_result(struct ws_reader *r, enum ws_step *step, struct ws_found *found);

#define LOOP_read_length_1 INDUCTION(n > 0 || r->left == len, HAVOC(i), HAVOC(r->left))
#define LOOP_unmask_1      INDUCTION(i <= n, HAVOC(i), __CPROVER_havoc_object(p))
#define LOOP_take_head_1                                                                           \
    INDUCTION(is_reader(r) && !r->head_done && *used <= n, HAVOC(*r), HAVOC(*used), HAVOC(*code))
#define LOOP_ws_next_1                                                                             \
    INDUCTION(step != WS_STEP_PIECE && is_result(r, step, found) && *used <= n, HAVOC(*used),      \
              havoc_result(r, &step, found))

#include "net/http/ws_frame.c"

static struct ws_reader reader;

/* The header is no longer than its first two bytes say, and a control frame fits into `control`. */
static bool is_reader(const struct ws_reader *r)
{
    if (r->head_done)
        return r->head_n == head_len(r) &&
               (!is_control(r) ||
                (r->left <= WS_CONTROL_MAX && r->control_n + r->left <= WS_CONTROL_MAX));
    return r->head_n <= head_len(r) &&
           (r->head_n < 2 || !is_control(r) || (r->head[1] & SHORT) <= WS_CONTROL_MAX);
}

/* After WS_STEP_BAD the caller must not use the reader again; websocket.c proves that. */
static bool is_result(const struct ws_reader *r, enum ws_step step, const struct ws_found *found)
{
    return (step == WS_STEP_BAD || is_reader(r)) &&
           (step != WS_STEP_PING ||
            (found->piece.p == r->control && found->piece.n <= WS_CONTROL_MAX));
}

static void havoc_result(struct ws_reader *r, enum ws_step *step, struct ws_found *found)
{
    HAVOC(*r);
    HAVOC(*step);
    HAVOC(*found);
    if (*step == WS_STEP_PING)
        found->piece.p = r->control;
}

/* The only memcpy must stay within the member `control`. */
void *stub_copy_anything(void *to, const void *from, size_t n)
{
    CHECK(can_read(from, n) && is_within(to, n, reader.control, sizeof(reader.control)));
    HAVOC_ARRAY(reader.control);
    return to;
}

/* The input is arbitrary before and after the call, so the stub need not change it. */
void stub_unmask(struct ws_reader *r, uint8_t *p, size_t n)
{
    CHECK(can_write(p, n) && r->head_n >= MASK_LEN && r->head_n <= sizeof(r->head));
    HAVOC(r->masked);
    r->left -= n;
}

static bool is_head_result(const struct ws_reader *r, enum ws_step step)
{
    return step == WS_STEP_BAD || (step == WS_STEP_MORE && is_reader(r));
}

enum ws_step stub_take_head(struct ws_reader *r, const uint8_t *in, size_t n, size_t *used,
                            enum ws_code *code)
{
    CHECK(is_reader(r) && !r->head_done && can_read(in, n) && *used <= n);
    enum ws_step step = ANY(enum ws_step);
    HAVOC(*r);
    HAVOC(*code);
    *used = any_up_to(n);
    ASSUME(is_head_result(r, step));
    return step;
}

void prove_unmask(void)
{
    PLANTED("net/http/ws_frame.c", "masked + i) % MASK_LEN", "masked + i)");
    HAVOC(reader);
    ASSUME(reader.head_n >= MASK_LEN && reader.head_n <= sizeof(reader.head));
    size_t n = ANY(size_t);
    struct ws_reader old = reader;
    unmask(&reader, (uint8_t *)any_slice_of(n).p, n);
    CHECK(reader.left == old.left - n && reader.control_n == old.control_n);
    CHECK(reader.head_n == old.head_n && reader.head_done == old.head_done &&
          reader.head[0] == old.head[0] && reader.head[1] == old.head[1]);
    REACH(n > 0);
}

void prove_head(void)
{
    PLANTED("net/http/ws_frame.c", " && (r->head[1] & SHORT) <= WS_CONTROL_MAX", "");
    HAVOC(reader);
    ASSUME(is_reader(&reader) && !reader.head_done);
    struct slice in = any_slice();
    size_t used = any_up_to(in.n);
    enum ws_code code;
    enum ws_step step = take_head(&reader, in.p, in.n, &used, &code);
    CHECK(is_head_result(&reader, step) && used <= in.n);
    REACH(step == WS_STEP_MORE && reader.head_done && reader.head_n == WS_HEAD_MAX);
}

void prove_next(void)
{
    STUBS(unmask, take_head);
    PLANTED("net/http/ws_frame.c", "n - *used < r->left ?", "n < r->left ?");
    ws_reader_init(&reader, ANY(uint64_t));
    CHECK(is_reader(&reader));
    HAVOC(reader);
    ASSUME(is_reader(&reader));
    struct slice in = any_slice();
    size_t max = 1 + any_up_to(SIZE_MAX - 1);
    size_t used;
    struct ws_found found;
    enum ws_step step = ws_next(&reader, (uint8_t *)in.p, in.n, max, &used, &found);
    CHECK(is_result(&reader, step, &found) && used <= in.n);
    CHECK(step != WS_STEP_PIECE || is_slice(found.piece));
    REACH(step == WS_STEP_PIECE);
}
