/* test - `moat access test`, which decides the tests of an access file. */
#include "cmd/access/access.h"
#include "cmd/access/input.h"
#include "cmd/access/json.h"
#include "core/base/text.h"

const char access_test_about[] =
    "Checks an access file, and decides its tests for every possible key. A failure names a\n"
    "counterexample and the line that allows it. No server is contacted. FILE may be - for\n"
    "standard input.\n\n"
    "Exit status: 0 all tests pass, 1 a test fails, 2 invalid file or command line.";

const struct flag access_test_flags[] = {ACCESS_FORMAT_FLAG};

static void put_failure(struct json_writer *w, const struct access_failure *f)
{
    static const char *const kinds[] = {
        [ACCESS_TEST_CAN] = "can",
        [ACCESS_TEST_CANNOT] = "cannot",
        [ACCESS_TEST_ONLY] = "only",
        [ACCESS_TEST_FITS] = "fits",
    };
    const struct access_test *t = f->test;
    json_begin_object(w, NULL);
    JSON_PUT(w, "line", U64(t->line), "test", STR(kinds[t->kind]), "message", STR(f->text));
    if (f->user)
        access_json_bytes(w, "user", f->user->name);
    if (t->kind != ACCESS_TEST_FITS)
        access_json_question(w, &t->question);
    access_json_example(w, &t->question,
                        t->kind == ACCESS_TEST_CAN ? f->answer.refused : f->answer.allowed);
    if (t->kind != ACCESS_TEST_CAN && f->answer.some) {
        json_begin_object(w, "allowed_by");
        access_json_rule(w, &f->answer);
        json_end(w);
    }
    json_end(w);
}

static void print_json(const struct access_input *in)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_GO);
    JSON_PUT(&w, "file", STR(in->file.path), "users", U64(in->file.model.users_n), "tests",
             U64(in->file.tests_n), "failed", U64(in->proof.failed));
    json_begin_array(&w, "failures");
    for (size_t i = 0; i < in->proof.failures_n; i++)
        put_failure(&w, &in->proof.failures[i]);
    json_finish_line(&w);
    cli_print(&out, stdout);
}

static void print_success(const struct access_file *f)
{
    char path[ERR_TEXT_MAX];
    text_show(slice_str(f->path), path, sizeof(path));
    if (f->tests_n == 0)
        printf("%s: the file is valid, but has no tests; add them under `tests:`\n", path);
    else
        printf("%s: %zu test%s passed for %zu user%s\n", path, f->tests_n,
               f->tests_n == 1 ? "" : "s", f->model.users_n, f->model.users_n == 1 ? "" : "s");
}

int moat_access_test(struct cli *cli)
{
    AUTO(access_input_close) struct access_input in = {0};
    bool json = false;
    if (cli->args.n != 1)
        return cli_usage_error(cli,
                               "expected one access file, as in: moat access test access.yaml");
    if (!cmd_wants_json(cli, &json) || !access_input_open(&in, cli->args.v[0]))
        return 2;
    int status = access_input_prove(&in);
    if (status == 2)
        return status;
    if (json)
        print_json(&in);
    else if (status == 0)
        print_success(&in.file);
    else
        access_input_print_failures(&in, stdout);
    return status;
}
