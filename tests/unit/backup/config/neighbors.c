/* A file beside backup.yaml is suggested only if it exists and can help. */
#include "backup/config/neighbors.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static int set_up(void **state)
{
    char dir[] = "/tmp/moat-neighbors-XXXXXX";
    if (!mkdtemp(dir) || chdir(dir) != 0 || mkdir("a b", 0700) != 0)
        return -1;
    *state = mem_strdup(dir);
    return unsetenv("AWS_ACCESS_KEY_ID");
}

static int tear_down(void **state)
{
    AUTO(mem_free_at) char *dir = *state;
    (void)unlink("a b/restore.key");
    (void)unlink("backup.env");
    return rmdir("a b") == 0 && chdir("/") == 0 ? rmdir(dir) : -1;
}

static void create(const char *path)
{
    assert_int_equal(atomic_file_write(path, SLICE_LIT("\n"), ATOMIC_FILE_SECRET, NULL), RC_OK);
}

static void the_key_is_named_with_its_directory(void **state)
{
    (void)state;
    assert_null(backup_neighbor_key("a b/backup.yaml"));
    create("a b/restore.key");
    AUTO(mem_free_at) char *key = backup_neighbor_key("a b/backup.yaml");
    assert_string_equal(key, "'a b/restore.key'");
    assert_null(backup_neighbor_key("backup.yaml"));
}

static bool suggests(const struct backup_config *c, enum rc rc)
{
    AUTO(mem_free_at) char *command = backup_neighbor_credentials(c, "backup.yaml", rc);
    if (command)
        assert_string_equal(command, "set -a; . ./backup.env; set +a");
    return command != NULL;
}

static void credentials_are_suggested_only_if_they_would_be_used(void **state)
{
    AUTO(backup_config_fini) struct backup_config c = {0};
    (void)state;
    backup_config_init(&c);
    c.target = "s3://acme/etcd";
    assert_false(suggests(&c, RC_PERMISSION));
    create("backup.env");
    assert_true(suggests(&c, RC_PERMISSION));
    assert_false(suggests(&c, RC_TIMEOUT));
    struct backup_config others[] = {c, c, c};
    others[0].target = "/var/backups/moat";
    others[1].s3_profile = "other";
    others[2].s3_credential_command = "true";
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_false(suggests(&others[i], RC_PERMISSION));
    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "id", 1), 0);
    assert_false(suggests(&c, RC_PERMISSION));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_key_is_named_with_its_directory),
        cmocka_unit_test(credentials_are_suggested_only_if_they_would_be_used),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
