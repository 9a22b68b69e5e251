#include "cmd/access/json.h"

#include "core/base/mem.h"
#include "core/text/utf8.h"

void access_json_bytes(struct json_writer *w, const char *name, struct slice bytes)
{
    json_quote(json_next(w, name), w->dialect, bytes);
    if (!utf8_valid(bytes)) {
        AUTO(mem_free_at) char *exact = mem_printf("%s_base64", name);
        json_base64(json_next(w, exact), bytes);
    }
}

void access_json_question(struct json_writer *w, const struct access_question *q)
{
    AUTO(buf_fini) struct buf text = {0};
    access_question_text(&text, q);
    access_json_bytes(w, "question", buf_slice(&text));
}

void access_json_example(struct json_writer *w, const struct access_question *q,
                         struct slice example)
{
    if (example.n > 0)
        access_json_bytes(w, access_question_is_ssh(q) ? "address" : "key", example);
}

void access_json_rule(struct json_writer *w, const struct access_answer *answer)
{
    if (answer->line > 0)
        JSON_PUT(w, "line", U64(answer->line));
    if (answer->role.n > 0)
        access_json_bytes(w, "role", answer->role);
    JSON_PUT(w, "rule", STR(answer->rule));
}
