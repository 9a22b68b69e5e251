/* fuzz: ssh/proto */
/* Under each cipher and none, in pieces of any size: what was sealed opens as it was, and with a
 * cipher no other bytes behind it do. */
#include "core/base/must.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/packet.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t plain[SSH_PACKET_MAX];
    AUTO(ssh_packets_fini) struct ssh_packets out = {0};
    AUTO(ssh_packets_fini) struct ssh_packets in = {0};
    AUTO(buf_fini) struct buf wire = {0};
    if (size < 3 || size > SSH_PACKET_MAX / 2)
        return 0;
    struct slice bytes = {data + 2, size - 2};
    struct ssh_keys keys = {0};
    const char *cipher = ssh_algorithm(SSH_FOR_CIPHER, data[0] / 2u % 6);
    for (int sending = 0; cipher && sending < 2; sending++)
        ssh_packets_key(sending ? &out : &in, cipher,
                        ssh_algorithm(SSH_FOR_MAC, data[0] % 2u + data[0] / 128u * 2), &keys,
                        sending);
    (void)ssh_packet_begin(&wire);
    buf_append_slice(&wire, bytes);
    ssh_packet_seal(&out, &wire, 0);
    buf_append_slice(&wire, bytes);
    enum rc rc = RC_OK;
    for (struct slice rest = buf_slice(&wire); rest.n > 0 && (rc == RC_OK || rc == RC_AGAIN);) {
        size_t n = data[1] > 0 && data[1] < rest.n ? data[1] : rest.n;
        struct slice piece = {rest.p, n};
        struct slice payload;
        rc = ssh_packet_open(&in, &piece, plain, &payload);
        rest = slice_skip(rest, n - piece.n);
        if (rc == RC_OK)
            must(in.sequence == 1 ? slice_eq(payload, bytes) : !cipher && payload.n > 0);
    }
    must(in.sequence > 0);
    return 0;
}
