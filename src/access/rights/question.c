#include "access/rights/question.h"

#include "access/rights/key_text.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/text/edit_distance.h"

#define TYPOS_MAX 2 /* edits between a word and a suggestion */

static const char *const verbs[] = {
    [ACCESS_ASK_READ] = "read",
    [ACCESS_ASK_WRITE] = "write",
    [ACCESS_ASK_REACH] = "reach",
    [ACCESS_ASK_LISTEN] = "listen",
};

/* ---- parsing ---- */

enum rc access_pattern_parse(struct arena *a, struct slice text, struct key_interval *out,
                             struct err *err)
{
    char shown[TEXT_QUOTED_MAX];
    if (text.n == 0)
        return err_set(err, RC_INVALID, "the pattern is empty; write '*' for all keys");
    bool is_prefix = text.p[text.n - 1] == '*';
    struct slice stem = slice_of(text.p, text.n - is_prefix);
    if (slice_has_byte(stem, '*'))
        return err_set(err, RC_INVALID,
                       "%s has a * before its end, but * is a wildcard only as the last character",
                       text_quote(text, shown));
    *out = is_prefix ? key_interval_of_prefix(a, stem) : key_interval_of_key(a, stem);
    return RC_OK;
}

const char *access_pattern_foreign_syntax(struct slice text)
{
    if (slice_is(text, ".*") || slice_has_suffix(text, SLICE_LIT("/.*")) ||
        slice_has_prefix(text, SLICE_LIT("^")))
        return "a regular expression";
    if (slice_has_suffix(text, SLICE_LIT("\\*")))
        return "an escaped star";
    if (slice_has_suffix(text, SLICE_LIT("\xef\xbc\x8a")) || /* U+FF0A and U+2217 */
        slice_has_suffix(text, SLICE_LIT("\xe2\x88\x97")))
        return "a typographic star";
    if (slice_has_suffix(text, SLICE_LIT(" --prefix")) ||
        slice_has_suffix(text, SLICE_LIT(" --from-key")))
        return "an option of etcdctl";
    if (slice_has_prefix(text, SLICE_LIT("`")))
        return "Markdown code";
    if (text.n > 0 &&
        (text.p[0] == '[' || memmem(text.p, text.n, " /", 2) || memmem(text.p, text.n, ",/", 2)))
        return "a list";
    if (text.n > 0 && (memmem(text.p, text.n, "${", 2) || memmem(text.p, text.n, "{{", 2)))
        return "a template variable";
    return NULL;
}

static enum rc parse_quoted_keys(struct arena *a, struct slice text, struct key_interval *out,
                                 struct err *err)
{
    AUTO(buf_fini) struct buf key = {0};
    if (!key_text_unquote(&text, &key) || (text.n > 0 && !slice_is(text, "*")) ||
        key.n + text.n == 0)
        return err_set(err, RC_INVALID,
                       "the quoted key is malformed; expected \"KEY\" or \"PREFIX\"*, with the "
                       "escapes \\\" \\\\ \\n \\r \\t \\xNN and \\uNNNN");
    /* A final star inside the quotes could mean a prefix or a key, and a proof must not guess. */
    if (text.n == 0 && text.p[-2] == '*')
        return err_set(err, RC_INVALID,
                       "the final * is inside the double quotes; for a prefix, put it after them, "
                       "and for a key that ends with a star, write it as \\x2a");
    *out = text.n > 0 ? key_interval_of_prefix(a, buf_slice(&key))
                      : key_interval_of_key(a, buf_slice(&key));
    return RC_OK;
}

static enum rc parse_keys(struct arena *a, struct slice text, struct key_interval *out,
                          struct err *err)
{
    char shown[TEXT_QUOTED_MAX];
    struct err why = {0};
    if (text.p[0] == '"')
        return parse_quoted_keys(a, text, out, err);
    if (text_check(text, &why) != RC_OK)
        return err_set(err, RC_INVALID, "%s: %s", text_quote(text, shown), why.text);
    /* Several patterns in one question would name one key that nobody has, and prove nothing. */
    if (slice_has_byte(text, ' ') || slice_has_byte(text, ','))
        return err_set(err, RC_INVALID,
                       "%s contains a %s; ask one question for each pattern, or put one key in "
                       "double quotes",
                       text_quote(text, shown), slice_has_byte(text, ' ') ? "space" : "comma");
    /* Taken literally, these name keys that nobody has, so `cannot` and `only` would pass. */
    static const char *const all_keys[] = {"all", "any", "anything", "everything"};
    const char *foreign = access_pattern_foreign_syntax(text);
    for (size_t i = 0; i < ARRAY_LEN(all_keys); i++)
        if (slice_eq_fold(text, slice_str(all_keys[i])))
            foreign = "a word for all keys";
    if (foreign)
        return err_set(err, RC_INVALID,
                       "%s looks like %s, but the only wildcard is a final *; write a pattern such "
                       "as /app/* or *, or put a literal key or prefix in double quotes",
                       text_quote(text, shown), foreign);
    if (access_pattern_parse(a, text, out, &why) != RC_OK)
        return err_set(err, RC_INVALID, "%s; put a key that contains a star in double quotes",
                       why.text);
    return RC_OK;
}

static enum rc fail_verb(struct slice verb, struct err *err)
{
    char shown[TEXT_QUOTED_MAX];
    const char *closest = NULL;
    size_t best = TYPOS_MAX + 1;
    for (size_t i = 0; i < ARRAY_LEN(verbs) + ACCESS_MAY_COUNT; i++) {
        const char *word = i < ARRAY_LEN(verbs)
                               ? verbs[i]
                               : access_may_name((enum access_may)(i - ARRAY_LEN(verbs)));
        size_t distance = word ? edit_distance(verb, word, EDIT_IGNORE_CASE) : best;
        closest = distance < best ? word : closest;
        best = distance < best ? distance : best;
    }
    if (closest)
        return err_set(err, RC_INVALID, "unknown action %s; did you mean \"%s\"?",
                       text_quote(verb, shown), closest);
    return err_set(
        err, RC_INVALID,
        "unknown action %s; expected 'read PATTERN', 'write PATTERN', 'reach HOST:PORT', "
        "'listen HOST:PORT', root, snapshot, compact or inspect",
        text_quote(verb, shown));
}

enum rc access_question_parse(struct arena *a, struct slice text, struct access_question *out,
                              struct err *err)
{
    struct slice rest = text_trim_blanks(text);
    struct slice verb = slice_take_until(&rest, ' ');
    rest = text_trim_blanks(rest);
    for (enum access_may may = 0; may < ACCESS_MAY_COUNT; may++) {
        if (!slice_is(verb, access_may_name(may)))
            continue;
        if (rest.n > 0)
            return err_set(err, RC_INVALID, "\"%s\" takes no argument; remove the text after it",
                           access_may_name(may));
        *out = (struct access_question){ACCESS_ASK_MAY, .may = may};
        return RC_OK;
    }
    struct access_question q = {0};
    while (q.kind < ARRAY_LEN(verbs) && !(verbs[q.kind] && slice_is(verb, verbs[q.kind])))
        q.kind++;
    if (q.kind == ARRAY_LEN(verbs))
        return fail_verb(verb, err);
    bool is_keys = q.kind == ACCESS_ASK_READ || q.kind == ACCESS_ASK_WRITE;
    if (rest.n == 0)
        return err_set(err, RC_INVALID, "\"%s\" needs %s, as in '%s %s'", verbs[q.kind],
                       is_keys ? "a key or a prefix" : "an address", verbs[q.kind],
                       is_keys ? "/app/*" : "localhost:2379");
    if (!is_keys && key_text_printable_len(rest) < rest.n)
        return err_set(err, RC_INVALID, "the address contains an invisible character; remove it");
    if (!is_keys)
        q.address = slice_of(arena_string(a, rest), rest.n);
    else if (parse_keys(a, rest, &q.keys, err) != RC_OK)
        return RC_INVALID;
    *out = q;
    return RC_OK;
}

void access_question_text(struct buf *out, const struct access_question *q)
{
    if (q->kind == ACCESS_ASK_MAY) {
        buf_append_str(out, access_may_name(q->may));
        return;
    }
    buf_printf(out, "%s ", verbs[q->kind]);
    if (q->kind == ACCESS_ASK_READ || q->kind == ACCESS_ASK_WRITE)
        key_text_interval(out, q->keys);
    else
        key_text_word(out, q->address);
}

const char *access_question_verb(const struct access_question *q)
{
    return q->kind == ACCESS_ASK_MAY ? access_may_name(q->may) : verbs[q->kind];
}

bool access_question_is_ssh(const struct access_question *q)
{
    return q->kind == ACCESS_ASK_REACH || q->kind == ACCESS_ASK_LISTEN;
}

/* ---- answers ---- */

struct access_answer access_answer_of_may(const struct access_user *u, enum access_may may,
                                          struct arena *a)
{
    AUTO(buf_fini) struct buf rule = {0};
    if (may == ACCESS_MAY_ROOT && u->root_as_proxy)
        return (struct access_answer){.some = true, .rule = "--trusted-proxy"};
    buf_printf(&rule, "may: %s", access_may_name(may));
    return (struct access_answer){
        .some = true, .line = u->may_line[may], .rule = arena_string(a, buf_slice(&rule))};
}

struct access_answer access_answer_of_grant(const struct access_grant *g, struct arena *a)
{
    AUTO(buf_fini) struct buf rule = {0};
    buf_printf(&rule, "%s: ", access_mode_name(g->mode));
    key_text_interval(&rule, g->keys);
    return (struct access_answer){
        .some = true, .line = g->line, .rule = arena_string(a, buf_slice(&rule)), .role = g->role};
}

static struct access_answer answer_keys(const struct access_user *u, enum access_mode mode,
                                        struct key_interval keys, struct arena *a)
{
    struct key_set allowed = key_set_within(a, access_user_keys(u, mode), keys);
    struct key_set refused = key_set_subtract(a, (struct key_set){&keys, 1}, allowed);
    struct access_answer out = {0};
    if (allowed.n > 0) {
        struct slice key = key_set_example(a, allowed);
        out = u->may[ACCESS_MAY_ROOT] ? access_answer_of_may(u, ACCESS_MAY_ROOT, a)
                                      : access_answer_of_grant(access_user_grant(u, mode, key), a);
        out.allowed = key;
    } else if (mode == ACCESS_READ && u->may[ACCESS_MAY_SNAPSHOT]) {
        out = access_answer_of_may(u, ACCESS_MAY_SNAPSHOT, a);
        out.allowed = key_interval_example(a, keys);
        out.by_snapshot = true;
    }
    out.all = refused.n == 0;
    if (!out.all)
        out.refused = key_set_example(a, refused);
    return out;
}

struct access_answer access_answer(const struct access_user *u, const struct access_question *q,
                                   struct arena *a)
{
    static const struct access_user nobody = {0};
    struct access_answer out = {0};
    must(!access_question_is_ssh(q));
    u = u ? u : &nobody;
    if (q->kind != ACCESS_ASK_MAY)
        return answer_keys(u, q->kind == ACCESS_ASK_READ ? ACCESS_READ : ACCESS_WRITE, q->keys, a);
    if (access_user_may(u, q->may))
        out = access_answer_of_may(u, u->may[q->may] ? q->may : ACCESS_MAY_ROOT, a);
    out.all = out.some;
    return out;
}
