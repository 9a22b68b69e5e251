/* fuzz: switch/engine */
/* A report that can be decoded is encoded to the same bytes, apart from unknown flags and fields.
 */
#include "core/base/must.h"
#include "switch/engine/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    AUTO(buf_fini) struct buf out = {0};
    struct takeover_report r;
    if (takeover_report_decode(slice_of(data, n), &r) != RC_OK)
        return 0;
    takeover_report_encode(&r, &out);
    must(slice_has_prefix(slice_of(data + 1, n - 1), slice_skip(buf_slice(&out), 2)));
    return 0;
}
