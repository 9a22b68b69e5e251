/* The JSON body of a "moat2." token, for all inputs. join_token.c proves the framing, json_lex.c
 * the JSON scanner, and tunnel_token_values.c the checks of names, addresses and keys. */
#include "lib/arena.h"
#include "lib/json_lex.h"

STUBS(slice_skip, slice_is);
STUBS(json_peek, json_take_word, json_more, json_skip, json_text, json_name, json_number,
      json_number_whole, json_fail_unexpected);
UNWIND(fields_read, 19);
UNWIND(stub_fields_read, 19);

/* An arbitrary index. What is proved for this element of a list holds for all of them. */
static size_t chosen;
static bool was_set; /* whether the chosen field of the token has a value */

#define LOOP_read_texts_1                                                                          \
    INDUCTION(has_advanced(&start, &r->lex) && n <= TEXTS_MAX &&                                   \
                  (n <= chosen || is_string(v[chosen])),                                           \
              havoc_cursor(&r->lex), havoc_buf(&r->scratch), first = any_bool(), HAVOC(n),         \
              HAVOC_ARRAY(v), v[chosen] = any_string(OBJECT_MAX))
#define LOOP_fields_read_2                                                                         \
    INDUCTION(is_lex(&r.lex) && was_set, havoc_cursor(&r.lex), havoc_buf(&r.scratch),              \
              first = any_bool(), was_set = any_bool())
#define LOOP_hub_is_valid_1                                                                        \
    INDUCTION(is_string(account) && __CPROVER_same_object(dot, account) && can_write(dot, 1),      \
              __CPROVER_havoc_object(account), dot = account + any_up_to(room_at(account) - 1))
#define LOOP_tunnel_token_read_json_1 INDUCTION(true, i = chosen, valid = any_bool())

#include "core/text/fields.c"
#include "setup/tunnel/token.c"

/* ---- Valid tokens ---- */

static bool is_texts(struct texts t)
{
    return t.n <= TEXTS_MAX && can_read(t.v, t.n * sizeof(*t.v)) &&
           (t.n <= chosen || is_string(t.v[chosen]));
}

static struct texts any_texts(void)
{
    size_t n = any_up_to(TEXTS_MAX);
    const char **v = mem_alloc(n * sizeof(*v));
    if (chosen < n)
        v[chosen] = any_string(OBJECT_MAX);
    return (struct texts){v, n};
}

static bool is_hub(const struct token_hub *h)
{
    return is_string(h->address) && is_string(h->account) && is_string(h->key);
}

static bool is_token(const struct tunnel_token *t)
{
    return is_string(t->seed) && is_string(t->id) && is_string(t->name) && is_string(t->inviter) &&
           is_string(t->cluster) && is_string(t->enrolled) && is_string(t->client_dir) &&
           is_hub(&t->hub) && is_hub(&t->inner) && is_texts(t->reach);
}

/* ---- From JSON to fields ---- */

static struct tunnel_token token;

/* json_lex.c proves the real json_each, and with it json_expect. */
void json_expect(struct json_lex *l, uint8_t c)
{
    advance(l);
}

bool json_each(struct json_lex *l, const char *brackets, bool *first)
{
    CHECK(can_read(brackets, 2));
    advance(l);
    *first = any_bool();
    return any_bool();
}

/* The general model of memcpy would forget the pointers. */
void *stub_copy_anything(void *to, const void *from, size_t n)
{
    CHECK(can_read(from, n) && can_write(to, n));
    if (chosen < n / sizeof(char *))
        ((const char **)to)[chosen] = ((const char *const *)from)[chosen];
    return to;
}

struct texts stub_read_texts(struct reader *r)
{
    stub_json_skip(&r->lex, &r->scratch);
    return any_texts();
}

void prove_list(void)
{
    STUBS(copy_anything);
    PLANTED("core/text/fields.c", "n == TEXTS_MAX", "n > TEXTS_MAX");
    chosen = any_up_to(TEXTS_MAX - 1);
    struct reader r = {any_lex(), any_buf()};
    struct texts list = read_texts(&r);
    CHECK(is_lex(&r.lex) && is_buf(&r.scratch) && is_texts(list));
    REACH(list.n == TEXTS_MAX);
}

void stub_set_field(struct reader *r, const struct field *f, void *at)
{
    CHECK(__CPROVER_same_object(f, fields) && f->name && at == (char *)&token + f->offset);
    was_set = was_set || f == &fields[chosen];
    if (r)
        stub_json_skip(&r->lex, &r->scratch);
}

void prove_field(void)
{
    STUBS(read_texts);
    IGNORES(read_id, read_word); /* the first CHECK shows that they are not called */
    PLANTED("core/text/fields.c", "read_text(r) : \"\"", "read_text(r) : NULL");
    HAVOC(chosen);
    const struct field f = fields[any_up_to(ARRAY_LEN(fields) - 2)];
    CHECK(f.type != FIELD_ID && f.type != FIELD_WORD);
    const char *text;
    struct texts list;
    int64_t number;
    bool flag;
    void *at = f.type == FIELD_TEXT     ? (void *)&text
               : f.type == FIELD_TEXTS  ? (void *)&list
               : f.type == FIELD_NUMBER ? (void *)&number
                                        : (void *)&flag;
    struct reader r = {any_lex(), any_buf()};
    set_field(any_bool() ? &r : NULL, &f, at);
    CHECK(is_lex(&r.lex) && is_buf(&r.scratch));
    CHECK((at != &text || is_string(text)) && (at != &list || is_texts(list)));
    REACH(at == &number && number > 0);
}

/* fields_read calls set_field for each field, which then has a valid value of its type. */
enum rc stub_fields_read(const struct field *table, struct slice json, struct arena *arena,
                         void *out)
{
    CHECK(table == fields && is_slice(json));
    for (const struct field *f = fields; f->name; f++) {
        void *at = (char *)out + f->offset;
        if (f->type == FIELD_TEXT)
            *(const char **)at = any_string(OBJECT_MAX);
        else if (f->type == FIELD_TEXTS)
            *(struct texts *)at = any_texts();
        else if (f->type == FIELD_NUMBER)
            *(int64_t *)at = ANY(int64_t);
        else
            *(bool *)at = any_bool();
    }
    return ANY(enum rc);
}

void prove_object(void)
{
    STUBS(set_field);
    PLANTED("core/text/fields.c", "table; f->name; f++)\n        set_field",
            "table + 1; f->name; f++)\n        set_field");
    chosen = any_up_to(ARRAY_LEN(fields) - 2);
    enum rc rc = fields_read(fields, any_slice(), NULL, &token);
    CHECK(was_set);
    REACH(rc == RC_OK);
}

/* ---- The checks of the fields ---- */

bool enrol_name_is_valid(const char *name)
{
    CHECK(is_string(name));
    return any_bool();
}

bool enrol_address_parse(const char *text, struct address *out)
{
    CHECK(is_string(text) && can_write(out, sizeof(*out)));
    return any_bool();
}

const char *enrol_fingerprint(const char *key, struct arena *arena)
{
    CHECK(is_string(key));
    return any_string(OBJECT_MAX);
}

enum rc token_unwrap(struct slice text, uint8_t version, struct buf *body, struct err *err)
{
    CHECK(is_slice(text));
    havoc_buf(body);
    return ANY(enum rc);
}

bool stub_hub_is_valid(const struct token_hub *h, struct arena *arena)
{
    CHECK(is_hub(h));
    return any_bool();
}

void prove_hub(void)
{
    PLANTED("setup/tunnel/token.c", "*dot = '_';", "dot[1] = '_';");
    const struct token_hub hub = {any_string(OBJECT_MAX), any_string(OBJECT_MAX),
                                  any_string(OBJECT_MAX)};
    bool valid = hub_is_valid(&hub, NULL);
    REACH(valid);
}

void prove_parse(void)
{
    STUBS(fields_read, hub_is_valid);
    PLANTED("setup/tunnel/token.c", "i < out->reach.n", "i <= out->reach.n");
    HAVOC(chosen);
    HAVOC(token);
    enum rc rc = tunnel_token_parse(any_slice(), NULL, &token, NULL);
    CHECK(rc != RC_OK || is_token(&token));
    REACH(rc == RC_OK && token.reach.n > 0);
}
