/* ws_frame - reads and writes WebSocket frames (RFC 6455 5).
 *
 * The reader does not depend on a connection. It takes bytes and returns pieces of messages, ends
 * of messages and control frames. Masked payloads (5.1) are unmasked in place. The result does not
 * depend on how the input is split. No extension is negotiated, so reserved bits are rejected.
 *
 * The caller must check that text messages and the reason in a Close frame are UTF-8 (8.1). */
#ifndef MOAT_NET_HTTP_WS_FRAME_H
#define MOAT_NET_HTTP_WS_FRAME_H

#include "core/base/buf.h"

#define WS_HEAD_MAX    14u  /* longest frame header: 2 bytes, a 64-bit length and a mask */
#define WS_CONTROL_MAX 125u /* maximum payload of a control frame, in bytes */

enum ws_opcode {
    WS_CONTINUATION = 0,
    WS_TEXT = 1,
    WS_BINARY = 2,
    WS_CLOSE = 8,
    WS_PING = 9,
    WS_PONG = 10,
};

/* Status codes of a Close frame (RFC 6455 7.4.1). */
enum ws_code {
    WS_NORMAL = 1000,
    WS_GOING_AWAY = 1001,
    WS_PROTOCOL_ERROR = 1002,
    WS_NO_CODE = 1005, /* a Close frame had no code; never sent */
    WS_TOO_BIG = 1009,
};

struct ws_reader {
    uint64_t message_max; /* maximum bytes in a message */
    uint64_t message;     /* bytes in the current message, as announced by its frames so far */
    uint64_t left;        /* payload bytes left in the current frame */
    uint32_t masked;      /* payload bytes of the current frame unmasked so far */
    uint8_t head[WS_HEAD_MAX];
    uint8_t head_n;
    uint8_t control_n;
    bool head_done;
    bool in_message; /* a fragmented message has begun and not ended */
    uint8_t control[WS_CONTROL_MAX];
};

enum ws_step {
    WS_STEP_MORE,        /* all input was consumed */
    WS_STEP_PIECE,       /* found->piece is a part of a message, within the input */
    WS_STEP_MESSAGE_END, /* the message is complete */
    WS_STEP_PING,        /* found->piece is the payload for the Pong */
    WS_STEP_PONG,
    WS_STEP_CLOSE, /* found->code is the peer's code, or WS_NO_CODE */
    WS_STEP_BAD,   /* close with found->code; the reader cannot continue */
};

struct ws_found {
    struct slice piece; /* valid until the next call */
    enum ws_code code;
};

void ws_reader_init(struct ws_reader *r, uint64_t message_max);
/* Parse up to n bytes at in, and set *used to the number consumed. A returned piece has at most max
 * bytes. */
enum ws_step ws_next(struct ws_reader *r, uint8_t *in, size_t n, size_t max, size_t *used,
                     struct ws_found *found);

/* Append a frame. The frame is not masked, as is required of a server. */
void ws_append(struct buf *out, enum ws_opcode opcode, bool fin, struct slice payload);
void ws_append_close(struct buf *out, enum ws_code code);

#endif
