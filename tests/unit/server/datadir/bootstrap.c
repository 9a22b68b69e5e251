/* The members of a new cluster agree on its IDs, which are etcd's bit for bit, and on its first
 * entries, without having spoken to each other. */
#include "server/datadir/bootstrap.h"

#include "core/base/crc32c.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define TOKEN "--initial-cluster-token", "etcd-cluster-token"
#define URLS                                                                                       \
    "--initial-cluster", "node1=https://localhost:1180,node2=https://localhost:1280,"              \
                         "node3=https://localhost:1380"

static const struct {
    const char *name;
    const char *url;
    uint64_t id;
} nodes[] = {
    {"node1", "https://localhost:1180", 0x5a68dbeefb870ed1},
    {"node2", "https://localhost:1280", 0xaa3bff8d4d84db66},
    {"node3", "https://localhost:1380", 0x772c76fe731a3914},
};

static void load(const char *const *flags, size_t n, struct conf *out)
{
    static char *const none[] = {NULL};
    char *argv[16];
    enum conf_action action;
    struct err err = {0};
    for (size_t i = 0; i < n; i++)
        argv[i] = (char *)(uintptr_t)flags[i];
    if (conf_load((int)n, argv, none, out, &action, &err) != RC_OK)
        fail_msg("%s", err.text);
}

static void load_node(size_t i, const char *state, struct conf *out)
{
    const char *flags[] = {"--name", nodes[i].name, "--initial-advertise-peer-urls", nodes[i].url,
                           URLS,     TOKEN,         "--initial-cluster-state",       state};
    load(flags, ARRAY_LEN(flags), out);
}

static void the_ids_are_etcds(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        struct conf conf = {0};
        uint64_t member;
        uint64_t cluster;
        load_node(i, "new", &conf);
        bootstrap_ids(&conf, &member, &cluster);
        assert_true(member == nodes[i].id);
        assert_true(cluster == 0xf52f400e221aabc4);
        conf_fini(&conf);
    }
}

static void all_begin_with_the_same_entries(void **state)
{
    static const size_t by_id[] = {0, 2, 1};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        struct conf conf = {0};
        struct bootstrap b;
        load_node(i, "new", &conf);
        bootstrap_plan(&conf, &b);
        conf_fini(&conf); /* nothing is borrowed from it */
        assert_false(b.joins);
        assert_int_equal(b.beginning.server_n, 3);
        for (size_t k = 0; k < 3; k++) {
            assert_true(b.beginning.servers[k].id == nodes[by_id[k]].id);
            assert_string_equal(b.beginning.servers[k].address, nodes[by_id[k]].url);
        }
        /* Members of two versions may begin together: this never changes. */
        assert_int_equal(crc32c(0, b.beginning.command), 0xf0a5ba6f);
        bootstrap_fini(&b);
    }
}

/* Their names they say themselves, once they run. */
static void the_first_command_has_the_members(void **state)
{
    (void)state;
    struct conf conf = {0};
    struct bootstrap b;
    struct raft_request r;
    struct arena arena = {0};
    struct pb_member_begin_request first;
    load_node(0, "new", &conf);
    bootstrap_plan(&conf, &b);
    assert_int_equal(raft_request_parse(b.beginning.command, &r), RC_OK);
    assert_int_equal(r.field, RAFT_REQUEST_MEMBER_BEGIN);
    assert_int_equal(wire_decode(&wire_member_begin_request, r.body, &arena, &first), RC_OK);
    assert_int_equal(first.members_n, 3);
    for (size_t i = 0; i < 3; i++) {
        assert_true(first.members[i].id == b.beginning.servers[i].id);
        assert_int_equal(first.members[i].peer_urls_n, 1);
        assert_int_equal(first.members[i].name.n, 0);
    }
    arena_fini(&arena);
    bootstrap_fini(&b);
    conf_fini(&conf);
}

static void who_is_alone_or_joins_begins_with_none(void **state)
{
    static const char *const alone[] = {"--name", "infra0"};
    (void)state;
    struct conf conf = {0};
    struct bootstrap b;
    load(alone, ARRAY_LEN(alone), &conf);
    bootstrap_plan(&conf, &b);
    assert_int_equal(b.beginning.server_n, 0);
    assert_false(b.joins);
    bootstrap_fini(&b);
    conf_fini(&conf);
    load_node(2, "existing", &conf);
    bootstrap_plan(&conf, &b);
    assert_int_equal(b.beginning.server_n, 0);
    assert_true(b.joins);
    bootstrap_fini(&b);
    conf_fini(&conf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_ids_are_etcds),
        cmocka_unit_test(all_begin_with_the_same_entries),
        cmocka_unit_test(the_first_command_has_the_members),
        cmocka_unit_test(who_is_alone_or_joins_begins_with_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
