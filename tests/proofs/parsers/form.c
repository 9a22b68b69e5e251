/* Query strings and forms, URL-encoded or multipart, for all inputs.
 *
 * The parser counts the separators to size its array, and then fills the array without a bounds
 * check. lib/rpc_separators.h lets the proofs know that both passes find the same separators. */
#include "lib/rpc_separators.h"
/* The search models must come first. */
#include "lib/arena.h"
#include "lib/text.h"
/* The models must come first. */
#include "etcd/rpc/form.h"

STUBS(slice_skip, slice_is, slice_eq_fold);

/* The index of a pair. It is arbitrary, so what is proved for it holds for all pairs. */
static size_t chosen;
static size_t room;  /* the number of pairs that fit into f->v */
static size_t total; /* the number of separators in the whole text */

static bool has_pairs(const struct form_pair *v, size_t n)
{
    return chosen >= n || (is_slice(v[chosen].name) && is_slice(v[chosen].value));
}

/* Return an array of `size` pairs, of which the first n are valid. */
static struct form_pair *any_pairs(size_t size, size_t n)
{
    struct form_pair *v = mem_alloc(size * sizeof(struct form_pair));
    if (chosen < n)
        v[chosen] = (struct form_pair){any_slice(), any_slice()};
    return v;
}

static bool is_form(const struct form *f)
{
    return f->n <= room && can_write(f->v, room * sizeof(*f->v)) && has_pairs(f->v, f->n);
}

static struct form any_form_in_room(void)
{
    size_t n = any_up_to(room);
    return (struct form){any_pairs(room, n), n, ANY(const char *), ANY(const char *)};
}

static bool fits(const struct form *f, struct slice text)
{
    return separators(text) < room - f->n;
}

#define LOOP_make_room_1                                                                           \
    INDUCTION(more - 1 + separators(text) == total && more - 1 <= FORM_PAIRS_MAX,                  \
              havoc_slice(&text), HAVOC(more), HAVOC(at))
#define LOOP_make_room_2                                                                           \
    INDUCTION(i <= f->n && can_write(v, (f->n + more) * sizeof(*v)) && has_pairs(v, i),            \
              i = any_up_to(f->n), v = any_pairs(f->n + more, i))
#define LOOP_form_parse_1                                                                          \
    INDUCTION(is_form(f) && (text.n == 0 || fits(f, text)), havoc_slice(&text),                    \
              first = any_bool(), *f = any_form_in_room())
#define LOOP_parse_parts_1                                                                         \
    INDUCTION(is_form(f) && (!good || (separator.p && fits(f, body))), havoc_slice(&body),         \
              HAVOC(part), good = any_bool(), *f = any_form_in_room())
#define LOOP_read_part_1                                                                           \
    INDUCTION(true, havoc_slice(&part), HAVOC(line), havoc_slice(&out->name),                      \
              havoc_slice(&out->value))
#define LOOP_note_escape_1 INDUCTION(true, HAVOC(i), havoc_buf(&text))
#define LOOP_form_value_1  INDUCTION(true, i = chosen)
#define LOOP_form_has_1    INDUCTION(true, i = chosen)

#include "etcd/rpc/form.c"

/* A form starts empty. Its callers parse a body and a query into it, and each of them adds at most
 * FORM_PAIRS_MAX pairs. */
static struct form any_form(size_t parsed)
{
    HAVOC(chosen);
    room = any_up_to(parsed * FORM_PAIRS_MAX);
    struct form f = any_form_in_room();
    room = f.n;
    return f;
}

/* media_type.c proves the real functions. */
const char *media_type_parse(struct slice text, struct media_type *out)
{
    CHECK(is_slice(text));
    out->type = any_slice();
    out->n = any_up_to(MEDIA_TYPE_PARAMETERS_MAX);
    return any_bool() ? "an error" : NULL;
}

struct slice media_type_parameter(const struct media_type *t, const char *name)
{
    CHECK(t->n <= MEDIA_TYPE_PARAMETERS_MAX); /* fails unless media_type_parse has set *t */
    return any_slice();
}

/* ---- The parts ---- */

void prove_room(void)
{
    STUBS(memmem);
    PLANTED("etcd/rpc/form.c", "size_t more = 1;", "size_t more = 0;");
    struct form f = any_form(1);
    struct slice text = any_slice();
    size_t before = f.n;
    separator = any_slice();
    ASSUME(separator.n > 0); /* stub_make_room checks this */
    total = separators(text);
    bool made = make_room(&f, text, separator, NULL);
    room += made ? total + 1 : 0;
    CHECK((!made || total < FORM_PAIRS_MAX) && f.n == before && is_form(&f));
    REACH(made && total > 1 && chosen < f.n);
}

bool stub_make_room(struct form *f, struct slice text, struct slice between, struct arena *arena)
{
    CHECK(is_form(f) && f->n <= FORM_PAIRS_MAX && is_slice(text));
    CHECK(is_slice(between) && between.n > 0);
    separator = between;
    if (separators(text) >= FORM_PAIRS_MAX || any_bool())
        return false;
    room = f->n + separators(text) + 1;
    f->v = any_pairs(room, f->n);
    return true;
}

/* These two stubs prove that the error text is terminated. */
void stub_buf_append(struct buf *b, const void *p, size_t n)
{
    CHECK(n > 0 && can_read(p, n));
    buf_extend(b, n)[n - 1] = ((const uint8_t *)p)[n - 1];
}

struct slice stub_arena_copy(struct arena *a, struct slice s)
{
    CHECK(s.n > 0 && s.p[s.n - 1] == '\0');
    return any_slice_of(s.n);
}

void prove_escapes(void)
{
    STUBS(buf_append, arena_copy);
    PLANTED("etcd/rpc/form.c", "rest.n < 3 ? rest.n : 3", "3");
    struct form f = {.error = ANY(const char *)};
    struct slice out;
    bool valid = unescape(&f, any_slice(), NULL, &out);
    CHECK(is_slice(out));
    REACH(!valid);
}

bool stub_unescape(struct form *f, struct slice in, struct arena *arena, struct slice *out)
{
    CHECK(is_slice(in));
    HAVOC(f->error);
    *out = any_slice();
    return any_bool();
}

void prove_part(void)
{
    PLANTED("etcd/rpc/form.c", "before->n + mark.n)", "before->n + mark.n + 1)");
    struct form_pair pair;
    bool valid = read_part(any_slice(), &pair);
    CHECK(is_slice(pair.name) && is_slice(pair.value));
    REACH(valid);
}

bool stub_read_part(struct slice part, struct form_pair *out)
{
    CHECK(is_slice(part));
    *out = (struct form_pair){any_slice(), any_slice()};
    return any_bool();
}

/* ---- Whole forms ---- */

void prove_query(void)
{
    STUBS(make_room, unescape, memchr);
    PLANTED("etcd/rpc/form.c", "next = &f->v[f->n]", "next = &f->v[f->n + 1]");
    struct form f = any_form(1);
    size_t before = f.n;
    form_parse(&f, any_slice(), NULL);
    CHECK(is_form(&f) && f.n <= before + FORM_PAIRS_MAX);
    REACH(f.n > before);
}

void stub_form_parse(struct form *f, struct slice text, struct arena *arena)
{
    CHECK(is_form(f) && f->n == 0 && is_slice(text));
    room = any_up_to(FORM_PAIRS_MAX);
    *f = any_form_in_room();
}

void prove_body(void)
{
    STUBS(make_room, read_part, form_parse, memmem);
    PLANTED("etcd/rpc/form.c", "make_room(f, body,", "make_room(f, boundary,");
    struct form f = any_form(0);
    form_parse_body(&f, any_slice(), any_slice(), NULL);
    CHECK(is_form(&f) && f.n <= FORM_PAIRS_MAX);
    REACH(separator.p && f.n > 0);
}

void prove_lookup(void)
{
    PLANTED("etcd/rpc/form.c", "return f->v[i].value", "return f->v[i + 1].value");
    struct form f = any_form(2);
    const char *name = any_string(OBJECT_MAX);
    struct slice value = {0};
    bool found = false;
    if (any_bool())
        value = form_value(&f, name);
    else
        found = form_has(&f, name, any_slice());
    CHECK(is_slice(value));
    REACH(found);
}
