/* The rules of --members-file, as tables of situations. */
#include "server/reconcile/decide.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CLUSTER 0xc1u
#define FOREIGN 0xf2u
#define ID      0xa0u /* of the member s0; the others follow */
#define NEW_ID  0xb0u /* that s0 proposes if it is empty */

static const char *const names[] = {"s0", "s1", "s2", "s3", "s4"};

/* Each server is described by words. The listed servers come first, and one is "self". */
struct row {
    const char *servers[ARRAY_LEN(names)];
    const char *reason; /* a part of it */
    enum reconcile_action action;
    uint64_t id;
};

static bool has(const char *words, const char *word)
{
    return strstr(words, word) != NULL;
}

static struct server_report report_of(const char *words, size_t at)
{
    static const char *const states[] = {"blocked", "empty", "member", "lost", "removed"};
    struct server_report r = {names[at],
                              SERVER_MEMBER,
                              .digest = 1 + has(words, "differs"),
                              .leads = has(words, "leads"),
                              .serves = has(words, "serves"),
                              .reason = ""};
    for (unsigned i = 0; i < ARRAY_LEN(states); i++)
        if (has(words, states[i]))
            r.state = i;
    if (r.state != SERVER_EMPTY)
        r.cluster = has(words, "foreign") ? FOREIGN : CLUSTER;
    r.member = (r.state == SERVER_EMPTY && !has(words, "joining") ? NEW_ID : ID) + at;
    if (has(words, "saw-"))
        r.asker = has(words, "saw-removal") ? ASKER_REMOVED : ASKER_MEMBER;
    return r;
}

static void describe_self(struct reconcile_facts *f, struct reconcile_server *s, const char *words)
{
    f->own = report_of(words, (size_t)(s - f->servers));
    s->report = &f->own;
    f->line = s->listed ? s : NULL;
    f->file_error = has(words, "malformed") ? "members, line 2" : "";
    f->may_create = has(words, "permitted");
    f->expired = has(words, "expired");
    f->known_cluster = has(words, "heard") ? CLUSTER : 0;
    f->notice = (struct server_query){CLUSTER, .added = has(words, "invited") ? f->own.member : 0,
                                      .removed = has(words, "dismissed") ? f->own.member : 0};
    f->seed = has(words, "seed") ? "http://seed" : NULL;
    f->listening = has(words, "listening");
    f->has_leader = f->own.leads || has(words, "follows");
    f->admitted = !has(words, "restarted");
    f->may_change = f->own.leads && !has(words, "changing");
}

static struct reconcile_decision decide(const char *const *servers)
{
    struct reconcile_facts f = {.path = "members", .fault = "another member's data"};
    struct server_report reports[ARRAY_LEN(names)];
    for (size_t i = 0; i < ARRAY_LEN(names) && servers[i]; i++) {
        const char *words = servers[i];
        struct reconcile_server *s = &f.servers[f.n++];
        reports[i] = report_of(words, i);
        *s = (struct reconcile_server){names[i],
                                       "URL",
                                       !has(words, "unlisted"),
                                       .learner = has(words, "learner"),
                                       .lost = has(words, "older-copy"),
                                       .caught_up = !has(words, "lags"),
                                       .silent = has(words, "silent"),
                                       .awaited = has(words, "awaited"),
                                       .trouble = "refused"};
        s->id = s->learner || has(words, "voter") ? ID + i : 0;
        s->report = has(words, "down") || has(words, "old-release") ? NULL : &reports[i];
        s->connected =
            s->id != 0 && !has(words, "down") && !has(words, "cut") && !has(words, "empty");
        f.listed_n += s->listed;
        f.voters += has(words, "voter");
        if (has(words, "self"))
            describe_self(&f, s, words);
    }
    struct reconcile_decision d = reconcile_decide(&f);
    d.server = NULL;
    return d;
}

static void check(const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct reconcile_decision d = decide(rows[i].servers);
        if (d.action != rows[i].action || !has(d.why.text, rows[i].reason) ||
            (rows[i].id != 0 && d.id != rows[i].id))
            fail_msg("row %zu: action %u on %x: %s", i, d.action, (unsigned)d.id, d.why.text);
    }
}

#define LEADER  "self voter leads"
#define FOUNDER "self empty permitted"

static void a_cluster_is_created_only_unanimously_and_with_permission(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{FOUNDER}, "no data", RECONCILE_CREATE},
        {{FOUNDER, "empty", "empty"}, "no data", RECONCILE_CREATE},
        {{"empty", FOUNDER}, "waiting for s0 to create"},
        {{FOUNDER, "empty", "down silent"}, "waiting for s2 at URL: refused"},
        {{FOUNDER, "empty differs"}, "the members file of s1 differs"},
        {{FOUNDER, "removed"}, "cluster c1"},
        {{FOUNDER, "blocked"}, "cluster c1"},
        {{FOUNDER " seed"}, "http://seed (--seeds)"},
        {{FOUNDER " heard"}, "data of cluster c1"},
        {{FOUNDER " listening"}, "waiting for s0"},
        {{FOUNDER " malformed"}, "line 2"},
        {{"empty", FOUNDER " unlisted"}, "does not list this server (s1)"},
    };
    check(rows, ARRAY_LEN(rows));
}

static void servers_wait_after_the_loss_of_most_volumes(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{FOUNDER, "empty", "member"}, "moat recover"},
        {{"self voter", "voter empty", "voter empty"}, "moat recover"},
        {{LEADER, "voter empty", "voter empty"}, "waiting for s1"},
        {{"self voter", "voter cut serves", "voter down"}, "connection to the leader"},
        {{"self empty", "empty", "empty"}, "restore a backup"},
        {{FOUNDER " expired"}, "not permitted after bootstrap-until"},
    };
    check(rows, ARRAY_LEN(rows));
}

static void an_empty_server_joins_after_it_was_added(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{FOUNDER, "leads"}, "waiting for the leader s1"},
        {{FOUNDER, "saw-addition"}, "added", RECONCILE_JOIN, CLUSTER},
        {{FOUNDER " invited", "empty"}, "added", RECONCILE_JOIN, CLUSTER},
        {{FOUNDER, "saw-addition", "saw-removal"}, "removed", RECONCILE_NEW_ID},
        {{FOUNDER " dismissed"}, "removed", RECONCILE_NEW_ID},
    };
    check(rows, ARRAY_LEN(rows));
}

static void only_a_leader_whose_voters_agree_makes_changes(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{LEADER, "voter", "voter down", "empty"}, "listed", RECONCILE_ADD, NEW_ID + 3},
        {{"self voter follows", "voter leads", "empty"}, "waiting for s2"},
        {{LEADER " changing", "empty"}, "waiting for s1"},
        {{LEADER " malformed", "empty"}, "line 2"},
        {{LEADER, "voter", "voter differs", "empty"}, "s2 differs"},
        {{LEADER, "voter", "voter old-release", "empty"}, "waiting for s2"},
        {{LEADER, "voter down", "voter down", "empty"}, "waiting for s1"},
    };
    check(rows, ARRAY_LEN(rows));
}

static void there_is_one_learner_and_it_runs(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{LEADER, "down", "empty"}, "listed", RECONCILE_ADD, NEW_ID + 2},
        {{LEADER, "empty differs"}, "s1 differs"},
        {{LEADER, "learner lags", "empty"}, "s1 to join the cluster and catch up"},
        {{LEADER, "learner empty joining"}, "s1 to join"},
        {{LEADER, "learner", "empty"}, "caught up", RECONCILE_PROMOTE, ID + 1},
        {{LEADER, "learner down"}, "waiting for s1"},
        {{LEADER, "learner down silent"}, "does not answer", RECONCILE_REMOVE, ID + 1},
        {{LEADER, "learner unlisted"}, "does not list", RECONCILE_REMOVE, ID + 1},
    };
    check(rows, ARRAY_LEN(rows));
}

static void unlisted_members_are_removed_while_a_quorum_remains(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{LEADER, "voter unlisted", "voter unlisted down"}, "list", RECONCILE_REMOVE, ID + 2},
        {{LEADER, "voter unlisted"}, "list", RECONCILE_REMOVE, ID + 1},
        {{LEADER, "voter down", "voter unlisted"}, "waiting for s1"},
        {{LEADER, "voter lost", "voter unlisted"}, "waiting for s1"},
        {{LEADER, "voter", "down", "voter unlisted"}, "waiting for s2"},
        {{"down", LEADER " unlisted", "voter unlisted"}, "does not list this server"},
        {{"voter", LEADER " unlisted"}, "not listed", RECONCILE_TRANSFER, ID},
    };
    check(rows, ARRAY_LEN(rows));
}

static void a_listed_voter_is_removed_only_if_it_reports_its_loss(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{LEADER, "voter", "voter empty"}, "lost its data", RECONCILE_REMOVE, ID + 2},
        {{LEADER, "voter", "voter cut lost"}, "lost its data", RECONCILE_REMOVE, ID + 2},
        {{LEADER, "voter", "voter cut older-copy"}, "lost its data", RECONCILE_REMOVE, ID + 2},
        {{LEADER, "voter", "voter down silent"}, "waiting for s2"},
        {{LEADER, "voter", "voter cut"}, "waiting for s2"},
        {{LEADER, "voter", "voter empty differs"}, "s2 differs"},
        {{LEADER, "voter", "voter cut foreign lost"}, "cluster ID mismatch"},
    };
    check(rows, ARRAY_LEN(rows));
}

static void data_is_set_aside_only_for_a_working_cluster_that_has_removed_it(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{"self voter", "voter cut saw-removal"}, "removed", RECONCILE_LEAVE},
        {{"self removed", "leads saw-removal"}, "is listed", RECONCILE_RETIRE},
        {{"self lost", "serves saw-removal"}, "is listed", RECONCILE_RETIRE},
        {{"self lost foreign", "leads saw-removal"}, "is listed", RECONCILE_RETIRE},
        {{"self lost foreign", "leads"}, "cluster ID mismatch"},
        {{"self lost", "leads"}, "to replace member a0"},
        {{"self removed", "saw-removal"}, "no leader"},
        {{"self removed dismissed"}, "is listed", RECONCILE_RETIRE},
        {{"self lost foreign dismissed"}, "no leader"},
        {{"self voter dismissed", "voter down"}, "no leader"},
        {{"self removed", "leads saw-removal differs"}, "s1 differs"},
        {{"leads saw-removal", "self removed unlisted"}, "does not list this server"},
        {{"self blocked", "leads"}, "another member's data"},
    };
    check(rows, ARRAY_LEN(rows));
}

static void a_volume_of_another_cluster_waits(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {{"self voter foreign", "leads saw-removal"},
         "f2, but the data of s1 belongs to cluster c1"},
        {{LEADER " foreign restarted", "empty", "member"}, "cluster ID mismatch"},
        {{LEADER " foreign restarted", "empty", "empty differs"}, "s2 differs"},
        {{LEADER " foreign restarted", "empty", "down"}, "waiting for s2"},
        {{"self voter follows restarted", "voter leads", "voter down awaited"}, "checking"},
    };
    check(rows, ARRAY_LEN(rows));
}

static void clients_are_first_served_when_a_majority_of_the_list_votes(void **state)
{
    (void)state;
    static const struct {
        const char *servers[ARRAY_LEN(names)];
        enum member_service service;
    } rows[] = {
        {{LEADER " restarted"}, MEMBER_SERVES_ALL},
        {{LEADER " restarted", "learner", "empty"}, MEMBER_SERVES_NOTHING},
        {{LEADER " restarted", "voter", "empty"}, MEMBER_SERVES_ALL},
        {{LEADER " restarted", "voter", "foreign serves"}, MEMBER_SERVES_NOTHING},
        {{"down", LEADER " restarted unlisted"}, MEMBER_SERVES_NOTHING},
        {{LEADER " malformed", "down", "down"}, MEMBER_SERVES_ALL},
        {{"self voter restarted", "voter down"}, MEMBER_SERVES_LOCAL_READS},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_int_equal(decide(rows[i].servers).service, rows[i].service);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_is_created_only_unanimously_and_with_permission),
        cmocka_unit_test(servers_wait_after_the_loss_of_most_volumes),
        cmocka_unit_test(an_empty_server_joins_after_it_was_added),
        cmocka_unit_test(only_a_leader_whose_voters_agree_makes_changes),
        cmocka_unit_test(there_is_one_learner_and_it_runs),
        cmocka_unit_test(unlisted_members_are_removed_while_a_quorum_remains),
        cmocka_unit_test(a_listed_voter_is_removed_only_if_it_reports_its_loss),
        cmocka_unit_test(data_is_set_aside_only_for_a_working_cluster_that_has_removed_it),
        cmocka_unit_test(a_volume_of_another_cluster_waits),
        cmocka_unit_test(clients_are_first_served_when_a_majority_of_the_list_votes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
