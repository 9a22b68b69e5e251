/* An access file is read as people save it, and each mistake is named with its position. */
#include "access/file/file.h"

#include "access/rights/key_text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ANN(rights) "users:\n  ann: {" rights "}\n"
#define TEST(entry) ANN("") "tests:\n  - {" entry "}\n"

static const char sample[] =
    "users:\n"
    "  root:    {may: [root]}\n"
    "  patroni: {write: ['/pg/*'], limits: {bytes: 10M, writes: 50/s}, audit: true}\n"
    "  monitor:\n"
    "    read:\n"
    "      - /service/*   # a comment\n"
    "      - {from: a, to: m}\n"
    "    write-only: /drop\n"
    "    ssh: {account: etcd, key: m.pub, reach: ['localhost:2379'], listen: 8001}\n"
    "limits: {default: {keys: 1000, bytes: unlimited}, enforce: false}\n"
    "tenants: yes\n"
    "hub: {reserve: ['localhost:2379']}\n"
    "tests:\n"
    "  - {user: [patroni, monitor], cannot: root}\n"
    "  - only: [root, patroni, root]\n"
    "    can:\n"
    "      - write /pg/*\n"
    "      - {read: {key: 'a*'}}\n"
    "  - {fits: 2G, retention: 1h}\n";

static void parse(struct slice text, struct access_file *f)
{
    struct err err = {0};
    if (access_file_parse("dir/f", text, f, &err) != RC_OK)
        fail_msg("%s", err.text);
}

static void check_keys(struct access_file *f, const char *user, const char *read, const char *write)
{
    const struct access_user *u = access_model_find(&f->model, slice_str(user));
    assert_non_null(u);
    assert_string_equal(key_text_set_str(&f->arena, u->read), read);
    assert_string_equal(key_text_set_str(&f->arena, u->write), write);
}

static void check_sample(struct slice text)
{
    AUTO(access_file_fini) struct access_file f = {0};
    parse(text, &f);
    assert_string_equal(f.dir, "dir");
    assert_int_equal(f.warnings_n, 0);
    check_keys(&f, "root", "*", "*");
    check_keys(&f, "patroni", "/pg/*", "/pg/*");
    check_keys(&f, "monitor", "/service/*, [a, m)", "/drop");
    const struct access_user *monitor = &f.model.users[0];
    assert_int_equal(monitor->grants[1].line, 7);
    assert_string_equal((const char *)monitor->ssh[0].listen[0].text.p, "8001");
    struct access_limits l = access_user_limits(&f.model, &f.model.users[1]);
    assert_memory_equal(l.value, ((uint64_t[ACCESS_LIMIT_COUNT]){10 << 20, 1000, 50}),
                        sizeof(l.value));
    assert_int_equal(l.enforce, ACCESS_OFF);
    assert_true(f.model.tenants && f.model.users[1].audit && !f.model.audit && f.hub);
    static const unsigned lines[] = {14, 14, 17, 18, 19};
    assert_int_equal(f.tests_n, ARRAY_LEN(lines));
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_int_equal(f.tests[i].line, lines[i]);
    assert_int_equal(f.tests[2].users_n, 2);
    assert_true(key_interval_is_key(f.tests[3].question.keys));
    assert_int_equal(f.tests[4].quota, UINT64_C(2) << 30);
    assert_int_equal(f.tests[4].retention_s, 3600);
}

static void encodings_and_line_endings_do_not_matter(void **state)
{
    (void)state;
    static const struct {
        const char *mark;
        int zero_at; /* of the two bytes of UTF-16, or -1 */
    } encodings[] = {{"", -1}, {"\xef\xbb\xbf", -1}, {"\xff\xfe", 1}, {"\xfe\xff", 0}, {"", 1},
                     {"", 0}};
    static const char *const endings[] = {"\n", "\r\n", "\r", " \t\r\n"};
    for (size_t i = 0; i < ARRAY_LEN(encodings) * ARRAY_LEN(endings); i++) {
        AUTO(buf_fini) struct buf text = {0};
        int zero_at = encodings[i / ARRAY_LEN(endings)].zero_at;
        buf_append_str(&text, encodings[i / ARRAY_LEN(endings)].mark);
        for (const char *c = sample; *c; c++) {
            for (const char *e = *c == '\n' ? endings[i % ARRAY_LEN(endings)] : (char[]){*c, 0}; *e;
                 e++) {
                const char unit[3] = {0, *e, 0};
                buf_append(&text, unit + (zero_at != 0), zero_at < 0 ? 1 : 2);
            }
        }
        check_sample(buf_slice(&text));
    }
}

static void anchors_share_rights_and_names_stay_strings(void **state)
{
    (void)state;
    AUTO(access_file_fini) struct access_file f = {0};
    parse(SLICE_LIT("users:\n"
                    "  no: &web {read: &config ['/config/*'], write: '/web/*'}\n"
                    "  123: *web\n"
                    "  null: &batch {read: [*config, '/jobs/*']}\n"
                    "  '<<': {<<: [*batch, *web], write: /own}\n"
                    "  tests: {}\n"
                    "tests: [{only: [null, 123], can: root}, {user: null, cannot: root}]\n"),
          &f);
    check_keys(&f, "no", "/config/*, /web/*", "/web/*");
    check_keys(&f, "123", "/config/*, /web/*", "/web/*");
    check_keys(&f, "null", "/config/*, /jobs/*", "nothing");
    check_keys(&f, "<<", "/config/*, /jobs/*, /own", "/own");
    check_keys(&f, "tests", "nothing", "nothing");
    assert_int_equal(f.model.users[0].grants[0].line, 2);
}

static void check_error(struct slice text, const char *wanted)
{
    struct access_file f = {0};
    struct err err = {0};
    if (access_file_parse("f", text, &f, &err) != RC_INVALID || !strstr(err.text, wanted))
        fail_msg("wanted %s, but got: %s", wanted, err.text);
}

static const char *const mistakes[][2] = {
    {"", "f:1:1: the file is empty"},
    {"# only a comment\n---\n", "the file is empty"},
    {"users:\n", "\"users\" has no value"},
    {"users: []\n", "\"users\" is an empty list"},
    {"tenants: true\n", "no `users:` section"},
    {"- a\n", "expected a mapping"},
    {"users:\n  - ann: {}\n", "without a dash"},
    {"users:\n  ann:\n", "f:2:3: the user \"ann\" has no value"},
    {"users:\n  ann: {}\n  tenants: true\n", "f:3:3: \"tenants\" is in the place of a user name"},
    {ANN("") "bob: {read: /a}\n", "f:3:1: unknown key \"bob\"; if it is a user, indent it"},
    {ANN("") "test: []\n", "did you mean \"tests\"?"},
    {ANN("") "tests: []\n", "\"tests\" is an empty list"},
    {ANN("") "roles: {a: b}\n", "has no roles"},
    {ANN("") "anchors: {a: b}\n", "define an anchor at the first user"},
    {ANN("") "hub: {reserve: []}\n", "\"reserve\" is an empty list"},
    {ANN("") "tenants: maybe\n", "must be true or false"},
    {ANN("") "limits: {bytes: 1M}\n", "under `default:`"},
    {ANN("") "limits: {enforce: true, default: {enforce: false}}\n", "contradicts"},
    {ANN("") "  ann: {}\n", "f:3:3: duplicate key \"ann\", first in line 2"},
    {ANN("") "  {hex: 616e6e}: {}\n", "duplicate user \"ann\""},
    {ANN("") "---\n" ANN(""), "f:3:1: a second YAML document"},
    {ANN("read: /a, read: /b"), "duplicate key \"read\""},
    {ANN("raed: /a"), "f:2:9: unknown key \"raed\"; did you mean \"read\"?"},
    {ANN("Write: /a"), "did you mean \"write\"?"},
    {ANN("writes: ['/a']"), "did you mean \"write\"?"},
    {ANN("writes: 5/s"), "it belongs under a user's `limits:`"},
    {ANN("reach: 'h:1'"), "it belongs under a user's `ssh:`"},
    {ANN("password: x"), "holds no passwords"},
    {ANN("read: /a, /b"), "in brackets"},
    {ANN("read: []"), "\"read\" is an empty list"},
    {ANN("read: null"), "\"read\" has no value"},
    {ANN("read: [/a, ~]"), "has an empty item"},
    {ANN("read: ''"), "the pattern is empty"},
    {ANN("read: [*]"), "put the pattern in quotes"},
    {ANN("read: *web"), "no earlier line defines this alias"},
    {"users:\n  ann:\n    read:\n      -/a/*\n", "\"-/a/*\" begins with a dash"},
    {"users:\n  ann:\n    read:[/a]\n", "put a space after the colon"},
    {ANN("read: true"), "is not a pattern"},
    {ANN("read: [/a /b]"), "looks like several patterns"},
    {ANN("read: '/a/*/b'"), "a * before its end"},
    {ANN("read: '/a/**'"), "a * before its end"},
    {ANN("read: '/a '"), "ends with a space"},
    {ANN("read: ['/a/*', ! /a/b]"), "f:2:24: YAML reads ! as a tag"},
    {ANN("read: [\xe2\x80\x98/a/*\xe2\x80\x99]"), "straight quotes"},
    {ANN("read:\xc2\xa0/a"), "f:2:14: the line contains a no-break space"},
    {ANN("read: \"/a\xe2\x80\x8b\""), "a zero-width space"},
    {ANN("read: /caf\xe9"), "f:2:19: the text is not valid UTF-8"},
    {ANN("") "# hidden\xe2\x80\xa8  bob: {may: root}\n", "an invisible line separator"},
    {"users:\n\tann: {}\n", "f:2:1: the line is indented with a tab"},
    {"users:\n  ann: {read: ['/a']\n  bob: {}\n", "begins in line 2"},
    {ANN("read: {prefix: ''}"), "the value is empty"},
    {ANN("read: {prefix: '/a/*'}"), "needs no *"},
    {ANN("read: {from: b, to: a}"), "contains no key"},
    {ANN("read: {from: a, to: }"), "\"to\" has no value"},
    {ANN("read: {to: a}"), "expected {key: KEY}"},
    {ANN("read: {key: {hex: abc}}"), "not hexadecimal"},
    {ANN("may: snapshots"), "did you mean \"snapshot\"?"},
    {ANN("ssh: {account: a}"), "has no `key:`"},
    {ANN("<<: /a"), "the merge key"},
    {ANN("limits: {keys: 0}"), "0 could mean nothing or no limit"},
    {ANN("limits: {keys: -1}"), "expected a positive number"},
    {ANN("limits: {keys: 010}"), "octal"},
    {ANN("limits: {keys: [1]}"), "needs a single value"},
    {ANN("limits: {bytes: 10X}"), "expected a size"},
    {ANN("limits: {bytes: 99999999T}"), "at most"},
    {ANN("limits: {bytes:10M}"), "a space after the colon"},
    {ANN("limits: {writes: 50}"), "write 50/s"},
    {ANN("limits: {writes: 50/m}"), "per second"},
    {"users: &u\n  ann: *u\n", "an alias refers to the value that contains it"},
    {"```yaml\n" ANN("") "```\n", "f:1:1: the line is a Markdown code fence"},
    {ANN("read: &a /a, write: &a /b"), "an anchor with the same name"},
    {"[[[[[[[[[[[[[[[[[[[[", "nested too deeply"},
    {TEST("user: an, can: root"),
     "f:4:12: the test names the unknown user \"an\"; did you mean \"ann\"?"},
    {TEST("user: ann"), "has no question"},
    {TEST("can: root"), "names no user"},
    {TEST("only: [], can: root"), "\"only\" is an empty list"},
    {TEST("only: ann, cannot: root"), "`only:` needs `can:`"},
    {TEST("only: ann, user: ann, can: root"), "both"},
    {TEST("user: ann, canot: root"), "did you mean \"cannot\"?"},
    {TEST("user: ann, cannot: 'wirte /a'"), "did you mean \"write\"?"},
    {TEST("fits: 1G, user: ann"), "has only `fits:` and `retention:`"},
    {TEST("fits: 1G, retention: 1"), "needs a unit"},
};

static void each_mistake_is_named(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(mistakes); i++)
        check_error(slice_str(mistakes[i][0]), mistakes[i][1]);
}

static void a_question_that_would_prove_nothing_is_refused(void **state)
{
    (void)state;
    AUTO(access_file_fini) struct access_file f = {0};
    check_error(SLICE_LIT(TEST("user: ann, cannot: 'write .*'")), "a regular expression");
    check_error(SLICE_LIT(TEST("user: ann, cannot: 'read /a/\\*'")), "an escaped star");
    check_error(SLICE_LIT(TEST("user: ann, cannot: 'read [/a]'")), "a list");
    check_error(SLICE_LIT(TEST("only: ann, can: 'write anything'")), "a word for all keys");
    parse(SLICE_LIT(TEST("user: ann, cannot: ['read \"all\"', 'read \"/a/.\"*']")), &f);
    assert_int_equal(f.tests_n, 2);
}

static void a_dash_without_a_space_is_named(void **state)
{
    (void)state;
    check_error(SLICE_LIT("users:\n  a:\n    read:\n    - /a/*\n    -/b/*\n"),
                "f:5:1: the dash of the list item has no space");
    check_error(SLICE_LIT("users:\n  a:\n    read:\n      - /a/*\n      -/b/*\n      - /c\n"),
                "f:5:1: the dash of the list item has no space");
}

static void a_bound_has_no_wildcard(void **state)
{
    (void)state;
    AUTO(access_file_fini) struct access_file f = {0};
    check_error(SLICE_LIT(ANN("read: {from: '/a/*'}")), "have no wildcard");
    check_error(SLICE_LIT(ANN("read: {from: /a, to: '/b/*'}")), "have no wildcard");
    parse(SLICE_LIT(ANN("read: {from: \"/a/*\", to: \"/b/*\"}")), &f);
    assert_true(slice_is(f.model.users[0].grants[0].keys.to, "/b/*"));
}

static void likely_mistakes_get_one_warning(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {ANN("read: &a /app/, write: *a"), "dir/f:2: warning: \"/app/\" is one key"},
        {ANN("read: '!/a/*'"), "denies nothing"},
        {ANN("read: '/a/.*'"), "looks like a regular expression"},
        {ANN("read: '/a/\\*'"), "looks like an escaped star"},
        {ANN("read: '/a/\xef\xbc\x8a'"), "looks like a typographic star"},
        {ANN("read: '/a --prefix'"), "looks like an option of etcdctl"},
        {ANN("read: '/a, /b/*'"), "looks like a list"},
        {ANN("read: ['/${USER}/*', {prefix: '/a/.'}]"), "looks like a template variable"},
        {"users:\n  a: &a {read: /a}\n  b: &b {read: /b}\n  c: {<<: [*a, *b]}\n",
         "dir/f:3: warning: a merge key ignores this \"read\", because the one in line 2"},
        {ANN("read: '/a /b/*'"), "looks like a list"},
        {ANN("read: {prefix: \"/a/*\"}"), "is a literal star; `prefix:` needs no *"},
        {ANN("read: {from: \"/a/*\"}"), "is a literal star; `from:` and `to:` have no wildcard"},
        {ANN("read: '`/a`'"), "looks like Markdown code"},
        {"users:\n  ann, bob: {read: /a}\n  'x,y': {}\n", "\"ann, bob\" is one user"},
        {ANN("read: '/a/*'") "tests: {user: ann, cannot: ['read a/*', 'read b/*', 'read \"a/\"*']}",
         "\"read a/*\" passes only because the key has no leading /"},
        {ANN("limits: {bytes: 10}"), "only 10 bytes"},
        {ANN("audit: false") "audit: true\n", "has no effect"},
        {"users: {root: {read: '*'}}", "add `may: [root]`"},
        {"users: {default: {limits: {keys: 1}}}", "a user named default"},
        {TEST("user: ann, cannot: ['read /a/', 'read \"/b/\"']"),
         "\"read /a/\" tests only one key"},
        {"users: {}", "has no users"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(access_file_fini) struct access_file f = {0};
        parse(slice_str(cases[i][0]), &f);
        assert_int_equal(f.warnings_n, 1);
        if (!strstr(f.warnings[0], cases[i][1]))
            fail_msg("%s", f.warnings[0]);
    }
}

static void sizes_are_limited(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    buf_append_str(&text, "users:\n  u0: {read: &a0 [/a]}\n");
    for (int i = 1; i < 14; i++) {
        buf_printf(&text, "  u%d: {read: &a%d [", i, i);
        for (int k = 0; k < 9; k++)
            buf_printf(&text, "*a%d, ", i - 1);
        buf_append_str(&text, "]}\n");
    }
    check_error(buf_slice(&text), "once its aliases are expanded");
    buf_clear(&text);
    buf_append_str(&text, "users:\n");
    for (int i = 0; i <= 1000; i++)
        buf_printf(&text, "  u%d: {}\n", i);
    buf_append_str(&text, "tests:\n  - user:\n");
    for (int i = 0; i <= 1000; i++)
        buf_printf(&text, "    - u%d\n", i);
    buf_append_str(&text, "    cannot:\n");
    for (int i = 0; i < 1000; i++)
        buf_append_str(&text, "    - root\n");
    check_error(buf_slice(&text), "more than 1000000 tests");
    buf_extend(&text, ACCESS_FILE_BYTES_MAX);
    check_error(buf_slice(&text), "larger than 64 MiB");
}

static void a_file_cut_at_any_byte_is_read_or_refused(void **state)
{
    (void)state;
    for (size_t n = 0; n < sizeof(sample); n++) {
        AUTO(access_file_fini) struct access_file f = {0};
        struct err err = {0};
        if (access_file_parse("f", slice_of(sample, n), &f, &err) == RC_OK)
            assert_true(f.model.users_n > 0);
        else
            assert_true(strncmp(err.text, "f:", 2) == 0 && err.text[2] > '0');
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(encodings_and_line_endings_do_not_matter),
        cmocka_unit_test(anchors_share_rights_and_names_stay_strings),
        cmocka_unit_test(each_mistake_is_named),
        cmocka_unit_test(a_question_that_would_prove_nothing_is_refused),
        cmocka_unit_test(a_bound_has_no_wildcard),
        cmocka_unit_test(a_dash_without_a_space_is_named),
        cmocka_unit_test(likely_mistakes_get_one_warning),
        cmocka_unit_test(sizes_are_limited),
        cmocka_unit_test(a_file_cut_at_any_byte_is_read_or_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
