/* The table-driven protobuf decoder, for input of any size, but only with one repeated field.
 *
 * The decoder reads a message twice: first to count the elements of each repeated field, and then
 * to store them. These proofs show that both passes agree. They do not show that the fields of a
 * larger table, or the elements of a list of messages, keep apart; only fuzzing checks that. */
#include "lib/arena.h"

#define INPUT_MAX  UINT32_MAX /* moat's limits for a message are far lower */
#define PACKED_MAX 11         /* bytes of a packed list in prove_packed */

/* The message. The pointer is the field's value, or the array of a repeated field. */
static struct {
    struct slice value;
    void *pointer;
    size_t n;
} decoded;

static size_t capacity; /* the elements that the array needs in the end */
static size_t in_field; /* the elements in the field that the scanner has returned last */

/* Arbitrary functions of the position, so that the scanner finds the same in both passes. The
 * position is the number of bytes that are left. */
uint32_t __CPROVER_uninterpreted_tag(uint32_t position);
uint32_t __CPROVER_uninterpreted_next(uint32_t position);
uint32_t __CPROVER_uninterpreted_elements(uint32_t position);
#define ELEMENTS_AFTER(in) ((in).n > 0 ? (size_t)__CPROVER_uninterpreted_elements((in).n) : 0)

#define BOTH_PASSES(count)                                                                         \
    (in.n <= INPUT_MAX && (count) <= capacity && capacity - (count) == ELEMENTS_AFTER(in))

#define LOOP_reserve_repeated_1                                                                    \
    INDUCTION(more[0] <= capacity && BOTH_PASSES(decoded.n + more[0]), havoc_slice(&in),           \
              HAVOC(item), HAVOC(hint), HAVOC_ARRAY(more), HAVOC(rc), HAVOC(in_field))
#define LOOP_decode_1                                                                              \
    INDUCTION(in.n <= INPUT_MAX && (!m->repeated_n || BOTH_PASSES(decoded.n)), havoc_slice(&in),   \
              HAVOC(item), HAVOC(hint), HAVOC(rc), HAVOC(in_field), HAVOC(decoded.n),              \
              HAVOC(decoded.value), __CPROVER_havoc_object(decoded.pointer))
#define LOOP_field_find_1 INDUCTION(true, HAVOC(i), HAVOC(*hint))

STUBS(load_pointer, store_pointer, load_size, store_size);

#include "wire/message.c"
#include "wire/scan.c"

/* The real functions copy the same bytes, but CBMC would lose track of the pointers. */
void *stub_load_pointer(const uint8_t *at)
{
    return *(void *const *)at;
}

void stub_store_pointer(uint8_t *at, void *p)
{
    *(void **)at = p;
}

size_t stub_load_size(const uint8_t *at)
{
    return *(const size_t *)at;
}

void stub_store_size(uint8_t *at, size_t n)
{
    *(size_t *)at = n;
}

bool utf8_valid(struct slice s)
{
    CHECK(is_slice(s));
    return any_bool();
}

/* ---- The two passes ---- */

static struct wire_field field;
static struct wire_message message;

/* The assumptions define ELEMENTS_AFTER as the sum over the following fields. */
enum rc stub_scan_next(struct slice *in, struct scan_field *f)
{
    CHECK(is_slice(*in));
    uint32_t next = __CPROVER_uninterpreted_next(in->n);
    if (next >= in->n)
        return in->n == 0 ? RC_END : RC_MALFORMED;
    *f = (struct scan_field){__CPROVER_uninterpreted_tag(in->n), ANY(uint64_t), any_slice()};
    size_t before = ELEMENTS_AFTER(*in);
    *in = any_slice_of(next);
    ASSUME(before >= ELEMENTS_AFTER(*in));
    in_field = before - ELEMENTS_AFTER(*in);
    bool has_bytes = f->tag == SCAN_TAG(field.number, SCAN_BYTES);
    if (!is_scalar(&field))
        ASSUME(in_field == has_bytes);
    else if (!has_bytes)
        ASSUME(in_field == (f->tag == SCAN_TAG(field.number, SCAN_VARINT)));
    return RC_OK;
}

const struct wire_field *stub_field_find(const struct wire_message *m, uint32_t number,
                                         size_t *hint)
{
    *hint = 0;
    return number == field.number ? &field : NULL;
}

size_t stub_packed_count(const struct scan_field *in)
{
    CHECK(is_slice(in->bytes));
    return in_field;
}

enum rc stub_decode_packed(const struct wire_message *m, const struct wire_field *f,
                           struct slice in, uint8_t *out)
{
    decoded.n += in_field;
    CHECK(is_slice(in) && can_write(decoded.pointer, decoded.n * value_size(f)));
    return any_bool() ? RC_OK : RC_MALFORMED;
}

void stub_store_scalar(const struct wire_field *f, uint64_t v, uint8_t *at)
{
    CHECK(can_write(at, value_size(f)));
}

enum rc stub_decode_message(struct decoder *d, const struct wire_field *f, struct slice in,
                            unsigned depth_left, uint8_t *at)
{
    CHECK(is_slice(in) && can_write(at, value_size(f)));
    return ANY(enum rc);
}

/* A message that occurs twice is merged, so its array may have elements already. */
static enum rc decode_list_of(enum wire_kind kind)
{
    field = (struct wire_field){1,
                                kind,
                                WIRE_REPEATED,
                                offsetof(__typeof__(decoded), pointer),
                                offsetof(__typeof__(decoded), n),
                                .message = &message};
    message = (struct wire_message){"", &field, 1, 1, sizeof(decoded)};
    struct slice in = any_slice_of(any_up_to(INPUT_MAX));
    decoded.n = ANY(uint32_t);
    decoded.pointer = any_bytes(decoded.n * value_size(&field));
    capacity = decoded.n + ELEMENTS_AFTER(in);
    struct decoder d = {.left = any_up_to(OBJECT_MAX)};
    return decode(&d, &message, in, 1 + any_up_to(WIRE_DEPTH_MAX - 1), (uint8_t *)&decoded);
}

void prove_list_of_numbers(void)
{
    STUBS(scan_next, field_find, packed_count, decode_packed, store_scalar, decode_message);
    CADICAL();
    PLANTED("wire/message.c", "have + more[i]", "more[i]");
    enum rc rc = decode_list_of(WIRE_I64);
    REACH(rc == RC_OK && decoded.n > 1000);
}

void prove_list_of_messages(void)
{
    STUBS(scan_next, field_find, packed_count, decode_packed, store_scalar, decode_message);
    CADICAL();
    PLANTED("wire/message.c", "+ n * value_size(f)", "+ (n + 1) * value_size(f)");
    enum rc rc = decode_list_of(WIRE_MESSAGE);
    REACH(rc == RC_OK && decoded.n > 1000);
}

void prove_list_of_strings(void)
{
    STUBS(scan_next, field_find, packed_count, decode_packed, store_scalar, decode_message);
    CADICAL();
    PLANTED("wire/message.c", "f->beside, n + 1)", "f->beside, n + 2)");
    enum rc rc = decode_list_of(WIRE_STRING);
    REACH(rc == RC_OK && decoded.n > 1000);
}

/* ---- The functions behind the stubs ---- */

void prove_find(void)
{
    PLANTED("wire/message.c", "*hint >= m->fields_n", "*hint > m->fields_n");
    size_t n = any_up_to(WIRE_FIELDS_MAX);
    struct wire_message m = {.fields = mem_alloc(n * sizeof(struct wire_field)), .fields_n = n};
    size_t hint = ANY(size_t);
    const struct wire_field *f = field_find(&m, ANY(uint32_t), &hint);
    CHECK(!f || (hint < n && f == &m.fields[hint]));
    REACH(f && hint == WIRE_FIELDS_MAX - 1);
}

uint8_t *stub_value_place(const struct wire_message *m, const struct wire_field *f, uint8_t *out)
{
    CHECK(decoded.n++ < capacity);
    return any_bytes(value_size(f));
}

void prove_packed(void)
{
    STUBS(value_place);
    PLANTED("wire/message.c", "in->bytes.p[i] < 0x80", "in->bytes.p[i] < 0x7f");
    uint8_t bytes[PACKED_MAX];
    struct scan_field item = {.bytes = {bytes, any_up_to(PACKED_MAX)}};
    field.kind = WIRE_I64;
    capacity = packed_count(&item);
    enum rc rc = decode_packed(&message, &field, item.bytes, NULL);
    CHECK(rc != RC_OK || decoded.n == capacity);
    REACH(rc == RC_OK && decoded.n == 3);
}

enum rc stub_decode(struct decoder *d, const struct wire_message *m, struct slice in,
                    unsigned depth_left, uint8_t *out)
{
    CHECK(is_slice(in) && depth_left > 0 && can_write(out, m->size));
    return ANY(enum rc);
}

void prove_nested(void)
{
    STUBS(decode);
    PLANTED("wire/message.c", "if (depth_left == 0)", "if (false)");
    message.size = sizeof(decoded);
    field = (struct wire_field){1, WIRE_MESSAGE, WIRE_SINGLE, .message = &message};
    decoded.pointer = any_bool() ? any_bytes(message.size) : NULL;
    struct decoder d = {.left = any_up_to(OBJECT_MAX)};
    enum rc rc =
        decode_message(&d, &field, any_slice(), ANY(unsigned), (uint8_t *)&decoded.pointer);
    REACH(rc == RC_OK);
}

/* A single value, or a member of a oneof, anywhere in a struct of any size. */
void prove_value(void)
{
    STUBS(field_find);
    PLANTED("wire/message.c", "memcpy(at, &v, value_size(f))", "memcpy(at, &v, sizeof(v))");
    size_t size = ANY(uint16_t);
    field = (struct wire_field){1, any_up_to(WIRE_MESSAGE), any_bool() ? WIRE_SINGLE : WIRE_ONEOF,
                                ANY(uint16_t), ANY(uint16_t)};
    /* wire/etcd.c takes the offsets from the struct's own members. */
    ASSUME(field.offset + value_size(&field) <= size && field.beside + sizeof(uint32_t) <= size);
    uint8_t *at = value_place(&message, &field, any_bytes(size));
    CHECK(can_write(at, value_size(&field)));
    if (is_scalar(&field))
        store_scalar(&field, ANY(uint64_t), at);
    REACH(field.label == WIRE_ONEOF && field.kind == WIRE_U32);
}
