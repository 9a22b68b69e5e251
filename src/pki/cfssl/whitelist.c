#include "pki/cfssl/whitelist.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>

struct whitelist {
    regex_t compiled;
};

/* Append an escape. False: the C library has none that means the same. */
static bool escape(char c, struct buf *out)
{
    if (c == 'd')
        buf_append_str(out, "[0-9]");
    else if (c && strchr("<>`'", c))
        buf_append_u8(out, (uint8_t)c); /* \< is the beginning of a word to it */
    else if (ispunct((unsigned char)c) || (c && strchr("wWsS", c)))
        buf_printf(out, "\\%c", c);
    else
        return false;
    return true;
}

/* Append what is in brackets, where POSIX has no escapes, and return its length; 0: it has some, or
 * no end. */
static size_t copy_brackets(const char *text, struct buf *out)
{
    size_t n = 1 + (text[1] == '^');
    n += text[n] == ']'; /* the first one is a character */
    while (text[n] && text[n] != ']') {
        const char *end = text[n] == '[' && text[n + 1] == ':' ? strstr(text + n, ":]") : NULL;
        if (text[n] == '\\' || (text[n] == '[' && !end))
            return 0;
        n = end ? (size_t)(end + 2 - text) : n + 1;
    }
    if (!text[n])
        return 0;
    buf_append(out, text, n + 1);
    return n + 1;
}

/* Append a repetition, and return its length; 0: the two would read it differently. A question mark
 * behind it, which makes others of it to POSIX, asks for the shortest match: any will do. */
static size_t copy_repetition(const char *text, struct buf *out)
{
    size_t n = *text == '{' ? strspn(text + 1, "0123456789,") + 2 : 1;
    if (*text == '{' && (!isdigit((unsigned char)text[1]) || text[n - 1] != '}'))
        return 0;
    buf_append(out, text, n);
    n += text[n] == '?';
    return text[n] && strchr("*+?{", text[n]) ? 0 : n;
}

/* POSIX's form of it, with a zero behind. */
static enum rc translate(const char *text, struct buf *out, struct err *err)
{
    while (*text) {
        size_t n = 0;
        if (*text == '[') {
            n = copy_brackets(text, out);
        } else if (*text == '\\') {
            n = escape(text[1], out) ? 2 : 0;
        } else if (strchr("*+?{", *text)) {
            n = copy_repetition(text, out);
        } else if (strncmp(text, "(?", 2) != 0) {
            buf_append_u8(out, (uint8_t)*text);
            n = 1;
        } else if (text[2] == ':') {
            buf_append_u8(out, '('); /* nobody asks what was in it */
            n = 3;
        }
        if (n == 0)
            return err_set(err, RC_UNSUPPORTED, "unsupported regular expression syntax at: %s",
                           text);
        text += n;
    }
    buf_append_u8(out, 0);
    return RC_OK;
}

enum rc whitelist_new(const char *expression, struct whitelist **out, struct err *err)
{
    struct buf text = {0};
    char why[128];
    enum rc rc = translate(expression, &text, err);
    if (rc == RC_OK) {
        struct whitelist *w = mem_zalloc(sizeof(*w));
        int failed = regcomp(&w->compiled, (const char *)text.p, REG_EXTENDED | REG_NOSUB);
        if (failed == 0) {
            *out = w;
        } else {
            regerror(failed, &w->compiled, why, sizeof(why));
            rc = err_set(err, RC_INVALID, "%s", why);
            free(w);
        }
    }
    buf_fini(&text);
    return rc;
}

void whitelist_free(struct whitelist *w)
{
    if (!w)
        return;
    regfree(&w->compiled);
    free(w);
}

/* To Go, a dot is no line feed. */
bool whitelist_has(const struct whitelist *w, const char *name)
{
    return !strchr(name, '\n') && regexec(&w->compiled, name, 0, NULL, 0) == 0;
}
