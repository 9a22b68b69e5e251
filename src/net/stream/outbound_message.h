/* outbound_message - the two lines with which a client gets a stream to an outbound member from
 * another member (docs/internals/formats/outbound-stream.md). */
#ifndef MOAT_NET_STREAM_OUTBOUND_MESSAGE_H
#define MOAT_NET_STREAM_OUTBOUND_MESSAGE_H

#include "core/base/buf.h"
#include "core/text/address.h"

#define OUTBOUND_STREAM_ALPN "moat-stream/1"
#define OUTBOUND_OTHERS_MAX  8u /* addresses in one reply */
#define OUTBOUND_REQUEST_MAX ADDRESS_TEXT_MAX
#define OUTBOUND_REPLY_MAX   ((size_t)(OUTBOUND_OTHERS_MAX + 1) * ADDRESS_TEXT_MAX)

enum outbound_result {
    OUTBOUND_OK,
    OUTBOUND_MALFORMED,
    OUTBOUND_DENIED,
    OUTBOUND_UNKNOWN,
    OUTBOUND_NOT_READY,
    OUTBOUND_NO_LINK,
    OUTBOUND_NO_ANSWER,
    OUTBOUND_LIMIT,
    OUTBOUND_RESULT_COUNT
};

struct outbound_reply {
    enum outbound_result result;
    /* The client addresses of other members that the client can ask. Empty with OUTBOUND_OK. */
    struct address others[OUTBOUND_OTHERS_MAX];
    size_t others_n;
};

/* Parse HOST:PORT as the messages contain it. */
MUST_USE bool outbound_address_parse(struct slice text, struct address *out);

/* The read functions return RC_AGAIN if the line is incomplete, and RC_MALFORMED if it is invalid
 * or too long. */
void outbound_request_write(const struct address *to, struct buf *out);
/* `in` must not continue after the line. */
MUST_USE enum rc outbound_request_read(struct slice in, struct address *out);
void outbound_reply_write(const struct outbound_reply *reply, struct buf *out);
/* Remove the line from *in. */
MUST_USE enum rc outbound_reply_read(struct slice *in, struct outbound_reply *out);

const char *outbound_result_word(enum outbound_result result);
/* Return the result's meaning, as a phrase whose subject is the member that has replied. */
const char *outbound_result_text(enum outbound_result result);

#endif
