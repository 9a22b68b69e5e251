#include "pki/cfssl/inner.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/time_zone.h"
#include "core/text/json_write.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

/* Escape control characters. The text may contain untrusted input, which must not forge log lines
 * or send commands to the terminal. */
static char *escape_text(const char *text)
{
    return text_shown(slice_str(text));
}

void cfssl_log(const struct cfssl *c, enum cfssl_level level, const char *fmt, ...)
{
    static const char *const names[] = {"DEBUG", "INFO", "WARNING", "ERROR"};
    char when[32];
    struct tm local;
    time_t now = c->now_s;
    va_list args;
    if (level < c->level)
        return;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    AUTO(mem_free_at) char *shown = escape_text(text);
    time_zone_local(&now, &local);
    strftime(when, sizeof(when), "%Y/%m/%d %H:%M:%S", &local);
    fflush(stdout);
    fprintf(stderr, "%s [%s] %s\n", when, names[level], shown);
}

enum rc cfssl_fail(struct cfssl *c, enum cfssl_code code, const char *fmt, ...)
{
    va_list args;
    if (c->text.text[0])
        return RC_INVALID;
    c->code = code;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    return err_set(&c->text, RC_INVALID, "%s", text);
}

int cfssl_report(const struct cfssl *c)
{
    AUTO(mem_free_at) char *text = escape_text(c->text.text);
    AUTO(mem_free_at) char *help = escape_text(c->help.text);
    struct buf json = {0};
    fflush(stdout);
    if (c->code != CFSSL_PLAIN) {
        JSON_WRITE(&json, JSON_GO, "code", I64(c->code), "message", STR(c->text.text));
        fprintf(stderr, "%.*s\n", (int)json.n, (const char *)json.p);
        buf_fini(&json);
    } else if (*text) {
        fprintf(stderr, "%s\n", text);
    }
    if (*help)
        fprintf(stderr, "%s\n", help);
    return 1;
}
