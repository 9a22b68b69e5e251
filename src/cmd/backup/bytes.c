#include "cmd/backup/bytes.h"

#include "core/text/gotext.h"
#include "core/text/utf8.h"

#include <stdio.h>

#define NAME_MAX_BYTES 64

void backup_print_word(struct slice bytes, struct buf *out)
{
    size_t start = out->n;
    go_quote(bytes, out);
    if (bytes.n > 0 && out->n - start == bytes.n + 2 && !slice_has_byte(bytes, ' ')) {
        out->n = start;
        buf_append_slice(out, bytes);
    }
}

void backup_json_bytes(struct json_writer *w, const char *name, struct slice bytes)
{
    char encoded[NAME_MAX_BYTES];
    if (utf8_valid(bytes)) {
        json_quote(json_next(w, name), w->dialect, bytes);
        return;
    }
    snprintf(encoded, sizeof(encoded), "%s_base64", name);
    json_base64(json_next(w, encoded), bytes);
}
