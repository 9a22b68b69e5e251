/* compare - the command `moat audit compare`. */
#include "server/audit/compare.h"

#include "cmd/audit/audit.h"
#include "cmd/audit/filter.h"
#include "cmd/audit/inner.h"
#include "core/base/mem.h"
#include "core/cli/time_arg.h"

#include <inttypes.h>
#include <stdlib.h>

static const struct {
    const char *name;
    const char *text;
    const char *advice;
} absences[AUDIT_ABSENCES] = {
    [AUDIT_BEFORE_START] = {"before-start", "begins later",
                            "Its first lines were removed, unless its rotated files are missing "
                            "here or the member began to log later."},
    [AUDIT_IN_GAP] = {"gap", "has a gap line for them",
                      "The gap line is forged, unless that member's server log has a matching "
                      "audit.gap warning."},
    [AUDIT_AFTER_END] =
        {"after-end", "ends earlier",
         "Its last lines were removed, unless the member lags or the copy is "
         "older. Copy the log again.\n  While clients are writing, add: --until 1m"},
};

struct comparing {
    struct audit_comparison comparison;
    struct audit_filter period;
    struct audit_flaws flaws;
    bool json;
    struct buf differences; /* comma-separated JSON objects */
};

static void comparing_fini(struct comparing *c)
{
    for (size_t i = 0; i < c->comparison.n; i++)
        audit_side_fini(&c->comparison.sides[i]);
    free(c->comparison.sides);
    audit_filter_fini(&c->period);
    audit_flaws_fini(&c->flaws);
    buf_fini(&c->differences);
}

/* ---- Findings ---- */

/* Return the name that the user knows for a file that the reader has opened. */
static const char *shown_path(const struct comparing *c, const char *path)
{
    for (size_t i = 0; i < c->comparison.n; i++)
        if (c->comparison.sides[i].copy && strcmp(path, c->comparison.sides[i].files.v[0]) == 0)
            return c->comparison.sides[i].name;
    return path;
}

static void on_flaw(void *arg, const struct audit_flaw *flaw)
{
    struct comparing *c = arg;
    struct audit_flaw shown = *flaw;
    shown.path = shown_path(c, flaw->path);
    audit_flaws_add(&c->flaws, &shown);
}

static bool is_required(void *arg, const struct audit_record *r)
{
    const struct comparing *c = arg;
    return audit_filter_selects_time(&c->period, r);
}

static void collect_difference(struct comparing *c, struct audit_position at)
{
    buf_append_str(&c->differences, c->differences.n > 0 ? "," : "");
    struct json_writer w = json_begin(&c->differences, JSON_PROTO);
    JSON_PUT(&w, "index", U64(at.index), "part", U64(at.part));
    json_begin_array(&w, "logs");
    for (size_t i = 0; i < c->comparison.n; i++) {
        const struct audit_side *s = &c->comparison.sides[i];
        if (!s->covers)
            continue;
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "file", STR(s->has ? shown_path(c, s->reader.path) : s->name));
        if (s->has) {
            JSON_PUT(&w, "line", U64(s->reader.line));
            audit_record_encode(&s->record, json_next(&w, "record"));
        }
        json_end(&w);
    }
    json_finish(&w);
}

static void print_difference(const struct comparing *c, struct audit_position at)
{
    struct buf text = {0};
    buf_printf(&text, "the logs differ at index %" PRIu64 ":\n", at.index);
    for (size_t i = 0; i < c->comparison.n; i++) {
        const struct audit_side *s = &c->comparison.sides[i];
        if (!s->covers)
            continue;
        buf_append_str(&text, "  ");
        audit_print_word(slice_str(s->has ? shown_path(c, s->reader.path) : s->name), &text);
        if (s->has) {
            buf_printf(&text, ":%zu: ", s->reader.line);
            audit_print_record(&s->record, &text);
        }
        buf_append_str(&text, s->has ? "\n" : ": has no such line\n");
    }
    cli_print(&text, stdout);
}

static void on_difference(void *arg, const struct audit_comparison *so_far,
                          struct audit_position at)
{
    struct comparing *c = arg;
    if (so_far->differences > AUDIT_FINDINGS_MAX)
        return;
    if (c->json)
        collect_difference(c, at);
    else
        print_difference(c, at);
}

/* ---- Summary ---- */

static int status_of(const struct audit_comparison *c)
{
    if (c->differences > 0 || c->flaws > 0)
        return AUDIT_EXIT_FINDING;
    if (c->unconfirmed == 0)
        return 0;
    return c->compared > 0 ? AUDIT_EXIT_INCOMPLETE : AUDIT_EXIT_UNKNOWN;
}

static const char *plural(size_t n)
{
    return n == 1 ? "" : "s";
}

static void print_json(const struct comparing *c, struct buf *out)
{
    const struct audit_comparison *result = &c->comparison;
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "ok", BOOL(status_of(result) == 0), "compared", U64(result->compared),
             "difference_count", U64(result->differences), "bad_line_count", U64(result->flaws),
             "not_compared_count", U64(result->unconfirmed));
    audit_put_array(&w, "differences", &c->differences);
    audit_put_array(&w, "bad_lines", &c->flaws.json);
    json_begin_array(&w, "not_compared");
    for (const struct audit_side *s = result->sides; s < result->sides + result->n; s++) {
        if (s->earlier.n > 0)
            JSON_PUT_OBJECT(&w, NULL, "file", STR(s->name), "reason", STR("earlier-history"),
                            "changes", U64(s->earlier.n));
        for (size_t i = 0; i < AUDIT_ABSENCES; i++)
            if (s->uncovered[i].n > 0)
                JSON_PUT_OBJECT(&w, NULL, "file", STR(s->name), "reason", STR(absences[i].name),
                                "changes", U64(s->uncovered[i].n), "first_index",
                                U64(s->uncovered[i].first), "last_index",
                                U64(s->uncovered[i].last));
    }
    json_finish_line(&w);
}

/* Print the flag that accepts these changes and all older ones. */
static void print_since(const struct audit_uncovered *u, struct buf *out)
{
    struct audit_clock clock = {0};
    int64_t ms = 0;
    if (!time_arg_absolute(slice_of(u->newest, AUDIT_TIME_LEN), &ms) || ms < 0)
        return;
    buf_append_str(out, "  If you can explain this, add: --since ");
    buf_append_slice(out, audit_time_text(&clock, (uint64_t)ms + 1));
    buf_append_u8(out, '\n');
}

static void print_uncompared(const struct audit_side *s, struct buf *out)
{
    if (s->earlier.n > 0) {
        buf_printf(out, "not compared: %zu change%s in ", s->earlier.n, plural(s->earlier.n));
        audit_print_word(slice_str(s->name), out);
        buf_append_str(
            out, " before its indexes begin again, because that part is not the same in all logs\n"
                 "  A log was edited, unless the members had logged different periods before a "
                 "restore.\n");
        print_since(&s->earlier, out);
    }
    for (size_t i = 0; i < AUDIT_ABSENCES; i++) {
        const struct audit_uncovered *u = &s->uncovered[i];
        if (u->n == 0)
            continue;
        buf_printf(out, "not compared: %zu change%s at index %" PRIu64 " to %" PRIu64 ", because ",
                   u->n, plural(u->n), u->first, u->last);
        audit_print_word(slice_str(s->name), out);
        buf_printf(out, " %s\n  %s\n", absences[i].text, absences[i].advice);
        if (i != AUDIT_AFTER_END)
            print_since(u, out);
    }
}

static void print_text(const struct audit_comparison *c, struct buf *out)
{
    for (size_t i = 0; i < c->n; i++)
        print_uncompared(&c->sides[i], out);
    if (status_of(c) == AUDIT_EXIT_FINDING)
        buf_printf(out, "failed: %zu difference%s and %zu bad line%s in %zu compared change%s\n",
                   c->differences, plural(c->differences), c->flaws, plural(c->flaws), c->compared,
                   plural(c->compared));
    else if (status_of(c) == AUDIT_EXIT_INCOMPLETE)
        buf_printf(out,
                   "incomplete: the logs agree on %zu change%s, but %zu change%s could not be "
                   "compared in all logs\n",
                   c->compared, plural(c->compared), c->unconfirmed, plural(c->unconfirmed));
    else if (status_of(c) == 0)
        buf_printf(out, "ok: the %zu logs agree on %zu change%s\n", c->n, c->compared,
                   plural(c->compared));
    else
        buf_append_str(out, "cannot tell: no change is covered by more than one log\n");
}

int moat_audit_compare(struct cli *cli)
{
    AUTO(comparing_fini) struct comparing c = {0};
    struct buf out = {0};
    struct err err = {0};
    enum rc rc = RC_OK;
    if (!audit_output_format(cli, &c.json))
        return AUDIT_EXIT_UNKNOWN;
    if (cli->args.n < 2)
        return cli_usage_error(cli, "expected the audit logs of at least two members");
    const char *invalid = audit_filter_period(&c.period, cli, &err);
    if (invalid)
        return cli_usage_error(cli, "invalid --%s: %s", invalid, err.text);
    c.flaws.as_json = c.json;
    c.comparison =
        (struct audit_comparison){.sides = mem_calloc(cli->args.n, sizeof(struct audit_side)),
                                  .n = cli->args.n,
                                  .arg = &c,
                                  .on_flaw = on_flaw,
                                  .is_required = is_required,
                                  .on_difference = on_difference};
    for (size_t i = 0; rc == RC_OK && i < cli->args.n; i++) {
        c.comparison.sides[i].name = cli->args.v[i];
        rc = audit_side_open(&c.comparison, i, &err);
    }
    if (rc != RC_OK || audit_compare(&c.comparison, &err) != RC_OK)
        return cli_fail(AUDIT_EXIT_UNKNOWN, "%s", err.text);
    if (c.json)
        print_json(&c, &out);
    else
        print_text(&c.comparison, &out);
    cli_print(&out, stdout);
    return status_of(&c.comparison);
}
