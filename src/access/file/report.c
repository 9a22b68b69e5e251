/* report - the reader's errors and warnings. */
#include "access/file/inner.h"
#include "access/rights/key_text.h"

#include <stdarg.h>
#include <stdio.h>

#define WARNINGS_MAX     20
#define QUOTED_BYTES_MAX 60

void reader_fail(struct reader *r, struct yml_position at, const char *fmt, ...)
{
    if (r->failed)
        return;
    char why[ERR_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(why, sizeof(why), fmt, args);
    va_end(args);
    err_set(r->err, RC_INVALID, "%s:%u:%u: %s", r->file.path, at.line, at.column, why);
    r->failed = true;
}

void reader_warn(struct reader *r, unsigned line, const char *fmt, ...)
{
    struct access_file *f = &r->file;
    if (r->failed || f->warnings_n > WARNINGS_MAX)
        return;
    char why[ERR_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(why, sizeof(why), fmt, args);
    va_end(args);
    struct err warning = {0};
    err_set(&warning, RC_OK, "%s:%u: warning: %s", f->path, line,
            f->warnings_n < WARNINGS_MAX ? why : "further warnings are omitted");
    for (size_t i = 0; i < f->warnings_n; i++)
        if (strcmp(f->warnings[i], warning.text) == 0) /* an alias repeats its anchor's mistakes */
            return;
    if (!r->warnings)
        f->warnings = r->warnings = arena_alloc(r->arena, (WARNINGS_MAX + 1) * sizeof(char *));
    r->warnings[f->warnings_n++] = arena_string(r->arena, slice_str(warning.text));
}

const char *reader_quote(struct reader *r, struct slice text)
{
    AUTO(buf_fini) struct buf out = {0};
    size_t n = text.n < QUOTED_BYTES_MAX ? text.n : QUOTED_BYTES_MAX;
    while (n > 0 && n < text.n && (text.p[n] & 0xc0) == 0x80)
        n--;
    /* A final star is shown as it was typed, not as the escape that it needs in a key. */
    size_t stem = n;
    while (stem > 0 && text.p[stem - 1] == '*')
        stem--;
    key_text_quoted(&out, slice_of(text.p, stem));
    out.n--;
    buf_append_slice(&out, slice_skip(slice_of(text.p, n), stem));
    buf_append_str(&out, n < text.n ? "\"..." : "\"");
    return arena_string(r->arena, buf_slice(&out));
}
