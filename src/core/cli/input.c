#include "core/cli/input.h"

#include "core/text/utf8.h"

#include <errno.h>
#include <unistd.h>

#define END         (-1)
#define REPLACEMENT 0xfffdu /* U+FFFD, which replaces an unpaired surrogate */

static int next_byte(struct input *in, bool shared)
{
    if (in->at == in->n) {
        ssize_t n;
        do
            n = read(STDIN_FILENO, in->bytes, shared ? 1 : sizeof(in->bytes));
        while (n < 0 && errno == EINTR);
        in->at = 0;
        in->n = n > 0 ? (size_t)n : 0;
    }
    return in->at < in->n ? in->bytes[in->at++] : END;
}

/* Detect the encoding from the byte-order mark, and skip that mark. If the input has no byte-order
 * mark, store the bytes that were read in `ahead`, and return their number. */
static size_t detect(struct input *in, bool shared, uint8_t ahead[3])
{
    static const struct {
        const char *mark;
        size_t n;
        enum input_form form;
    } known[] = {{"\xef\xbb\xbf", 3, INPUT_UTF8},
                 {"\xff\xfe", 2, INPUT_UTF16_LE},
                 {"\xfe\xff", 2, INPUT_UTF16_BE}};
    size_t n = 0;
    int c = next_byte(in, shared);
    in->form = INPUT_UTF8;
    for (size_t i = 0; c != END && i < ARRAY_LEN(known); i++) {
        while (n < known[i].n && c == (uint8_t)known[i].mark[n]) {
            ahead[n++] = (uint8_t)c;
            if (n == known[i].n) {
                in->form = known[i].form;
                return 0;
            }
            c = next_byte(in, shared);
        }
        if (n > 0)
            break;
    }
    if (c != END)
        ahead[n++] = (uint8_t)c;
    return n;
}

/* Return the next code unit: 16 bits for UTF-16, or one byte for UTF-8. */
static int next_unit(struct input *in, bool shared)
{
    int a = next_byte(in, shared);
    if (a == END || in->form == INPUT_UTF8)
        return a;
    int b = next_byte(in, shared);
    if (b == END)
        return END;
    return in->form == INPUT_UTF16_LE ? b << 8 | a : a << 8 | b;
}

/* Append a code unit as UTF-8. Surrogate pairs are decoded as in RFC 2781, section 2.2. */
static void append_unit(struct input *in, bool shared, int unit, struct buf *out)
{
    uint32_t c = (uint32_t)unit;
    if (in->form == INPUT_UTF8) {
        buf_append_u8(out, (uint8_t)unit);
        return;
    }
    if (c >= 0xd800 && c < 0xdc00) {
        int low = next_unit(in, shared);
        c = low >= 0xdc00 && low < 0xe000 ? 0x10000 + ((c - 0xd800) << 10) + ((uint32_t)low & 0x3ff)
                                          : REPLACEMENT;
    }
    utf8_append(c >= 0xdc00 && c < 0xe000 ? REPLACEMENT : c, out);
}

enum rc input_line(struct input *in, bool shared, size_t max, struct buf *out, struct err *err)
{
    uint8_t ahead[3];
    size_t ahead_n = in->form == INPUT_UNKNOWN ? detect(in, shared, ahead) : 0;
    size_t start = out->n;
    bool any = false;
    in->line++;
    for (size_t i = 0;; any = true) {
        int c = i < ahead_n ? ahead[i++] : next_unit(in, shared);
        if (c == END)
            return any ? RC_OK : RC_END;
        if (c == '\n')
            return RC_OK;
        if (c == 0)
            return err_set(err, RC_INVALID,
                           "standard input is not text: it contains zero bytes (it may be UTF-16 "
                           "without a byte-order mark)");
        if (out->n - start >= max)
            return RC_LIMIT;
        append_unit(in, shared, c, out);
    }
}
