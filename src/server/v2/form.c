#include "server/v2/form.h"

#include "core/base/value.h"
#include "core/text/gotext.h"

#define INVALID(name) "invalid value for \"" name "\""

/* State of the form parser. `no` keeps the first error. */
struct reader {
    struct form form;
    struct v2_refusal no;
};

static void note_error(struct reader *r, enum v2_code code, const char *cause, const char *explain)
{
    if (r->no.code == V2_OK)
        r->no = (struct v2_refusal){code, cause, explain};
}

/* Parse a numeric field like Go's strconv.ParseUint. */
static uint64_t number(struct reader *r, const char *name, enum v2_code code, const char *cause)
{
    struct slice text = form_value(&r->form, name);
    uint64_t v = 0;
    if (text.p && value_digits(text, 10, UINT64_MAX, &v) != RC_OK)
        note_error(r, code, cause, "the value must be a whole number without a sign or unit");
    return v;
}

/* Parse a boolean field like Go's strconv.ParseBool. */
static bool read_bool(struct reader *r, const char *name, const char *cause)
{
    struct slice text = form_value(&r->form, name);
    bool v = false;
    if (text.p && go_bool_parse(text, &v, NULL) != RC_OK)
        note_error(r, V2_INVALID_FIELD, cause, "the value must be true or false");
    return v;
}

static void read_fields(struct reader *r, enum v2_call_method method, struct v2_form *out)
{
    struct v2_request *q = &out->request;
    q->prev_index = number(r, "prevIndex", V2_INDEX_NAN, INVALID("prevIndex"));
    out->wait_index = number(r, "waitIndex", V2_INDEX_NAN, INVALID("waitIndex"));
    q->recursive = read_bool(r, "recursive", INVALID("recursive"));
    (void)read_bool(r, "sorted", INVALID("sorted")); /* listings are always sorted */
    out->wait = read_bool(r, "wait", INVALID("wait"));
    q->dir = read_bool(r, "dir", INVALID("dir"));
    out->quorum = read_bool(r, "quorum", INVALID("quorum"));
    out->stream = read_bool(r, "stream", INVALID("stream"));
    if (out->wait && method != V2_CALL_GET)
        note_error(r, V2_INVALID_FIELD, "\"wait\" can only be used with GET requests", NULL);
    q->prev_value = form_value(&r->form, "prevValue");
    if (q->prev_value.p && q->prev_value.n == 0)
        note_error(r, V2_PREV_VALUE_REQUIRED, "\"prevValue\" cannot be empty", NULL);
    q->no_value = read_bool(r, "noValueOnSuccess", INVALID("noValueOnSuccess"));
    out->has_ttl = form_value(&r->form, "ttl").n > 0;
    if (out->has_ttl)
        out->ttl_s = number(r, "ttl", V2_TTL_NAN, INVALID("ttl"));
    if (form_value(&r->form, "prevExist").p)
        q->prev_exist =
            read_bool(r, "prevExist", "invalid value for prevExist") ? V2_EXIST_YES : V2_EXIST_NO;
    q->value = form_value(&r->form, "value");
    q->refresh = read_bool(r, "refresh", "invalid value for refresh");
    if (q->refresh && q->value.n > 0)
        note_error(r, V2_REFRESH_VALUE, "A value was provided on a refresh", NULL);
    if (q->refresh && !out->has_ttl)
        note_error(r, V2_REFRESH_TTL_REQUIRED, "No TTL value set", NULL);
}

struct v2_refusal v2_form_read(const struct rpc_http_request *http, enum v2_call_method method,
                               struct arena *arena, struct v2_form *out)
{
    struct reader r = {0};
    *out = (struct v2_form){0};
    if (http->too_large)
        return (struct v2_refusal){V2_INVALID_FORM, "http: POST too large",
                                   "the request body must not exceed 10 MiB"};
    if (method == V2_CALL_PUT || method == V2_CALL_POST)
        form_parse_body(&r.form, http_request_header(http->head, "content-type"), http->body,
                        arena);
    form_parse(&r.form, http->query, arena);
    if (r.form.error)
        return (struct v2_refusal){V2_INVALID_FORM, r.form.error, r.form.explain};
    if (r.form.n > 0)
        read_fields(&r, method, out);
    /* As in etcd, `quorum` applies only to GET, and it overrides `wait`. */
    out->quorum = out->quorum && method == V2_CALL_GET;
    out->wait = out->wait && !out->quorum;
    return r.no;
}
