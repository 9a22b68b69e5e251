/* go_bool_parse, and the quoting of a rejected text in its error message.
 *
 * The quoted text must fit the int of a "%.*s". A peer's boolean is a field of a v2 request, whose
 * body has at most V2_CALL_BODY_MAX (10 MiB), and whose URL is shorter. */
#include "lib/text.h"
#include "lib/text_format.h"

STUBS(slice_skip, slice_is);
UNWIND(is_hidden, 20);

#define TEXT_MAX    ((size_t)64 << 20)
#define ESCAPED_MAX 16 /* an upper bound for one escaped character */

static size_t length; /* of the whole input */

#define LOOP_rune_first_1 INDUCTION(true, HAVOC(i), HAVOC(*rune))
#define LOOP_go_quote_1                                                                            \
    INDUCTION(text.n <= length && out->n <= 1 + ESCAPED_MAX * (length - text.n),                   \
              havoc_slice(&text), havoc_buf(out))

/* The loop's formats have one argument. */
#define buf_printf(b, format, ...) buf_append_anything(b, printed_length(format, (__VA_ARGS__)))

#include "core/text/gotext.c"

void stub_go_quote(struct slice text, struct buf *out)
{
    CHECK(is_slice(text) && text.n <= TEXT_MAX && is_buf(out) && out->n == 0);
    buf_append_anything(out, any_up_to(INT32_MAX));
}

void prove_quote(void)
{
    PLANTED("core/text/gotext.c", "i = 1; i < n", "i = 1; i <= n");
    length = any_up_to(TEXT_MAX);
    struct buf out = {0};
    go_quote(any_slice_of(length), &out);
    CHECK(is_buf(&out) && out.n <= INT32_MAX);
    REACH(length == TEXT_MAX);
}

void prove_bool(void)
{
    STUBS(go_quote);
    PLANTED("core/text/gotext.c", "i < ARRAY_LEN(words);", "i <= ARRAY_LEN(words);");
    struct err err;
    bool v = false;
    enum rc rc = go_bool_parse(any_slice_of(any_up_to(TEXT_MAX)), &v, any_bool() ? &err : NULL);
    REACH(rc == RC_OK && v);
    REACH(rc != RC_OK);
}
