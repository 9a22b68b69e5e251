/* Scripts wait for etcd's lines in the log; people are told where to go. */
#include "server/run/announce.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static struct buf said;

static void note(struct log *log, enum log_level level, const char *event,
                 const struct log_pair *pairs)
{
    (void)log;
    (void)level;
    (void)pairs;
    buf_printf(&said, "%s\n", event);
}

/* What it prints, with the server listening on all addresses and on one for peers. */
static char *announce(const char *program)
{
    static struct listening at[] = {
        {.role = LISTENERS_PEER, .address = {.host = "10.0.0.1", .port = 2380}},
        {.role = LISTENERS_CLIENT, .address = {.host = "0.0.0.0", .port = 2379}},
    };
    static struct listeners listeners = {at, ARRAY_LEN(at)};
    static char name[] = "default";
    const struct conf conf = {.name = name};
    struct log log = {LOG_INFO, note};
    char *text = NULL;
    size_t n = 0;
    FILE *own = stdout;
    stdout = open_memstream(&text, &n);
    announce_ready(
        &(struct announce){
            .conf = &conf, .listeners = &listeners, .data = "/var/lib/moat", .program = program},
        &log);
    fclose(stdout);
    stdout = own;
    return text;
}

static void test_scripts_find_etcds_lines(void **state)
{
    (void)state;
    char *text = announce(NULL);
    assert_string_equal(text, "");
    free(text);
    buf_append_u8(&said, 0);
    assert_non_null(strstr((const char *)said.p, "ready to serve client requests\n"));
    assert_null(strstr((const char *)said.p, "published")); /* that has a time of its own */
    assert_non_null(strstr((const char *)said.p, "\nserving client traffic insecurely"));
    buf_fini(&said);
}

static void test_people_are_told_what_to_try(void **state)
{
    (void)state;
    char *text = announce("my moat");
    assert_non_null(strstr(text, "  data     /var/lib/moat\n  clients  http://0.0.0.0:2379\n"));
    assert_non_null(strstr(
        text, "  try      'my moat' ctl --endpoints http://127.0.0.1:2379 put hello world\n"));
    assert_null(strstr(text, "2380"));
    free(text);
    buf_fini(&said);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_scripts_find_etcds_lines),
        cmocka_unit_test(test_people_are_told_what_to_try),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
