#include "core/text/fields.h"

#include "core/text/json_lex.h"
#include "core/text/json_write.h"

#include <inttypes.h>

void texts_add(struct texts *list, struct arena *arena, const char *text)
{
    const char **v = arena_alloc(arena, (list->n + 1) * sizeof(*v));
    for (size_t i = 0; i < list->n; i++)
        v[i] = list->v[i];
    v[list->n] = arena_string(arena, slice_str(text));
    *list = (struct texts){v, list->n + 1};
}

bool texts_contain(struct texts list, const char *text)
{
    for (size_t i = 0; i < list.n; i++)
        if (strcmp(list.v[i], text) == 0)
            return true;
    return false;
}

/* ---- Writing ---- */

static void write_texts(struct json_writer *w, const char *name, const struct texts *list)
{
    if (list->n == 0)
        return;
    json_begin_array(w, name);
    for (size_t i = 0; i < list->n; i++)
        json_put_value(w, NULL, STR(list->v[i]));
    json_end(w);
}

static void write_field(struct json_writer *w, const struct field *f, const void *at)
{
    if (f->type == FIELD_TEXT && *(const char *const *)at && **(const char *const *)at)
        json_put_value(w, f->name, STR(*(const char *const *)at));
    else if (f->type == FIELD_TEXTS)
        write_texts(w, f->name, at);
    else if (f->type == FIELD_NUMBER && *(const int64_t *)at > 0)
        json_put_value(w, f->name, I64(*(const int64_t *)at));
    else if (f->type == FIELD_ID && *(const uint64_t *)at)
        JSON_PUT_RAW(w, f->name, "\"%" PRIx64 "\"", *(const uint64_t *)at);
    else if (f->type == FIELD_BOOL && *(const bool *)at)
        json_put_value(w, f->name, BOOL(true));
    else if (f->type == FIELD_WORD)
        json_put_value(w, f->name, STR(f->words[*(const unsigned *)at]));
}

void fields_write(const struct field *table, const void *from, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    for (const struct field *f = table; f->name; f++)
        write_field(&w, f, (const char *)from + f->offset);
    json_finish(&w);
}

/* ---- Reading ---- */

struct reader {
    struct json_lex lex;
    struct buf scratch;
    struct arena *arena;
};

static void reject(struct reader *r)
{
    json_fail_unexpected(&r->lex, r->lex.at);
}

static const char *read_text(struct reader *r)
{
    struct slice text = json_text(&r->lex, &r->scratch);
    if (slice_has_byte(text, '\0'))
        reject(r);
    return arena_string(r->arena, text);
}

static struct texts read_texts(struct reader *r)
{
    const char *v[TEXTS_MAX];
    size_t n = 0;
    for (bool first = true; json_each(&r->lex, "[]", &first);) {
        if (n == TEXTS_MAX)
            reject(r);
        else
            v[n++] = read_text(r);
    }
    const char **kept = arena_alloc(r->arena, (n + 1) * sizeof(*kept));
    memcpy(kept, v, n * sizeof(*kept));
    return (struct texts){kept, n};
}

static int64_t read_number(struct reader *r)
{
    struct slice text = json_number(&r->lex);
    bool negative = false;
    uint64_t n = 0;
    /* Accept only values below INT64_MAX / 4. A value may be a time, and callers must be able to
     * add several of them without overflow. */
    if (r->lex.failed == RC_OK && json_number_whole(text, &negative, &n) && !negative &&
        n < INT64_MAX / 4)
        return (int64_t)n;
    reject(r);
    return 0;
}

static uint64_t read_id(struct reader *r)
{
    struct slice text = json_text(&r->lex, &r->scratch);
    uint64_t id = 0;
    for (size_t i = 0; i < text.n; i++) {
        if (hex_digit(text.p[i]) < 0 || i >= 2 * sizeof(id))
            reject(r);
        id = id << 4 | (hex_digit(text.p[i]) & 15);
    }
    return id;
}

static bool read_bool(struct reader *r)
{
    if (json_take_word(&r->lex, "true"))
        return true;
    if (!json_take_word(&r->lex, "false"))
        reject(r);
    return false;
}

static unsigned read_word(struct reader *r, const char *const *words)
{
    struct slice text = json_text(&r->lex, &r->scratch);
    for (unsigned i = 0; words[i]; i++)
        if (slice_is(text, words[i]))
            return i;
    reject(r);
    return 0;
}

/* Read a field's value into `at`. If r is NULL, store the default for a missing field. */
static void set_field(struct reader *r, const struct field *f, void *at)
{
    switch (f->type) {
    case FIELD_TEXT:
        *(const char **)at = r ? read_text(r) : "";
        break;
    case FIELD_TEXTS:
        *(struct texts *)at = r ? read_texts(r) : (struct texts){0};
        break;
    case FIELD_NUMBER:
        *(int64_t *)at = r ? read_number(r) : 0;
        break;
    case FIELD_ID:
        *(uint64_t *)at = r ? read_id(r) : 0;
        break;
    case FIELD_BOOL:
        *(bool *)at = r && read_bool(r);
        break;
    case FIELD_WORD:
        *(unsigned *)at = r ? read_word(r, f->words) : 0;
        break;
    }
}

enum rc fields_read(const struct field *table, struct slice json, struct arena *arena, void *out)
{
    struct reader r = {.lex.all = json, .arena = arena};
    for (const struct field *f = table; f->name; f++)
        set_field(NULL, f, (char *)out + f->offset);
    json_expect(&r.lex, '{');
    for (bool first = true; json_more(&r.lex, '}', &first);) {
        struct slice name = json_name(&r.lex, &r.scratch);
        const struct field *f = table;
        while (f->name && !slice_is(name, f->name))
            f++;
        if (f->name)
            set_field(&r, f, (char *)out + f->offset);
        else
            json_skip(&r.lex, &r.scratch);
    }
    (void)json_peek(&r.lex);
    buf_fini(&r.scratch);
    return r.lex.failed == RC_OK && r.lex.at == json.n ? RC_OK : RC_MALFORMED;
}
