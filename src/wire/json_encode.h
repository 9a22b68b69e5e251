/* json_encode - converts a message from protobuf to JSON, using the message's table.
 *
 * The output matches etcd's gateway: .proto field names, 64-bit integers as strings, enums by name,
 * and bytes in base64. Default values are omitted, except for a oneof member that is set. The
 * elements of a repeated field must be adjacent in the input, as they are in messages that moat
 * encodes.
 *
 * The conversion is incremental, so a list of a million keys needs memory for only one. */
#ifndef MOAT_WIRE_JSON_ENCODE_H
#define MOAT_WIRE_JSON_ENCODE_H

#include "wire/message.h"

struct json_encoder {
    const struct wire_message *m;
    struct buf rest; /* the bytes of an incomplete field */
    size_t count;    /* members written so far */
    uint32_t list;   /* number of the repeated field whose array is open, or 0 */
};

/* Initialize the encoder, and append the JSON object's opening brace to out. */
void json_encoder_init(struct json_encoder *e, const struct wire_message *m, struct buf *out);
void json_encoder_fini(struct json_encoder *e);
/* Consume a piece of the message, and append the JSON for each field that is now complete. Returns
 * RC_MALFORMED if the input is not a valid message. */
MUST_USE enum rc json_encoder_feed(struct json_encoder *e, struct slice piece, struct buf *out);
/* Finish the message and append the remaining JSON. */
MUST_USE enum rc json_encoder_end(struct json_encoder *e, struct buf *out);

/* Convert a whole message in one call. */
MUST_USE enum rc json_encode(const struct wire_message *m, struct slice in, struct buf *out);

#endif
