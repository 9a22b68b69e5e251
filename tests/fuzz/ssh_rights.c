/* fuzz: ssh/proto */
/* Any bytes as a question to the hub, and as its answer. What is accepted can be written again. */
#include "core/base/must.h"
#include "ssh/proto/rights.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf again = {0};
    struct ssh_forward_answer a;
    struct rd r = {.in = slice_of(data, size)};
    struct ssh_forward f = ssh_forward_read(&r);
    if (!r.failed) {
        ssh_forward_write(&again, &f);
        must(again.n == size - r.in.n && memcmp(again.p + 2, data + 2, again.n - 2) == 0);
    }
    if (ssh_forward_answer_read(slice_of(data, size), &a) == RC_OK)
        must(a.text.n + a.rule.n + 12 <= size);
    return 0;
}
