/* h2_idle_reset - removes from a client's input each RST_STREAM for a stream that was never opened.
 *
 * gRPC's C core (Python, C++, Ruby, PHP) sends such a frame when a call is canceled, or times out,
 * before its HEADERS were written. RFC 9113 6.4 makes that a connection error, and nghttp2 has no
 * option to tolerate it. etcd's gRPC library ignores the frame, so clients count on that. */
#ifndef MOAT_NET_HTTP_H2_IDLE_RESET_H
#define MOAT_NET_HTTP_H2_IDLE_RESET_H

#include "core/base/slice.h"

#define H2_FRAME_HEADER_LEN 9u

/* Follows the frame boundaries of one connection, from the first byte of its preface on. */
struct h2_idle_reset {
    size_t rest;     /* bytes until the next frame header */
    bool dropping;   /* these bytes are removed */
    bool may_drop;   /* false before the first frame and within a header block */
    uint32_t opened; /* the highest stream ID in a HEADERS frame */
    size_t header_n; /* bytes of a frame header that arrives in pieces */
    uint8_t header[H2_FRAME_HEADER_LEN];
};

void h2_idle_reset_init(struct h2_idle_reset *f);

/* Consume a part of *in, which must not be empty, and return the bytes to pass on. They may be
 * empty, and are valid until the next call. Usually one call returns the whole input. */
struct slice h2_idle_reset_next(struct h2_idle_reset *f, struct slice *in);

#endif
