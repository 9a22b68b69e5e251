/* lab - a directory of its own for each test, on a day of its own. */
#ifndef MOAT_TEST_AUTHORITY_LAB_H
#define MOAT_TEST_AUTHORITY_LAB_H

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "pki/ca/create.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOW 1766448000
#define DAY 86400

static char lab_dir[32];

static inline int lab_set_up(void **state)
{
    (void)state;
    snprintf(lab_dir, sizeof(lab_dir), "/tmp/moat-ca-XXXXXX");
    return mkdtemp(lab_dir) && chdir(lab_dir) == 0 ? 0 : -1;
}

static inline int lab_tear_down(void **state)
{
    char command[64];
    (void)state;
    snprintf(command, sizeof(command), "rm -rf %s", lab_dir);
    return chdir("/") == 0 ? system(command) : -1;
}

#define LAB_TEST(f) cmocka_unit_test_setup_teardown(f, lab_set_up, lab_tear_down)

static inline void lab_ok(enum rc rc, const struct err *err)
{
    if (rc != RC_OK)
        fail_msg("%s", err->text);
}

static inline void lab_has(const struct err *err, const char *part)
{
    if (!strstr(err->text, part))
        fail_msg("\"%s\" is not in: %s", part, err->text);
}

static const struct pki_list lab_no_names;

static inline struct create_options lab_options(void)
{
    return (struct create_options){
        .name = "Lab", .life_s = 3650L * DAY, .permitted = &lab_no_names};
}

/* A new CA in ./ca, open for writing. */
static inline void lab_create(struct ca_dir *a)
{
    const struct create_options opt = lab_options();
    bool made = false;
    struct err err = {0};
    lab_ok(ca_create(a, "pki", NOW, &opt, &made, &err), &err);
    assert_true(made);
}

static inline struct buf lab_file(const char *path)
{
    struct buf text = {0};
    struct err err = {0};
    lab_ok(atomic_file_read(path, &text, &err), &err);
    return text;
}

static inline unsigned lab_mode(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st.st_mode & 0777 : 0;
}

#endif
