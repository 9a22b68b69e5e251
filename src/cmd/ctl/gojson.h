/* gojson - messages as Go's encoding/json writes etcd's structs.
 *
 * That is not protobuf's JSON: names as in the .proto file, numbers and enums as numbers, bytes in
 * base64, zero values left out. */
#ifndef MOAT_CMD_CTL_GOJSON_H
#define MOAT_CMD_CTL_GOJSON_H

#include "core/text/json_write.h"
#include "wire/etcd.h"

/* Append the message; hex_ids: cluster and member IDs as hexadecimal strings (--hex). */
void gojson_message(const struct wire_message *m, const void *msg, bool hex_ids, struct buf *out);

/* Append the fields of a response header to the open object, as Go does for an embedded struct. */
void gojson_put_header(struct json_writer *w, const struct pb_response_header *h);

#endif
