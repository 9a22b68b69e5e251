/* verify - the command `moat audit verify`. */
#include "cmd/audit/audit.h"
#include "cmd/audit/inner.h"

#include <inttypes.h>

struct verifying {
    struct audit_flaws flaws;
    struct audit_reader reader;
    bool json;
    bool lacks_start;     /* the oldest file continues a rotated file that was not read */
    uint64_t start_index; /* of the first line */
    struct buf gaps;      /* lines of text, or comma-separated JSON objects */
};

static void verifying_fini(struct verifying *v)
{
    audit_flaws_fini(&v->flaws);
    audit_reader_fini(&v->reader);
    buf_fini(&v->gaps);
}

static void note_record(struct verifying *v, const struct audit_record *r)
{
    if (v->reader.records == 1) {
        v->lacks_start = r->follows.n > 0;
        v->start_index = r->at.index;
    }
    if (!audit_record_is_gap(r))
        return;
    if (v->json) {
        buf_append_str(&v->gaps, v->gaps.n > 0 ? "," : "");
        audit_record_encode(r, &v->gaps);
        return;
    }
    audit_print_word(slice_str(v->reader.path), &v->gaps);
    buf_printf(&v->gaps, ":%zu: ", v->reader.line);
    audit_print_record(r, &v->gaps);
    buf_append_u8(&v->gaps, '\n');
}

static void print_json(const struct verifying *v, struct buf *out)
{
    const struct audit_reader *r = &v->reader;
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "ok", BOOL(r->flaws == 0), "lines", U64(r->records), "last_hash", STR(r->hash),
             "continues_unread_file", BOOL(v->lacks_start), "bad_line_count", U64(r->flaws));
    json_begin_array(&w, "files");
    for (size_t i = 0; i < r->files.n; i++)
        json_put_value(&w, NULL, STR(r->files.v[i]));
    json_end(&w);
    audit_put_array(&w, "bad_lines", &v->flaws.json);
    audit_put_array(&w, "gaps", &v->gaps);
    json_finish_line(&w);
}

static void print_text(const struct verifying *v, struct buf *out)
{
    const struct audit_reader *r = &v->reader;
    buf_append_slice(out, buf_slice(&v->gaps));
    if (v->lacks_start)
        buf_printf(out,
                   "not verified: the changes up to index %" PRIu64
                   " are in rotated files that were not read\n",
                   v->start_index);
    if (r->flaws > 0) {
        buf_printf(out,
                   "failed: %zu bad line%s; to see what differs, run `moat audit compare` with "
                   "another member's log\n",
                   r->flaws, r->flaws == 1 ? "" : "s");
        return;
    }
    buf_printf(out, "ok: %zu intact line%s in ", r->records, r->records == 1 ? "" : "s");
    for (size_t i = 0; i < r->files.n; i++) {
        buf_append_str(out, i > 0 ? ", " : "");
        audit_print_word(slice_str(r->files.v[i]), out);
    }
    buf_printf(out, "; the last hash is %s\n", r->hash);
}

int moat_audit_verify(struct cli *cli)
{
    AUTO(verifying_fini) struct verifying v = {0};
    struct audit_record r;
    struct buf out = {0};
    struct err err = {0};
    enum rc rc;
    if (!audit_output_format(cli, &v.json))
        return AUDIT_EXIT_UNKNOWN;
    v.flaws.as_json = v.json;
    v.reader.on_flaw = audit_flaws_add;
    v.reader.arg = &v.flaws;
    audit_log_files(cli, &v.reader.files);
    while ((rc = audit_reader_next(&v.reader, &r, &err)) == RC_OK)
        note_record(&v, &r);
    if (rc != RC_END)
        return cli_fail(AUDIT_EXIT_UNKNOWN, "%s", err.text);
    if (v.reader.records == 0)
        return cli_fail(AUDIT_EXIT_UNKNOWN, "%s is empty, but a server's log has at least one line",
                        v.reader.path);
    if (v.json)
        print_json(&v, &out);
    else
        print_text(&v, &out);
    cli_print(&out, stdout);
    return v.reader.flaws > 0 ? AUDIT_EXIT_FINDING : 0;
}
