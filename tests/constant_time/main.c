/* Runs the tests of check.h, and the controls, which leak on purpose. Run it under Valgrind. */
#include "check.h"

#include "core/base/secret.h"

#include <stdio.h>

#include <valgrind/memcheck.h>

const uint8_t *public_if_equal;
bool was_equal;

static unsigned secret_comparisons;
static bool missed_comparison;

void mark_secret(const void *p, size_t n)
{
    (void)VALGRIND_MAKE_MEM_UNDEFINED(p, n);
}

void mark_public(const void *p, size_t n)
{
    (void)VALGRIND_MAKE_MEM_DEFINED(p, n);
}

bool is_secret(const void *p, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        uint8_t undefined_bits = 0;
        if (VALGRIND_GET_VBITS((const uint8_t *)p + i, &undefined_bits, 1) != 1 || !undefined_bits)
            return false;
    }
    return true;
}

void expect_secret_comparisons(unsigned count)
{
    if (secret_comparisons != count) {
        printf("secret_eq compared a secret %u times; expected %u\n", secret_comparisons, count);
        missed_comparison = true;
    }
    secret_comparisons = 0;
}

bool __real_secret_eq(struct slice a, struct slice b);
bool __wrap_secret_eq(struct slice a, struct slice b);

/* The result is public, because the peer sees whether it is accepted. The result of any other
 * comparison, such as memcmp, stays secret, so Memcheck reports the branch on it. */
bool __wrap_secret_eq(struct slice a, struct slice b)
{
    bool equal = __real_secret_eq(a, b);
    secret_comparisons += is_secret(&equal, sizeof(equal));
    mark_public(&equal, sizeof(equal));
    if (equal && public_if_equal)
        mark_public(public_if_equal, 1);
    was_equal = equal;
    return equal;
}

/* The lengths reach each path that a vectorized loop would have. */
static void test_secret_eq(void)
{
    for (size_t n = 1; n <= 130; n++) {
        uint8_t a[130] = {0};
        uint8_t b[130] = {0};
        mark_secret(a, n);
        mark_secret(b, n);
        must(secret_eq(slice_of(a, n), slice_of(b, n)));
        b[n / 2] ^= 1;
        must(!secret_eq(slice_of(a, n), slice_of(b, n)));
        expect_secret_comparisons(2);
    }
}

/* ---- Controls ---- */

static volatile uint8_t sink;

static void leak_by_branch(void)
{
    uint8_t secret = 1;
    mark_secret(&secret, sizeof(secret));
    if (secret)
        sink = 1;
}

static void leak_by_index(void)
{
    static volatile uint8_t table[256];
    uint8_t secret = 1;
    mark_secret(&secret, sizeof(secret));
    sink = table[secret];
}

static void leak_by_slice_eq(void)
{
    uint8_t secret[32] = {0};
    const uint8_t guess[32] = {0};
    mark_secret(secret, sizeof(secret));
    if (slice_eq(slice_of(secret, sizeof(secret)), slice_of(guess, sizeof(guess))))
        sink = 1;
}

static const struct test {
    const char *name;
    void (*run)(void);
    bool leaks;
} tests[] = {
    {"control: a branch on a secret is reported", leak_by_branch, true},
    {"control: a secret index is reported", leak_by_index, true},
    {"control: slice_eq on a secret is reported", leak_by_slice_eq, true},
    {"secret_eq", test_secret_eq},
    {"ML-KEM key generation", test_mlkem_generate},
    {"ML-KEM encapsulation", test_mlkem_encapsulate},
    {"ML-KEM decapsulation", test_mlkem_decapsulate},
    {"SSH packets with chacha20-poly1305", test_ssh_chacha20_poly1305},
    {"SSH packets with encrypt-then-MAC", test_ssh_encrypt_then_mac},
    {"SSH packets with encrypt-and-MAC", test_ssh_encrypt_and_mac},
    {"creating a simple token", test_simple_token_letters},
    {"verifying a simple token", test_simple_token_lookup},
    {"the HMAC of a JWT", test_jwt_hmac},
    {"comparing password hashes", test_password_hash},
    {"the MAC of an invitation's message", test_mailbox_mac},
    {"the MAC of an age header", test_age_header_mac},
    {"the token of cfssl's authsign", test_cfssl_token},
};

int main(void)
{
    size_t failed = 0;
    if (!RUNNING_ON_VALGRIND) {
        fputs("This program needs Valgrind. Run: make check ONLY=timing\n", stderr);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* each result must follow Memcheck's reports for its test */
    for (const struct test *t = tests; t < tests + ARRAY_LEN(tests); t++) {
        unsigned before = VALGRIND_COUNT_ERRORS;
        secret_comparisons = 0;
        missed_comparison = false;
        t->run();
        unsigned reports = VALGRIND_COUNT_ERRORS - before;
        bool passed = (reports > 0) == t->leaks && !missed_comparison;
        printf("%s %s (%u reports)\n", passed ? "ok" : "FAILED", t->name, reports);
        failed += !passed;
    }
    printf("%zu passed, %zu failed, 0 skipped\n", ARRAY_LEN(tests) - failed, failed);
    return failed > 0;
}
