#include "core/diag/rule.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

#include <stdlib.h>

void doctor_append_word(struct buf *out, const char *word)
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
static char *fill(const char *text, const struct doctor_words *words, const char *where)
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
            doctor_append_word(&out, where);
            text += 6;
        } else {
            buf_append_u8(&out, (uint8_t)*text++);
        }
    }
    buf_append_u8(&out, 0);
    return (char *)out.p;
}

bool doctor_apply(const struct doctor_rule *rules, size_t n, unsigned about, const void *subject,
                  const char *where, struct doctor_report *out)
{
    bool good = true;
    for (size_t i = 0; i < n; i++) {
        const struct doctor_rule *r = &rules[i];
        struct doctor_words words = {0};
        if (!(r->about & about) || !r->broken(subject, &words))
            continue;
        out->v = mem_realloc(out->v, (out->n + 1) * sizeof(*out->v));
        out->v[out->n++] = (struct doctor_finding){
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

void doctor_report_fini(struct doctor_report *r)
{
    for (size_t i = 0; i < r->n; i++) {
        free(r->v[i].where);
        free(r->v[i].cause);
        free(r->v[i].fix);
    }
    free(r->v);
    *r = (struct doctor_report){0};
}
