#include "cmd/ctl/gojson.h"

#include "core/base/wr.h"
#include "core/text/json_write.h"
#include "wire/table.h"

static bool is_zero(const struct wire_field *f, const uint8_t *msg)
{
    const uint8_t *at = msg + f->offset;
    if (f->label == WIRE_REPEATED)
        return load_size(msg + f->beside) == 0;
    if (f->label == WIRE_ONEOF && load_u32(msg + f->beside) != f->number)
        return true;
    switch ((enum wire_kind)f->kind) {
    case WIRE_BOOL:
        return *at == 0;
    case WIRE_ENUM:
    case WIRE_U32:
        return load_u32(at) == 0;
    case WIRE_I64:
    case WIRE_U64:
        return load_u64(at) == 0;
    case WIRE_BYTES:
    case WIRE_STRING:
        return load_bytes(at).n == 0;
    case WIRE_MESSAGE:
        break;
    }
    return load_pointer(at) == NULL;
}

static size_t element_size(const struct wire_field *f)
{
#define KIND_SIZE(name, type) [WIRE_##name] = sizeof(type),
    static const uint8_t sizes[] = {KIND_TABLE(KIND_SIZE)};
#undef KIND_SIZE
    return f->kind == WIRE_MESSAGE ? f->message->size : sizes[f->kind];
}

/* Write one field value as JSON. For a message field, `at` points to the message itself, not to a
 * pointer. */
static void write_value(const struct wire_field *f, const uint8_t *at, bool hex_ids,
                        struct buf *out)
{
    switch ((enum wire_kind)f->kind) {
    case WIRE_BOOL:
        buf_append_str(out, *at ? "true" : "false");
        break;
    case WIRE_ENUM:
        json_signed(out, (int32_t)load_u32(at));
        break;
    case WIRE_U32:
        json_unsigned(out, load_u32(at));
        break;
    case WIRE_I64:
        json_signed(out, (int64_t)load_u64(at));
        break;
    case WIRE_U64:
        json_unsigned(out, load_u64(at));
        break;
    case WIRE_BYTES:
        json_base64(out, load_bytes(at));
        break;
    case WIRE_STRING:
        json_quote(out, JSON_GO, load_bytes(at));
        break;
    case WIRE_MESSAGE:
        gojson_message(f->message, at, hex_ids, out);
        break;
    }
}

static void put_field(struct json_writer *w, const struct wire_field *f, const uint8_t *msg,
                      bool hex_ids)
{
    const uint8_t *at = msg + f->offset;
    if (f->label != WIRE_REPEATED) {
        write_value(f, f->kind == WIRE_MESSAGE ? load_pointer(at) : at, hex_ids,
                    json_next(w, f->name));
        return;
    }
    json_begin_array(w, f->name);
    for (size_t i = 0; i < load_size(msg + f->beside); i++)
        write_value(f, (const uint8_t *)load_pointer(at) + i * element_size(f), hex_ids,
                    json_next(w, NULL));
    json_end(w);
}

/* Return whether the field is a cluster ID or member ID that --hex prints as a hexadecimal
 * string. */
static bool is_hex_id(const struct wire_message *m, const struct wire_field *f)
{
    return f->kind == WIRE_U64 && ((m == &wire_response_header && f->number <= 2) ||
                                   (m == &wire_member && f->number == 1));
}

static void put_fields(struct json_writer *w, const struct wire_message *m, const uint8_t *msg,
                       bool hex_ids)
{
    for (size_t i = 0; i < m->fields_n; i++) {
        const struct wire_field *f = &m->fields[i];
        if (hex_ids && is_hex_id(m, f))
            JSON_PUT(w, f->name, HEX64(load_u64(msg + f->offset)));
        else if (!is_zero(f, msg))
            put_field(w, f, msg, hex_ids);
    }
}

void gojson_message(const struct wire_message *m, const void *msg, bool hex_ids, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_GO);
    /* etcd's Go struct for ResponseOp holds its protobuf oneof in a field named Response. */
    if (m == &wire_response_op)
        json_begin_object(&w, "Response");
    put_fields(&w, m, msg, hex_ids);
    json_finish(&w);
}

void gojson_put_header(struct json_writer *w, const struct pb_response_header *h)
{
    put_fields(w, &wire_response_header, (const uint8_t *)h, false);
}
