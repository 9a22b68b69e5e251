/* A line counts only when it is whole, and a change touches nothing but its own. What lines mean is
 * compared with ssh in tests/integration/ssh/test_ssh_trust.py. */
#include "ssh/config/known_hosts.h"

#include "core/os/atomic_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define KEY "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINAy6n5NhNd+DR4HTE/HX5GLmlWtLoIXRDFbKXCb9aEP"

static bool has(struct slice text, const char *name, enum known_host_kind kind)
{
    AUTO(known_hosts_fini) struct known_hosts k = {0};
    known_hosts_collect(&k, name, "file", text);
    return known_hosts_find(&k, kind, NULL) != NULL;
}

static void a_line_that_is_cut_has_no_key(void **state)
{
    const struct slice line = SLICE_LIT("@cert-authority a,d* " KEY);
    (void)state;
    for (size_t n = 0; n <= line.n; n++) {
        assert_int_equal(has(slice_of(line.p, n), "db", KNOWN_HOST_AUTHORITY), n == line.n);
        assert_false(has(slice_of(line.p, n), "db", KNOWN_HOST_KEY));
    }
}

/* Each copy has the exact size, so that AddressSanitizer reports a read past its end. */
static void a_listing_stays_within_a_line_that_is_cut(void **state)
{
    const struct slice line = SLICE_LIT("@cert-authority a,d* " KEY);
    (void)state;
    for (size_t n = 1; n <= line.n; n++) {
        AUTO(known_hosts_fini) struct known_hosts k = {0};
        uint8_t *copy = malloc(n);
        assert_non_null(copy);
        memcpy(copy, line.p, n);
        known_hosts_collect(&k, NULL, "file", slice_of(copy, n));
        assert_int_equal(k.n, 1);
        assert_int_equal(k.at[0].flaw == NULL, n == line.n);
        free(copy);
    }
}

static void a_change_leaves_the_rest_as_it_was(void **state)
{
#define OTHERS "# db\r\n\nd* " KEY "\n@revoked db " KEY "\ndb ssh-dss AAAA\n"
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf text = {0};
    const struct slice before = SLICE_LIT(" db " KEY "\r\n" OTHERS "a,DB\t" KEY " x");
    char path[] = "/tmp/moat-known-XXXXXX";
    struct ssh_key key;
    (void)state;
    close(mkstemp(path));
    assert_int_equal(ssh_line_read(SLICE_LIT(KEY), &blob, NULL), RC_OK);
    assert_int_equal(ssh_key_parse(buf_slice(&blob), &key, NULL), RC_OK);
    assert_int_equal(atomic_file_write(path, before, ATOMIC_FILE_PUBLIC, NULL), RC_OK);

    assert_int_equal(known_hosts_add(path, "*", &key, false, NULL), RC_OK);
    assert_int_equal(atomic_file_read(path, &text, NULL), RC_OK);
    assert_true(has(buf_slice(&text), "*", KNOWN_HOST_KEY));
    assert_false(has(buf_slice(&text), "other", KNOWN_HOST_KEY));

    assert_int_equal(known_hosts_remove(path, "*", &key, NULL), RC_OK);
    assert_int_equal(known_hosts_remove(path, "db", &key, NULL), RC_OK);
    buf_clear(&text);
    assert_int_equal(atomic_file_read(path, &text, NULL), RC_OK);
    buf_append_u8(&text, '\0');
    assert_string_equal((const char *)text.p, OTHERS "a\t" KEY " x\n");
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_that_is_cut_has_no_key),
        cmocka_unit_test(a_listing_stays_within_a_line_that_is_cut),
        cmocka_unit_test(a_change_leaves_the_rest_as_it_was),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
