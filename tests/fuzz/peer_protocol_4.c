/* fuzz: server/peer */
/* A message of peer protocol 4 that can be decoded is encoded to the same bytes. The first byte of
 * the input is the message's kind. */
#include "core/base/must.h"
#include "db/member/lease_messages.h"
#include "db/member/load_test.h"
#include "server/peer/sparse_part.h"
#include "server/peer/ticket.h"
#include "server/peer/transfer.h"

enum { RENEW = 72, LEASE_TIMES = 74, LOAD_TEST = 75 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void encode_rows_again(struct lease_times times, struct buf *out)
{
    AUTO(buf_fini) struct buf rows = {0};
    for (struct lease_time row; lease_time_take(&times.rows, &row);)
        lease_time_append(&rows, row);
    times.rows = buf_slice(&rows);
    lease_times_encode(&times, out);
}

/* A sender may include blocks of zeros, so packing the part again can only make it shorter. */
static void unpack_part(struct slice message)
{
    AUTO(buf_fini) struct buf part = {0};
    if (sparse_part_unpack(message, &part) != RC_OK)
        return;
    must(part.n > TRANSFER_PART_BYTES);
    sparse_part_pack(&part, 0);
    must(part.n <= message.n);
}

/* The request for a call-back, or the preface that answers it. */
static void try_ticket(struct slice in)
{
    AUTO(buf_fini) struct buf out = {0};
    struct ticket_request request;
    if (ticket_request_decode(in, &request) == RC_OK)
        ticket_request_encode(&request, &out);
    else if (ticket_preface_decode(in, &request.ticket) == RC_OK)
        ticket_preface_encode(&request.ticket, &out);
    must(out.n == 0 || slice_eq(in, buf_slice(&out)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    AUTO(buf_fini) struct buf out = {0};
    struct renewal_request renewal;
    struct lease_times times;
    struct load_test_message test;
    if (n == 0)
        return 0;
    try_ticket(slice_of(data, n));
    if (data[0] == TRANSFER_SPARSE)
        unpack_part(slice_of(data, n));
    const struct slice body = slice_of(data + 1, n - 1);
    if (data[0] == RENEW && renewal_request_decode(body, &renewal) == RC_OK)
        renewal_request_encode(&renewal, &out);
    else if (data[0] == LEASE_TIMES && lease_times_decode(body, &times) == RC_OK)
        encode_rows_again(times, &out);
    else if (data[0] == LOAD_TEST && load_test_decode(body, &test) == RC_OK)
        load_test_encode(test, &out);
    else
        return 0;
    must(slice_eq(body, buf_slice(&out)));
    return 0;
}
