/* The checks of HTTP/2 header fields and trailers, for all names and values and from any state.
 * HTTP/1 shares http_value_is_valid and http_trim. */
#include "lib/http_fields.h"

STUBS(slice_skip, slice_eq_fold);

#define LOOP_all_in_1       INDUCTION(i <= s.n, HAVOC(i))
#define LOOP_each_is_fine_1 INDUCTION(i <= s.n, HAVOC(i))
#define LOOP_http_trim_1    DECREASING(s.n, true, havoc_slice(&s))
#define LOOP_http_trim_2    DECREASING(s.n, true, HAVOC(s.n))
#define LOOP_http_value_is_valid_1                                                                 \
    INDUCTION(i <= s.n && (suspect || s.n >= 8), HAVOC(i), suspect = any_bool())

#include "net/http/authority.c"
#include "net/http/h2_head.c"

/* CBMC misreads the ranges in byte_class, so the other proofs must not use its contents. */
bool stub_all_in(struct slice s, uint8_t set)
{
    CHECK(is_slice(s));
    return s.n > 0 && any_bool();
}

bool stub_http_value_is_valid(struct slice s)
{
    CHECK(is_slice(s));
    return any_bool();
}

void prove_classes(void)
{
    PLANTED("net/http/h2_head.c", "byte_class[256]", "byte_class[128]");
    struct slice s = any_slice();
    bool fine = all_in(s, ANY(uint8_t));
    CHECK(!fine || s.n > 0);
    REACH(fine);
}

void prove_value(void)
{
    PLANTED("net/http/h2_head.c", "i + 8 <= s.n", "i < s.n");
    struct slice s = any_slice();
    bool valid = http_value_is_valid(s);
    REACH(valid && s.n > 8);
}

void prove_trim(void)
{
    PLANTED("net/http/h2_head.h", "s.n && (s.p[s.n - 1]", "(s.p[s.n - 1]");
    struct slice s = any_slice();
    struct slice trimmed = http_trim(s);
    CHECK(is_slice(trimmed) && trimmed.n <= s.n);
    REACH(trimmed.n > 0 && trimmed.n < s.n);
}

void prove_field(void)
{
    STUBS(all_in, http_value_is_valid, http_trim);
    PLANTED("net/http/h2_head.c", "name.n > 0 && name.p[0]", "name.p[0]");
    struct h2_head head = ANY(struct h2_head);
    struct slice value = any_slice();
    enum h2_field field = h2_head_field(&head, any_slice(), &value);
    CHECK(is_slice(value) && (field != H2_BAD || is_string(head.why)));
    REACH(field == H2_SCHEME);
}

void prove_trailer(void)
{
    STUBS(all_in, http_value_is_valid, http_trim);
    PLANTED("net/http/h2_head.c", "value.n != 8 || ", "");
    struct h2_head head = ANY(struct h2_head);
    bool fine = h2_head_trailer(&head, any_slice(), any_slice());
    CHECK(fine || is_string(head.why));
    REACH(fine);
}

void prove_authority(void)
{
    PLANTED("net/http/authority.c", "authority.n > port.n ?", "authority.n > 0 ?");
    bool same = http_same_authority(any_slice(), any_slice(), any_bool());
    REACH(same);
}
