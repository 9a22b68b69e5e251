#include "pki/doctor/report.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "wire/json_encode.h"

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
    buf_append_str(out, "{\"findings\":[");
    for (size_t i = 0; i < r->n; i++) {
        const struct rule_finding *f = &r->v[i];
        const char *const members[][2] = {{"id", f->rule->id},     {"severity", severity(f)},
                                          {"where", f->where},     {"cause", f->cause},
                                          {"rule", f->rule->rule}, {"fix", f->fix}};
        for (size_t m = 0; m < ARRAY_LEN(members); m++) {
            buf_printf(out, "%s\"%s\":", m ? "," : i ? ",{" : "{", members[m][0]);
            json_append_string(out, slice_str(members[m][1]));
        }
        buf_append_u8(out, '}');
    }
    buf_append_str(out, "]}\n");
}
