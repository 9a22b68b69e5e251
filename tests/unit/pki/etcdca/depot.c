/* The files have the original's names and modes, and are never overwritten, not even in part. */
#include "pki/etcdca/depot.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sys/stat.h>
#include <unistd.h>

static char dir[32];

static int make_dir(void **state)
{
    (void)state;
    strcpy(dir, "/tmp/moat-depot-XXXXXX");
    return mkdtemp(dir) ? 0 : -1;
}

static int remove_dir(void **state)
{
    AUTO(mem_free_at) char *command = mem_printf("rm -r '%s'", dir);
    (void)state;
    return system(command); /* NOLINT(cert-env33-c,concurrency-mt-unsafe) */
}

static void assert_file(const char *name, const char *text, mode_t mode)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    AUTO(buf_fini) struct buf bytes = {0};
    struct stat st;
    assert_int_equal(atomic_file_read(path, &bytes, NULL), RC_OK);
    assert_true(slice_eq(buf_slice(&bytes), slice_str(text)));
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, mode);
}

static enum rc put(const char *host, enum depot_file file, const char *text, struct err *err)
{
    return depot_write(dir, host, &(struct depot_part){file, slice_str(text)}, 1, err);
}

static void names_and_modes_are_the_originals(void **state)
{
    (void)state;
    assert_int_equal(put(NULL, DEPOT_KEY, "1", NULL), RC_OK);
    assert_int_equal(put(NULL, DEPOT_CERT, "2", NULL), RC_OK);
    assert_int_equal(put("ann", DEPOT_KEY, "3", NULL), RC_OK);
    assert_int_equal(put("ann", DEPOT_REQUEST, "4", NULL), RC_OK);
    assert_int_equal(put("ann", DEPOT_CERT, "5", NULL), RC_OK);
    assert_file("ca.key", "1", 0400);
    assert_file("ca.crt", "2", 0444);
    assert_file("ann.host.key", "3", 0440);
    assert_file("ann.host.csr", "4", 0444);
    assert_file("ann.host.crt", "5", 0444);
}

static void nothing_is_overwritten(void **state)
{
    const struct depot_part both[] = {{DEPOT_KEY, SLICE_LIT("new")},
                                      {DEPOT_REQUEST, SLICE_LIT("new")}};
    struct err err = {0};
    (void)state;
    assert_int_equal(put("ann", DEPOT_REQUEST, "old", NULL), RC_OK);
    assert_int_equal(depot_write(dir, "ann", both, ARRAY_LEN(both), &err), RC_EXISTS);
    assert_non_null(strstr(err.text, "/ann.host.csr already exists"));
    assert_file("ann.host.csr", "old", 0444);
    assert_int_equal(depot_check_absent(dir, "ann", DEPOT_KEY, NULL), RC_OK);
}

static void an_early_versions_key_is_found_and_kept(void **state)
{
    AUTO(mem_free_at) char *old = mem_printf("%s/ca.priv.key", dir);
    (void)state;
    assert_int_equal(atomic_file_write(old, SLICE_LIT("old"), ATOMIC_FILE_SECRET, NULL), RC_OK);
    AUTO(mem_free_at) char *path = depot_path(dir, NULL, DEPOT_KEY);
    assert_string_equal(path, old);
    assert_int_equal(put(NULL, DEPOT_KEY, "new", NULL), RC_EXISTS);
    assert_file("ca.priv.key", "old", 0600);
}

static void hosts_are_listed_once_and_in_order(void **state)
{
    struct pki_list hosts = {0};
    (void)state;
    assert_int_equal(put("bob", DEPOT_REQUEST, "", NULL), RC_OK);
    assert_int_equal(put("ann", DEPOT_REQUEST, "", NULL), RC_OK);
    assert_int_equal(put("ann", DEPOT_CERT, "", NULL), RC_OK);
    assert_int_equal(put(NULL, DEPOT_CERT, "", NULL), RC_OK);
    assert_int_equal(depot_hosts(dir, &hosts, NULL), RC_OK);
    assert_int_equal(hosts.n, 2);
    assert_string_equal(hosts.v[0].text, "ann");
    assert_string_equal(hosts.v[1].text, "bob");
    pki_list_fini(&hosts);
    assert_int_equal(depot_hosts("/nowhere", &hosts, NULL), RC_NOT_FOUND);
}

#define IN_DIR(test) cmocka_unit_test_setup_teardown(test, make_dir, remove_dir)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_DIR(names_and_modes_are_the_originals),
        IN_DIR(nothing_is_overwritten),
        IN_DIR(an_early_versions_key_is_found_and_kept),
        IN_DIR(hosts_are_listed_once_and_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
