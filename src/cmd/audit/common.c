/* The arguments and the output that the `moat audit` commands have in common. */
#include "cmd/audit/inner.h"
#include "core/text/gotext.h"

#include <inttypes.h>
#include <stdlib.h>

#define DEFAULT_LOG "/var/log/moat/audit.log"

bool audit_output_format(const struct cli *cli, bool *json)
{
    const char *format = flag_string(&cli->flags, "write-out");
    *json = strcmp(format, "json") == 0;
    if (*json || strcmp(format, "simple") == 0)
        return true;
    (void)cli_usage_error(cli, "unknown output format \"%s\"; expected json or simple", format);
    return false;
}

const char *audit_log_path(const struct cli *cli)
{
    const char *variable = secure_getenv("ETCD_AUDIT_LOG");
    if (cli->args.n > 0)
        return cli->args.v[0];
    return variable && *variable ? variable : DEFAULT_LOG;
}

void audit_log_files(const struct cli *cli, struct audit_names *out)
{
    if (cli->args.n <= 1) {
        audit_source_find(audit_log_path(cli), out);
        return;
    }
    for (size_t i = 0; i < cli->args.n; i++)
        audit_names_add(out, cli->args.v[i]);
    audit_source_sort(out);
}

/* ---- Records ---- */

void audit_print_word(struct slice text, struct buf *out)
{
    size_t start = out->n;
    go_quote(text, out);
    bool is_plain = text.n > 0 && out->n - start == text.n + 2 && !slice_has_byte(text, ' ') &&
                    !slice_has_byte(text, '=') && !slice_is(text, "-");
    if (is_plain) {
        out->n = start;
        buf_append_slice(out, text);
    }
}

static void print_field(const char *name, struct slice value, struct buf *out)
{
    if (value.n == 0)
        return;
    buf_printf(out, " %s=", name);
    audit_print_word(value, out);
}

static const char *explain_gap(struct slice reason)
{
    static const char *const reasons[][2] = {
        {"snapshot", "the member installed a snapshot instead of applying them"},
        {"not-enabled", "the member did not write to this audit log then"},
        {"restore", "the cluster was restored from a snapshot"},
        {"file-changed", "the file was shortened, changed or replaced"},
        {"other-data", "the data directory was replaced, and the indexes begin again"},
        {"other-member", "the earlier lines are from another member or cluster"},
    };
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        if (slice_is(reason, reasons[i][0]))
            return reasons[i][1];
    return "the reason is unknown to this version of moat";
}

static void print_marker(const struct audit_record *r, struct buf *out)
{
    bool is_gap = audit_record_is_gap(r);
    print_field("reason", r->change.detail, out);
    if (r->from > 0)
        buf_printf(out, " from=%" PRIu64, r->from);
    buf_printf(out, " index=%" PRIu64 " cluster=%" PRIx64 " member=%" PRIx64, r->at.index,
               r->cluster, r->change.member);
    if (is_gap)
        buf_printf(out, " (changes up to this index may be missing: %s)",
                   explain_gap(r->change.detail));
    else if (r->follows.n > 0)
        buf_append_str(out, " (continues a rotated file)");
}

static void print_change(const struct state_change *c, struct buf *out)
{
    if (c->key.n > 0) {
        buf_append_u8(out, ' ');
        audit_print_word(c->key, out);
    }
    print_field("range_end", c->range_end, out);
    if (c->dir)
        buf_append_str(out, " dir=true");
    if (c->has_size)
        buf_printf(out, " size=%" PRIu64, c->size);
    if (c->count > 0)
        buf_printf(out, " count=%" PRIu64, c->count);
    if (c->lease != 0)
        buf_printf(out, " lease=%016" PRIx64, c->lease);
    if (c->member != 0)
        buf_printf(out, " member=%" PRIx64, c->member);
    print_field("name", c->name, out);
    print_field("role", c->role, out);
    print_field("detail", c->detail, out);
}

void audit_print_record(const struct audit_record *r, struct buf *out)
{
    audit_print_word(r->time, out);
    buf_append_u8(out, ' ');
    if (r->user.n > 0)
        audit_print_word(r->user, out);
    else
        buf_append_u8(out, '-');
    buf_append_u8(out, ' ');
    audit_print_word(r->change.op, out);
    if (audit_record_is_marker(r)) {
        print_marker(r, out);
        return;
    }
    print_change(&r->change, out);
    buf_printf(out, " revision=%" PRIu64 " index=%" PRIu64, r->revision, r->at.index);
}

/* ---- Flaws ---- */

void audit_flaws_fini(struct audit_flaws *f)
{
    buf_fini(&f->json);
}

void audit_flaws_add(void *arg, const struct audit_flaw *flaw)
{
    struct audit_flaws *f = arg;
    struct buf text = {0};
    if (!flaw->harmless && f->n++ >= AUDIT_FINDINGS_MAX)
        return;
    if (f->as_json && !flaw->harmless) {
        buf_append_str(&f->json, f->json.n > 0 ? "," : "");
        JSON_WRITE(&f->json, JSON_PROTO, "file", STR(flaw->path), "line", U64(flaw->line), "what",
                   STR(flaw->what));
        return;
    }
    audit_print_word(slice_str(flaw->path), &text);
    buf_printf(&text, ":%zu: %s\n", flaw->line, flaw->what);
    fflush(stdout);
    cli_print(&text, f->to_stderr || flaw->harmless ? stderr : stdout);
}

void audit_put_array(struct json_writer *w, const char *name, const struct buf *values)
{
    struct buf *out = json_next(w, name);
    buf_append_u8(out, '[');
    buf_append_slice(out, buf_slice(values));
    buf_append_u8(out, ']');
}
