/* h2_idle_reset - filters out a client's RST_STREAM frames for streams that were never opened.
 *
 * gRPC's C core (Python, C++, Ruby, PHP) sends such a frame when a call is canceled or times out
 * before its HEADERS frame is written. RFC 9113 6.4 makes that a connection error, and nghttp2 has
 * no option to tolerate it. etcd's gRPC library ignores the frame, and clients rely on that. */
#ifndef MOAT_NET_HTTP_H2_IDLE_RESET_H
#define MOAT_NET_HTTP_H2_IDLE_RESET_H

#include "core/base/slice.h"

#define H2_FRAME_HEADER_LEN 9u

/* Tracks the frame boundaries of one connection, starting at the first byte of its preface. */
struct h2_idle_reset {
    size_t rest;   /* bytes until the next frame header */
    bool dropping; /* the current frame is being dropped */
    /* a frame may be dropped; false before the first frame and within a header block */
    bool may_drop;
    uint32_t opened; /* the highest stream ID seen in a HEADERS frame */
    size_t header_n; /* bytes received of an incomplete frame header */
    uint8_t header[H2_FRAME_HEADER_LEN];
};

void h2_idle_reset_init(struct h2_idle_reset *f);

/* Consume a part of *in, which must not be empty, and return the bytes to pass to nghttp2. The
 * result may be empty, and is valid until the next call. Usually one call returns the whole
 * input. */
struct slice h2_idle_reset_next(struct h2_idle_reset *f, struct slice *in);

#endif
