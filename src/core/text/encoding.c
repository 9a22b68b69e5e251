#include "core/text/encoding.h"

#include "core/base/secret.h"
#include "core/text/utf8.h"

#define BYTE_ORDER_MARK SLICE_LIT("\xef\xbb\xbf")

/* Detect UTF-16, which Windows PowerShell writes. If there is no byte-order mark, assume that the
 * first character is ASCII. */
static bool is_utf16(struct slice s, bool *big_endian)
{
    if (s.n < 2)
        return false;
    *big_endian = (s.p[0] == 0xfe && s.p[1] == 0xff) || (s.p[0] == 0 && s.p[1] != 0);
    return *big_endian || (s.p[0] == 0xff && s.p[1] == 0xfe) || (s.p[0] != 0 && s.p[1] == 0);
}

static uint32_t unit_at(struct slice s, size_t i, bool big_endian)
{
    return i + 1 < s.n ? (uint32_t)s.p[i + !big_endian] << 8 | s.p[i + big_endian] : 0;
}

/* Convert UTF-16 to UTF-8. Malformed input becomes the invalid byte 0xff, so that the parser later
 * reports an error at that position. */
static void decode_utf16(struct slice s, bool big_endian, struct buf *out)
{
    for (size_t i = 0; i < s.n; i += 2) {
        uint32_t c = unit_at(s, i, big_endian);
        uint32_t next = unit_at(s, i + 2, big_endian);
        if ((c & 0xfc00) == 0xd800 && (next & 0xfc00) == 0xdc00) {
            utf8_append(0x10000 + ((c & 0x3ff) << 10 | (next & 0x3ff)), out);
            i += 2;
        } else if ((c & 0xf800) == 0xd800 || i + 1 == s.n) {
            buf_append_u8(out, 0xff);
        } else {
            utf8_append(c, out);
        }
    }
}

void encoding_normalize(struct slice text, struct buf *out)
{
    AUTO(secret_buf_fini) struct buf utf8 = {0};
    bool big_endian = false;
    if (is_utf16(text, &big_endian)) {
        secret_buf_reserve(&utf8, text.n * 2);
        decode_utf16(text, big_endian, &utf8);
        text = buf_slice(&utf8);
    }
    while (slice_has_prefix(text, BYTE_ORDER_MARK))
        text = slice_skip(text, BYTE_ORDER_MARK.n);
    secret_buf_reserve(out, text.n + 1);
    while (text.n > 0) {
        bool ends_with_cr = text.p[text.n - 1] == '\r';
        buf_append_slice(out, slice_take_until(&text, '\r'));
        if (text.n > 0 ? text.p[0] != '\n' : ends_with_cr)
            buf_append_u8(out, '\n');
    }
}
