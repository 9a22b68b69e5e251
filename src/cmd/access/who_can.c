/* who_can - `moat access who-can`, which lists the users that have a right. */
#include "access/rights/key_text.h"
#include "cmd/access/access.h"
#include "cmd/access/connect.h"
#include "cmd/access/input.h"
#include "cmd/access/json.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "doctor/machine/machine.h"
#include "ssh/config/words.h"
#include "ssh/hub/inquiry.h"
#include "ssh/policy/question.h"

#define COLUMN_MAX 40 /* a wider cell does not widen its column */

const char access_who_can_about[] =
    "Lists the users that have a right, or a part of it, and the rules that allow it. Reads FILE,\n"
    "or without FILE the cluster, with the connection settings of `moat ctl`. For reach and\n"
    "listen, it then asks this machine's hubs, and also accepts the name of a device.\n\n"
    "QUESTION is 'read PATTERN', 'write PATTERN', 'reach HOST:PORT', 'listen HOST:PORT', root,\n"
    "snapshot, compact or inspect. A PATTERN is a key, or a prefix followed by *.\n\n"
    "Exit status: 0 answered, 2 invalid file or command line, or the cluster cannot be read.";

const struct flag access_who_can_flags[] = {ACCESS_CONNECTION_FLAGS, ACCESS_FORMAT_FLAG};

struct holder {
    const struct access_user *user;
    const char *name;
    const char *part; /* what the user is allowed of the question */
    bool all;
    struct slice example;
    const struct access_answer *rules;
    size_t rules_n;
    const char *file, *account, *fingerprint, *inviter; /* set only for a key of a hub */
    bool is_token;
};

struct search {
    struct access_question question;
    const char *path; /* NULL for the cluster */
    bool json;
    const char *everybody; /* why the right needs no user, or NULL */
    struct holder *holders;
    size_t holders_n;
    size_t hubs_n;  /* hubs that have answered */
    struct err err; /* why a hub did not accept the question */
    struct arena arena;
};

static void search_fini(struct search *s)
{
    arena_fini(&s->arena);
}

/* ---- the command line ---- */

static bool is_question(struct arena *a, const char *text)
{
    struct access_question q;
    return access_question_parse(a, slice_str(text), &q, NULL) == RC_OK;
}

/* The file may also come first, and the question's two words may be separate arguments. */
static bool parse_arguments(struct cli *cli, struct search *s)
{
    char **v = cli->args.v;
    size_t n = cli->args.n;
    AUTO(mem_free_at) char *joined = n >= 2 ? mem_printf("%s %s", v[0], v[1]) : NULL;
    struct err err = {0};
    bool split = joined && !strchr(v[0], ' ') && is_question(&s->arena, joined);
    if (n == 0 || n > (split ? 3 : 2)) {
        cli_usage_error(cli,
                        "expected a question in quotes and at most one file, as in: moat access "
                        "who-can 'write /app/*' access.yaml");
        return false;
    }
    bool swapped =
        n == 2 && !split && !is_question(&s->arena, v[0]) && is_question(&s->arena, v[1]);
    s->path = swapped ? v[0] : n > (split ? 2 : 1) ? v[n - 1] : NULL;
    const char *text = split ? joined : v[swapped];
    if (access_question_parse(&s->arena, slice_str(text), &s->question, &err) != RC_OK) {
        cli_fail(2, "%s", err.text);
        return false;
    }
    if (s->path && flag_changed(&cli->flags, "endpoints")) {
        cli_usage_error(cli, "both a file and --endpoints are given; remove one of them");
        return false;
    }
    return cmd_wants_json(cli, &s->json);
}

/* ---- the answer ---- */

/* In a cluster, a right of `may:` has no line, but comes from a role. */
static struct access_answer with_role(const struct search *s, struct access_answer answer,
                                      const struct access_user *u, enum access_may may)
{
    may = u->may[may] ? may : ACCESS_MAY_ROOT;
    if (!s->path && !(may == ACCESS_MAY_ROOT && u->root_as_proxy))
        answer.role = access_may_role(may);
    return answer;
}

/* List every grant that takes part, because removing only the first would not remove the right. */
static void describe_keys(struct search *s, const struct access_answer *answer, struct holder *h)
{
    const struct access_user *u = h->user;
    struct key_interval keys = s->question.keys;
    enum access_mode mode = s->question.kind == ACCESS_ASK_READ ? ACCESS_READ : ACCESS_WRITE;
    struct access_answer *rules = arena_alloc(&s->arena, (u->grants_n + 1) * sizeof(*rules));
    bool snapshot = mode == ACCESS_READ && !answer->all && u->may[ACCESS_MAY_SNAPSHOT];
    h->rules = rules;
    h->rules_n = 0;
    enum access_may may = u->may[ACCESS_MAY_ROOT] ? ACCESS_MAY_ROOT : ACCESS_MAY_SNAPSHOT;
    if (u->may[ACCESS_MAY_ROOT] || snapshot)
        rules[h->rules_n++] = with_role(s, access_answer_of_may(u, may, &s->arena), u, may);
    for (size_t i = 0; i < u->grants_n; i++)
        if ((u->grants[i].mode & mode) && key_interval_intersect(u->grants[i].keys, keys, NULL))
            rules[h->rules_n++] = access_answer_of_grant(&u->grants[i], &s->arena);
    AUTO(buf_fini) struct buf part = {0};
    key_text_set(&part, key_set_within(&s->arena,
                                       snapshot ? key_set_all() : access_user_keys(u, mode), keys));
    buf_append_str(&part, snapshot ? " through a snapshot" : "");
    h->part = arena_string(&s->arena, buf_slice(&part));
}

static void describe_addresses(struct search *s, const struct access_answer *answer,
                               struct holder *h)
{
    AUTO(buf_fini) struct buf part = {0};
    buf_append_str(&part, answer->all ? "" : "some, such as ");
    buf_append_slice(&part, answer->all ? s->question.address : answer->allowed);
    h->part = arena_string(&s->arena, buf_slice(&part));
}

static bool find_holders(struct search *s, const struct access_claims *claims)
{
    const struct access_model *m = claims->model;
    const struct access_question *q = &s->question;
    s->holders = arena_alloc(&s->arena, (m->users_n + 1) * sizeof(*s->holders));
    for (size_t i = 0; i < m->users_n; i++) {
        const struct access_user *u = &m->users[i];
        struct access_answer *answer = arena_alloc(&s->arena, sizeof(*answer));
        struct err err = {0};
        if (access_ask(claims, u, q, &s->arena, answer, &err) != RC_OK) {
            cli_fail(2, "%s", err.text);
            return false;
        }
        if (!answer->some)
            continue;
        struct holder *h = &s->holders[s->holders_n++];
        *h = (struct holder){u,
                             key_text_word_str(&s->arena, u->name),
                             access_question_verb(q),
                             answer->all,
                             answer->allowed,
                             answer,
                             1};
        if (access_question_is_ssh(q))
            describe_addresses(s, answer, h);
        else if (q->kind != ACCESS_ASK_MAY)
            describe_keys(s, answer, h);
        else
            *answer = with_role(s, *answer, u, q->may);
    }
    return true;
}

static void add_key(struct search *s, const struct permit_survey_key *k,
                    const struct permit_verdict *v)
{
    struct arena *a = &s->arena;
    struct access_user *user = arena_zalloc(a, sizeof(*user));
    struct access_answer *rule = arena_alloc(a, sizeof(*rule));
    user->name = arena_copy(a, slice_str(k->record ? k->record->name : k->name));
    *rule = (struct access_answer){.line = v->at.line, .rule = arena_string(a, slice_str(v->rule))};
    bool is_guest = k->record && strchr(k->name, '/');
    const char *inviter = is_guest ? arena_string(a, slice_before(user->name, '/')) : "";
    s->holders = sshconf_grow(a, s->holders, s->holders_n, sizeof(*s->holders));
    s->holders[s->holders_n++] = (struct holder){
        user,
        arena_printf(a, "%s%s%s", k->name, is_guest ? ", guest of " : "", inviter),
        (const char *)s->question.address.p,
        true,
        s->question.address,
        rule,
        1,
        .file = key_text_word_str(a, slice_str(v->at.file ? v->at.file : "default")),
        .account = arena_string(a, slice_str(k->login.account)),
        .fingerprint = arena_string(a, slice_str(k->login.fingerprint)),
        .inviter = inviter,
        .is_token = k->record && !*k->record->key};
}

static void ask_hub(void *arg, struct hub_inquiry *hub)
{
    struct search *s = arg;
    struct permit_question t = {0};
    bool listens = s->question.kind == ACCESS_ASK_LISTEN;
    if (hub->err.rc != RC_OK) {
        char why[ERR_TEXT_MAX];
        text_show(slice_str(hub->err.text), why, sizeof(why));
        fprintf(stderr, "warning: the answer omits a hub: %s\n", why);
        return;
    }
    if (permit_question_parse(&hub->survey, (const char *)s->question.address.p, &t, &s->err) !=
        RC_OK)
        return;
    s->hubs_n++;
    if (!listens && !s->everybody)
        s->everybody = permit_question_public(&hub->survey, &t);
    for (const struct permit_survey_key *k = hub->survey.keys; k; k = k->next) {
        struct permit_verdict v = listens ? permit_question_listen(&hub->survey, k, &t)
                                          : permit_question_answer(&hub->survey, k, &t);
        if (v.allowed)
            add_key(s, k, &v);
    }
}

/* ---- output ---- */

static void put_json(const struct search *s, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_GO);
    access_json_question(&w, &s->question);
    JSON_PUT(&w, "everybody", BOOL(s->everybody != NULL));
    if (s->everybody && s->hubs_n > 0)
        JSON_PUT(&w, "without_key", STR(s->everybody));
    json_begin_array(&w, "users");
    for (const struct holder *h = s->holders; h < s->holders + s->holders_n; h++) {
        json_begin_object(&w, NULL);
        access_json_bytes(&w, "user", h->user->name);
        JSON_PUT(&w, "all", BOOL(h->all), "part", STR(h->part));
        access_json_example(&w, &s->question, h->example);
        if (h->file)
            JSON_PUT(&w, "account", STR(h->account), "fingerprint", STR(h->fingerprint), "inviter",
                     STR(h->inviter), "unused_token", BOOL(h->is_token), "file", STR(h->file));
        json_begin_array(&w, "allowed_by");
        for (size_t i = 0; i < h->rules_n; i++) {
            json_begin_object(&w, NULL);
            access_json_rule(&w, &h->rules[i]);
            json_end(&w);
        }
        json_end(&w);
        json_end(&w);
    }
    json_finish_line(&w);
}

static int widen(int width, const char *cell)
{
    size_t n = strlen(cell);
    return n <= COLUMN_MAX && (int)n > width ? (int)n : width;
}

static void put_table(const struct search *s, struct buf *out)
{
    int names = 0;
    int parts = 0;
    if (s->everybody)
        buf_printf(out, "everybody: %s\n", s->everybody);
    for (const struct holder *h = s->holders; h < s->holders + s->holders_n; h++) {
        names = widen(names, h->name);
        parts = widen(parts, h->part);
    }
    for (const struct holder *h = s->holders; h < s->holders + s->holders_n; h++) {
        buf_printf(out, "%-*s  %-*s  allowed by ", names, h->name, parts, h->part);
        if (h->file)
            buf_printf(out, "%s ", h->file);
        for (size_t i = 0; i < h->rules_n; i++) {
            access_answer_cite(out, &h->rules[i]);
            buf_append_str(out, i + 1 < h->rules_n ? ", " : "\n");
        }
    }
    if (s->holders_n == 0 && !s->everybody) {
        buf_append_str(out, "no user is allowed: ");
        access_question_text(out, &s->question);
        buf_append_u8(out, '\n');
    }
}

static int answer(struct search *s, const struct access_claims *claims)
{
    struct buf out = {0};
    if (claims && !find_holders(s, claims))
        return 2;
    if (s->json)
        put_json(s, &out);
    else
        put_table(s, &out);
    cli_print(&out, stdout);
    return 0;
}

/* Only this release of moat gives the reserved roles a meaning. */
static void drop_reserved_roles(struct access_model *m)
{
    for (size_t i = 0; i < m->users_n; i++)
        for (enum access_may may = 0; may < ACCESS_MAY_COUNT; may++)
            m->users[i].may[may] &= may == ACCESS_MAY_ROOT;
}

static int ask_cluster(const struct cli *cli, struct search *s)
{
    AUTO(access_disconnect) struct access_connection c = {0};
    if (access_question_is_ssh(&s->question))
        return cli_usage_error(cli, "a cluster does not know SSH rights; name the access file");
    if (!access_connect(&c, cli))
        return 2;
    struct access_model model = access_read_model(&c);
    if (c.cluster.server != ACCESS_SERVER_MOAT)
        drop_reserved_roles(&model);
    if (!c.cluster.auth_enabled)
        s->everybody = "authentication is disabled, so the rights of users are not enforced; to "
                       "enable it, run: moat ctl auth enable";
    else if (c.cluster.server == ACCESS_SERVER_ETCD && s->question.kind == ACCESS_ASK_MAY &&
             s->question.may == ACCESS_MAY_COMPACT)
        fputs("warning: some etcd releases let every user compact; `moat probe` finds out\n",
              stderr);
    return answer(s, &(struct access_claims){&model});
}

static int ask_hubs(struct search *s)
{
    if (strpbrk((const char *)s->question.address.p, "*?"))
        return cli_fail(2, "for a wildcard, name the access file, or run: moat hub graph");
    machine_survey_hubs(ask_hub, s);
    err_set(&s->err, RC_NOT_FOUND,
            "found no hub to ask; run this on the hub, or name the access file");
    return s->hubs_n > 0 ? answer(s, NULL) : cli_fail(2, "%s", s->err.text);
}

int moat_access_who_can(struct cli *cli)
{
    AUTO(search_fini) struct search s = {0};
    AUTO(access_input_close) struct access_input in = {0};
    if (!parse_arguments(cli, &s))
        return 2;
    if (!s.path && access_question_is_ssh(&s.question) && !flag_changed(&cli->flags, "endpoints"))
        return ask_hubs(&s);
    if (!s.path)
        return ask_cluster(cli, &s);
    return access_input_open(&in, s.path) ? answer(&s, &in.claims) : 2;
}
