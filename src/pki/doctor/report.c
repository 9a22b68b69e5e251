#include "pki/doctor/report.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/json_write.h"

#include <stdlib.h>

static void append_shown(struct buf *out, const char *text)
{
    size_t max = strlen(text) * TEXT_SHOWN_MAX + 1;
    char *shown = mem_alloc(max);
    text_show(slice_str(text), shown, max);
    buf_append_str(out, shown);
    free(shown);
}

static const char *severity(const struct rule_finding *f)
{
    return f->rule->warning ? "warning" : "error";
}

void doctor_print(const struct rule_report *r, struct buf *out)
{
    for (size_t i = 0; i < r->n; i++) {
        const struct rule_finding *f = &r->v[i];
        buf_printf(out, "%s: ", severity(f));
        append_shown(out, f->where);
        buf_append_str(out, ": ");
        append_shown(out, f->cause);
        buf_printf(out, "\n    rule: %s (%s)\n    fix:  ", f->rule->rule, f->rule->id);
        append_shown(out, f->fix);
        buf_append_u8(out, '\n');
    }
}

void doctor_print_json(const struct rule_report *r, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    json_begin_array(&w, "findings");
    for (size_t i = 0; i < r->n; i++) {
        const struct rule_finding *f = &r->v[i];
        JSON_PUT_OBJECT(&w, NULL, "id", STR(f->rule->id), "severity", STR(severity(f)), "where",
                        STR(f->where), "cause", STR(f->cause), "rule", STR(f->rule->rule), "fix",
                        STR(f->fix));
    }
    json_finish_line(&w);
}
