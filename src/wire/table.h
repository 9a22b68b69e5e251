/* table - describes the fields and struct layout of each message, for the encoders and decoders.
 *
 * The tables are generated at compile time from wire/etcd.def. */
#ifndef MOAT_WIRE_TABLE_H
#define MOAT_WIRE_TABLE_H

#include "core/base/slice.h"

/* The kinds of field value, as KIND(name, C type). An enum field keeps unknown numbers. */
#define KIND_TABLE(KIND)                                                                           \
    KIND(BOOL, bool)                                                                               \
    KIND(ENUM, int32_t)                                                                            \
    KIND(I64, int64_t)                                                                             \
    KIND(U32, uint32_t)                                                                            \
    KIND(U64, uint64_t)                                                                            \
    KIND(BYTES, struct slice)                                                                      \
    KIND(STRING, struct slice)                                                                     \
    KIND(MESSAGE, void *)

#define KIND_ENUM(name, type) WIRE_##name,
enum wire_kind { KIND_TABLE(KIND_ENUM) };
#undef KIND_ENUM

enum wire_label { WIRE_SINGLE, WIRE_REPEATED, WIRE_ONEOF };

struct wire_enum_value {
    int32_t number;
    const char *name; /* "ASCEND" */
};

struct wire_enum {
    const char *name; /* "etcdserverpb.RangeRequest.SortOrder" */
    const struct wire_enum_value *values;
    size_t values_n;
};

struct wire_field {
    uint32_t number;
    uint8_t kind;     /* enum wire_kind */
    uint8_t label;    /* enum wire_label */
    uint16_t offset;  /* struct offset of the value, or of a repeated field's array pointer */
    uint16_t beside;  /* offset of `<name>_n` or `<oneof>_case` */
    const char *name; /* the name in the .proto file */
    const struct wire_message *message;  /* set for WIRE_MESSAGE */
    const struct wire_enum *enumeration; /* set for WIRE_ENUM */
};

#define WIRE_FIELDS_MAX 40 /* maximum fields in one message */

struct wire_message {
    const char *name;
    const struct wire_field *fields; /* in the order of encoding */
    uint16_t fields_n;
    uint16_t repeated_n; /* number of repeated fields */
    uint32_t size;       /* size of the C struct */
};

/* All messages, in the order of wire/etcd.def. */
extern const struct wire_message *const wire_messages[];
extern const size_t wire_messages_n;

#define WIRE_NAME_MAX 64 /* maximum size of a field name, including the NUL */

/* Write the field's JSON name, which is its .proto name in lowerCamelCase: "peer_urls" becomes
 * "peerUrls", and "ID" stays "ID". */
void wire_json_name(const struct wire_field *f, char out[WIRE_NAME_MAX]);

/* Read a pointer, a count or a slice from a struct field at an untyped address. */
static inline void *load_pointer(const uint8_t *at)
{
    void *p;
    memcpy(&p, at, sizeof(p));
    return p;
}

static inline size_t load_size(const uint8_t *at)
{
    size_t n;
    memcpy(&n, at, sizeof(n));
    return n;
}

static inline struct slice load_bytes(const uint8_t *at)
{
    struct slice s;
    memcpy(&s, at, sizeof(s));
    return s;
}

#endif
