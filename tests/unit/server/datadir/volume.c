/* A store begins only where there is disk enough for it, and whoever is refused learns what it
 * takes. */
#include "server/datadir/volume.h"

#include "../run/place.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include <cmocka.h>

static void mounted(const char *dir, const char *options, int flags)
{
    assert_int_equal(mount("moat", dir, "tmpfs", (unsigned long)flags, options), 0);
}

static void what_is_missing_is_named(void **state)
{
    const struct place *p = *state;
    char db[96];
    struct err err = {0};
    if ((unshare(CLONE_NEWNS) && unshare(CLONE_NEWUSER | CLONE_NEWNS)) ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip(); /* needs the right to mount */
    mounted(p->dir, "size=31m", 0);
    (void)snprintf(db, sizeof(db), "%s/not/there/yet", p->dir);
    assert_int_equal(volume_check(db, db, 0, &err), RC_NO_SPACE);
    assert_non_null(strstr(err.text, db));
    assert_non_null(strstr(err.text, "it needs 32 MiB, but only 31 MiB are free"));
    assert_int_equal(volume_check(db, "/dev/shm/log", 0, &err), RC_OK); /* two volumes share it */
    mounted(p->dir, "size=7m", MS_REMOUNT);
    err = (struct err){0};
    assert_int_equal(volume_check("/tmp/db", db, 0, &err), RC_NO_SPACE);
    assert_non_null(strstr(err.text, "it needs 8 MiB"));
    mounted(p->dir, "size=32m", MS_REMOUNT);
    assert_int_equal(volume_check(db, db, 0, &err), RC_OK);
    assert_int_equal(volume_check("/proc/db", "relative", 0, &err), RC_OK); /* knows no size */
    err = (struct err){0};
    assert_int_equal(volume_check(db, db, 8 << 20, &err), RC_NO_SPACE);
    assert_non_null(strstr(err.text, "it needs 98 MiB"));
    assert_int_equal(umount(p->dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_is_missing_is_named, place_setup, place_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
