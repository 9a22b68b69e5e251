/* check - verifies under Valgrind that secrets steer no branch and no memory address.
 *
 * Memcheck reports each branch and address that depends on undefined memory. A test marks its
 * secrets as undefined, runs the real code, and fails if Memcheck reports anything. Each use of
 * mark_public on a result must say why an attacker may know that result.
 *
 * Memcheck does not report instructions whose duration depends on their operands, such as division.
 * It sees only the paths that a test runs. */
#ifndef MOAT_TESTS_CONSTANT_TIME_CHECK_H
#define MOAT_TESTS_CONSTANT_TIME_CHECK_H

#include "core/base/must.h"
#include "core/base/slice.h"

void mark_secret(const void *p, size_t n);
void mark_public(const void *p, size_t n);
/* Return true if each of the n bytes depends on a secret. */
bool is_secret(const void *p, size_t n);

/* Fail the running test unless secret_eq has compared a secret exactly `count` times since the
 * previous call. A test whose secret never reaches the comparison would otherwise pass. */
void expect_secret_comparisons(unsigned count);

/* Set by a test: one byte that becomes public when secret_eq returns true. */
extern const uint8_t *public_if_equal;
/* Whether the latest call of secret_eq since the test has cleared this variable returned true. */
extern bool was_equal;

void test_mlkem_generate(void);
void test_mlkem_encapsulate(void);
void test_mlkem_decapsulate(void);
void test_ssh_chacha20_poly1305(void);
void test_ssh_encrypt_then_mac(void);
void test_ssh_encrypt_and_mac(void);
void test_simple_token_letters(void);
void test_simple_token_lookup(void);
void test_jwt_hmac(void);
void test_password_hash(void);
void test_mailbox_mac(void);
void test_age_header_mac(void);
void test_cfssl_token(void);

#endif
