#include "pki/cfssl/doc.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/value.h"
#include "core/os/atomic_file.h"
#include "core/text/json_lex.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Parsing ---- */

/* Return the length of the comment at the start of s, or 0 if there is none. *unclosed records that
 * a block comment has no end. No later one can have an end then, and searching for each would take
 * quadratic time. */
static size_t comment_len(struct slice s, bool *unclosed)
{
    if (s.n > 1 && s.p[0] == '/' && s.p[1] == '*') {
        const uint8_t *end = *unclosed ? NULL : memmem(s.p + 2, s.n - 2, "*/", 2);
        *unclosed = !end;
        return end ? (size_t)(end - s.p) + 2 : 0;
    }
    if (s.p[0] != '#' && (s.n < 2 || s.p[0] != '/' || s.p[1] != '/'))
        return 0;
    return slice_before(s, '\n').n;
}

/* Replace comments, trailing commas and the byte-order mark with spaces. All other bytes keep their
 * positions, so that errors have the correct line and column. */
static void blank_out(struct buf *b)
{
    size_t comma = 0; /* 1 + the offset of a comma that may be trailing; 0 if there is none */
    bool unclosed = false;
    if (slice_has_prefix(buf_slice(b), SLICE_LIT(JSON_MARK)))
        memset(b->p, ' ', strlen(JSON_MARK));
    for (size_t i = 0; i < b->n; i++) {
        size_t n = comment_len(slice_skip(buf_slice(b), i), &unclosed);
        uint8_t c = b->p[i];
        if (n > 0) {
            for (; n > 0; n--, i++)
                b->p[i] = b->p[i] == '\n' ? '\n' : ' ';
            i--;
            continue;
        }
        if (c == '"')
            for (i++; i < b->n && b->p[i] != '"'; i++)
                i += b->p[i] == '\\';
        if ((c == '}' || c == ']') && comma > 0)
            b->p[comma - 1] = ' ';
        if (c == ',')
            comma = i + 1;
        else if (c != ' ' && c != '\t' && c != '\r' && c != '\n')
            comma = 0;
    }
}

struct reader {
    struct doc *t;
    struct json_lex lex;
    struct buf scratch;
};

static struct node *read_node(struct reader *r, unsigned depth)
{
    struct node *n = arena_zalloc(&r->t->arena, sizeof(*n));
    uint8_t c = json_peek(&r->lex);
    n->at = r->lex.at;
    if (c == '{' || c == '[') {
        struct node **end = &n->first;
        bool first = true;
        n->kind = c == '{' ? NODE_OBJECT : NODE_ARRAY;
        json_take(&r->lex, c);
        if (depth == DOC_DEPTH_MAX)
            json_fail(&r->lex, RC_LIMIT, n->at, "the JSON is nested too deeply");
        while (json_more(&r->lex, c == '{' ? '}' : ']', &first)) {
            struct slice name = {0};
            if (c == '{')
                name = json_name(&r->lex, &r->scratch);
            name = arena_copy(&r->t->arena, name);
            *end = read_node(r, depth + 1);
            (*end)->name = name;
            end = &(*end)->next;
        }
    } else if (c == '"') {
        n->kind = NODE_STRING;
        struct slice text = json_text(&r->lex, &r->scratch);
        if (slice_has_byte(text, 0))
            json_fail(&r->lex, RC_UNSUPPORTED, n->at, "a string contains a NUL byte");
        n->text = arena_string(&r->t->arena, text);
    } else if (json_take_word(&r->lex, "true") || json_take_word(&r->lex, "false")) {
        n->kind = NODE_BOOL;
        n->truth = c == 't';
    } else if (!json_take_word(&r->lex, "null")) {
        n->kind = NODE_NUMBER;
        n->text = arena_string(&r->t->arena, json_number(&r->lex));
    }
    return n;
}

static const char *shown(const struct doc *t)
{
    return strcmp(t->path, "-") == 0 ? "standard input" : t->path;
}

static enum rc bad_text(struct cfssl *c, enum cfssl_code code, const char *before,
                        const struct doc *t, const struct json_lex *l)
{
    const char *why = strstr(l->why, "): ");
    size_t line;
    size_t column;
    json_position(l->all, l->failed_at, &line, &column);
    bool empty = l->failed_at == l->all.n;
    bool comma = !empty && l->all.p[l->failed_at] == '"';
    (void)cfssl_fail(c, code, "%s%s", before,
                     empty || !why ? "unexpected end of JSON input" : why + strlen("): "));
    (void)err_set(&c->help, RC_INVALID, "%s:%zu:%zu: %s", shown(t), line, column,
                  t->bytes.n == 0
                      ? "the input is empty; check whether the command that writes it failed"
                  : empty ? "a closing bracket or quotation mark is missing"
                  : l->failed != RC_MALFORMED
                      ? "the input is JSON, but exceeds a limit or contains an unsupported value"
                  : comma ? "a comma may be missing before this position in the JSON"
                          : "invalid JSON");
    return RC_INVALID;
}

enum rc doc_parse(struct cfssl *c, enum cfssl_code code, const char *before, struct doc *t)
{
    blank_out(&t->bytes);
    struct reader r = {.t = t, .lex.all = buf_slice(&t->bytes)};
    /* Reserve the maximum size now, because growing the buffer would leave copies of secrets in
     * freed memory. */
    buf_reserve(&r.scratch, t->bytes.n);
    t->warnings = arena_zalloc(&t->arena, sizeof(*t->warnings));
    t->root = read_node(&r, 0);
    json_peek(&r.lex);
    if (r.lex.at < r.lex.all.n)
        json_fail_unexpected(&r.lex, r.lex.at);
    secret_buf_fini(&r.scratch);
    return r.lex.failed == RC_OK ? RC_OK : bad_text(c, code, before, t, &r.lex);
}

enum rc doc_read(struct cfssl *c, const char *path, enum cfssl_code code, const char *before,
                 struct doc *out)
{
    struct err err = {0};
    *out = (struct doc){.path = path};
    if (atomic_file_read(path, &out->bytes, &err) != RC_OK)
        return cfssl_fail(c, code, "%s", err.text);
    return doc_parse(c, code, before, out);
}

void doc_fini(struct doc *t)
{
    secret_buf_fini(&t->bytes); /* the input may contain private keys */
    arena_wipe(&t->arena);
    arena_fini(&t->arena);
    *t = (struct doc){0};
}

/* ---- Hints and warnings ---- */

static char *format_with_position(const struct doc *t, const struct node *n, const char *fmt,
                                  va_list args) PRINTF(3, 0);
static char *format_with_position(const struct doc *t, const struct node *n, const char *fmt,
                                  va_list args)
{
    size_t line;
    size_t column;
    json_position(buf_slice(&t->bytes), n->at, &line, &column);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    return mem_printf("%s:%zu:%zu: %s", shown(t), line, column, text);
}

void doc_help(struct cfssl *c, const struct doc *t, const struct node *n, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = format_with_position(t, n, fmt, args);
    va_end(args);
    (void)err_set(&c->help, RC_INVALID, "%s", text);
}

void doc_warn(const struct cfssl *c, const struct doc *t, const struct node *n, const char *fmt,
              ...)
{
    if (++*t->warnings == DOC_WARNINGS_MAX + 1)
        cfssl_log(c, CFSSL_WARNING, "%s: further warnings are omitted", shown(t));
    if (*t->warnings > DOC_WARNINGS_MAX)
        return;
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = format_with_position(t, n, fmt, args);
    va_end(args);
    cfssl_log(c, CFSSL_WARNING, "%s", text);
}

/* ---- Reading fields ---- */

struct node *doc_member(const struct node *object, const char *name)
{
    struct node *found = NULL;
    for (struct node *n = object ? object->first : NULL; n; n = n->next) {
        if (!slice_eq_fold(n->name, slice_str(name)))
            continue;
        n->asked = true;
        found = n;
    }
    return found && found->kind == NODE_NULL ? NULL : found;
}

enum rc doc_expect(struct cfssl *c, const struct doc *t, const struct node *n, const char *name,
                   enum node_kind kind)
{
    static const char *const kinds[] = {"null",     "true or false", "a number",
                                        "a string", "a list [ ]",    "an object { }"};
    if (!n || n->kind == kind)
        return RC_OK;
    doc_help(c, t, n, "\"%s\" must be %s, not %s", name, kinds[kind], kinds[n->kind]);
    return cfssl_fail(c, CFSSL_PLAIN, "json: cannot unmarshal %s into \"%s\"", kinds[n->kind],
                      name);
}

enum rc doc_string(struct cfssl *c, const struct doc *t, const struct node *object,
                   const char *name, const char **out)
{
    const struct node *n = doc_member(object, name);
    enum rc rc = doc_expect(c, t, n, name, NODE_STRING);
    if (rc == RC_OK && n)
        *out = n->text;
    return rc;
}

enum rc doc_bool(struct cfssl *c, const struct doc *t, const struct node *object, const char *name,
                 bool *out)
{
    const struct node *n = doc_member(object, name);
    enum rc rc = doc_expect(c, t, n, name, NODE_BOOL);
    if (rc == RC_OK && n)
        *out = n->truth;
    return rc;
}

enum rc doc_unsigned(struct cfssl *c, const struct doc *t, const struct node *object,
                     const char *name, unsigned *out)
{
    const struct node *n = doc_member(object, name);
    uint64_t value = 0;
    struct err err = {0};
    if (!n)
        return RC_OK;
    if (n->kind != NODE_STRING) { /* also accept a quoted number, such as "2048" */
        enum rc rc = doc_expect(c, t, n, name, NODE_NUMBER);
        if (rc != RC_OK)
            return rc;
    }
    if (value_uint(slice_str(n->text), VALUE_ONES, INT32_MAX, &value, &err) != RC_OK) {
        doc_help(c, t, n, "\"%s\": %s", name, err.text);
        return cfssl_fail(c, CFSSL_PLAIN, "json: cannot unmarshal %s into \"%s\"", n->text, name);
    }
    *out = (unsigned)value;
    return RC_OK;
}

enum rc doc_path_length(struct cfssl *c, const struct doc *t, const struct node *object,
                        const char *name, unsigned *out)
{
    const struct node *n = doc_member(object, name);
    bool has_text = n && (n->kind == NODE_NUMBER || n->kind == NODE_STRING);
    if (has_text && strcmp(n->text, "-1") == 0)
        return RC_OK;
    return doc_unsigned(c, t, object, name, out);
}

void doc_warn_unknown(const struct cfssl *c, const struct doc *t, const struct node *object)
{
    for (const struct node *n = object->first; n; n = n->next)
        if (!n->asked)
            doc_warn(c, t, n, "ignoring the unknown field \"%.*s\"", (int)n->name.n,
                     (const char *)n->name.p);
}
