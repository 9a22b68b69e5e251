#include "pki/doctor/report.h"

#include "core/base/text.h"
#include "core/text/json_write.h"

static const char *severity(const struct rule_finding *f)
{
    return f->rule->warning ? "warning" : "error";
}

static void print_finding(const struct rule_finding *f, struct buf *out)
{
    buf_printf(out, "%s: ", severity(f));
    text_append_shown(slice_str(f->where), out);
    buf_append_str(out, ": ");
    text_append_shown(slice_str(f->cause), out);
    buf_printf(out, "\n    rule: %s (%s", f->rule->rule, f->rule->id);
    if (f->rule->cis)
        buf_printf(out, ", CIS %s", f->rule->cis);
    buf_append_str(out, ")\n    fix:  ");
    text_append_shown(slice_str(f->fix), out);
    buf_append_u8(out, '\n');
}

void doctor_print(const struct rule_report *r, struct buf *out)
{
    for (size_t i = 0; i < r->n; i++)
        print_finding(&r->v[i], out);
}

static void write_findings(const struct rule_report *r, struct json_writer *w)
{
    json_begin_array(w, "findings");
    for (size_t i = 0; i < r->n; i++) {
        const struct rule_finding *f = &r->v[i];
        json_begin_object(w, NULL);
        JSON_PUT(w, "id", STR(f->rule->id), "severity", STR(severity(f)), "where", STR(f->where),
                 "cause", STR(f->cause), "rule", STR(f->rule->rule), "fix", STR(f->fix));
        if (f->rule->cis)
            JSON_PUT(w, "cis", STR(f->rule->cis));
        json_end(w);
    }
    json_end(w);
}

void doctor_print_json(const struct rule_report *r, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    write_findings(r, &w);
    json_finish_line(&w);
}

/* Print either the warnings or the errors, and return their number. */
static size_t print_severity(const struct rule_report *r, bool warning, struct buf *out)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n; i++) {
        if (r->v[i].rule->warning != warning)
            continue;
        print_finding(&r->v[i], out);
        buf_append_u8(out, '\n');
        n++;
    }
    return n;
}

static void print_scope(const struct rule_report *r, bool checked, struct buf *out)
{
    const char *heading = checked ? "Checked:\n" : "Not checked:\n";
    for (size_t i = 0; i < r->scope_n; i++) {
        if (checked != !r->scope[i].why_not)
            continue;
        buf_printf(out, "%s  ", heading);
        heading = "";
        text_append_shown(slice_str(r->scope[i].what), out);
        if (!checked) {
            buf_append_str(out, ": ");
            text_append_shown(slice_str(r->scope[i].why_not), out);
        }
        buf_append_u8(out, '\n');
    }
}

void doctor_print_summary(const struct rule_report *r, const struct doctor_connection *c,
                          struct slice facts, struct buf *out)
{
    size_t errors = print_severity(r, false, out);
    size_t warnings = print_severity(r, true, out);
    if (r->n == 0)
        buf_append_str(
            out, c->unexamined ? "The cluster could not be examined; see \"Not checked\" below.\n\n"
                               : "No problems found.\n");
    if (c->endpoints_n > 0 && (c->verbose || r->n > 0 || c->unexamined)) {
        AUTO(buf_fini) struct buf line = {0};
        for (size_t i = 0; i < c->endpoints_n; i++) {
            buf_append_str(&line, i > 0 ? "," : "Endpoints: ");
            buf_append_slice(&line, c->endpoints[i]);
        }
        buf_printf(&line, " (connection settings from %s)%c", c->source, 0);
        text_append_shown(slice_str((const char *)line.p), out);
        buf_append_u8(out, '\n');
    }
    buf_append_slice(out, facts);
    if (c->verbose)
        print_scope(r, true, out);
    print_scope(r, false, out);
    if (r->n > 0)
        buf_printf(out, "Found %zu error%s and %zu warning%s.\n", errors, errors == 1 ? "" : "s",
                   warnings, warnings == 1 ? "" : "s");
}

void doctor_write_summary_json(const struct rule_report *r, const struct doctor_connection *c,
                               struct json_writer *w)
{
    write_findings(r, w);
    json_begin_array(w, "checked");
    for (size_t i = 0; i < r->scope_n; i++)
        if (!r->scope[i].why_not)
            json_put_value(w, NULL, STR(r->scope[i].what));
    json_end(w);
    json_begin_array(w, "not_checked");
    for (size_t i = 0; i < r->scope_n; i++)
        if (r->scope[i].why_not)
            JSON_PUT_OBJECT(w, NULL, "what", STR(r->scope[i].what), "why",
                            STR(r->scope[i].why_not));
    json_end(w);
    json_begin_object(w, "connection");
    JSON_PUT(w, "source", STR(c->source));
    json_put_strings(w, "endpoints", c->endpoints, c->endpoints_n);
    json_end(w);
}
