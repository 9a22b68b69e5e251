/* Questions with wildcards get the answer that asking about each address would give. */
#include "access/ssh/rights.h"
#include "core/base/mem.h"
#include "core/base/rng.h"
#include "sample_keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct loaded {
    struct access_file file;
    struct access_ssh_rights *rights;
};

static void loaded_fini(struct loaded *l)
{
    access_ssh_free(l->rights);
    access_file_fini(&l->file);
}

/* Line 2 is ann, in the account a. Line 3 is web, in the account w. Line 4 is `rest`. */
static void load(struct loaded *l, const char *ann, const char *web, const char *rest)
{
    AUTO(mem_free_at)
    char *text = mem_printf("users:\n  ann: {ssh: {account: a, key: " KEY_A ", %s}}\n"
                            "  web: {ssh: {account: w, key: " KEY_B ", %s}}\n%s\n",
                            ann, web, rest);
    struct err err = {0};
    if (access_file_parse("f", slice_str(text), &l->file, &err) != RC_OK ||
        access_ssh_load(&l->file, ACCESS_SSH_HUB, &l->rights, &err) != RC_OK)
        fail_msg("%s", err.text);
}

static enum rc ask(struct loaded *l, const char *question, struct access_answer *out)
{
    struct access_ssh_decider d = access_ssh_decider(l->rights);
    struct access_question q;
    assert_int_equal(access_question_parse(&l->file.arena, slice_str(question), &q, NULL), RC_OK);
    return d.answer(d.context, &l->file.model.users[0], &q, &l->file.arena, out, NULL);
}

static void answers_name_an_example_and_its_line(void **state)
{
    (void)state;
    static const char *const cases[][4] = {
        /* ann's entry, the rest of the file, the question, the answer */
        {"reach: 2379", "", "reach 127.0.0.1:2379", "all localhost:2379 2"},
        {"reach: 2379", "", "reach *", "some localhost:2379 2"},
        {"reach: 2379", "", "reach 127.0.0.*:*", "some 127.0.0.1:2379 2"},
        {"reach: 2379", "", "listen *", "none"},
        {"reach: 2379", "", "reach db:*", "none"},
        {"reach: '*:443'", "", "reach db:*", "some db:443 2"},
        {"reach: '*'", "", "reach 10.*:22", "all 10.201.202.0:22 2"},
        {"reach: 'unix:/a/*'", "", "reach *", "some unix:/a/unlisted.invalid 2"},
        {"reach: 'unix:/a/*'", "", "reach unix:/a/b/c", "none"},
        {"reach: '10.0.0.*:22'", "", "reach *:22", "some 10.0.0.0:22 2"},
        {"reach: '10.0.0.*:22'", "", "reach 10.0.0.*:22", "all 10.0.0.0:22 2"},
        {"reach: '10.0.0.*:22'", "", "reach 10.0.1.*:22", "none"},
        {"reach: '10.0.0.0:22'", "", "reach 10.0.0.*:22", "some 10.0.0.0:22 2"},
        {"reach: 'a*:22'", "", "reach *b:22", "undecided"},
        {"reach: 8001", "", "reach w/localhost:8001", "all w/localhost:8001 2"},
        {"reach: 'w/8001'", "", "reach x/localhost:*", "none"},
        {"listen: 9000", "", "reach *", "some localhost:9000 2"},
        {"listen: '*'", "", "listen *", "all localhost:1024 2"},
        {"listen: '*'", "hub: {reserve: 2379}", "listen *", "some localhost:1024 2"},
        {"listen: '*'", "hub: {publish: 80}", "listen *", "some localhost:1024 2"},
        {"listen: 2379", "hub: {reserve: 2379}", "listen *", "none"},
        {"reach: 1", "hub: {grants: {endpoint: 'db:5', to: any}}", "reach db:*", "some db:5 4"},
        {"reach: 1", "hub: {grants: {endpoint: 'db:5', to: 'account:w'}}", "reach db:*", "none"},
        {"reach: 1", "hub: {owners: {endpoint: 'w/*:*', to: any}}", "reach 8001",
         "all localhost:8001 4"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(loaded_fini) struct loaded l = {0};
        struct access_answer a = {0};
        load(&l, cases[i][0], "listen: 8001", cases[i][1]);
        enum rc rc = ask(&l, cases[i][2], &a);
        AUTO(mem_free_at)
        char *got = a.some ? mem_printf("%s %s %u", a.all ? "all" : "some",
                                        (const char *)a.allowed.p, a.line)
                           : mem_strdup(rc == RC_OK ? "none" : "undecided");
        if (strcmp(got, cases[i][3]) != 0)
            fail_msg("%s, %s, %s: %s", cases[i][0], cases[i][1], cases[i][2], got);
    }
}

/* The rules name only the first entries, so the last ones represent all other hosts and ports. */
static const char *const hosts[] = {"localhost", "db", "*", "other"};
static const char *const ports[] = {"80", "2379", "8001", "*", "81", "9999"};

static void compare_with_each_address(struct loaded *l, enum access_forward f, size_t h, size_t p)
{
    AUTO(mem_free_at)
    char *question = mem_printf("%s %s:%s", access_forward_name(f), hosts[h], ports[p]);
    size_t n;
    const struct access_ssh_key *key = access_ssh_keys(l->rights, &n);
    bool some = false;
    bool all = true;
    for (size_t i = 0; i < ARRAY_LEN(hosts) * ARRAY_LEN(ports); i++) {
        size_t host = i / ARRAY_LEN(ports);
        size_t port = i % ARRAY_LEN(ports);
        struct address one;
        AUTO(mem_free_at) char *text = mem_printf("%s:%s", hosts[host], ports[port]);
        if (strchr(text, '*') || (host != h && *hosts[h] != '*') || (port != p && *ports[p] != '*'))
            continue;
        assert_int_equal(address_parse(text, &one, NULL), RC_OK);
        bool allowed = access_ssh_decide(l->rights, key, f, &one).allowed;
        some = some || allowed;
        all = all && allowed;
    }
    struct access_answer a;
    assert_int_equal(ask(l, question, &a), RC_OK);
    if (a.some != some || a.all != all)
        fail_msg("%s: some %d, all %d", question, a.some, a.all);
}

static void random_files_agree_with_asking_about_each_address(void **state)
{
    (void)state;
    struct rng r;
    rng_seed(&r, 1);
    for (int round = 0; round < 200; round++) {
        AUTO(loaded_fini) struct loaded l = {0};
        const char *h[3];
        const char *p[7];
        for (size_t i = 0; i < ARRAY_LEN(p); i++) {
            h[i % ARRAY_LEN(h)] = hosts[rng_below(&r, 3)];
            p[i] = ports[rng_below(&r, 4)];
        }
        AUTO(mem_free_at)
        char *ann =
            mem_printf("reach: ['%s:%s', '%s:%s'], listen: '%s'", h[0], p[0], h[1], p[1], p[2]);
        AUTO(mem_free_at) char *web = mem_printf("listen: '%s'", p[3]);
        AUTO(mem_free_at)
        char *hub =
            mem_printf("hub: {reserve: '%s', publish: '%s', grants: {endpoint: '%s:%s', to: any}}",
                       p[4], p[5], h[2], p[6]);
        load(&l, ann, web, round % 4 ? hub : "");
        for (size_t i = 0; i < ARRAY_LEN(hosts) * ARRAY_LEN(ports); i++)
            compare_with_each_address(&l, ACCESS_REACH, i / ARRAY_LEN(ports), i % ARRAY_LEN(ports));
        for (size_t i = 0; i < ARRAY_LEN(ports); i++)
            compare_with_each_address(&l, ACCESS_LISTEN, 0, i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_name_an_example_and_its_line),
        cmocka_unit_test(random_files_agree_with_asking_about_each_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
