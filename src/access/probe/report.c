/* report - the findings of `moat probe`, their text and JSON forms, and the exit status. */
#include "access/probe/report.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/json_write.h"

#include <stdlib.h>

/* A longer target does not widen the column for the other lines. */
#define TARGET_COLUMNS_MAX 40

static const struct {
    const char *json;
    const char *text;
} verdicts[] = {
    [PROBE_ALLOWED] = {"allowed", "allowed"},
    [PROBE_DENIED] = {"denied", "denied"},
    [PROBE_EXCESS] = {"excess", "ALLOWED, but not in the file"},
    [PROBE_MISSING] = {"missing", "DENIED, but in the file"},
    [PROBE_INHERENT] = {"inherent", "allowed by the server itself"},
    [PROBE_UNDECIDED] = {"unknown", "could not tell"},
    [PROBE_SKIPPED] = {"not-tried", "not tried"},
};

void probe_report_fini(struct probe_report *r)
{
    free(r->v);
    free(r->notes);
    arena_fini(&r->arena);
    *r = (struct probe_report){0};
}

static const char *copy(struct probe_report *r, const char *text)
{
    return text ? arena_string(&r->arena, slice_str(text)) : NULL;
}

const char *probe_report_printf(struct probe_report *r, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    return copy(r, text);
}

static struct key_set copy_keys(struct arena *a, struct key_set keys)
{
    struct key_interval *v = arena_alloc(a, keys.n * sizeof(*v));
    for (size_t i = 0; i < keys.n; i++)
        v[i] = (struct key_interval){arena_copy(a, keys.v[i].from), arena_copy(a, keys.v[i].to)};
    return (struct key_set){v, keys.n};
}

void probe_report_add(struct probe_report *r, const struct probe_finding *finding)
{
    struct probe_finding f = *finding;
    f.action = copy(r, f.action);
    f.target = copy(r, f.target);
    f.detail = copy(r, f.detail);
    f.keys = copy_keys(&r->arena, f.keys);
    r->v = mem_realloc(r->v, (r->n + 1) * sizeof(*r->v));
    r->v[r->n++] = f;
}

void probe_report_note(struct probe_report *r, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    r->notes = mem_realloc(r->notes, (r->notes_n + 1) * sizeof(*r->notes));
    r->notes[r->notes_n++] = copy(r, text);
}

enum probe_verdict probe_report_verdict(const struct probe_report *r, bool allowed, bool given)
{
    if (!r->file || allowed == given)
        return allowed ? PROBE_ALLOWED : PROBE_DENIED;
    return allowed ? PROBE_EXCESS : PROBE_MISSING;
}

static size_t count(const struct probe_report *r, enum probe_verdict verdict)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n; i++)
        n += r->v[i].verdict == verdict;
    return n;
}

int probe_report_status(const struct probe_report *r, bool strict)
{
    if (count(r, PROBE_EXCESS) > 0)
        return 1;
    if (strict && r->file && count(r, PROBE_MISSING) + count(r, PROBE_INHERENT) > 0)
        return 1;
    return count(r, PROBE_UNDECIDED) > 0 ? 2 : 0;
}

/* ---- Text ---- */

/* Append text so that it cannot control the terminal. Returns the number of characters. */
static size_t append_shown(struct buf *out, const char *text)
{
    AUTO(mem_free_at) char *shown = text_shown(slice_str(text));
    buf_append_str(out, shown);
    size_t characters = 0;
    for (const char *c = shown; *c; c++)
        characters += ((uint8_t)*c & 0xc0) != 0x80;
    return characters;
}

static void append_column(struct buf *out, const char *text, size_t columns)
{
    size_t used = append_shown(out, text ? text : "");
    buf_printf(out, "%*s", (int)(used < columns ? columns - used : 0) + 2, "");
}

static void append_line(struct buf *out, const char *label, const char *text)
{
    buf_append_str(out, label);
    append_shown(out, text);
    buf_append_u8(out, '\n');
}

static void append_findings(const struct probe_report *r, struct buf *out)
{
    size_t action_columns = strlen("action");
    size_t target_columns = strlen("target");
    for (size_t i = 0; i < r->n; i++) {
        size_t action = strlen(r->v[i].action);
        size_t target = r->v[i].target ? strlen(r->v[i].target) : 0;
        if (action > action_columns)
            action_columns = action;
        if (target > target_columns && target <= TARGET_COLUMNS_MAX)
            target_columns = target;
    }
    append_column(out, "action", action_columns);
    append_column(out, "target", target_columns);
    buf_append_str(out, "result\n");
    for (size_t i = 0; i < r->n; i++) {
        const struct probe_finding *f = &r->v[i];
        append_column(out, f->action, action_columns);
        append_column(out, f->target, target_columns);
        buf_append_str(out, f->verdict == PROBE_EXCESS && !r->file ? "ALLOWED"
                                                                   : verdicts[f->verdict].text);
        if (f->line)
            buf_printf(out, f->verdict == PROBE_ALLOWED ? ", as in line %u" : " (line %u)",
                       f->line);
        append_line(out, f->detail ? ": " : "", f->detail ? f->detail : "");
    }
}

static void append_count(struct buf *out, const char *start, size_t n, const char *noun,
                         const char *rest)
{
    if (n > 0)
        buf_printf(out, "; %s%zu %s%s%s", start, n, noun, n == 1 ? "" : "s", rest);
}

static void append_summary(const struct probe_report *r, bool strict, struct buf *out)
{
    static const char *const results[] = {"passed", "FAILED", "incomplete"};
    size_t excess = count(r, PROBE_EXCESS);
    size_t undecided = count(r, PROBE_UNDECIDED);
    buf_printf(out, "\n%s: ", results[probe_report_status(r, strict)]);
    if (excess > 0)
        buf_printf(out, "%zu right%s beyond ", excess, excess == 1 ? "" : "s");
    else
        buf_append_str(out, undecided > 0 ? "found nothing beyond " : "nothing beyond ");
    append_shown(out,
                 r->file ? r->file : "what a tunnel's key needs (forwards for single addresses)");
    append_count(out, "the server lacks ", count(r, PROBE_MISSING), "right", " of the file");
    append_count(out, "the server itself gives ", count(r, PROBE_INHERENT), "more right",
                 ", which no access file can remove");
    append_count(out, "", undecided, "attempt", " got no definite answer");
    buf_append_u8(out, '\n');
}

void probe_report_text(const struct probe_report *r, bool strict, struct buf *out)
{
    buf_append_str(out, "server: ");
    append_shown(out, r->url);
    append_line(out, r->server ? ", " : "", r->server ? r->server : "");
    if (r->user)
        append_line(out, "user:   ", r->user);
    for (size_t i = 0; i < r->notes_n; i++)
        append_line(out, "note:   ", r->notes[i]);
    buf_append_u8(out, '\n');
    append_findings(r, out);
    if (r->file || r->forwards_only)
        append_summary(r, strict, out);
}

/* ---- JSON ---- */

static void put_text(struct json_writer *w, const char *name, const char *text)
{
    if (text)
        json_put_value(w, name, STR(text));
}

static void put_keys(struct json_writer *w, struct key_set keys)
{
    json_begin_array(w, "keys");
    for (size_t i = 0; i < keys.n; i++) {
        json_begin_object(w, NULL);
        json_base64(json_next(w, "from"), keys.v[i].from);
        if (keys.v[i].to.n > 0)
            json_base64(json_next(w, "to"), keys.v[i].to);
        json_end(w);
    }
    json_end(w);
}

static void put_finding(struct json_writer *w, const struct probe_finding *f)
{
    json_begin_object(w, NULL);
    put_text(w, "action", f->action);
    put_text(w, "target", f->target);
    put_text(w, "verdict", verdicts[f->verdict].json);
    if (f->line)
        JSON_PUT(w, "line", U64(f->line));
    put_text(w, "detail", f->detail);
    if (f->keys.n > 0)
        put_keys(w, f->keys);
    json_end(w);
}

void probe_report_json(const struct probe_report *r, bool strict, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_GO);
    put_text(&w, "url", r->url);
    put_text(&w, "server", r->server);
    put_text(&w, "user", r->user);
    put_text(&w, "file", r->file);
    JSON_PUT(&w, "status", I64(probe_report_status(r, strict)));
    json_begin_array(&w, "notes");
    for (size_t i = 0; i < r->notes_n; i++)
        put_text(&w, NULL, r->notes[i]);
    json_end(&w);
    json_begin_array(&w, "findings");
    for (size_t i = 0; i < r->n; i++)
        put_finding(&w, &r->v[i]);
    json_finish_line(&w);
}
