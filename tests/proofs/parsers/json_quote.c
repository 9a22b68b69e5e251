/* The quoting of text in JSON, for all inputs and in each dialect. Error responses and log lines
 * quote a peer's bytes before a login.
 *
 * append_special relies on the length that a lead byte implies, so this uses the real utf8_len. */
#define REAL_UTF8
#include "lib/text.h"

STUBS(slice_skip);
UNWIND(utf8_len, 3);

/* The model's macro cannot take a compound literal. The only memcpy has a constant size. */
#undef memcpy

#define LOOP_json_quote_1 INDUCTION(true, havoc_slice(&s), havoc_buf(out))
#define LOOP_json_quote_2 INDUCTION(n <= s.n && (n == 0 || n >= 8), HAVOC(n))
#define LOOP_json_quote_3 INDUCTION(n <= s.n, HAVOC(n))

#include "core/text/json_write.c"
#include "core/text/utf8.c"

/* The dialect is a constant in moat's code, and never comes from a peer. */
static enum json_dialect any_dialect(void)
{
    return (enum json_dialect)any_up_to(JSON_LOG);
}

size_t stub_append_special(struct buf *out, enum json_dialect dialect, struct slice s)
{
    CHECK((unsigned)dialect <= JSON_LOG && is_slice(s) && s.n > 0);
    havoc_buf(out);
    return 1 + any_up_to(s.n - 1);
}

void prove_special(void)
{
    PLANTED("core/text/json_write.c", "s.p[2] & 1", "s.p[3] & 1");
    struct buf out = any_buf();
    struct slice s = any_slice();
    ASSUME(s.n > 0); /* the stub checks this */
    size_t n = append_special(&out, any_dialect(), s);
    CHECK(is_buf(&out) && n > 0 && n <= s.n);
    REACH(n == 4);
}

void prove_quote(void)
{
    STUBS(append_special);
    PLANTED("core/text/json_write.c", "n > 0 && n + 8 > s.n", "n + 8 > s.n");
    struct buf out = any_buf();
    struct slice s = any_slice();
    json_quote(&out, any_dialect(), s);
    CHECK(is_buf(&out));
    REACH(s.n > 0);
}
