#include "etcd/client/v2_json.h"

bool client_v2_json_member(struct client_v2_json *j, bool *first, struct slice *name)
{
    if (!json_each(&j->lex, "{}", first))
        return false;
    *name = json_name(&j->lex, &j->scratch);
    return j->lex.failed == RC_OK;
}

bool client_v2_json_element(struct client_v2_json *j, bool *first)
{
    return json_each(&j->lex, "[]", first);
}

/* Check the type of the next JSON value: return true if its first byte is one of `bytes`. If the
 * value is null, consume it and return false. For any other value, record a type error and return
 * false. */
static bool begins(struct client_v2_json *j, const char *bytes)
{
    if (json_take_word(&j->lex, "null"))
        return false;
    uint8_t next = json_peek(&j->lex);
    if (!next || !strchr(bytes, next))
        json_fail_syntax(&j->lex, j->lex.at, "a JSON value in the response has the wrong type");
    return j->lex.failed == RC_OK;
}

struct slice client_v2_json_text(struct client_v2_json *j)
{
    struct slice text = begins(j, "\"") ? json_text(&j->lex, &j->scratch) : SLICE_LIT("");
    if (text.n == 0)
        return SLICE_LIT("");
    return slice_of(arena_string(j->arena, text), text.n);
}

struct client_v2_texts client_v2_json_texts(struct client_v2_json *j)
{
    struct buf all = {0};
    size_t n = 0;
    for (bool first = true; client_v2_json_element(j, &first); n++) {
        struct slice text = client_v2_json_text(j);
        buf_append(&all, &text, sizeof(text));
    }
    return (struct client_v2_texts){client_v2_json_keep(j, &all), n};
}

uint64_t client_v2_json_number(struct client_v2_json *j)
{
    uint64_t v = 0;
    bool negative = false;
    if (!begins(j, "-0123456789"))
        return 0;
    struct slice digits = json_number(&j->lex);
    if (j->lex.failed == RC_OK && !json_number_whole(digits, &negative, &v))
        json_fail_syntax(&j->lex, j->lex.at, "expected an integer");
    return negative ? 0 : v;
}

bool client_v2_json_bool(struct client_v2_json *j)
{
    if (!begins(j, "tf") || json_take_word(&j->lex, "false"))
        return false;
    if (!json_take_word(&j->lex, "true"))
        json_fail_syntax(&j->lex, j->lex.at, "expected true or false");
    return true;
}

void client_v2_json_skip(struct client_v2_json *j)
{
    json_skip(&j->lex, &j->scratch);
}

void *client_v2_json_keep(struct client_v2_json *j, struct buf *elements)
{
    void *kept = NULL;
    if (elements->n > 0)
        kept = memcpy(arena_alloc(j->arena, elements->n), elements->p, elements->n);
    buf_fini(elements);
    return kept;
}

static bool is_html(struct slice body)
{
    return json_peek(&(struct json_lex){.all = body}) == '<';
}

enum rc client_v2_json_end(struct client_v2_json *j, struct client_v2_failure *f)
{
    (void)json_peek(&j->lex); /* skips trailing white space */
    buf_fini(&j->scratch);
    if (j->lex.failed == RC_OK && j->lex.at == j->lex.all.n)
        return RC_OK;
    if (j->lex.failed == RC_LIMIT)
        return client_v2_fail(f, RC_LIMIT, "client: response is nested too deeply");
    if (!j->of_keys && is_html(j->lex.all))
        return client_v2_fail(f, RC_MALFORMED,
                              "invalid character '<' looking for beginning of value");
    return client_v2_fail(f, RC_MALFORMED,
                          "client: response is invalid json. The endpoint is probably not valid "
                          "etcd cluster endpoint");
}

enum rc client_v2_json_refusal(const struct client_v2_answer *a, struct client_v2_failure *f)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct client_v2_json j = {.lex.all = a->body, .arena = &arena};
    struct slice message = {0};
    struct slice name;
    for (bool first = true; client_v2_json_member(&j, &first, &name);) {
        if (slice_eq(name, SLICE_LIT("message")))
            message = client_v2_json_text(&j);
        else
            client_v2_json_skip(&j);
    }
    enum rc rc = client_v2_json_end(&j, f);
    if (is_html(a->body))
        return RC_PROTOCOL;
    if (rc != RC_OK || message.n == 0)
        return client_v2_fail(f, RC_PROTOCOL, "unexpected status code %u", a->status);
    return client_v2_fail(f, RC_INVALID, "%s", (const char *)message.p);
}
