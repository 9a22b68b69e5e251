/* Whatever the writer writes, the reader reads back exactly, and without a warning. */
#include "access/file/write.h"

#include "../rights/oracle.h"
#include "access/file/file.h"

/* Pieces that mean something to YAML, to patterns or to terminals. */
static struct slice random_bytes(struct rng *rng, struct arena *a)
{
    static const char *const pieces[] = {
        "a",
        "/",
        "*",
        " ",
        "'",
        "\"",
        "\\",
        "\n",
        "\r",
        "\t",
        "#",
        ": ",
        ",",
        "!",
        "&",
        "<<",
        "~",
        "null",
        "no",
        "12",
        "{",
        "]",
        "-",
        "\x7f",
        "\xff",
        "\xc3\xa9",
        "\xc2\xa0",
        "\xc2\x85",
        "\xe2\x80\x9c",
        "\xe2\x80\xa8",
        "\xef\xbb\xbf",
        "\xef\xbf\xbf",
        "\xf0\x9f\x94\x91",
        "",
    };
    AUTO(buf_fini) struct buf all = {0};
    for (size_t n = rng_below(rng, 200) ? rng_between(rng, 1, 4) : 1000; n > 0; n--) {
        const char *piece = pieces[rng_below(rng, ARRAY_LEN(pieces))];
        buf_append(&all, piece, *piece ? strlen(piece) : 1);
    }
    return arena_copy(a, buf_slice(&all));
}

static void parse(const struct buf *text, struct access_file *f)
{
    struct err err = {0};
    if (access_file_parse("f", buf_slice(text), f, &err) != RC_OK)
        fail_msg("%s\n%.*s", err.text, (int)text->n, text->p);
    if (f->warnings_n > 0 && !slice_is(f->model.users[0].name, "*"))
        fail_msg("%s", f->warnings[0]);
}

static void names_and_patterns_round_trip(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 10000; seed++) {
        AUTO(arena_fini) struct arena a = {0};
        AUTO(buf_fini) struct buf text = {0};
        AUTO(access_file_fini) struct access_file f = {0};
        struct rng rng;
        rng_seed(&rng, seed);
        struct slice name = random_bytes(&rng, &a);
        struct pattern p = {pick(&rng, 3), random_bytes(&rng, &a), random_bytes(&rng, &a)};
        if (p.kind == PATTERN_RANGE && slice_cmp(p.first, p.second) >= 0)
            p.kind = PATTERN_FROM;
        struct key_interval keys = pattern_interval(seed % 8 ? p : random_pattern(&rng, &a), &a);
        buf_append_str(&text, "users:\n");
        access_write_user_key(&text, name);
        buf_append_str(&text, seed % 2 ? "\n    read:\n      - " : " {read: [");
        access_write_pattern(&text, keys);
        buf_append_str(&text, seed % 2 ? "\n" : "]}\n");
        buf_append_str(&text, "tests: [{cannot: root, user: ");
        access_write_name(&text, name);
        buf_append_str(&text, "}]\n");
        parse(&text, &f);
        assert_true(slice_eq(f.model.users[0].name, name));
        assert_true(key_interval_equal(f.model.users[0].grants[0].keys, keys));
    }
}

static void limits_round_trip(void **state)
{
    (void)state;
    static const uint64_t values[] = {
        0, 1, 1000, 1024, 10 << 20, UINT64_C(1) << 60, INT64_MAX, ACCESS_UNLIMITED};
    for (uint64_t seed = 0; seed < 100; seed++) {
        AUTO(buf_fini) struct buf text = {0};
        AUTO(access_file_fini) struct access_file f = {0};
        struct rng rng;
        rng_seed(&rng, seed);
        struct access_limits limits = {.enforce = pick(&rng, 3)};
        for (size_t i = 0; i < ACCESS_LIMIT_COUNT; i++)
            limits.value[i] = values[rng_below(&rng, ARRAY_LEN(values))];
        buf_append_str(&text, "users:\n  ann:\n    limits: ");
        access_write_limits(&text, &limits);
        parse(&text, &f);
        assert_memory_equal(f.model.users[0].limits.value, limits.value, sizeof(limits.value));
        assert_int_equal(f.model.users[0].limits.enforce, limits.enforce);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_and_patterns_round_trip),
        cmocka_unit_test(limits_round_trip),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
