/* Printed keys and sets are readable, safe for a terminal, and mean exactly what was printed. */
#include "access/rights/key_text.h"

#include "oracle.h"

static bool take(struct slice *text, const char *word)
{
    bool there = slice_has_prefix(*text, slice_str(word));
    *text = slice_skip(*text, there ? strlen(word) : 0);
    return there;
}

static struct slice take_word(struct slice *text, struct arena *a)
{
    AUTO(buf_fini) struct buf word = {0};
    if (key_text_unquote(text, &word))
        return arena_copy(a, buf_slice(&word));
    struct slice plain = slice_of(text->p, strcspn((const char *)text->p, " ,;*)"));
    *text = slice_skip(*text, plain.n);
    return plain;
}

static struct key_set take_list(struct slice *text, struct arena *a)
{
    struct key_set all = {0};
    do {
        struct key_interval i = {0};
        if (take(text, "[")) {
            i.from = take_word(text, a);
            assert_true(take(text, ", "));
            i.to = take(text, "end") ? i.to : take_word(text, a);
            assert_true(take(text, ")"));
        } else {
            struct slice word = take_word(text, a);
            i = take(text, "*") ? key_interval_of_prefix(a, word) : key_interval_of_key(a, word);
        }
        all = key_set_union(a, all, (struct key_set){&i, 1});
    } while (take(text, ", "));
    return all;
}

/* Read a printed set as a person would. */
static struct key_set meaning_of(const char *printed, struct arena *a)
{
    struct slice text = slice_str(printed);
    struct key_set all = {0};
    if (take(&text, "nothing"))
        return all;
    do {
        struct key_set part = take_list(&text, a);
        if (take(&text, " except "))
            part = key_set_subtract(a, part, take_list(&text, a));
        all = key_set_union(a, all, part);
    } while (take(&text, "; "));
    assert_int_equal(text.n, 0);
    return all;
}

static void natural_sets_are_printed_as_people_write_them(void **state)
{
    (void)state;
    static const char *const sets[] = {
        "nothing",
        "*",
        "/a, /b/*",
        "/t1*, /t2*, /t3*",
        "/service/* except /service/pg/*",
        "* except /a/*, /b",
        "/a/* except /a/",
        "/a; /b/* except /b/x, /b/y/*; /c*",
        "/a/* except /a/b/*; /a/b/c/* except /a/b/c/d",
        "[a, z)",
        "[m, end)",
        "\"a b\"*, \"end\", \"x\\x2a\"",
    };
    for (size_t i = 0; i < ARRAY_LEN(sets); i++) {
        AUTO(arena_fini) struct arena a = {0};
        assert_string_equal(key_text_set_str(&a, meaning_of(sets[i], &a)), sets[i]);
    }
}

static void a_printed_set_means_the_same_keys(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 10000; seed++) {
        AUTO(arena_fini) struct arena a = {0};
        struct rng rng;
        rng_seed(&rng, seed);
        struct key_set s = random_patterns(&rng, &a).set;
        s = key_set_subtract(&a, seed % 4 ? s : key_set_all(), random_patterns(&rng, &a).set);
        s = seed % 3 ? s : key_set_union(&a, s, random_patterns(&rng, &a).set);
        const char *printed = key_text_set_str(&a, s);
        if (!key_set_equal(meaning_of(printed, &a), s))
            fail_msg("seed %d: %s", (int)seed, printed);
    }
}

static void any_bytes_are_quoted_visibly_and_read_back(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena a = {0};
    AUTO(buf_fini) struct buf back = {0};
    const struct slice bytes = SLICE_LIT("\x1b[2J\0\"\\\n\xff\xc3\xa9\xc2\xa0\xe2\x81\xa7\xc2");
    key_text_quoted(&back, bytes);
    struct slice quoted = slice_str(arena_string(&a, buf_slice(&back)));
    assert_string_equal((const char *)quoted.p,
                        "\"\\x1b[2J\\x00\\\"\\\\\\n\\xff\xc3\xa9\\u00a0\\u2067\\xc2\"");
    for (size_t n = 0; n < quoted.n; n++)
        assert_false(key_text_unquote(&(struct slice){quoted.p, n}, &back));
    buf_clear(&back);
    assert_true(key_text_unquote(&quoted, &back));
    assert_true(slice_eq(buf_slice(&back), bytes));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(natural_sets_are_printed_as_people_write_them),
        cmocka_unit_test(a_printed_set_means_the_same_keys),
        cmocka_unit_test(any_bytes_are_quoted_visibly_and_read_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
