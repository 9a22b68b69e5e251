/* A list is, byte for byte, what ssh-keygen makes; one that is not understood lets nobody in. */
#include "ssh/proto/krl.h"

#include "core/base/arena.h"
#include "core/crypto/digest.h"
#include "ssh/proto/key.h"
#include "ssh/proto/wire.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char ca_line[] =
    "ssh-ed25519 "
    "AAAAC3NzaC1lZDI1NTE5AAAAINAy6n5NhNd+DR4HTE/HX5GLmlWtLoIXRDFbKXCb9aEP";

/* ssh-keygen -k -z 5 -s ca.pub, for the serial numbers 7 and 99. */
static const char ssh_keygen_s[] =
    "5353484b524c0a00000000010000000000000005000000006b2b7686000000000000000000000000"
    "000000000100000050000000330000000b7373682d6564323535313900000020d032ea7e4d84d77e"
    "0d1e074c4fc75f918b9a55ad2e821744315b29709bf5a10f00000000200000001000000000000000"
    "070000000000000063";

static void it_is_ssh_keygen_s(void **state)
{
    struct buf ca = {0};
    struct buf list = {0};
    struct buf hex = {0};
    (void)state;
    assert_int_equal(ssh_line_read(slice_str(ca_line), &ca, NULL), RC_OK);
    ssh_krl_begin(5, 1798010502, &list);
    ssh_krl_revoke(buf_slice(&ca), (const uint64_t[]){7, 99}, 2, &list);
    for (size_t i = 0; i < list.n; i++)
        buf_printf(&hex, "%02x", list.p[i]);
    buf_append_u8(&hex, 0);
    assert_string_equal((const char *)hex.p, ssh_keygen_s);
    buf_fini(&ca);
    buf_fini(&list);
    buf_fini(&hex);
}

static enum rc check(struct slice file)
{
    AUTO(buf_fini) struct buf blob = {0};
    assert_int_equal(ssh_line_read(slice_str(ca_line), &blob, NULL), RC_OK);
    return ssh_krl_check(file, buf_slice(&blob), NULL);
}

static void a_list_that_is_cut_is_refused(void **state)
{
    AUTO(buf_fini) struct buf list = {0};
    (void)state;
    ssh_krl_begin(1, 1, &list);
    size_t head = list.n;
    ssh_krl_revoke((struct slice){0}, (const uint64_t[]){0, 7}, 2, &list);
    for (size_t n = 1; n <= list.n; n++)
        assert_int_equal(check(slice_of(list.p, n)),
                         n == head || n == list.n ? RC_OK : RC_MALFORMED);
    for (size_t n = 1; n <= strlen(ca_line); n++)
        assert_int_equal(check(slice_of(ca_line, n)), ca_line[n] ? RC_MALFORMED : RC_PERMISSION);
}

static void only_what_is_optional_is_passed_over(void **state)
{
    static const struct {
        struct slice section;
        enum rc rc;
    } cases[] = {
        {SLICE_INIT("\377\0\0\0\12\0\0\0\1x\0\0\0\0\0"), RC_OK},        /* an extension */
        {SLICE_INIT("\377\0\0\0\12\0\0\0\1x\1\0\0\0\0"), RC_MALFORMED}, /* a critical one */
        {SLICE_INIT("\4\0\0\0\1k\0\0\0\1s"), RC_OK},                    /* a signature */
        {SLICE_INIT("\5\0\0\0\5\0\0\0\1h"), RC_MALFORMED},              /* too short a hash */
        {SLICE_INIT("\6\0\0\0\0"), RC_MALFORMED},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_fini) struct buf list = {0};
        ssh_krl_begin(1, 1, &list);
        buf_append_slice(&list, cases[i].section);
        assert_int_equal(check(buf_slice(&list)), cases[i].rc);
    }
    assert_int_equal(check(SLICE_LIT("\xef\xbb\xbf# x\r\n\r\nssh-dss AAAAB3NzaC1kc3M=")), RC_OK);
    assert_int_equal(check(SLICE_LIT("# lost\rssh-ed25519 AAAA\r")), RC_MALFORMED);
    assert_int_equal(check(SLICE_LIT("\0\0\0\0")), RC_MALFORMED);
}

/* Section 2 has keys, 3 their SHA-1 hashes, and 5 their SHA-256 hashes. */
static void revoke_in_section(struct buf *list, uint8_t type, unsigned first)
{
    AUTO(buf_fini) struct buf section = {0};
    for (unsigned i = first; i < 200; i += 4) {
        uint8_t hash[DIGEST_SHA256_LEN];
        struct slice blob = slice_of(&i, sizeof(i));
        (type == 3 ? digest_sha1 : digest_sha256)(blob, hash);
        ssh_wr_string(&section, type == 2
                                    ? blob
                                    : slice_of(hash, type == 3 ? DIGEST_SHA1_LEN : sizeof(hash)));
    }
    buf_append_u8(list, type);
    ssh_wr_string(list, buf_slice(&section));
}

static void the_index_agrees_with_a_search(void **state)
{
    AUTO(buf_fini) struct buf list = {0};
    AUTO(arena_fini) struct arena arena = {0};
    struct ssh_krl_index index;
    (void)state;
    ssh_krl_begin(1, 1, &list);
    revoke_in_section(&list, 5, 1);
    revoke_in_section(&list, 2, 2);
    revoke_in_section(&list, 3, 3);
    assert_int_equal(ssh_krl_index(slice_of(list.p, list.n - 1), &arena, &index, NULL),
                     RC_MALFORMED);
    assert_int_equal(ssh_krl_index(buf_slice(&list), &arena, &index, NULL), RC_OK);
    for (unsigned i = 0; i < 200; i++) {
        struct slice blob = slice_of(&i, sizeof(i));
        assert_int_equal(ssh_krl_index_has(&index, blob), i % 4 != 0);
        assert_int_equal(ssh_krl_search(buf_slice(&list), blob, NULL) != RC_OK, i % 4 != 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_ssh_keygen_s),
        cmocka_unit_test(a_list_that_is_cut_is_refused),
        cmocka_unit_test(only_what_is_optional_is_passed_over),
        cmocka_unit_test(the_index_agrees_with_a_search),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
