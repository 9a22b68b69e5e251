/* fuzz: net/http */
/* HTTP/2 from any bytes, or from any frames. The first byte chooses: bit 0: behind a good preface
 * and SETTINGS; bit 1: what follows are frames as (type, flags, stream, length) and payload; bit 2:
 * the peer reads all the while. The second byte is the size of the pieces. */
#include "http_frames.h"
#include "http_server.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n < 3 || n > 65536)
        return 0;
    struct slice in = slice_of(data + 2, n - 2);
    struct buf bytes = {0};
    if (data[0] & 1)
        buf_append(&bytes, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33);
    if (data[0] & 2)
        add_frames(&bytes, in);
    else
        buf_append_slice(&bytes, in);
    struct server v;
    server_open(&v);
    server_feed(&v, buf_slice(&bytes), data[1] + 1u, data[0] & 4);
    server_shut(&v);
    buf_fini(&bytes);
    return 0;
}
