/* Test fixture: an environment with nothing but a temporary $HOME, which is the current directory.
 */
#ifndef MOAT_TESTS_BACKUP_S3_HOME_H
#define MOAT_TESTS_BACKUP_S3_HOME_H

#include "core/base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

int home_set_up(void **state);
int home_tear_down(void **state);
#define HOME_TEST(f) cmocka_unit_test_setup_teardown(f, home_set_up, home_tear_down)

/* Write a file in ~/.aws: "credentials", "config" or "other". */
void home_write(const char *name, const char *text);
/* Assert that the message contains `words`, and not the password "hunter2". Clears err. */
void home_expect_message(struct err *err, const char *words);

#endif
