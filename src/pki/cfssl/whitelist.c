#include "pki/cfssl/whitelist.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>

struct whitelist {
    regex_t compiled;
};

/* Translate a Go escape sequence to POSIX syntax; c is the character after the backslash. Returns
 * false if regcomp has no equivalent. */
static bool escape(char c, struct buf *out)
{
    if (c == 'd')
        buf_append_str(out, "[0-9]");
    else if (c == 'A' || c == 'z')
        buf_append_str(out, c == 'A' ? "^" : "$");
    else if (c && strchr("<>`'", c))
        buf_append_u8(out, (uint8_t)c); /* unescaped, because regcomp treats \< as a word anchor */
    else if (ispunct((unsigned char)c) || (c && strchr("wWsS", c)))
        buf_printf(out, "\\%c", c);
    else
        return false;
    return true;
}

/* Consume one character of a bracket expression. Returns 0 at the end of the text or for an
 * unsupported escape. */
static unsigned take_character(const char **text)
{
    bool escaped = **text == '\\';
    unsigned char c = (unsigned char)(*text)[escaped];
    if (!c || (escaped && !ispunct(c)))
        return 0;
    *text += 1 + escaped;
    return c;
}

/* Translate one class, range or character in brackets. Returns the rest of the text, or NULL. */
static const char *copy_bracket_item(const char *text, struct buf *out)
{
    const char *end = strncmp(text, "[:", 2) == 0 ? strstr(text + 2, ":]") : NULL;
    if (end) {
        buf_append(out, text, (size_t)(end + 2 - text));
        return end + 2;
    }
    if (text[0] == '\\' && text[1] && strchr("dws", text[1])) {
        buf_append_str(out, text[1] == 'd' ? "0-9" : text[1] == 'w' ? "[:alnum:]_" : "\t\n\f\r ");
        return text + 2;
    }
    unsigned first = take_character(&text);
    unsigned last = first;
    if (text[0] == '-' && text[1] != ']') {
        text++;
        last = take_character(&text);
    }
    /* Write out every character of the range, because REG_ICASE would change the bounds of a range.
     * POSIX has no backslash escapes in brackets. So write punctuation as a collating symbol, such
     * as [.-.], which is literal in any position. */
    for (unsigned c = first; c <= last; c++)
        buf_printf(out, ispunct((int)c) ? "[.%c.]" : "%c", (int)c);
    return first && first <= last ? text : NULL;
}

/* Translate a bracket expression, and return its length, or 0 if it is not supported. */
static size_t copy_brackets(const char *text, struct buf *out)
{
    const char *rest = text + 1 + (text[1] == '^');
    buf_append(out, text, (size_t)(rest - text));
    do /* a "]" in the first position is a literal character */
        rest = copy_bracket_item(rest, out);
    while (rest && *rest != ']');
    buf_append_u8(out, ']');
    return rest ? (size_t)(rest + 1 - text) : 0;
}

/* Translate a repetition operator and return its length, or 0 if Go and POSIX would interpret it
 * differently. Go's non-greedy suffix "?" is dropped: POSIX would read it as a second repetition,
 * and the length of the match does not matter here. */
static size_t copy_repetition(const char *text, struct buf *out)
{
    size_t n = *text == '{' ? strspn(text + 1, "0123456789,") + 2 : 1;
    if (*text == '{' && (!isdigit((unsigned char)text[1]) || text[n - 1] != '}'))
        return 0;
    buf_append(out, text, n);
    n += text[n] == '?';
    return text[n] && strchr("*+?{", text[n]) ? 0 : n;
}

/* Translate a Go regular expression to a NUL-terminated POSIX extended regular expression. */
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
            buf_append_u8(out, '('); /* "(?:" becomes "(", since captures are unused */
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
    bool fold = strncmp(expression, "(?i)", 4) == 0;
    int flags = REG_EXTENDED | REG_NOSUB | (fold ? REG_ICASE : 0);
    enum rc rc = translate(expression + (fold ? 4 : 0), &text, err);
    if (rc == RC_OK) {
        struct whitelist *w = mem_zalloc(sizeof(*w));
        int failed = regcomp(&w->compiled, (const char *)text.p, flags);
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

/* Reject names that contain a newline, because "." matches a newline in POSIX but not in Go. */
bool whitelist_has(const struct whitelist *w, const char *name)
{
    return !strchr(name, '\n') && regexec(&w->compiled, name, 0, NULL, 0) == 0;
}
