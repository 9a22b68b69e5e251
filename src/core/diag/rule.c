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

/* Put in what the placeholders stand for. What is put in is not looked at again. */
static char *fill(const char *text, const struct rule_values *words, const char *where)
{
    const struct {
        const char *mark;
        const char *value;
    } known[] = {
        {"{who}", words->who}, {"{got}", words->got}, {"{want}", words->want}, {"{file}", where}};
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
        good = good && r->warning;
        if (r->last)
            break;
    }
    return good;
}

void rule_report_fini(struct rule_report *r)
{
    for (size_t i = 0; i < r->n; i++) {
        free(r->v[i].where);
        free(r->v[i].cause);
        free(r->v[i].fix);
    }
    free(r->v);
    *r = (struct rule_report){0};
}
