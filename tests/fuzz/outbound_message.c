/* fuzz: net/stream */
/* The input as a request for a stream, and as a reply. A line that is accepted is exactly the line
 * that moat would write. */
#include "net/stream/outbound_message.h"
#include "core/base/must.h"
#include "core/text/outbound.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf again = {0};
    struct slice in = slice_of(data, size);
    struct address to;
    struct outbound_reply reply;
    enum rc rc = outbound_request_read(in, &to);
    must(rc != RC_AGAIN || size < OUTBOUND_REQUEST_MAX);
    if (rc == RC_OK) {
        outbound_request_write(&to, &again);
        must(slice_eq(buf_slice(&again), in) && outbound_is_host(slice_str(to.name)));
    }
    buf_clear(&again);
    rc = outbound_reply_read(&in, &reply);
    must(rc != RC_AGAIN || size < OUTBOUND_REPLY_MAX);
    if (rc == RC_OK) {
        outbound_reply_write(&reply, &again);
        must(slice_eq(buf_slice(&again), slice_of(data, size - in.n)));
    }
    return 0;
}
