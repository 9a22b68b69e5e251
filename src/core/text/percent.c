#include "core/text/percent.h"

int percent_escape_value(struct slice text)
{
    int high = text.n >= 3 && text.p[0] == '%' ? hex_digit(text.p[1]) : -1;
    int low = high >= 0 ? hex_digit(text.p[2]) : -1;
    return low >= 0 ? high << 4 | low : -1;
}

struct slice percent_decode(struct slice text, enum percent_plus plus, uint8_t *out,
                            const uint8_t **invalid)
{
    const uint8_t *first_invalid = NULL;
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        int value = c == '%' ? percent_escape_value(slice_skip(text, i)) : -1;
        if (value >= 0) {
            c = (uint8_t)value;
            i += 2;
        } else if (c == '%' && !first_invalid) {
            first_invalid = text.p + i;
        } else if (c == '+' && plus == PERCENT_PLUS_IS_SPACE) {
            c = ' ';
        }
        out[n++] = c;
    }
    if (invalid)
        *invalid = first_invalid;
    return slice_of(out, n);
}

bool percent_append(struct slice text, struct buf *out)
{
    const uint8_t *invalid = NULL;
    if (text.n > 0) {
        size_t n = percent_decode(text, PERCENT_KEEP_PLUS, buf_extend(out, text.n), &invalid).n;
        out->n -= text.n - n;
    }
    return !invalid;
}

struct slice percent_copy(struct slice text, struct arena *arena)
{
    return percent_decode(text, PERCENT_KEEP_PLUS, arena_zalloc(arena, text.n + 1), NULL);
}
