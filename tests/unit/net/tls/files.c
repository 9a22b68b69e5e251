/* Several files stand in one setting, also where a name has a comma in it. */
#include "lab.h"

#include <stdlib.h>
#include <unistd.h>

static void is_next(const char **list, const char *name)
{
    char *found = tls_next_file(list);
    if (name)
        assert_string_equal(found, name);
    else
        assert_null(found);
    free(found);
}

static void names_are_taken_apart(void **state)
{
    (void)state;
    char name[] = "/tmp/moat-tls,files-XXXXXX";
    int fd = mkstemp(name);
    assert_true(fd >= 0);
    close(fd);
    const char *list = "a,b";
    is_next(&list, "a");
    is_next(&list, "b");
    is_next(&list, NULL);
    list = name;
    is_next(&list, name);
    is_next(&list, NULL);
    unlink(name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(names_are_taken_apart)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
