/* `moat hub audit verify` and `show` (docs/formats/audit.md). They hold one line at a time. */
#include "authority/record.h"
#include "base/mem.h"
#include "base/text.h"
#include "cmd/hub.h"
#include "hub/audit.h"
#include "wire/json_lex.h"

#include <errno.h>
#include <stdio.h>

struct reading {
    const char *path;
    size_t lines;
    size_t damaged;
    char hash[RECORD_HASH_LEN + 1];
};

/* Strangers have written parts of it: they must neither steer the terminal nor forge a field. */
static void print_value(struct slice value)
{
    char shown[AUDIT_TEXT_MAX * TEXT_SHOWN_MAX];
    text_show(value, shown, sizeof(shown));
    if (!strpbrk(shown, " \"")) {
        fputs(shown, stdout);
        return;
    }
    putchar('"');
    for (const char *c = shown; *c; c++)
        printf("%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
    putchar('"');
}

static void print_event(struct slice json)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct json_lex l = {.all = json};
    bool first = true;
    if (!json_take(&l, '{'))
        return;
    for (size_t i = 0; json_more(&l, '}', &first); i++) {
        struct slice name = json_name(&l, &scratch);
        if (i > 0)
            putchar(' ');
        if (i > 1) { /* the time and the event speak for themselves */
            print_value(name);
            putchar('=');
        }
        print_value(json_peek(&l) == '"' ? json_string(&l, &scratch) : json_number(&l));
    }
    putchar('\n');
}

static void take_line(struct reading *r, struct slice line, bool shows)
{
    struct slice json;
    r->lines++;
    if (!record_follows(r->hash, line, &json)) {
        r->damaged++;
        fflush(stdout);
        fprintf(stderr,
                "%s:%zu: the chain is broken at line %zu: it was changed or added, or lines before "
                "it were removed\n",
                r->path, r->lines, r->lines);
        if (line.n >= RECORD_HASH_LEN) /* so that what follows is judged by itself */
            memcpy(r->hash, line.p, RECORD_HASH_LEN);
    }
    if (shows)
        print_event(json);
}

/* No torn write leaves a whole line with another byte in the place of its end. */
static bool has_wrong_end(struct reading r, struct slice line)
{
    return line.n > 0 && record_follows(r.hash, slice_of(line.p, line.n - 1), &(struct slice){0});
}

static bool take_lines(struct reading *r, FILE *file, bool shows)
{
    AUTO(buf_fini) struct buf line = {0};
    for (int c; (c = getc(file)) != EOF;) {
        if (c == '\n') {
            take_line(r, buf_slice(&line), shows);
            buf_clear(&line);
        } else if (line.n < AUDIT_LINE_MAX) {
            buf_append_u8(&line, (uint8_t)c);
        }
    }
    if (ferror(file))
        return false;
    if (has_wrong_end(*r, buf_slice(&line)))
        take_line(r, buf_slice(&line), shows);
    else if (line.n > 0)
        fprintf(stderr,
                "%s:%zu: the last line is torn, as after a crash or on a full disk, and does not "
                "count\n",
                r->path, r->lines + 1);
    return true;
}

static int read_log(const struct cli *cli, bool shows)
{
    AUTO(hub_options_fini) struct hub_options opt = hub_options_of(cli);
    AUTO(mem_free_at) char *usual = mem_printf("%s/" AUDIT_FILE, opt.state_dir);
    struct reading r = {.path = cli->args.n > 0 ? cli->args.v[0] : usual};
    FILE *file = fopen(r.path, "re");
    bool readable = file && take_lines(&r, file, shows);
    if (!readable)
        fprintf(stderr, "cannot read %s: %s; name the audit log, or the hub's -f or --state-dir\n",
                r.path, strerrordesc_np(errno));
    if (file)
        fclose(file);
    if (!readable || r.damaged > 0)
        return 1;
    if (!shows)
        printf("ok: %s has %zu intact line%s%s%s\n", r.path, r.lines, r.lines == 1 ? "" : "s",
               r.lines > 0 ? "; the last hash is " : "", r.hash);
    return 0;
}

int moat_hub_audit_verify(struct cli *cli)
{
    return read_log(cli, false);
}

int moat_hub_audit_show(struct cli *cli)
{
    return read_log(cli, true);
}
