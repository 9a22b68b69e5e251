/* kv_codec - hand-written encoders and decoders for the messages of Put and Range.
 *
 * They produce the same bytes and errors as the table-driven code, which a test verifies, but are
 * faster and need no arena. A key-value pair is stored as an encoded mvccpb.KeyValue. A Range
 * response is therefore a header, then a prefix and the stored bytes for each pair, then a tail. */
#ifndef MOAT_WIRE_KV_CODEC_H
#define MOAT_WIRE_KV_CODEC_H

#include "wire/etcd.h"

/* Append the response header, with its tag and length. It is field 1 of every etcd response. */
void codec_header(const struct pb_response_header *h, struct buf *out);
size_t codec_header_len(const struct pb_response_header *h); /* tag and length included */

/* Encode a mvccpb.KeyValue as it is stored: fields in order of number, zero values omitted. */
size_t codec_key_value_len(const struct pb_key_value *kv);
void codec_key_value(const struct pb_key_value *kv, struct buf *out);
/* Encode kv at p, which must have room for codec_key_value_len bytes, and return the end. */
uint8_t *codec_key_value_store(uint8_t *p, const struct pb_key_value *kv);
/* Decode a stored key-value pair. out points into `in`, and is set only on RC_OK. Returns
 * RC_MALFORMED for invalid input. */
MUST_USE enum rc codec_key_value_parse(struct slice in, struct pb_key_value *out);

/* Encode a RangeResponse in parts: the header, a prefix and the stored bytes for each pair, and the
 * tail. */
#define CODEC_RANGE_PREFIX_MAX 11 /* bytes */

size_t codec_range_prefix_len(size_t kv_len);
uint8_t *codec_range_prefix_store(uint8_t *p, size_t kv_len); /* returns the end */
size_t codec_range_tail_len(bool more, int64_t count);
void codec_range_tail(bool more, int64_t count, struct buf *out);

/* Append one Event as the field `events` of a WatchResponse. kv is the stored pair. `deleted` is 0
 * for a put; for a delete it is the revision, which the stored pair lacks. prev_kv may be empty. */
void codec_event(int64_t deleted, struct slice kv, struct slice prev_kv, struct buf *out);

/* Decode a request exactly as wire_decode would. out points into `in`, and is set only on RC_OK. */
MUST_USE enum rc codec_range_request_parse(struct slice in, struct pb_range_request *out);
MUST_USE enum rc codec_put_request_parse(struct slice in, struct pb_put_request *out);

#endif
