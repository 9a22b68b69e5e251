/* ML-KEM is that of FIPS 203, and no method takes a share that would make its secret known.
 *
 * The vectors are NIST's (github.com/usnistgov/ACVP-Server at 65370b8, gen-val/json-files); long
 * results stand here as their SHA-256. */
#include "ssh/proto/kex.h"

#include "core/base/base64.h"
#include "core/crypto/digest.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/mlkem.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEX(text) unhex(text, (uint8_t[MLKEM_SEED]){0})

static const uint8_t *unhex(const char *text, uint8_t out[MLKEM_SEED])
{
    for (size_t i = 0; text[i]; i++)
        out[i / 2] = (uint8_t)(out[i / 2] << 4 | hex_digit((uint8_t)text[i]));
    return out;
}

static void assert_is(const uint8_t *bytes, const char *hex)
{
    assert_memory_equal(bytes, HEX(hex), MLKEM_SEED);
}

/* ML-KEM-keyGen-FIPS203, cases 26 and 27 */
static void keys_are_nist_s(void **state)
{
    (void)state;
    static const struct {
        const char *d, *z, *dk;
    } cases[] = {
        {"e34a701c4c87582f42264ee422d3c684d97611f2523efe0c998af05056d693dc",
         "a85768f3486bd32a01bf9a8f21ea938e648eae4e5448c34c3eb88820b159eedd",
         "104b3444c3de2b81143788d27e17648f45c80f617f906156db2258da96dead40"},
        {"444f032dd19ae7518c4b35b0732a41dc567845aba8bd7b04a9c413a0cf2de0b5",
         "df0f282411f4a071489a8f618e2ae5aef40131cac5233d6d731522720c2feb1c",
         "c8b9a246835a31f61a99f3c547cc5cc10fb8927e6026ccf12267f756a4ca50af"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct mlkem_key key;
        uint8_t hash[DIGEST_SHA256_LEN];
        mlkem_generate(HEX(cases[i].d), HEX(cases[i].z), &key);
        digest_sha256(slice_of(&key, sizeof(key)), hash);
        assert_is(hash, cases[i].dk);
    }
}

/* ML-KEM-encapDecap-FIPS203, case 26 */
static void ciphertext_and_secret_are_nist_s(void **state)
{
    (void)state;
    static const char text[] =
        "idLLZflNy/yJDvx9Dlp6ODRNFkGj0LAk1QeXpfI8OhizEBoSaQafQ6hCuswJioghJxxnPbG+szA05Nd3TRZj"
        "XHwsPCdjRTU4vBYy4YUVkaUWQpdOWSiruOVf5VYS+bFBr/AVVFOUsgkuWQlw7Cmnt+eqH7RJO/fLcxkGwqXL"
        "SeZhSFkGThm4+iavUcRLXnU1v9rAcrZG0+pJDSd/DZfO1HOV/tkejyvODjyhIsICX3QGerkoqCKzVlOnTwZ1"
        "dimvsaHK8jcQDqk155PI9Ypxs9auLIZYsQFQ1KOPVyoNSdKK6JRR0zgyb9s7Q1ADbBCBEXdA7bhrEggcXBIj"
        "27VmDVs8s3h9SBhJMExovodUZvFO5UlcK9eVrkEtCQAtZbhxm5DLo2A6xJWOoDzBOMhveFFZMSUzRwG2d/gv"
        "SVKkyTtbTBNLtCqFf9FcZQhkpqqU62kcC2kb5GhMH1t0kEZ/wBsdH9pN2jXE7MIxvHOm/vQsmdNOuCpNAUmH"
        "s+OGkQxiZ5oRjzxb2fRn5BYgQkJDV9uS70hKSheYwSV+hwowyyCqoDNdgzFP4Kp+Y6hiZIBBpypjIVIyILGs"
        "6btwGyGsElPLgSwVV1qQheq+rec6SuduansViiBYbXilrGIKXJq8ycBDNQpzZWsKvoItpeC6dgRfrXVAHXo7"
        "cDeRt+mSYXEPhrckIdJAo0djg3cgWhUseUEwpOBHdCuIgwO93DCRFnZN50JM6+pttlNIrFN+AanMVupmfVqo"
        "esmqpDF9JiwQFDBQuNB6coymM8E+Roq86tNyx3uOzzuYa5jB5VhgsrQhZ2ath0w17XIFBoc5IwIgtaIxfRAs"
        "WYNW8WisvoBgjeTJpxC43QcHjNfGcQWK8bC4MEoxT3spvnipM8e5KUQklUob+Lx0XehhmGWeDhIlqRByYHSW"
        "nDmpfBkkBgGkbgE9zctneoy9LJWkBinCVvJKMolR31dQKrMHcsx+W4UAJ8hVF4HOSYW9rPa4ZcEE6KS8ZcQW"
        "lNRWtxaeRas9esq+r+I61qe5TRl5ovTByufNd9aB0pC12ORRv9zM9TELnRKojsKbECVdXhehkmcKqXMcXKZ+"
        "x4TFAngb6FJ9b8ADxnAbNjIoS0AwelJ8diA3f+sLc/ciyePNTexkh2uTq1t8/Eplf4UrZZKChkOE9EKyLooh"
        "EJOHuLR1hfxoDQukXHqLHXJ0vaV4RdEA0PQqO3Rih3M1H9esMFskl2Ob6Qs/T3GmqjVh7sxqaRu1yzkU2GNM"
        "oeGvVDwEmoxuhoxR8EI70tWuCbeeV8J/P+OuKyakQbq/xnGM6MBbT+eTuRC4+8u+fxATJCtA4FFNC9xciLrF"
        "lMeUzlEi+/NIloGRR7koOBWHljsLkANKoHoQvhduAcgK1qS3GxCvQkFACipMu8BZYaFewUdO1Ro8xtNYAGea"
        "RigJyqOrT3CUzWYQtKcAy6k55+rJPjjJl1WQhydhntdqNOU8T6Jb/JcAggZpfdFF5bkYjlsBTpQWgeFf4+Ey"
        "uKOQNHQUi6KLmHERybyzmJu7xnHFgbRKSShF8ojmIZbkcf7Tw5wbvdsIN9DUcGsJIsQ=";
    const uint8_t *m = HEX("2ce74ad291133518fe60c7df5d251b9d82add48462ff505c6e547e949e6b6bf7");
    AUTO(buf_fini) struct buf ek = {0};
    uint8_t c[MLKEM_CIPHERTEXT], k[MLKEM_SEED], hash[DIGEST_SHA256_LEN];
    assert_int_equal(base64_decode(slice_str(text), &ek), RC_OK);
    assert_true(mlkem_encapsulate(ek.p, m, c, k));
    digest_sha256(slice_of(c, sizeof(c)), hash);
    assert_is(hash, "ac57163b80ead205b8323e1402b8ca66bece40d8df9994b12d43bbb4f6e19bf4");
    assert_is(k, "2696d28e9c61c2a01ce9b1608dcb9d292785a0cd58efb7fe13b1de95f0db55b3");
    memcpy(ek.p, "\x01\x0d", 2); /* a coefficient of 3329 */
    assert_false(mlkem_encapsulate(ek.p, m, c, k));
}

static void mix(uint8_t chain[MLKEM_SEED], const uint8_t *p, size_t n)
{
    struct digest *d = digest_begin();
    digest_add(d, slice_of(chain, MLKEM_SEED));
    digest_add(d, slice_of(p, n));
    digest_end(d, chain);
}

/* The end of the chain is what the same steps give with Go's crypto/mlkem. */
static void a_hundred_rounds_with_rejections_end_as_go_s(void **state)
{
    (void)state;
    uint8_t chain[MLKEM_SEED] = {0};
    for (size_t i = 0; i < 100; i++) {
        struct mlkem_key key;
        uint8_t z[MLKEM_SEED], c[MLKEM_CIPHERTEXT], k[MLKEM_SEED], again[MLKEM_SEED];
        digest_sha256(slice_of(chain, sizeof(chain)), z);
        mlkem_generate(chain, z, &key);
        mix(chain, key.ek, sizeof(key.ek));
        assert_true(mlkem_encapsulate(key.ek, chain, c, k));
        mlkem_decapsulate(&key, c, again);
        assert_memory_equal(k, again, sizeof(k));
        mix(chain, c, sizeof(c));
        mix(chain, k, sizeof(k));
        c[i * (sizeof(c) - 1) / 99] ^= 1;
        mlkem_decapsulate(&key, c, k);
        mix(chain, k, sizeof(k));
    }
    assert_is(chain, "2f1f2991e1c2cdec3d1b37790ab36d76643744a864638d3851d7a8b55a81c4f4");
}

static void shares_that_are_short_or_no_good_points_are_refused(void **state)
{
    (void)state;
    const char *method;
    for (size_t i = 0; (method = ssh_algorithm(SSH_FOR_KEX, i)); i++) {
        AUTO(buf_fini) struct buf share = {0};
        AUTO(buf_fini) struct buf answer = {0};
        AUTO(buf_fini) struct buf unused = {0};
        struct ssh_secret a, b;
        struct ssh_kex *kex = ssh_kex_begin(method, &share);
        assert_int_equal(ssh_kex_answer(method, buf_slice(&share), &answer, &a), RC_OK);
        assert_int_equal(ssh_kex_finish(kex, buf_slice(&answer), &b), RC_OK);
        assert_true(slice_eq(slice_of(a.bytes, a.n), slice_of(b.bytes, b.n)));
        memset(share.p + share.n - 32, 0, 32);
        memset(answer.p + answer.n - 32, 0, 32);
        for (size_t n = 0; n <= share.n; n++)
            assert_int_equal(ssh_kex_answer(method, slice_of(share.p, n), &unused, &a), RC_INVALID);
        for (size_t n = 0; n <= answer.n; n++)
            assert_int_equal(ssh_kex_finish(kex, slice_of(answer.p, n), &b), RC_INVALID);
        ssh_kex_free(kex);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_nist_s),
        cmocka_unit_test(ciphertext_and_secret_are_nist_s),
        cmocka_unit_test(a_hundred_rounds_with_rejections_end_as_go_s),
        cmocka_unit_test(shares_that_are_short_or_no_good_points_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
