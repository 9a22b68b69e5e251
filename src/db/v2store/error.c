#include "db/v2store/error.h"

#include "core/base/must.h"
#include "core/text/json_write.h"

#define ROW(name, code, status, message) {V2_##name, status, message},
static const struct row {
    enum v2_code code;
    unsigned status;
    const char *message;
} rows[] = {V2_ERROR_TABLE(ROW)};

static const struct row *row_of(enum v2_code code)
{
    size_t i = 0;
    while (i + 1 < ARRAY_LEN(rows) && rows[i].code != code)
        i++;
    must(rows[i].code == code);
    return &rows[i];
}

unsigned v2_status(const struct v2_outcome *o)
{
    if (o->code != V2_OK)
        return row_of(o->code)->status;
    return o->created ? 201 : 200;
}

void v2_error_json(struct buf *out, enum v2_code code, struct slice cause, uint64_t index)
{
    struct json_writer w = json_begin(out, JSON_V2);
    JSON_PUT(&w, "errorCode", U64(code), "message", STR(row_of(code)->message));
    if (cause.n > 0)
        JSON_PUT(&w, "cause", BYTES(cause));
    JSON_PUT(&w, "index", U64(index));
    json_finish_line(&w);
}
