/* A signature is good for its key and its data alone. */
#include "ssh/proto/sign.h"

#include "core/base/base64.h"
#include "ssh/proto/wire.h"

#include <openssl/sha.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_the_key_s_signature_of_these_bytes_is_good(void **state)
{
    static const struct {
        enum pki_key_type type;
        unsigned bits;
    } kinds[] = {
        {PKI_ED25519, 0}, {PKI_ECDSA, 256}, {PKI_ECDSA, 384}, {PKI_ECDSA, 521}, {PKI_RSA, 2048}};
    struct buf other = {0};
    struct buf blob = {0};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct pki_key *key = NULL;
        struct buf signature = {0};
        struct ssh_key read;
        assert_int_equal(pki_key_new(kinds[i].type, kinds[i].bits, &key, NULL), RC_OK);
        buf_clear(&blob);
        ssh_key_write(key, &blob);
        ssh_sign(key, SLICE_LIT("hello"), &signature);
        assert_int_equal(ssh_key_parse(buf_slice(&blob), &read, NULL), RC_OK);
        assert_int_equal(ssh_verify(&read, SLICE_LIT("hello"), buf_slice(&signature)), RC_OK);
        assert_int_equal(ssh_verify(&read, SLICE_LIT("hullo"), buf_slice(&signature)), RC_INVALID);
        for (size_t n = 0; n < signature.n; n++)
            assert_int_not_equal(ssh_verify(&read, SLICE_LIT("hello"), slice_of(signature.p, n)),
                                 RC_OK);
        if (other.n > 0) {
            assert_int_equal(ssh_key_parse(buf_slice(&other), &read, NULL), RC_OK);
            assert_int_equal(ssh_verify(&read, SLICE_LIT("hello"), buf_slice(&signature)),
                             RC_INVALID);
        }
        buf_clear(&other);
        buf_append_slice(&other, buf_slice(&blob));
        buf_fini(&signature);
        pki_key_free(key);
    }
    buf_fini(&other);
    buf_fini(&blob);
}

/* OpenSSH takes neither SHA-1, nor a token's signature for a plain one. */
static void old_and_unknown_algorithms_are_refused(void **state)
{
    struct pki_key *key = NULL;
    struct buf blob = {0};
    struct buf signature = {0};
    struct ssh_key read;
    (void)state;
    assert_int_equal(pki_key_new(PKI_RSA, 2048, &key, NULL), RC_OK);
    ssh_key_write(key, &blob);
    assert_int_equal(ssh_key_parse(buf_slice(&blob), &read, NULL), RC_OK);
    ssh_wr_string(&signature, SLICE_LIT("ssh-rsa"));
    ssh_wr_string(&signature, SLICE_LIT("made with SHA-1"));
    assert_int_equal(ssh_verify(&read, SLICE_LIT("hello"), buf_slice(&signature)), RC_UNSUPPORTED);
    buf_fini(&signature);
    buf_fini(&blob);
    pki_key_free(key);
}

/* The two are OpenSSH's (regress/unittests/sshsig/testdata), in the form of its PROTOCOL.sshsig. */
static void a_token_signs_its_application_flags_and_counter_too(void **state)
{
    static const char *const files[] = {
        "U1NIU0lHAAAAAQAAAH8AAAAic2stZWNkc2Etc2hhMi1uaXN0cDI1NkBvcGVuc3NoLmNvbQAAAAhuaXN0cDI1"
        "NgAAAEEEoNVrmNFxPlXsTrKybBWLsclaHunkP6F5ss9qRBymcPZqMlnob/hbO6GVhadyVZjrcmykOnb31GWG"
        "rkBPzr+DwAAAAARzc2g6AAAACHVuaXR0ZXN0AAAAAAAAAAZzaGE1MTIAAAB3AAAAInNrLWVjZHNhLXNoYTIt"
        "bmlzdHAyNTZAb3BlbnNzaC5jb20AAABIAAAAIHohGwyy8iKT3zwd1TYA9V/Ioo7h/3zCJUtyq/Qigt/HAAAA"
        "IGzidTwq7D/kFa7Xjcp/KkdbIs4MfQpfAW/0OciajlpzARI0Vng=",
        "U1NIU0lHAAAAAQAAAEoAAAAac2stc3NoLWVkMjU1MTlAb3BlbnNzaC5jb20AAAAgmxoNhdBiu5zpuKUJgMgr"
        "hhI54b7OatE7Yz23Tf//sscAAAAEc3NoOgAAAAh1bml0dGVzdAAAAAAAAAAGc2hhNTEyAAAAZwAAABpzay1z"
        "c2gtZWQyNTUxOUBvcGVuc3NoLmNvbQAAAEAi+7eTjW/+LQ2M+sCD+KFtH1n7VFFJon/SZFsxODyV8cWTlFKj"
        "617Ys1Ur5TV6uaEXQhck8rBA2oQIHTPANLIPARI0Vng=",
    };
    struct slice message = SLICE_LIT("This is a test, this is only a test");
    uint8_t hash[SHA512_DIGEST_LENGTH];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(buf_fini) struct buf file = {0};
        AUTO(buf_fini) struct buf data = {0};
        struct ssh_key key;
        assert_int_equal(base64_decode(slice_str(files[i]), &file), RC_OK);
        struct rd r = {.in = buf_slice(&file)};
        buf_append_slice(&data, rd_bytes(&r, strlen("SSHSIG")));
        (void)rd_u32_big(&r);
        assert_int_equal(ssh_key_parse(ssh_rd_string(&r), &key, NULL), RC_OK);
        const size_t application_flags_counter[] = {file.n - r.in.n - 1, file.n - 5, file.n - 1};
        for (int field = 0; field < 3; field++)
            ssh_wr_string(&data, ssh_rd_string(&r));
        ssh_wr_string(&data, slice_of(SHA512(message.p, message.n, hash), sizeof(hash)));
        struct slice signature = ssh_rd_string(&r);
        assert_int_equal(ssh_verify(&key, buf_slice(&data), signature), RC_OK);
        assert_int_equal(ssh_signature_flags(signature), SSH_TOKEN_TOUCHED);
        assert_int_equal(ssh_verify(&key, message, signature), RC_INVALID);
        for (size_t j = 0; j < 3; j++) {
            file.p[application_flags_counter[j]] ^= SSH_TOKEN_VERIFIED;
            assert_int_equal(ssh_verify(&key, buf_slice(&data), signature), RC_INVALID);
            file.p[application_flags_counter[j]] ^= SSH_TOKEN_VERIFIED;
        }
    }
}

static void an_exponent_that_takes_long_to_check_is_refused(void **state)
{
    uint8_t ones[384];
    (void)state;
    memset(ones, 0x7f, sizeof(ones));
    for (size_t n = 8; n <= 9; n++) {
        AUTO(buf_fini) struct buf fields = {0};
        struct pki_key *loaded = NULL;
        ssh_wr_number(&fields, slice_of(ones, n));
        ssh_wr_number(&fields, slice_of(ones, sizeof(ones)));
        struct ssh_key key = {ssh_key_type_find(SLICE_LIT("ssh-rsa"), false), buf_slice(&fields)};
        assert_int_equal(ssh_key_load(&key, &loaded, NULL), n == 8 ? RC_OK : RC_MALFORMED);
        pki_key_free(loaded);
    }
}

/* RFC 8332 3. One signature in 256 begins with a zero. */
static void an_rsa_signature_may_lack_its_leading_zero(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf signature = {0};
    AUTO(buf_fini) struct buf shortened = {0};
    struct pki_key *key = NULL;
    struct ssh_key read;
    uint32_t data = 0;
    assert_int_equal(pki_key_new(PKI_RSA, 2048, &key, NULL), RC_OK);
    ssh_key_write(key, &blob);
    assert_int_equal(ssh_key_parse(buf_slice(&blob), &read, NULL), RC_OK);
    do {
        data++;
        buf_clear(&signature);
        ssh_sign(key, slice_of(&data, sizeof(data)), &signature);
    } while (signature.p[signature.n - 256] != 0);
    pki_key_free(key);
    ssh_wr_string(&shortened, SLICE_LIT("rsa-sha2-512"));
    ssh_wr_string(&shortened, slice_skip(buf_slice(&signature), signature.n - 255));
    assert_int_equal(ssh_verify(&read, slice_of(&data, sizeof(data)), buf_slice(&shortened)),
                     RC_OK);
    assert_int_equal(ssh_verify(&read, SLICE_LIT("other"), buf_slice(&shortened)), RC_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_key_s_signature_of_these_bytes_is_good),
        cmocka_unit_test(old_and_unknown_algorithms_are_refused),
        cmocka_unit_test(a_token_signs_its_application_flags_and_counter_too),
        cmocka_unit_test(an_exponent_that_takes_long_to_check_is_refused),
        cmocka_unit_test(an_rsa_signature_may_lack_its_leading_zero),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
