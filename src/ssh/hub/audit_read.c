/* Reads and verifies an audit log. The file's contents are not trusted. */
#include "core/base/arena.h"
#include "core/base/text.h"
#include "core/text/json_lex.h"
#include "ssh/hub/audit.h"

#include <errno.h>
#include <poll.h>

#define FOLLOW_MS 200 /* interval between checks for new lines */

/* Print a value with escaping and quoting. Clients control parts of the text, and must not be able
 * to inject terminal control sequences or forge a field. */
static void print_value(FILE *out, struct slice value)
{
    char shown[AUDIT_TEXT_MAX * TEXT_SHOWN_MAX];
    text_show(value, shown, sizeof(shown));
    if (!strpbrk(shown, " \"")) {
        fputs(shown, out);
        return;
    }
    putc('"', out);
    for (const char *c = shown; *c; c++)
        fprintf(out, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
    putc('"', out);
}

static void print_event(FILE *out, struct slice json)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct json_lex l = {.all = json};
    bool first = true;
    if (!json_take(&l, '{'))
        return;
    for (size_t i = 0; json_more(&l, '}', &first); i++) {
        struct slice name = json_name(&l, &scratch);
        if (i > 0)
            putc(' ', out);
        if (i > 1) { /* the first two fields (time and event) are printed without names */
            print_value(out, name);
            putc('=', out);
        }
        print_value(out, json_peek(&l) == '"' ? json_text(&l, &scratch) : json_number(&l));
    }
    putc('\n', out);
}

static bool is_selected(const struct audit_reading *r, struct slice json)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf scratch = {0};
    struct audit_summary event = {0};
    struct json_lex l = {.all = json};
    if (!r->selects)
        return true;
    for (bool first = true; json_each(&l, "{}", &first);) {
        struct slice name = json_name(&l, &scratch);
        struct slice *field = slice_is(name, "time")      ? &event.time
                              : slice_is(name, "key")     ? &event.key
                              : slice_is(name, "comment") ? &event.comment
                                                          : NULL;
        if (field)
            *field = arena_copy(&arena, json_text(&l, &scratch));
        else
            json_skip(&l, &scratch);
    }
    return r->selects(r->arg, &event);
}

static void take_line(struct audit_reading *r, struct slice line)
{
    struct slice json;
    r->lines++;
    if (!chain_log_verify_line(r->hash, line, &json)) {
        r->damaged++;
        if (r->shown)
            fflush(r->shown);
        fprintf(r->complaints,
                "%s:%zu: the hash chain is broken at line %zu: the line was changed or added, or "
                "earlier lines were removed\n",
                r->path, r->lines, r->lines);
        if (line.n >= CHAIN_LOG_HASH_LEN) /* resume the chain from this line's hash */
            memcpy(r->hash, line.p, CHAIN_LOG_HASH_LEN);
    }
    if (r->shown && is_selected(r, json))
        print_event(r->shown, json);
}

/* Return true if the file's last line is valid except that its newline was replaced by another
 * byte. An interrupted write cannot cause that, so the line counts as damaged. */
static bool has_wrong_end(struct audit_reading r, struct slice line)
{
    return line.n > 0 &&
           chain_log_verify_line(r.hash, slice_of(line.p, line.n - 1), &(struct slice){0});
}

bool audit_read(struct audit_reading *r, FILE *file)
{
    AUTO(buf_fini) struct buf line = {0};
    /* bytes read since the last newline; `line` keeps only the first AUDIT_LINE_MAX */
    off_t incomplete = 0;
    for (int c; (c = getc(file)) != EOF;) {
        incomplete++;
        if (c == '\n') {
            incomplete = 0;
            take_line(r, buf_slice(&line));
            buf_clear(&line);
        } else if (line.n < AUDIT_LINE_MAX) {
            buf_append_u8(&line, (uint8_t)c);
        }
    }
    if (ferror(file))
        return false;
    if (r->grows)
        return fseeko(file, -incomplete, SEEK_CUR) == 0;
    if (has_wrong_end(*r, buf_slice(&line)))
        take_line(r, buf_slice(&line));
    else if (line.n > 0)
        fprintf(
            r->complaints,
            "%s:%zu: ignoring the incomplete last line, which a crash or a full disk can cause\n",
            r->path, r->lines + 1);
    return true;
}

static void begin_chain(struct audit_reading *r)
{
    r->lines = 0;
    r->hash[0] = '\0';
}

/* Print new events as they arrive, like tail -F, until the program that reads our output (r->shown)
 * closes it. Returns false, with errno set, if the log cannot be read. */
static bool follow(struct audit_reading *r, FILE **file)
{
    char first[CHAIN_LOG_HASH_LEN] = {0};
    struct pollfd output = {.fd = fileno(r->shown)};
    r->grows = true;
    do {
        if (chain_log_was_emptied(fileno(*file), first)) {
            rewind(*file);
            begin_chain(r);
        }
        bool renamed = chain_log_was_renamed(fileno(*file), r->path);
        if (!audit_read(r, *file))
            return false;
        if (renamed) {
            fclose(*file);
            *file = fopen(r->path, "re");
            begin_chain(r);
            first[0] = '\0';
        }
    } while (*file && fflush(r->shown) == 0 && poll(&output, 1, FOLLOW_MS) <= 0);
    return *file != NULL;
}

bool audit_read_path(struct audit_reading *r, bool follows)
{
    FILE *file = fopen(r->path, "re");
    /* ftello fails on a pipe. A pipe needs no follow(): it cannot be rotated, and reading it
     * already waits for new lines. */
    bool readable = file && (follows && ftello(file) == 0 ? follow(r, &file) : audit_read(r, file));
    if (!readable)
        fprintf(
            r->complaints,
            "cannot read %s: %s; give the path of the audit log, or the hub's -f or --state-dir\n",
            r->path, strerrordesc_np(errno));
    if (file)
        fclose(file);
    return readable && r->damaged == 0;
}
