/* json_decode - converts a message from JSON to protobuf, using the message's table.
 *
 * The rules are those of etcd 3.7's gateway (protobuf's JSON mapping, Go's protojson). Members may
 * have their .proto or JSON name. 64-bit integers may be strings or numbers, enums may be names or
 * numbers, and bytes may use either base64 alphabet. null means absent, and unknown members are
 * skipped. A repeated member, or two members of one oneof, is an error. An unknown enum name is
 * also an error, as in etcd 3.4 but not 3.7: treating it as zero would turn `"permType":"NOPE"`
 * into a grant of READ.
 *
 * The text is converted directly, so the only memory needed is the output, which is at most
 * JSON_GROWTH times as long as the input. Libraries such as jansson build a tree several times the
 * size of the text, and do not keep all 64-bit integers exact. */
#ifndef MOAT_WIRE_JSON_DECODE_H
#define MOAT_WIRE_JSON_DECODE_H

#include "core/text/json_lex.h"
#include "wire/message.h"

#define JSON_GROWTH 6 /* worst case: "-1," in a list of enums encodes to about ten bytes */

/* Append the protobuf encoding of the first JSON value in `in`. As in etcd, anything after that
 * value is ignored. Returns RC_MALFORMED, or RC_LIMIT if nesting exceeds WIRE_DEPTH_MAX; `why` then
 * has the error message, and out is unchanged. */
MUST_USE enum rc json_decode(const struct wire_message *m, struct slice in, struct buf *out,
                             char why[JSON_WHY_MAX]);

#endif
