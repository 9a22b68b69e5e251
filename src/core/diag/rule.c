#include "core/diag/rule.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

#include <stdlib.h>

void rule_append_shell_word(struct buf *out, const char *word)
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
                                "_./:@%+,-";
    if (*word && word[strspn(word, plain)] == '\0') {
        buf_append_str(out, word);
        return;
    }
    buf_append_u8(out, '\'');
    for (; *word; word++) {
        if (*word == '\'')
            buf_append_str(out, "'\\'");
        buf_append_u8(out, (uint8_t)*word);
    }
    buf_append_u8(out, '\'');
}

/* Replace the placeholders in a message template. Inserted values are not scanned for further
 * placeholders. */
static char *fill(const char *text, const struct rule_values *words, const char *where)
{
    const struct {
        const char *mark;
        const char *value;
    } known[] = {{"{who}", words->who},
                 {"{got}", words->got},
                 {"{want}", words->want},
                 {"{file}", where},
                 {"{fix}", words->fix ? words->fix : ""}};
    struct buf out = {0};
    while (*text) {
        size_t i = 0;
        while (i < ARRAY_LEN(known) && strncmp(text, known[i].mark, strlen(known[i].mark)) != 0)
            i++;
        if (i < ARRAY_LEN(known)) {
            buf_append_str(&out, known[i].value);
            text += strlen(known[i].mark);
        } else if (strncmp(text, "{path}", 6) == 0) {
            rule_append_shell_word(&out, where);
            text += 6;
        } else {
            buf_append_u8(&out, (uint8_t)*text++);
        }
    }
    buf_append_u8(&out, 0);
    return (char *)out.p;
}

bool rule_apply(const struct diag_rule *rules, size_t n, unsigned about, const void *subject,
                const char *where, struct rule_report *out)
{
    bool good = true;
    for (size_t i = 0; i < n; i++) {
        const struct diag_rule *r = &rules[i];
        struct rule_values words = {0};
        if (!(r->about & about) || !r->broken(subject, &words))
            continue;
        out->v = mem_realloc(out->v, (out->n + 1) * sizeof(*out->v));
        out->v[out->n++] = (struct rule_finding){
            .rule = r,
            .where = mem_strdup(where),
            .cause = fill(r->cause, &words, where),
            .fix = fill(r->fix, &words, where),
        };
        free(words.fix);
        good = good && r->warning;
        if (r->last)
            break;
    }
    return good;
}

static char *put_text(char **at, const char *text)
{
    char *copy = memcpy(*at, text, strlen(text) + 1);
    *at += strlen(text) + 1;
    return copy;
}

/* Return a copy of the rule. A single allocation holds the struct and the copied strings. */
static struct diag_rule *copy_rule(const struct diag_rule *rule)
{
    const char *cis = rule->cis ? rule->cis : "";
    struct diag_rule *copy =
        mem_zalloc(sizeof(*copy) + strlen(rule->id) + strlen(rule->rule) + strlen(cis) + 3);
    char *at = (char *)(copy + 1);
    copy->id = put_text(&at, rule->id);
    copy->rule = put_text(&at, rule->rule);
    copy->cis = *cis ? put_text(&at, cis) : NULL;
    copy->warning = rule->warning;
    return copy;
}

void rule_report_add(struct rule_report *r, const struct diag_rule *rule, const char *where,
                     const char *cause, const char *fix)
{
    struct diag_rule *copy = copy_rule(rule);
    const struct rule_finding finding = {copy, mem_strdup(where), mem_strdup(cause),
                                         mem_strdup(fix), copy};
    r->v = mem_realloc(r->v, (r->n + 1) * sizeof(*r->v));
    r->v[r->n++] = finding;
}

/* Record that `what` was checked, or that it was skipped for the reason `why_not`. Takes ownership
 * of both strings. */
static void add_scope(struct rule_report *r, char *what, char *why_not)
{
    for (size_t i = 0; i < r->scope_n; i++) {
        if (strcmp(r->scope[i].what, what) == 0 && !r->scope[i].why_not == !why_not) {
            free(what);
            free(why_not);
            return;
        }
    }
    r->scope = mem_realloc(r->scope, (r->scope_n + 1) * sizeof(*r->scope));
    r->scope[r->scope_n++] = (struct rule_scope){what, why_not};
}

void rule_report_checked(struct rule_report *r, const char *what_format, ...)
{
    va_list args;
    va_start(args, what_format);
    add_scope(r, mem_vprintf(what_format, args), NULL);
    va_end(args);
}

void rule_report_skipped(struct rule_report *r, const char *what, const char *why_format, ...)
{
    va_list args;
    va_start(args, why_format);
    add_scope(r, mem_strdup(what), mem_vprintf(why_format, args));
    va_end(args);
}

void rule_report_fini(struct rule_report *r)
{
    for (size_t i = 0; i < r->n; i++) {
        free(r->v[i].where);
        free(r->v[i].cause);
        free(r->v[i].fix);
        free(r->v[i].own_rule);
    }
    for (size_t i = 0; i < r->scope_n; i++) {
        free(r->scope[i].what);
        free(r->scope[i].why_not);
    }
    free(r->scope);
    free(r->v);
    *r = (struct rule_report){0};
}
