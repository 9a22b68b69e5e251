/* Sealed data comes back exactly or not at all, with and without encryption. */
#include "backup/seal/stream.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Noise that zstd cannot shrink, and then zeros that fill many pieces of output from a few bytes.
 */
static struct buf message(size_t noise, size_t zeros)
{
    struct buf b = {0};
    uint64_t x = 1;
    for (size_t i = 0; i < noise + zeros; i++) {
        x = x * 6364136223846793005u + 1;
        buf_append_u8(&b, i < noise ? (uint8_t)(x >> 56) : 0);
    }
    return b;
}

static enum rc append(void *arg, struct slice bytes, struct err *err)
{
    (void)err;
    assert_in_range(bytes.n, 1, 128u << 10);
    buf_append_slice(arg, bytes);
    return RC_OK;
}

static void pass_through(const struct backup_keys *keys, struct slice plain, size_t step)
{
    AUTO(buf_fini) struct buf sealed = {0};
    AUTO(buf_fini) struct buf out = {0};
    struct sealer *s = sealer_new(keys);
    struct unsealer *u = unsealer_new(keys, (struct seal_sink){append, &out});
    for (size_t at = 0; at < plain.n; at += step) {
        sealer_add(s, slice_of(plain.p + at, step < plain.n - at ? step : plain.n - at), &sealed);
        assert_int_equal(unsealer_add(u, buf_slice(&sealed), NULL), RC_OK);
        buf_clear(&sealed);
    }
    sealer_finish(s, &sealed);
    assert_int_equal(unsealer_add(u, buf_slice(&sealed), NULL), RC_OK);
    assert_int_equal(unsealer_finish(u, NULL), RC_OK);
    assert_true(slice_eq(buf_slice(&out), plain));
    sealer_free(s);
    unsealer_free(u);
}

static void a_stream_survives_in_any_pieces(void **state)
{
    (void)state;
    static const size_t shapes[][2] = {{0, 0}, {1, 0}, {0, 1u << 20}, {300000, 500000}};
    struct backup_keys keys;
    backup_keys_generate(&keys);
    for (size_t i = 0; i < 2 * ARRAY_LEN(shapes); i++) {
        AUTO(buf_fini) struct buf plain = message(shapes[i / 2][0], shapes[i / 2][1]);
        keys.plaintext = i % 2;
        pass_through(&keys, buf_slice(&plain), 4097);
        pass_through(&keys, buf_slice(&plain), 4u << 20);
    }
}

static void truncation_at_every_byte_is_detected(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf plain = message(20, 100);
    struct backup_keys keys;
    backup_keys_generate(&keys);
    for (int plaintext = 0; plaintext < 2; plaintext++) {
        AUTO(buf_fini) struct buf sealed = {0};
        AUTO(buf_fini) struct buf out = {0};
        keys.plaintext = plaintext;
        seal_bytes(&keys, buf_slice(&plain), &sealed);
        for (size_t n = 0; n < sealed.n; n++) {
            assert_int_equal(unseal_bytes(&keys, slice_of(sealed.p, n), 999, &out, NULL),
                             RC_CORRUPT);
            assert_int_equal(out.n, 0);
        }
    }
}

static void the_input_cannot_turn_encryption_off(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf sealed = {0};
    AUTO(buf_fini) struct buf out = {0};
    struct backup_keys keys;
    struct err err = {0};
    backup_keys_generate(&keys);
    seal_bytes(&(struct backup_keys){.plaintext = true}, SLICE_LIT("value"), &sealed);
    assert_int_equal(unseal_bytes(&keys, buf_slice(&sealed), 999, &out, &err), RC_CORRUPT);
    assert_non_null(strstr(err.text, "not encrypted"));
}

static void the_size_of_a_message_is_limited(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf plain = message(0, 1u << 20);
    AUTO(buf_fini) struct buf sealed = {0};
    AUTO(buf_fini) struct buf out = {0};
    struct backup_keys keys;
    backup_keys_generate(&keys);
    seal_bytes(&keys, buf_slice(&plain), &sealed);
    assert_true(sealed.n < 1000);
    buf_append_str(&out, "kept");
    assert_int_equal(unseal_bytes(&keys, buf_slice(&sealed), plain.n - 1, &out, NULL), RC_LIMIT);
    assert_int_equal(out.n, 4);
    assert_int_equal(unseal_bytes(&keys, buf_slice(&sealed), plain.n, &out, NULL), RC_OK);
    assert_int_equal(out.n, 4 + plain.n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stream_survives_in_any_pieces),
        cmocka_unit_test(truncation_at_every_byte_is_detected),
        cmocka_unit_test(the_input_cannot_turn_encryption_off),
        cmocka_unit_test(the_size_of_a_message_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
