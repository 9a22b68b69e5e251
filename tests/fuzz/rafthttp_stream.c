/* fuzz: switch/transport */
/* Any bytes as one of etcd's Raft streams: the messages do not depend on how the bytes are split.
 * The first byte selects the stream and the size of the pieces. */
#include "core/base/must.h"
#include "switch/transport/decoder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static enum rc decode(bool msgapp, struct slice in, size_t step, struct buf *out)
{
    AUTO(decoder_fini) struct decoder d = {.msgapp = msgapp, .from = 2, .to = 1};
    struct raftpb_message m;
    enum rc rc = RC_AGAIN;
    for (size_t at = 0; at < in.n && rc == RC_AGAIN; at += step) {
        buf_append(&d.in, in.p + at, in.n - at < step ? in.n - at : step);
        while ((rc = decoder_next(&d, &m)) == RC_OK)
            raftpb_message_encode(&m, out);
    }
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    AUTO(buf_fini) struct buf whole = {0};
    AUTO(buf_fini) struct buf split = {0};
    if (n == 0)
        return 0;
    struct slice in = slice_of(data + 1, n - 1);
    enum rc at_once = decode(data[0] & 1, in, n, &whole);
    enum rc in_pieces = decode(data[0] & 1, in, data[0] / 2u + 1, &split);
    must(at_once == in_pieces && slice_eq(buf_slice(&whole), buf_slice(&split)));
    return 0;
}
