/* fuzz: net/stream */
/* Any bytes from a SOCKS client: at once or one by one, they come to the same end, and the host
 * that they name can be shown. */
#include "net/stream/socks.h"

#include "core/base/must.h"
#include "core/base/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf answer = {0};
    AUTO(buf_fini) struct buf again = {0};
    struct address targets[2] = {0};
    struct socks slow = {0};
    struct slice in = slice_of(data, size);
    enum rc whole = socks_read(&(struct socks){0}, &in, &answer, &targets[0]);
    enum rc rc = RC_AGAIN;
    size_t at = 0;
    for (; rc == RC_AGAIN && at < size; at++)
        rc = socks_read(&slow, &(struct slice){data + at, 1}, &again, &targets[1]);
    must(rc == whole && at == size - in.n && address_eq(&targets[0], &targets[1]));
    must(slice_eq(buf_slice(&answer), buf_slice(&again)));
    must(!targets[0].is_path && !text_hidden(slice_str(targets[0].name)));
    return 0;
}
