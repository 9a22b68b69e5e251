/* gojson - writes messages as JSON in the way that Go's encoding/json writes etcd's structs.
 *
 * This differs from protobuf's JSON mapping. Field names are those of the .proto file, integers and
 * enums are JSON numbers, bytes are base64, and zero values are omitted. */
#ifndef MOAT_CMD_CTL_GOJSON_H
#define MOAT_CMD_CTL_GOJSON_H

#include "core/text/json_write.h"
#include "wire/etcd.h"

/* Append a message as JSON. If hex_ids is set (--hex), cluster and member IDs are hexadecimal
 * strings. */
void gojson_message(const struct wire_message *m, const void *msg, bool hex_ids, struct buf *out);

/* Append the fields of a response header to the open object, as Go does for an embedded struct. */
void gojson_put_header(struct json_writer *w, const struct pb_response_header *h);

#endif
