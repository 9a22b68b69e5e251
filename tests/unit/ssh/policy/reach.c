/* Each sentence of moat-hub(8) on endpoints, reach and the policy is a row here, with the lines as
 * people write them. */
#include "ssh/policy/reach.h"

#include "ssh/policy/login.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define OWNER "SHA256:ooooooooooooooooooooooooooooooooooooooooo/o"
#define ASKER "SHA256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa/+a"

#define OPEN(addr)           "permitopen=\"" addr "\""
#define LISTEN(addr)         "permitlisten=\"" addr "\""
#define CONFINED             "restrict,port-forwarding,"
#define GRANT(endpoint, to)  "grants: [{endpoint: '" endpoint "', to: '" to "'}]\n"
#define OWNERS(endpoint, to) "owners: [{endpoint: '" endpoint "', to: '" to "'}]\n"
#define PORT                 "localhost:8001"
#define SOCKET               "unix:/run/a.sock"

/* OWNER listens in the account tun; then ASKER wants something. */
struct row {
    const char *outcome; /* a part of it */
    const char *key;     /* the asker's options */
    const char *asks;    /* NULL: what is held, or PORT */
    const char *account; /* the asker's; NULL: tun */
    const char *held;    /* NULL: there is not an endpoint */
    const char *owner;   /* its options */
    const char *config[2];
    const char *policy;
    bool own;    /* the asker has the owner's key */
    bool allows; /* the owner has said allow=ASKER */
    bool strict;
};

struct scene {
    struct permit_policy policy;
    struct permit_hub hub;
    struct permit_endpoint endpoints[2];
    size_t n;
    struct permit_login asker;
    struct address asked;
    struct sshconf_server *server;
    struct arena arena;
};

static const struct permit_allowed asker_allowed = {{ASKER}, 1};

static const struct permit_endpoint *next(void *arg, const struct address *name,
                                          const struct permit_endpoint *after)
{
    const struct scene *s = arg;
    for (const struct permit_endpoint *e = after ? after + 1 : s->endpoints;
         e < s->endpoints + s->n; e++)
        if (address_eq(&e->name, name))
            return e;
    return NULL;
}

static struct address place_of(const char *text)
{
    struct address addr = {.port = 8001};
    if (*text)
        assert_int_equal(address_parse(text, &addr, NULL), RC_OK);
    return addr;
}

static struct permit_login login_of(struct scene *s, const char *options, bool owner)
{
    struct permit_login l = {.account = "tun", .uid = 1000, .at = {"keys", owner ? 1 : 2}};
    struct sshconf_authorized line = {0};
    struct err err = {0};
    char text[512];
    snprintf(text, sizeof(text), "%s name", options ? options : "pty");
    if (sshconf_authorized_principal(slice_str(text), l.at, false, &s->arena, &line, &err) != RC_OK)
        fail_msg("%s: %s", text, err.text);
    snprintf(l.fingerprint, sizeof(l.fingerprint), "%s", owner ? OWNER : ASKER);
    l.options = line.options;
    l.rules = s->server->rules;
    l.server = s->server;
    return l;
}

static void scene_init(struct scene *s, const struct row *r)
{
    struct sshconf_server_args args = {"none", r->config, r->config[1] ? 2 : r->config[0] != NULL};
    AUTO(sshconf_files_fini) struct sshconf_files files = {.replays = true};
    struct err err = {0};
    *s = (struct scene){.hub = {&s->policy, r->strict, next, s}};
    if (sshconf_server_read(&args, &files, &s->server, &err) != RC_OK ||
        permit_policy_parse("policy", slice_str(r->policy ? r->policy : ""), &s->policy, &err))
        fail_msg("%s", err.text);
    s->asker = login_of(s, r->key, r->own);
    s->asker.account = r->account ? r->account : "tun";
    s->asked = place_of(r->asks ? r->asks : r->held ? r->held : PORT);
    if (!r->held)
        return;
    struct permit_login owner = login_of(s, r->owner, true);
    struct address held = place_of(r->held);
    struct permit_listening l;
    permit_listen(&s->hub, &owner, &held, &l);
    if (!l.verdict.allowed)
        fail_msg("%s", l.verdict.text);
    s->endpoints[s->n++] = (struct permit_endpoint){
        "tun", OWNER, l.name, l.published, l.invites, owner.at, r->allows ? &asker_allowed : NULL};
}

static void scene_fini(struct scene *s)
{
    permit_policy_fini(&s->policy);
    sshconf_server_free(s->server);
    arena_fini(&s->arena);
}

static void tell(const struct permit_verdict *v, struct buf *out)
{
    char where[SSHCONF_WHERE_MAX];
    buf_printf(out, "] %s %s; %s", sshconf_where(v->at, where), v->rule, v->text);
    buf_append_u8(out, 0);
}

static void opening(const struct scene *s, struct buf *out)
{
    static const char *const ways[] = {"nowhere", "real", "endpoint", "real, endpoint"};
    struct permit_opening o;
    permit_open(&s->hub, &s->asker, &s->asked, &o);
    if (!o.verdict.allowed) {
        assert_false(o.dials || o.endpoint);
        assert_memory_equal(o.verdict.text, "open failed", 11);
    }
    buf_printf(out, "[%s%s", o.verdict.allowed ? ways[o.dials + 2 * !!o.endpoint] : "refused",
               o.dials && o.skips_published ? ", wary" : "");
    tell(&o.verdict, out);
}

static void listening(const struct scene *s, struct buf *out)
{
    struct permit_listening l;
    permit_listen(&s->hub, &s->asker, &s->asked, &l);
    if (l.verdict.allowed)
        buf_printf(out, "[%s%s%s%s", l.published ? "published" : "virtual",
                   l.invites ? " invites" : "", l.pooled ? " pooled" : "", l.held ? " held" : "");
    else
        buf_printf(out, "[%s", l.verdict.cause == PERMIT_TAKEN ? "taken" : "refused");
    for (size_t i = 0; i < l.bind_count; i++)
        buf_printf(out, " %s", l.binds[i]);
    tell(&l.verdict, out);
}

static void play(void (*ask)(const struct scene *, struct buf *), const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        AUTO(scene_fini) struct scene s;
        AUTO(buf_fini) struct buf got = {0};
        scene_init(&s, &rows[i]);
        ask(&s, &got);
        if (!memmem(got.p, got.n, rows[i].outcome, strlen(rows[i].outcome)))
            fail_msg("row %zu: no %s in %s", i + 1, rows[i].outcome, (const char *)got.p);
    }
}

static void an_endpoint_is_reached_only_where_a_line_says_so(void **state)
{
    static const struct row rows[] = {
        {"[refused] keys:2 no permitopen", .held = PORT},
        {"add " OPEN(PORT), .asks = "127.0.0.1:8001"},
        {"{endpoint: '*/" PORT "', to: 'key:" ASKER "'}"},
        {"[endpoint]", .account = "ann", .held = SOCKET,
         .policy = GRANT("*/" SOCKET, "key:" ASKER)},
        {"[endpoint] keys:1 this key owns", .held = PORT, .own = true},
        {"[endpoint]", OPEN("none"), .held = SOCKET, .own = true},
        {"[refused]", .held = PORT, .own = true, .account = "ann"},
        {"[real, endpoint] keys:2 " OPEN(PORT), OPEN(PORT), .held = PORT},
        {"[real, endpoint]", OPEN(SOCKET), .held = SOCKET},
        {"[real]", OPEN(PORT), .held = PORT, .account = "ann"},
        {"[refused]", OPEN("localhost:8002"), .held = PORT},
        {"[refused]", OPEN("255.255.255.255:9"), .held = PORT},
        /* Invitations */
        {"[endpoint] keys:1 permitlisten", .held = PORT, .owner = CONFINED LISTEN("8001")},
        {"[endpoint]", "no-pty," LISTEN("9"), .held = SOCKET, .owner = LISTEN(SOCKET)},
        {"[refused]", .held = PORT, .owner = LISTEN("localhost:*")},
        {"[refused]", .held = SOCKET, .owner = LISTEN("unix:/run/?.sock")},
        {"[refused]", .held = PORT, .config = {"PermitListen 8001"}},
        {"[refused]", .held = PORT, .owner = LISTEN("8001"), .account = "ann"},
        {"[refused]", CONFINED "pty", .held = PORT, .owner = LISTEN("8001")},
        {"[refused]", OPEN("db:1"), .held = PORT, .owner = LISTEN("8001")},
        {"[refused]", "no-port-forwarding", .held = PORT, .owner = LISTEN("8001")},
        /* Grants */
        {"[endpoint] policy:1 grants", .held = PORT, .account = "ann",
         .policy = GRANT("tun/" PORT, "account:ann")},
        {"[refused]", .held = PORT, .policy = GRANT("tun/" PORT, "account:ann")},
        {"[endpoint]", OPEN("db:1"), .held = PORT, .policy = GRANT("t*/*", "key:" ASKER)},
        {"[endpoint]", .held = SOCKET, .policy = GRANT("tun/unix:any", "tun/" ASKER)},
        {"[refused]", .held = PORT, .policy = GRANT("tun/8001", "ann/key:" ASKER)},
        {"[refused]", .held = PORT, .policy = GRANT("tun/8001", OWNER)},
        {"[refused]", .held = SOCKET, .policy = GRANT("tun/localhost:*", "any")},
        {"[nowhere]", .held = PORT, .policy = GRANT("ann/8001", "any")},
        /* Owners */
        {"[endpoint] policy:1 owners", .held = PORT, .allows = true, .policy = OWNERS("*", "any")},
        {"[refused]", .held = PORT, .allows = true},
        {"[refused]", .held = PORT, .policy = OWNERS("*", "any")},
        {"[refused]", .held = PORT, .allows = true, .policy = OWNERS("ann/*", "any")},
        {"[refused]", .held = PORT, .allows = true, .policy = OWNERS("tun/9", "any")},
        {"[refused]", .held = PORT, .allows = true, .policy = OWNERS("*", "account:ann")},
    };
    (void)state;
    play(opening, rows, ARRAY_LEN(rows));
}

static void wildcards_and_aliases_open_no_endpoint(void **state)
{
    static const struct row rows[] = {
        {"[real, wary]", OPEN("localhost:*"), .held = PORT},
        {"[real, wary]", OPEN("*:8001"), .held = PORT},
        {"[real, wary]", OPEN("any"), .held = PORT, .owner = LISTEN("8001")},
        {"[real, wary]", OPEN("unix:any"), .held = SOCKET},
        {"[real, wary]", .held = PORT, .config = {"PermitOpen " PORT}},
        {"[real, wary]", .held = PORT, .policy = GRANT("*:*", "any")},
        {"[nowhere]", OPEN("*:*"), .held = PORT, .config = {"GatewayPorts no"}},
        {"[nowhere]", OPEN("unix:any"), "//run/./a.sock", .held = SOCKET,
         .policy = "publish: unix:any"},
        {"[real, wary]", OPEN("*:*"), "0.0.0.0:8001", .held = PORT, .config = {"GatewayPorts no"}},
        {"[endpoint]", OPEN(PORT), .account = "ann", .held = PORT, .config = {"GatewayPorts no"}},
        {"[real]", OPEN(SOCKET), .account = "ann", .held = SOCKET, .policy = "publish: unix:any"},
        {"[refused]", OPEN(PORT), "127.0.0.2:8001"},
        {"[refused]", OPEN(PORT), "0.0.0.0:8001"},
        {"[refused]", OPEN(PORT), "localhost.example.com:8001"},
        {"[refused]", .asks = "[::ffff:127.0.0.1]:8001", .held = PORT},
        {"[refused]", OPEN("*:*"), ""},
        {"[refused]", OPEN("*:*"), "*:8001"},
        {"without quotes", .asks = "a\",cert-authority,x=\":1"},
    };
    (void)state;
    play(opening, rows, ARRAY_LEN(rows));
}

static void no_tenant_stands_in_for_a_real_service(void **state)
{
    static const struct row rows[] = {
        {"[real, endpoint]", OPEN(PORT), .held = PORT, .owner = LISTEN("localhost:*")},
        {"[endpoint]", OPEN(PORT), .held = PORT, .owner = LISTEN("8001")},
        {"[endpoint]", OPEN(PORT), .held = PORT, .policy = GRANT("tun/8001", "any")},
        {"[real, endpoint]", OPEN(PORT), .account = "ann", .held = PORT, .owner = LISTEN("8001"),
         .policy = GRANT("tun/*", "any")},
        {"[real]", OPEN("db:5432"), .held = "db:5432"},
        {"[real]", OPEN(PORT), .account = "ann", .held = PORT, .allows = true,
         .policy = OWNERS("*", "any")},
        {"[nowhere]", .held = PORT, .allows = true,
         .policy = OWNERS("*", "any") GRANT("ann/8001", "any")},
    };
    (void)state;
    play(opening, rows, ARRAY_LEN(rows));
}

static void real_places_need_a_right_below_the_ceiling(void **state)
{
    static const struct row rows[] = {
        {"[refused]", .asks = "db:1"},
        {"[refused]", .asks = SOCKET},
        {"[real]", OPEN("DB:1"), "db.:1"},
        {"[real]", OPEN(PORT), "[0::1]:8001"},
        {"[real]", OPEN("127.0.0.1:8001"), "LOCALHOST.:8001"},
        {"[real] policy:1", .asks = "db:1", .policy = GRANT("db:1", "any")},
        {"[real, wary]", .asks = "db:1", .config = {"PermitOpen db:1"}},
        {"[refused]", OPEN("db:2"), "db:1", .config = {"PermitOpen any"}},
        {"[refused]", CONFINED LISTEN("2222"), .config = {"PermitOpen any"}},
        {"set \"PermitOpen " PORT, OPEN(PORT), .config = {"PermitOpen db:1"}},
        {"[refused]", .held = PORT, .config = {"PermitOpen none"}, .policy = GRANT("tun/*", "any")},
        {"[refused]", .held = PORT, .own = true, .config = {"PermitOpen none"}},
        {"\"AllowTcpForwarding yes\"", OPEN(PORT), .config = {"AllowTcpForwarding remote"}},
        {"[refused]", OPEN(SOCKET), SOCKET, .config = {"AllowTcpForwarding remote"}},
        {"[refused]", OPEN(SOCKET), SOCKET, .config = {"AllowStreamLocalForwarding remote"}},
        {"[real]", OPEN(PORT), .config = {"AllowStreamLocalForwarding no"}},
        {"\"DisableForwarding no\"", OPEN(PORT), .config = {"DisableForwarding yes"}},
        {"[refused] keys:2 restrict", "restrict," OPEN(PORT), .policy = GRANT(PORT, "any")},
        {"[real, wary]", .asks = "192.0.2.7:1", .policy = GRANT("192.0.2.*:1", "any")},
        {"[refused]", .asks = "192.0.2.example.com:1", .policy = GRANT("192.0.2.*:1", "any")},
        {"[refused]", .asks = "[fd00::.example.com]:1", .policy = GRANT("[fd00::*]:1", "any")},
        {"[real, wary]", .asks = "a.example.com:1", .policy = GRANT("*.example.com:1", "any")},
        /* Sockets */
        {"PermitStreamLocalOpen '/a /b'", .asks = "/a /b", .config = {"PermitOpen none"}},
        {"[real, wary]", OPEN("unix:/run/*.sock"), SOCKET},
        {"[refused]", OPEN("unix:/run/*.sock"), "/run/b/a.sock"},
        {"[refused]", OPEN("unix:/run?a.sock"), SOCKET},
        {"[refused]", OPEN("unix:/run/*"), "/run/"},
        {"[refused]", OPEN("unix:/run/*/a"), "/run/../a"},
        {"[refused]", OPEN("unix:/run/*/a"), "/run/./a"},
        {"[refused]", OPEN("unix:any"), "~/a"},
        {"[refused]", OPEN("*:*"), SOCKET},
        {"[refused]", .asks = SOCKET, .config = {"PermitOpen any"}},
        {"[real]", OPEN(SOCKET), SOCKET, .config = {"PermitOpen any"}},
        {"PermitStreamLocalOpen /run/a.sock", OPEN(SOCKET), SOCKET, .config = {"PermitOpen none"}},
        {"[refused]", OPEN(SOCKET), SOCKET, .config = {"PermitStreamLocalOpen none"}},
        {"[real, wary]", .asks = SOCKET,
         .config = {"PermitOpen none", "PermitStreamLocalOpen any"}},
    };
    (void)state;
    play(opening, rows, ARRAY_LEN(rows));
}

static void a_key_listens_where_its_line_says(void **state)
{
    static const struct row rows[] = {
        {"[virtual]"},
        {"tun/" PORT " is virtual", .asks = "example.com:8001"},
        {"[virtual invites]", LISTEN("8001"), ""},
        {"[virtual invites]", LISTEN("*:*") "," LISTEN(PORT), "127.0.0.1:8001"},
        {"[virtual]", LISTEN("local*:*")},
        {"add " LISTEN("*:8001"), LISTEN(PORT), ""},
        {"add " LISTEN("localhost:*"), LISTEN("8001"), "localhost:0"},
        {"add " LISTEN(SOCKET), LISTEN("8001"), SOCKET},
        {"[refused]", LISTEN("none")},
        {"[refused]", LISTEN("unix:any")},
        {"[refused]", .asks = "/run/../a"},
        {"[refused]", "command=\"true\"," OPEN("localhost:2379")},
        {"[refused]", CONFINED OPEN("localhost:2379"), SOCKET},
        {"[virtual]", OPEN("localhost:2379")},
        {"[virtual]", CONFINED OPEN("255.255.255.255:9")},
        {"[virtual]", CONFINED OPEN("none")},
        {"[refused]", LISTEN("8001"), .config = {"PermitListen 2222"}},
        {"[refused]", .asks = SOCKET, .config = {"PermitListen none"}},
        {"[virtual]", .asks = SOCKET,
         .config = {"PermitListen none", "PermitStreamLocalListen /run/*"}},
        {"[refused]", .config = {"AllowTcpForwarding local"}},
        {"[refused]", .asks = SOCKET, .config = {"AllowStreamLocalForwarding local"}},
        {"[refused]", .config = {"DisableForwarding yes", "AllowTcpForwarding remote"}},
        {"[refused] policy:1 reserve", .asks = "0.0.0.0:8001", .policy = "reserve: [8001]"},
        /* Names */
        {"[taken]", .asks = "127.0.0.2:8001", .held = PORT},
        {"[taken]", .asks = "/run//a.sock", .held = SOCKET},
        {"[taken]", .held = PORT, .policy = "pool: [tun/8001]"},
        {"[virtual pooled held]", .held = PORT, .own = true, .policy = "pool: [tun/8001]"},
        {"[virtual]", .held = PORT, .account = "ann", .policy = "publish: [tun/8001]"},
        {"[taken]", .held = PORT, .account = "ann", .config = {"GatewayPorts no"}},
        {"release " PORT, .held = PORT, .account = "ann", .config = {"GatewayPorts no"}},
        {"release 'tun/unix:/a;b'", .held = "/a;b"},
        {"connect 'tun/unix:/a;b'", .asks = "/a;b"},
        /* Publishing */
        {"[published 127.0.0.1 ::1]", .asks = "", .config = {"GatewayPorts no"}},
        {"[published 127.0.0.1 ::1]", .asks = "0.0.0.0:8001", .policy = "publish: [tun/8001]"},
        {"[published ::1]", .asks = "[::1]:8001", .config = {"GatewayPorts no"}},
        {"[published 0.0.0.0 ::]", .asks = "[::1]:8001", .config = {"GatewayPorts yes"}},
        {"[published 0.0.0.0 ::]", .asks = "", .config = {"GatewayPorts clientspecified"}},
        {"[published 127.0.0.1 ::1]", .config = {"GatewayPorts clientspecified"}},
        {"[published 192.0.2.1]", NULL, "192.0.2.1:8001",
         .config = {"GatewayPorts clientspecified"}},
        {"[virtual]", .asks = SOCKET, .config = {"GatewayPorts yes"}},
        {"[published]", .asks = SOCKET, .policy = "publish: ['tun/unix:/run/*.sock']"},
        {"[virtual]", .asks = "localhost:80"},
        {"[refused]", .asks = "localhost:80", .config = {"GatewayPorts no"}},
    };
    (void)state;
    play(listening, rows, ARRAY_LEN(rows));
}

static void strictly_it_decides_as_sshd_does(void **state)
{
    static const struct row opens[] = {
        {"[real]", .held = PORT, .strict = true},
        {"add " OPEN("127.0.0.1:8001"), OPEN(PORT), "127.0.0.1:8001", .strict = true},
        {"[refused]", OPEN("db:1"), .policy = GRANT(PORT, "any"), .strict = true},
        {"[refused]", OPEN(PORT), SOCKET, .strict = true},
        {"[real]", OPEN("*:*"), SOCKET, .strict = true},
    };
    static const struct row listens[] = {
        {"[published 127.0.0.1 ::1]", CONFINED OPEN(PORT), .strict = true},
        {"[refused]", LISTEN(PORT), "127.0.0.1:8001", .strict = true},
        {"[published]", LISTEN("1"), SOCKET, .config = {"PermitListen none"}, .strict = true},
    };
    (void)state;
    play(opening, opens, ARRAY_LEN(opens));
    play(listening, listens, ARRAY_LEN(listens));
}

static void a_granted_endpoint_comes_before_a_neighbours(void **state)
{
    static const struct row row = {
        .held = PORT, LISTEN("8001"), .policy = GRANT("ann/8001", "any")};
    AUTO(scene_fini) struct scene s;
    struct permit_opening o;
    (void)state;
    scene_init(&s, &row);
    s.endpoints[s.n++] = (struct permit_endpoint){"ann", OWNER, s.asked};
    permit_open(&s.hub, &s.asker, &s.asked, &o);
    assert_ptr_equal(o.endpoint, &s.endpoints[1]);
}

static void another_accounts_port_is_not_taken_for_a_real_service(void **state)
{
    AUTO(scene_fini) struct scene s;
    struct permit_opening o;
    (void)state;
    scene_init(&s, &(struct row){.key = OPEN(PORT), .held = PORT});
    s.endpoints[s.n++] = (struct permit_endpoint){"ann", OWNER, s.asked, .published = true};
    permit_open(&s.hub, &s.asker, &s.asked, &o);
    assert_true(!o.dials && o.endpoint == &s.endpoints[0]);
}

/* Counting through n takes every combination of choices. */
static const char *pick(size_t *n, const char *const *choices, size_t count)
{
    const char *choice = choices[*n % count];
    *n /= count;
    return choice;
}

static void an_endpoint_out_of_reach_leaves_no_trace(void **state)
{
    static const char *const keys[] = {NULL,        "restrict",   CONFINED "pty",  OPEN(PORT),
                                       OPEN("*:*"), OPEN("none"), OPEN("unix:any")};
    static const char *const configs[] = {NULL, "PermitOpen any", "PermitOpen none",
                                          "AllowTcpForwarding remote"};
    static const char *const policies[] = {NULL, GRANT("ann/*", "any"), GRANT("*/*", OWNER),
                                           OWNERS("*", "account:ann")};
    static const char *const targets[] = {PORT, "[::1]:8001", "0.0.0.0:8001", SOCKET};
    size_t refusals = 0;
    (void)state;
    for (size_t i = 0;; i++) {
        size_t n = i;
        struct row row = {.key = pick(&n, keys, ARRAY_LEN(keys))};
        row.config[0] = pick(&n, configs, ARRAY_LEN(configs));
        row.policy = pick(&n, policies, ARRAY_LEN(policies));
        row.asks = pick(&n, targets, ARRAY_LEN(targets));
        if (n == 16)
            break;
        AUTO(scene_fini) struct scene s;
        struct permit_opening without;
        struct permit_opening with;
        struct permit_endpoint e = {n & 1 ? "tun" : "ann", OWNER, .published = n & 2,
                                    .invites = n & 4, .allowed = n & 8 ? &asker_allowed : NULL};
        scene_init(&s, &row);
        permit_open(&s.hub, &s.asker, &s.asked, &without);
        assert_true(permit_name(&s.asked, &e.name));
        s.endpoints[s.n++] = e;
        permit_open(&s.hub, &s.asker, &s.asked, &with);
        if (with.endpoint)
            continue;
        assert_int_equal(with.verdict.allowed, without.verdict.allowed);
        assert_string_equal(with.verdict.text, without.verdict.text);
        refusals += !with.verdict.allowed;
    }
    assert_true(refusals > 1000);
}

static void a_refusal_is_one_line_with_the_fix_whatever_the_names(void **state)
{
    AUTO(scene_fini) struct scene s;
    struct permit_opening o;
    (void)state;
    scene_init(&s, &(struct row){0});
    memset(s.asked.name, 'x', ADDRESS_NAME_MAX - 1);
    s.asker.at.file = "two\nlines";
    permit_open(&s.hub, &s.asker, &s.asked, &o);
    assert_non_null(strstr(o.verdict.text, "xx:8001\" to its line"));
    assert_non_null(strstr(o.verdict.text, "two\\nlines"));
}

static void an_owner_names_keys_as_far_as_the_policy_lets_it(void **state)
{
    static const struct {
        const char *command;
        enum rc rc;
        size_t n;
    } rows[] = {
        {"allow=" ASKER, RC_OK, 1},      {"allow=" ASKER "," ASKER "  allow=key:" ASKER, RC_OK, 3},
        {"allow=" OWNER, RC_PERMISSION}, {"allow=" ASKER "a", RC_INVALID},
        {"allow=", RC_INVALID},          {"id", RC_NOT_FOUND}};
    AUTO(scene_fini) struct scene s;
    AUTO(buf_fini) struct buf many = {0};
    struct permit_allowed allowed;
    (void)state;
    scene_init(&s, &(struct row){.policy = OWNERS("tun/*", ASKER)});
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        allowed.n = 0;
        assert_int_equal(permit_allow(&s.hub, &s.asker, slice_str(rows[i].command), &allowed, NULL),
                         rows[i].rc);
        assert_int_equal(allowed.n, rows[i].n);
    }
    for (size_t i = 0; i <= PERMIT_ALLOWED_MAX; i++)
        buf_append_str(&many, "allow=" ASKER " ");
    assert_int_equal(permit_allow(&s.hub, &s.asker, buf_slice(&many), &allowed, NULL), RC_LIMIT);
}

static void each_limit_comes_from_the_first_rule_that_has_it(void **state)
{
    struct slice text = SLICE_LIT("limits:\n- {to: ['account:a', " ASKER "], bandwidth: 2 MiB/s}\n"
                                  "- {bandwidth: 100, channels: 3, endpoints: 4, sessions: 5}\n");
    AUTO(permit_policy_fini) struct permit_policy p = {0};
    (void)state;
    for (size_t n = 0; n < text.n; n++) {
        struct err err = {0};
        if (permit_policy_parse("p", slice_of(text.p, n), &p, &err) != RC_OK)
            assert_memory_equal(err.text, "p:", 2);
        permit_policy_fini(&p);
    }
    assert_int_equal(permit_policy_parse("p", text, &p, NULL), RC_OK);
    struct permit_limits l = permit_policy_limits(&p, "b", ASKER);
    assert_true(l.bandwidth == 2 << 20 && l.channels == 3 && l.endpoints == 4 && l.sessions == 5);
    assert_int_equal(permit_policy_limits(&p, "b", OWNER).bandwidth, 100);
}

static void a_slip_in_the_policy_is_told_with_its_place(void **state)
{
    static const char *const rows[][2] = {
        {"\ngrant: []", "p:2:1: unknown key \"grant\"; expected one of \"grants:\""},
        {"pool: []\npool: []", "p:2:1: duplicate key \"pool\""},
        {"- a", "p:1:1: expected a mapping"},
        {"grants: [{endpoint: a/1}]", "p:1:10: \"to\" is missing"},
        {"grants: [{endpoint: a/1, to: }]", "\"to\" is missing"},
        {GRANT("a/1", "tyler"),
         "p:1:32: \"tyler\" is not an account or a key; expected 'account:NAME'"},
        {GRANT("a/1", "account:"), "is not an account or a key"},
        {GRANT("a/db:1", "any"), "omit the account to grant access"},
        {GRANT("ACCOUNT/1", "any"), "replace ACCOUNT with"},
        {"pool: [a/0]", "p:1:8: \"a/0\" is not a tunnel endpoint"},
        {"pool: [a/65536]", "is not a tunnel endpoint"},
        {"pool: ['a/unix:/a/../b']", "is not a tunnel endpoint"},
        {"pool: [\"a/1\\0\"]", "p:1:8: "},
        {"pool: &a [*a]", "expected a single string"},
        {"pool: [*/1]", "put the pattern in quotes"},
        {"pool: [[[[[[[[[", "nested too deeply"},
        {"pool:\n---\npool:", "p:2:1: a second YAML document"},
        {"limits:\n  channels:\n", "p:2:12: \"channels\" has no value"},
        {"pool: ['']", "p:1:8: the value is empty"},
        {"limits: {channels: -1}", "p:1:20: \"-1\" is not a valid limit"},
        {"limits: {bandwidth: 1Mbit}", "is not a valid bandwidth"},
        {"limits: {to: [], channels: 1}", "\"to\" is empty"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct permit_policy p;
        struct err err = {0};
        enum rc rc = permit_policy_parse("p", slice_str(rows[i][0]), &p, &err);
        if (rc != RC_INVALID || !strstr(err.text, rows[i][1]))
            fail_msg("%s: %s", rows[i][0], err.text);
    }
}

/* The linker puts this function in the place of address_normalize (meson.build). */
void counted_normalize(struct address *p) __asm__("__wrap_address_normalize");
void real_normalize(struct address *p) __asm__("__real_address_normalize");

static size_t normalized;

void counted_normalize(struct address *p)
{
    normalized++;
    real_normalize(p);
}

static void a_forward_does_not_normalize_each_permitopen_entry(void **state)
{
    AUTO(scene_fini) struct scene s;
    struct permit_opening o;
    (void)state;
    scene_init(&s, &(struct row){.asks = "db.example:80"});
    for (unsigned left = 100; left > 0; left--)
        assert_int_equal(sshconf_permits_add(&s.asker.options.open, SSHCONF_TO_OPEN,
                                             left > 1 ? "other:80" : "DB.example.:80", &s.arena,
                                             NULL),
                         RC_OK);
    normalized = 0;
    permit_open(&s.hub, &s.asker, &s.asked, &o);
    assert_true(o.dials);
    assert_string_equal(o.target.name, "db.example.");
    assert_in_range(normalized, 1, 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_endpoint_is_reached_only_where_a_line_says_so),
        cmocka_unit_test(wildcards_and_aliases_open_no_endpoint),
        cmocka_unit_test(no_tenant_stands_in_for_a_real_service),
        cmocka_unit_test(real_places_need_a_right_below_the_ceiling),
        cmocka_unit_test(a_key_listens_where_its_line_says),
        cmocka_unit_test(strictly_it_decides_as_sshd_does),
        cmocka_unit_test(a_granted_endpoint_comes_before_a_neighbours),
        cmocka_unit_test(another_accounts_port_is_not_taken_for_a_real_service),
        cmocka_unit_test(an_endpoint_out_of_reach_leaves_no_trace),
        cmocka_unit_test(a_refusal_is_one_line_with_the_fix_whatever_the_names),
        cmocka_unit_test(an_owner_names_keys_as_far_as_the_policy_lets_it),
        cmocka_unit_test(each_limit_comes_from_the_first_rule_that_has_it),
        cmocka_unit_test(a_slip_in_the_policy_is_told_with_its_place),
        cmocka_unit_test(a_forward_does_not_normalize_each_permitopen_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
