/* The findings and the layout of clusters with outbound members, from made-up surveys. */
#include "doctor/cluster/answers.h"
#include "doctor/cluster/layout_summary.h"
#include "doctor/cluster/rules.h"
#include "setup/profile/profile.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MEMBERS 7
#define LAN_URL "https://192.168.1.10:2379" /* of every outbound member */
#define REFUSED "Connection refused"

/* The members are called a, b, c and so on, and have the IDs 1, 2, 3. */
static struct {
    struct arena arena;
    const char *sites; /* a letter for each member: R is reachable, any other is a site */
    size_t n;
    bool down[MEMBERS];
    bool unasked[MEMBERS]; /* it runs, but the survey does not reach it */
    bool cut[MEMBERS][MEMBERS];
    bool no_leader;
    struct slice urls[MEMBERS][3];
    struct pb_member listed[MEMBERS];
    struct survey_server servers[MEMBERS];
    struct survey_result result;
    struct cluster_context context;
    struct rule_report report;
} lab;

static int release(void **state)
{
    (void)state;
    arena_fini(&lab.arena);
    rule_report_fini(&lab.report);
    memset(&lab, 0, sizeof(lab));
    return 0;
}

static void begin(const char *sites)
{
    release(NULL);
    lab.sites = sites;
    lab.n = strlen(sites);
    for (size_t i = 0; i < lab.n; i++) {
        const char *name = arena_printf(&lab.arena, "%c", (char)('a' + i));
        const bool outbound = sites[i] != 'R';
        const char *host = outbound ? arena_printf(&lab.arena, "%s.moat.invalid", name)
                                    : arena_printf(&lab.arena, "192.0.2.%zu", i + 1);
        lab.urls[i][0] = slice_str(arena_printf(&lab.arena, "https://%s:2380", host));
        lab.urls[i][1] = slice_str(arena_printf(&lab.arena, "https://%s:2379", host));
        lab.urls[i][2] = SLICE_LIT(LAN_URL);
        lab.listed[i] = (struct pb_member){.id = i + 1,
                                           .name = slice_str(name),
                                           .peer_urls = lab.urls[i],
                                           .peer_urls_n = 1,
                                           .client_urls = lab.urls[i] + 1,
                                           .client_urls_n = outbound ? 2 : 1};
    }
}

static bool is_between_sites(size_t a, size_t b)
{
    return lab.sites[a] != 'R' && lab.sites[b] != 'R' && lab.sites[a] != lab.sites[b];
}

static bool is_linked(size_t a, size_t b)
{
    return !is_between_sites(a, b) && !lab.down[a] && !lab.down[b] && !lab.cut[a][b] &&
           !lab.cut[b][a];
}

static struct slice metrics_of(size_t a)
{
    AUTO(buf_fini) struct buf page = {0};
    buf_append_str(&page, "process_start_time_seconds 1\n");
    for (size_t b = 0; b < lab.n; b++) {
        if (is_linked(a, b))
            buf_printf(&page,
                       "moat_member_disk_state{member=\"%zx\",state=\"ok\"} 1\n"
                       "etcd_network_active_peers{Local=\"%zx\",Remote=\"%zx\"} 1\n",
                       b + 1, a + 1, b + 1);
        const char *state = is_linked(a, b)          ? "up"
                            : is_between_sites(a, b) ? "between_sites"
                                                     : "down";
        if (a != b && (!lab.down[b] || is_between_sites(a, b)))
            buf_printf(&page, "moat_link_state{from=\"%zx\",to=\"%zx\",state=\"%s\"} 1\n", a + 1,
                       b + 1, state);
    }
    return arena_copy(&lab.arena, buf_slice(&page));
}

static const struct pb_diagnose_response *diagnosis_of(size_t a)
{
    struct pb_diagnose_response *d = arena_zalloc(&lab.arena, sizeof(*d));
    d->peers = arena_zalloc(&lab.arena, lab.n * sizeof(*d->peers));
    for (size_t b = 0; b < lab.n; b++) {
        const char *error = is_between_sites(a, b) ? "x509: certificate signed by unknown authority"
                            : is_linked(a, b)      ? ""
                            : lab.sites[b] == 'R'  ? "timed out"
                                                   : "no call-back";
        if (a != b)
            d->peers[d->peers_n++] = (struct pb_peer_link){.id = b + 1,
                                                           .connected = !*error,
                                                           .error = slice_str(error),
                                                           .between_sites = is_between_sites(a, b)};
    }
    return d;
}

static void answer(void)
{
    static const struct doctor_link no_handshake;
    for (size_t i = 0; i < lab.n; i++) {
        struct survey_server *s = &lab.servers[i];
        *s = (struct survey_server){.url = (const char *)lab.urls[i][1].p,
                                    .cause = REFUSED,
                                    .status.header =
                                        arena_zalloc(&lab.arena, sizeof(*s->status.header)),
                                    .list_error = "",
                                    .release = "",
                                    .link = &no_handshake,
                                    .login_error = "",
                                    .hash_error = ""};
        if (lab.down[i] || lab.unasked[i])
            continue;
        s->reach = SURVEY_ANSWERED;
        s->cause = "";
        s->id = i + 1;
        s->has_leader = !lab.no_leader;
        s->reads = lab.no_leader ? SURVEY_UNKNOWN : SURVEY_YES;
        s->list = (struct pb_member_list_response){.members = lab.listed, .members_n = lab.n};
        s->is_moat = true;
        s->release = "moat 0.6.0";
        s->metrics = metrics_of(i);
        s->diagnosis = diagnosis_of(i);
    }
}

static void examine_answers(void)
{
    lab.result = (struct survey_result){
        .depth = SURVEY_THOROUGH, .servers = lab.servers, .servers_n = lab.n, .now_s = 1000};
    lab.result.cert_user = "";
    (void)answers_describe_cluster(&(struct pb_member_list_response){0}, &lab.arena, &lab.result);
    rule_report_fini(&lab.report);
    cluster_examine(&lab.result, &lab.context, &lab.report);
}

static void examine(void)
{
    answer();
    examine_answers();
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is not in: %s", part, text);
}

static const struct rule_finding *only_finding(const char *id)
{
    for (size_t i = 0; i < lab.report.n; i++)
        if (i > 0 || !id || strcmp(lab.report.v[i].rule->id, id) != 0)
            fail_msg("unexpected %s: %s", lab.report.v[i].rule->id, lab.report.v[i].cause);
    assert_int_equal(lab.report.n, id != NULL);
    return lab.report.v;
}

static const char *weaknesses(void)
{
    AUTO(buf_fini) struct buf out = {0};
    layout_summary_weaknesses(&lab.result, &out);
    return arena_string(&lab.arena, buf_slice(&out));
}

static const char *json(void)
{
    AUTO(buf_fini) struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_PROTO);
    layout_summary_write_json(&lab.result, &w);
    json_finish(&w);
    return arena_string(&lab.arena, buf_slice(&out));
}

static void test_each_healthy_layout_has_no_finding_and_its_own_fatal_losses(void **state)
{
    static const struct {
        const char *sites;
        const char *losses;
    } layouts[] = {
        {"Rx", "0,\"fatal_losses\":[]"},
        {"RRx", "1,\"fatal_losses\":[]"},
        {"Rxx", "1,\"fatal_losses\":[]"},
        {"Rxy", "0,\"fatal_losses\":[[\"a\"]]"},
        {"xRyRz", "1,\"fatal_losses\":[[\"b\",\"d\"]]"},
        {"RRxxx", "2,\"fatal_losses\":[]"},
        {"Rxxyy", "0,\"fatal_losses\":[[\"a\"]]"},
        {"Rxxxy", "1,\"fatal_losses\":[[\"a\",\"b\"],[\"a\",\"c\"],[\"a\",\"d\"]]"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(layouts); i++) {
        begin(layouts[i].sites);
        examine();
        only_finding(lab.n == 2 ? "voters-even" : NULL);
        assert_has(json(), layouts[i].losses);
        assert_int_equal(*weaknesses() != '\0', !strstr(layouts[i].losses, "[]"));
    }
}

static void test_an_ordinary_cluster_has_no_layout(void **state)
{
    (void)state;
    for (const char *sites = "RRRRR"; *sites; sites++) {
        begin(sites);
        lab.cut[0][1] = true;
        examine();
        assert_string_equal(json(), "{}");
        assert_string_equal(weaknesses(), "");
    }
}

static void test_a_weakness_is_named_with_its_remedy(void **state)
{
    (void)state;
    begin("xRy");
    examine();
    assert_has(weaknesses(), "b is a single point of failure");
    assert_has(weaknesses(), "such as a: open or forward its client and peer ports, and run `moat "
                             "join --address ADDRESS`");
    assert_has(json(), "[\"a\",\"b\"],\"state\":\"up\",\"dialed_by\":[\"a\"]");
    assert_has(json(), "[\"a\",\"c\"],\"state\":\"between_sites\",\"dialed_by\":[]");
    begin("Rxxy");
    lab.listed[3].is_learner = true;
    examine();
    assert_has(weaknesses(), "If a fails, the cluster continues, but d is cut off");
    assert_has(
        json(),
        "\"fatal_losses\":[],\"isolating_losses\":[{\"member\":\"a\",\"cuts_off\":[\"d\"]}]");
}

static void test_a_link_that_nobody_has_reported_is_not_guessed(void **state)
{
    (void)state;
    begin("Rxx");
    answer();
    lab.servers[1].metrics = lab.servers[2].metrics = (struct slice){0};
    examine_answers();
    assert_string_equal(weaknesses(), "");
    assert_null(strstr(json(), "fatal_losses"));
    begin("RRx");
    answer();
    lab.servers[2].has_leader = false;
    examine_answers();
    assert_has(json(), "\"tolerated_failures\":0");
}

static void test_a_lan_link_that_is_down_is_a_fault(void **state)
{
    (void)state;
    begin("Rxx");
    lab.cut[1][2] = true;
    examine();
    assert_has(only_finding("peer-link-down")->fix, "on their LAN");
    assert_has(weaknesses(), "a is a single point of failure");
    assert_has(weaknesses(), "repair the links");
}

static void test_the_fix_for_a_link_starts_at_its_outbound_end(void **state)
{
    (void)state;
    for (size_t outbound = 0; outbound < 3; outbound += 2) {
        begin(outbound ? "RRx" : "xRR");
        lab.cut[1][outbound] = true;
        examine();
        const struct rule_finding *f = only_finding("peer-link-down");
        assert_has(f->cause, "timed out");
        assert_has(f->fix, outbound ? "on the machine of c, run: curl" : "of a, run: curl");
        assert_has(f->fix, "https://192.0.2.2:2380  # only the outbound member");
    }
}

static void test_a_leaf_without_its_centre_does_not_blame_the_other_leaf(void **state)
{
    (void)state;
    begin("Rxy");
    lab.down[0] = lab.unasked[2] = lab.no_leader = true;
    examine();
    const struct rule_finding *f = only_finding("no-quorum");
    assert_has(f->cause, "down: a (" REFUSED "); the state of c is unknown");
    assert_null(strstr(f->fix, "machine of c"));
    begin("Rxx"); /* a member on the same LAN does know */
    lab.down[0] = lab.down[2] = lab.no_leader = true;
    examine();
    assert_has(only_finding("no-quorum")->cause, "down: a (" REFUSED "), c (");
}

static void test_a_restarted_leaf_without_a_member_list_names_the_centre(void **state)
{
    struct machine_server own = {.name = (char[]){"b"},
                                 .running = true,
                                 .start = (char[]){""},
                                 .client_urls = (char[]){LAN_URL},
                                 .peer_urls = (char[]){"https://b.moat.invalid:2380"}};
    (void)state;
    begin("Rx");
    lab.context.machine = &(struct machine){.servers = &own, .server_count = 1};
    lab.down[0] = lab.no_leader = true;
    answer();
    lab.servers[1].url = LAN_URL;
    lab.servers[1].list = (struct pb_member_list_response){0};
    examine_answers();
    assert_has(only_finding("no-quorum")->cause,
               "no reachable member answers: https://192.0.2.1:2379 (" REFUSED ")");
}

static void test_a_stopped_leaf_is_not_confused_with_one_at_the_same_lan_address(void **state)
{
    (void)state;
    begin("Rxy");
    lab.down[2] = true;
    answer();
    lab.servers[1].url = LAN_URL;
    examine_answers();
    const struct rule_finding *f = only_finding("member-down");
    assert_string_equal(f->where, "member c");
    assert_has(f->fix, "on the machine of c, run: moat doctor");
    assert_false(answers_url_is_usable(&lab.listed[2], 1));
}

static void test_a_missing_relay_is_a_fault_only_for_an_enrolled_client(void **state)
{
    static const struct profile enrolled;
    (void)state;
    begin("Rxy");
    lab.unasked[2] = true;
    examine();
    only_finding(NULL);
    lab.context.identity = &enrolled;
    examine();
    assert_has(only_finding("member-unreachable")->cause, "no member relays");
}

static void test_an_older_release_is_reported_only_with_outbound_members(void **state)
{
    (void)state;
    for (int outbound = 0; outbound <= 1; outbound++) {
        begin(outbound ? "RRx" : "RRR");
        answer();
        lab.servers[1].release = "moat 0.5.1";
        examine_answers();
        only_finding(outbound ? "release-lacks-outbound" : "releases-mixed");
    }
    assert_string_equal(lab.report.v->where, "member b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_healthy_layout_has_no_finding_and_its_own_fatal_losses),
        cmocka_unit_test(test_an_ordinary_cluster_has_no_layout),
        cmocka_unit_test(test_a_weakness_is_named_with_its_remedy),
        cmocka_unit_test(test_a_link_that_nobody_has_reported_is_not_guessed),
        cmocka_unit_test(test_a_lan_link_that_is_down_is_a_fault),
        cmocka_unit_test(test_the_fix_for_a_link_starts_at_its_outbound_end),
        cmocka_unit_test(test_a_leaf_without_its_centre_does_not_blame_the_other_leaf),
        cmocka_unit_test(test_a_restarted_leaf_without_a_member_list_names_the_centre),
        cmocka_unit_test(test_a_stopped_leaf_is_not_confused_with_one_at_the_same_lan_address),
        cmocka_unit_test(test_a_missing_relay_is_a_fault_only_for_an_enrolled_client),
        cmocka_unit_test(test_an_older_release_is_reported_only_with_outbound_members),
    };
    return cmocka_run_group_tests(tests, NULL, release);
}
