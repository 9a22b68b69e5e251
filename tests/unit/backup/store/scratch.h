/* Test fixture: a store in a temporary directory, which is the current directory meanwhile. */
#ifndef MOAT_TESTS_BACKUP_STORE_SCRATCH_H
#define MOAT_TESTS_BACKUP_STORE_SCRATCH_H

#include "backup/store/store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* The state is a struct backup_store for the subdirectory "top". */
int scratch_set_up(void **state);
int scratch_tear_down(void **state);
#define SCRATCH_TEST(f) cmocka_unit_test_setup_teardown(f, scratch_set_up, scratch_tear_down)

void scratch_put(struct backup_store *s, const char *name, const char *text);
/* Assert that a call failed with `expected`, and that its message contains `words`. Clears err. */
void scratch_expect_error(enum rc rc, enum rc expected, struct err *err, const char *words);

#endif
