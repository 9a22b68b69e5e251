#include "home.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"

#include <sys/stat.h>
#include <unistd.h>

int home_set_up(void **state)
{
    char dir[] = "/tmp/moat-s3-XXXXXX";
    /* cmocka reads this variable for each line that it prints. */
    const char *format = getenv("CMOCKA_MESSAGE_OUTPUT");
    AUTO(mem_free_at) char *output = mem_strdup(format ? format : "STDOUT");
    if (!mkdtemp(dir) || chdir(dir) != 0 || mkdir(".aws", 0700) != 0 || clearenv() != 0)
        return -1;
    *state = mem_strdup(dir);
    return setenv("HOME", dir, 1) | setenv("CMOCKA_MESSAGE_OUTPUT", output, 1);
}

int home_tear_down(void **state)
{
    AUTO(mem_free_at) char *dir = *state;
    (void)unlink(".aws/credentials");
    (void)unlink(".aws/config");
    (void)unlink(".aws/other");
    return rmdir(".aws") == 0 && chdir("/") == 0 ? rmdir(dir) : -1;
}

void home_write(const char *name, const char *text)
{
    AUTO(mem_free_at) char *path = mem_printf(".aws/%s", name);
    assert_int_equal(atomic_file_write(path, slice_str(text), ATOMIC_FILE_SECRET, NULL), RC_OK);
}

void home_expect_message(struct err *err, const char *words)
{
    if (!strstr(err->text, words) || strstr(err->text, "hunter2"))
        fail_msg("expected \"%s\" and no password, got: %s", words, err->text);
    *err = (struct err){0};
}
