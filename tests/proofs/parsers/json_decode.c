/* The conversion of a JSON request to protobuf, for all inputs and all valid message tables.
 *
 * A table is valid if it has at most WIRE_FIELDS_MAX fields, each field is one that any_field can
 * return, and the name of each enum value is a string. The macros in wire/etcd.c generate such
 * tables. */
#include "lib/json_lex.h"
/* The models must come first. */
#include "wire/table.h"

STUBS(slice_skip, varint_len, store_varint, json_take_word, json_more, json_name, json_text,
      json_number, json_number_len, json_number_whole, json_skip, json_fail, json_fail_unexpected);

/* ---- Arbitrary tables ---- */

static struct wire_message message;
static struct wire_field *fields;
static struct wire_enum enumeration;
static struct wire_enum_value *values;

static const struct wire_field *field; /* the one field that a proof may use */

static const struct wire_field *any_field(void)
{
    static struct wire_field f;
    HAVOC(f);
    f.kind = any_up_to(WIRE_MESSAGE);
    f.name = any_string(WIRE_NAME_MAX - 1);
    f.message = f.kind == WIRE_MESSAGE ? &message : NULL;
    f.enumeration = f.kind == WIRE_ENUM ? &enumeration : NULL;
    return field = &f;
}

/* The pointers in the fields are invalid until a proof chooses a field. */
static void make_message(void)
{
    message.fields_n = ANY(uint8_t);
    ASSUME(message.fields_n <= WIRE_FIELDS_MAX);
    message.fields = fields = mem_alloc(message.fields_n * sizeof(struct wire_field));
}

/* Return any index up to 255. The solver is faster with so few bits. */
static size_t choose_field(void)
{
    size_t i = ANY(uint8_t);
    field = i < message.fields_n ? &fields[i] : NULL;
    if (i < message.fields_n)
        fields[i].name = any_string(WIRE_NAME_MAX - 1);
    return i;
}

static size_t choose_value(void)
{
    size_t i = ANY(size_t);
    if (i < enumeration.values_n)
        values[i].name = any_string(OBJECT_MAX);
    return i;
}

/* ---- The decoder ---- */

static struct buf output;
static size_t output_before; /* no function makes the output shorter than it found it */
static unsigned depth_before;

#define HAVOC_DECODER(d) (havoc_cursor(&d->lex), havoc_buf(&d->scratch), havoc_buf(d->out))

#define LOOP_enum_value_1    INDUCTION(true, i = choose_value(), HAVOC(*out))
#define LOOP_field_by_name_1 INDUCTION(i <= m->fields_n, i = choose_field())
#define LOOP_oneof_is_set_1  INDUCTION(i <= m->fields_n, i = ANY(uint8_t))
#define LOOP_decode_list_1                                                                         \
    INDUCTION(has_advanced(&start, &d->lex) && d->out->n >= before && d->out->n >= begin &&        \
                  packed == (f->kind < WIRE_BYTES),                                                \
              HAVOC_DECODER(d), first = any_bool(), packed = any_bool())
#define LOOP_decode_message_1                                                                      \
    INDUCTION(has_advanced(&start, &d->lex) && d->out->n >= output_before, HAVOC_DECODER(d),       \
              HAVOC_ARRAY(seen_and_set), first = any_bool())

#include "wire/json_decode.c"

static bool is_decoder(const struct decoder *d)
{
    return is_lex(&d->lex) && is_buf(&d->scratch) && d->out == &output && is_buf(&output) &&
           d->depth <= WIRE_DEPTH_MAX;
}

/* Inside an object, the text is not empty. */
static bool is_inside(const struct decoder *d)
{
    return is_decoder(d) && d->lex.all.n > 0;
}

static struct decoder any_decoder(void)
{
    output = any_buf();
    output_before = output.n;
    depth_before = any_up_to(WIRE_DEPTH_MAX);
    return (struct decoder){any_lex(), &output, any_buf(), depth_before};
}

static struct decoder any_decoder_inside(void)
{
    struct decoder d = any_decoder();
    ASSUME(d.lex.all.n > 0); /* the stubs check this */
    return d;
}

/* The postcondition of each function decode_X, which decode_anything assumes. */
static void check_decoded(const struct decoder *d)
{
    CHECK(has_advanced(&start, &d->lex));
    CHECK(is_decoder(d) && d->depth == depth_before && output.n >= output_before);
}

static void grow(struct buf *out)
{
    size_t before = out->n;
    CHECK(before >= output_before);
    rewrite_buf(out);
    ASSUME(out->n >= before && out->n >= output_before);
}

static void decode_anything(struct decoder *d)
{
    CHECK(is_decoder(d));
    stub_json_skip(&d->lex, &d->scratch);
    grow(d->out);
}

/* ---- Functions of other files ---- */

/* The limit on the depth works only if json_peek and json_take see the same byte. */
uint8_t json_peek(struct json_lex *l)
{
    uint8_t c = stub_json_peek(l);
    ASSUME(has_peeked(l, c));
    return c;
}

bool json_take(struct json_lex *l, uint8_t c)
{
    CHECK(is_lex(l));
    bool may = may_take(l, c);
    return stub_json_take(l, c) && may;
}

/* This function reads only the table. */
void wire_json_name(const struct wire_field *f, char out[WIRE_NAME_MAX])
{
    CHECK(f == field);
    print_anything(out, WIRE_NAME_MAX);
}

/* primitives/wr.c proves that store_varint writes varint_len bytes, and the range of that length.
 */
uint8_t __CPROVER_uninterpreted_varint_len(uint64_t v);

size_t stub_varint_len(uint64_t v)
{
    size_t n = __CPROVER_uninterpreted_varint_len(v);
    ASSUME(n >= 1 && n <= VARINT_MAX);
    return n;
}

uint8_t *stub_store_varint(uint8_t *p, uint64_t v)
{
    size_t n = stub_varint_len(v);
    CHECK(can_write(p, n));
    return p + n;
}

/* ---- The output ---- */

void stub_put_varint(struct buf *out, uint64_t v)
{
    grow(out);
}

void stub_end_delimited(struct buf *out, size_t begin)
{
    CHECK(begin <= out->n);
    grow(out);
}

void prove_put_varint(void)
{
    PLANTED("wire/json_decode.c", "bytes[VARINT_MAX]", "bytes[8]");
    struct buf out = any_buf();
    size_t before = out.n;
    put_varint(&out, ANY(uint64_t));
    CHECK(is_buf(&out) && out.n >= before);
    REACH(out.n == VARINT_MAX);
}

void prove_end_delimited(void)
{
    PLANTED("wire/json_decode.c", "buf_extend(out, shift)", "buf_extend(out, 1)");
    struct buf out = any_buf();
    size_t before = out.n;
    end_delimited(&out, any_up_to(out.n));
    CHECK(is_buf(&out) && out.n >= before);
    REACH(before > 0);
}

/* ---- Scalars ---- */

void stub_fail_value(struct decoder *d, const struct wire_field *f, size_t pos)
{
    CHECK(is_inside(d) && f == field && pos <= d->lex.at);
    advance(&d->lex);
}

bool stub_enum_value(const struct wire_enum *e, struct slice name, uint64_t *out)
{
    CHECK(e == &enumeration && is_slice(name));
    HAVOC(*out);
    return any_bool();
}

bool stub_whole_number(const struct wire_field *f, struct slice text, uint64_t *out)
{
    CHECK(f == field && is_slice(text));
    HAVOC(*out);
    return any_bool();
}

void prove_whole_number(void)
{
    PLANTED("wire/json_decode.c", "*out = 0 - v;", "*out = -(int64_t)v;");
    uint64_t v;
    bool ok = whole_number(any_field(), any_slice(), &v);
    REACH(ok);
}

void prove_fail_value(void)
{
    PLANTED("wire/json_decode.c", "n > 0 && (text[0]", "(text[0]");
    struct decoder d = any_decoder_inside();
    const struct wire_field *f = any_field();
    fail_value(&d, f, any_up_to(d.lex.at));
    check_decoded(&d);
    REACH(f->kind == WIRE_MESSAGE);
}

void prove_enum(void)
{
    PLANTED("wire/json_decode.c", "i < e->values_n", "i <= e->values_n");
    enumeration.values_n = ANY(uint32_t);
    enumeration.values = values = mem_alloc(enumeration.values_n * sizeof(struct wire_enum_value));
    uint64_t v;
    bool found = enum_value(&enumeration, any_slice(), &v);
    REACH(found);
}

void prove_varint(void)
{
    STUBS(json_peek, fail_value, enum_value, whole_number);
    CADICAL();
    PLANTED("wire/json_decode.c", "if (f->kind == WIRE_ENUM)", "if (f->kind != WIRE_I64)");
    struct decoder d = any_decoder_inside();
    const struct wire_field *f = any_field();
    uint64_t v = decode_varint(&d, f);
    check_decoded(&d);
    REACH(v > 1);
}

void prove_delimited(void)
{
    STUBS(json_peek, fail_value, put_varint, end_delimited, base64_decode, buf_append_slice);
    PLANTED("wire/json_decode.c", "size_t pos = d->lex.at;\n    struct slice text",
            "size_t pos = d->lex.at + 1;\n    struct slice text");
    struct decoder d = any_decoder_inside();
    const struct wire_field *f = any_field();
    decode_delimited(&d, f);
    check_decoded(&d);
    REACH(output.n > output_before);
}

/* These two forget the lengths that the models in lib/ compute, which saves the solver time. */
void stub_buf_append_slice(struct buf *out, struct slice s)
{
    grow(out);
    CHECK(is_slice(s));
}

enum rc stub_base64_decode(struct slice in, struct buf *out)
{
    stub_buf_append_slice(out, in);
    return ANY(enum rc);
}

/* ---- Messages ---- */

void stub_decode_one(struct decoder *d, const struct wire_field *f)
{
    CHECK(d->lex.all.n > 0 && f == field && d->depth == depth_before);
    decode_anything(d);
}

void stub_decode_list(struct decoder *d, const struct wire_field *f)
{
    stub_decode_one(d, f);
}

void stub_decode_delimited(struct decoder *d, const struct wire_field *f)
{
    stub_decode_one(d, f);
}

uint64_t stub_decode_varint(struct decoder *d, const struct wire_field *f)
{
    stub_decode_one(d, f);
    return ANY(uint64_t);
}

void stub_decode_message(struct decoder *d, const struct wire_message *m)
{
    CHECK(m == &message && d->depth == depth_before);
    decode_anything(d);
}

/* Each message is one level deeper, so WIRE_DEPTH_MAX limits the recursion. */
void stub_decode_member(struct decoder *d, const struct wire_message *m, size_t pos,
                        struct slice name, uint64_t seen_and_set[2])
{
    CHECK(d->lex.all.n > 0 && m == &message && pos <= d->lex.all.n && is_slice(name));
    CHECK(d->depth == depth_before + 1);
    HAVOC(seen_and_set[0]);
    HAVOC(seen_and_set[1]);
    decode_anything(d);
}

const struct wire_field *stub_field_by_name(const struct wire_message *m, struct slice name)
{
    CHECK(m == &message && is_slice(name));
    size_t i = ANY(uint8_t);
    return field = i < m->fields_n ? &m->fields[i] : NULL;
}

bool stub_is_json_name(const struct wire_field *f, struct slice name)
{
    CHECK(f == field && is_slice(name));
    return any_bool();
}

bool stub_oneof_is_set(const struct wire_message *m, const struct wire_field *f, uint64_t set)
{
    CHECK(m == &message && f == field);
    return any_bool();
}

void prove_one(void)
{
    STUBS(put_varint, end_delimited, decode_message, decode_delimited, decode_varint);
    PLANTED("wire/json_decode.c", "f->kind == WIRE_MESSAGE", "f->kind >= WIRE_STRING");
    struct decoder d = any_decoder_inside();
    const struct wire_field *f = any_field();
    decode_one(&d, f);
    check_decoded(&d);
    REACH(f->kind == WIRE_MESSAGE);
}

void prove_list(void)
{
    STUBS(json_take, put_varint, end_delimited, decode_one, decode_varint);
    PLANTED("wire/json_decode.c", "d->out->n = before;\n    else if",
            "d->out->n -= 2;\n    else if");
    struct decoder d = any_decoder_inside();
    const struct wire_field *f = any_field();
    decode_list(&d, f);
    check_decoded(&d);
    REACH(d.lex.failed == RC_OK);
}

void prove_json_name(void)
{
    PLANTED("wire/json_decode.c", "own[WIRE_NAME_MAX]", "own[32]");
    bool equal = is_json_name(any_field(), any_slice());
    REACH(equal);
}

void prove_oneof(void)
{
    PLANTED("wire/json_decode.c", "m->fields[i].label", "m->fields[i + 1].label");
    make_message();
    bool set = oneof_is_set(&message, any_field(), ANY(uint64_t));
    REACH(set);
}

void prove_field_by_name(void)
{
    STUBS(is_json_name);
    CADICAL();
    PLANTED("wire/json_decode.c", "return &m->fields[i];", "return &m->fields[i + 1];");
    make_message();
    const struct wire_field *f = field_by_name(&message, any_slice());
    CHECK(!f || f == field);
    REACH(f);
}

void prove_member(void)
{
    STUBS(field_by_name, oneof_is_set, decode_one, decode_list);
    PLANTED("wire/json_decode.c", "? name.n : JSON_QUOTE_MAX", "? JSON_QUOTE_MAX : name.n");
    make_message();
    /* The solver reads an array of bytes faster than an array of structs. */
    message.fields = (const void *)any_bytes(message.fields_n * sizeof(*fields));
    struct decoder d = any_decoder_inside();
    uint64_t seen_and_set[2];
    decode_member(&d, &message, any_up_to(d.lex.all.n), any_json_text(&d.scratch), seen_and_set);
    check_decoded(&d);
    REACH(output.n > output_before);
}

void prove_message(void)
{
    STUBS(decode_member);
    PLANTED("wire/json_decode.c", "d->depth == WIRE_DEPTH_MAX", "d->depth > WIRE_DEPTH_MAX");
    struct decoder d = any_decoder();
    decode_message(&d, &message);
    check_decoded(&d);
    REACH(d.lex.failed == RC_OK);
}

void prove_request(void)
{
    STUBS(json_peek, decode_message);
    PLANTED("wire/json_decode.c", "+ strlen(JSON_MARK)", "+ sizeof(JSON_MARK)");
    char why[JSON_WHY_MAX];
    output = any_buf();
    enum rc rc = json_decode(&message, any_slice(), &output, why);
    CHECK(is_buf(&output));
    REACH(rc == RC_OK);
}
