#include "pki/ca/event.h"

#include "core/base/must.h"
#include "core/text/json_lex.h"
#include "core/text/json_write.h"
#include "core/text/time_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define TIME_FORMAT "%Y-%m-%dT%H:%M:%SZ"

enum field_kind { FIELD_TEXT, FIELD_TIME, FIELD_NUMBER };

static const struct field {
    const char *name;
    enum field_kind kind;
    size_t at;
} fields[] = {
    {"at", FIELD_TIME, offsetof(struct event, at_s)},
    {"name", FIELD_TEXT, offsetof(struct event, name)},
    {"profile", FIELD_TEXT, offsetof(struct event, profile)},
    {"ca", FIELD_TEXT, offsetof(struct event, ca)},
    {"serial", FIELD_TEXT, offsetof(struct event, serial)},
    {"until", FIELD_TIME, offsetof(struct event, until_s)},
    {"number", FIELD_NUMBER, offsetof(struct event, number)},
    {"trust", FIELD_TEXT, offsetof(struct event, trust)},
    {"cert", FIELD_TEXT, offsetof(struct event, cert)},
    {"key", FIELD_TEXT, offsetof(struct event, key)},
    {"owner", FIELD_TEXT, offsetof(struct event, owner)},
    {"member_id", FIELD_TEXT, offsetof(struct event, member_id)},
    {"cluster_id", FIELD_TEXT, offsetof(struct event, cluster_id)},
    {"from", FIELD_TEXT, offsetof(struct event, from)},
    {"peer_url", FIELD_TEXT, offsetof(struct event, peer_url)},
    {"inviter", FIELD_TEXT, offsetof(struct event, inviter)},
    {"hub_key", FIELD_TEXT, offsetof(struct event, hub_key)},
    {"root", FIELD_NUMBER, offsetof(struct event, root)},
    {"adopted", FIELD_NUMBER, offsetof(struct event, adopted)},
    {"missed", FIELD_NUMBER, offsetof(struct event, missed)},
};

static const char *const kinds[EVENT_KINDS] = {
    [EVENT_CA] = "ca",       [EVENT_TRUST] = "trust",   [EVENT_RETIRE] = "retire",
    [EVENT_ISSUE] = "issue", [EVENT_REVOKE] = "revoke", [EVENT_CRL] = "crl"};

void event_time(int64_t at_s, char out[EVENT_TIME_LEN + 1])
{
    if (!*time_text(at_s, TIME_FORMAT, out, EVENT_TIME_LEN + 1))
        snprintf(out, EVENT_TIME_LEN + 1, "?");
}

void event_serial(struct slice serial, char out[EVENT_SERIAL_LEN + 1])
{
    must(serial.n <= EVENT_SERIAL_LEN / 2);
    out[0] = '\0';
    for (size_t i = 0; i < serial.n; i++)
        snprintf(out + 2 * i, 3, "%02X", serial.p[i]);
}

static void write_field(const struct field *f, const struct event *e, struct json_writer *w)
{
    const char *at = (const char *)e + f->at;
    char when[EVENT_TIME_LEN + 1] = "";
    const char *text = when;
    int64_t number = 0;
    if (f->kind == FIELD_TEXT)
        memcpy(&text, at, sizeof(text));
    else
        memcpy(&number, at, sizeof(number));
    if (f->kind == FIELD_TEXT ? !text : number == 0)
        return;
    if (f->kind == FIELD_TIME)
        event_time(number, when);
    JSON_PUT(w, f->name, f->kind == FIELD_NUMBER ? I64(number) : STR(text));
}

void event_write(const struct event *e, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "did", STR(kinds[e->kind]));
    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        write_field(&fields[i], e, &w);
    json_finish(&w);
}

static void read_field(const struct field *f, struct json_lex *l, struct arena *arena,
                       struct buf *scratch, struct event *out)
{
    char *at = (char *)out + f->at;
    struct tm tm = {0};
    if (f->kind == FIELD_NUMBER) {
        const char *digits = arena_string(arena, json_number(l));
        uint64_t number = strtoull(digits, NULL, 10);
        memcpy(at, &number, sizeof(number));
        return;
    }
    size_t pos = l->at;
    const char *text = arena_string(arena, json_text(l, scratch));
    if (f->kind == FIELD_TEXT) {
        memcpy(at, &text, sizeof(text));
        return;
    }
    const char *end = strptime(text, TIME_FORMAT, &tm);
    int64_t when = end && !*end ? (int64_t)timegm(&tm) : 0;
    if (when == 0)
        json_fail(l, RC_MALFORMED, pos, "\"%s\" is not a valid time", text);
    memcpy(at, &when, sizeof(when));
}

static void read_kind(struct json_lex *l, struct buf *scratch, struct event *out)
{
    size_t pos = l->at;
    struct slice word = json_text(l, scratch);
    out->kind = 0;
    while (out->kind < EVENT_KINDS && !slice_eq(word, slice_str(kinds[out->kind])))
        out->kind++;
    if (out->kind == EVENT_KINDS)
        json_fail(l, RC_VERSION, pos,
                  "the action \"%.*s\" was recorded by a newer version of moat: use that version",
                  (int)word.n, (const char *)word.p);
}

static void read_member(struct json_lex *l, struct arena *arena, struct event *out)
{
    AUTO(buf_fini) struct buf scratch = {0};
    AUTO(buf_fini) struct buf value = {0};
    struct slice name = json_name(l, &scratch);
    if (slice_eq(name, SLICE_LIT("did"))) {
        read_kind(l, &value, out);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (slice_eq(name, slice_str(fields[i].name))) {
            read_field(&fields[i], l, arena, &value, out);
            return;
        }
    }
    json_skip(l, &value);
}

/* Detect a name that would be unsafe as a file name. Names in the record file are used in paths,
 * and a line may come from another, untrusted copy of the CA directory. */
static bool is_path(const char *name)
{
    return name && (*name == '.' || strchr(name, '/'));
}

enum rc event_read(struct slice json, struct arena *arena, struct event *out, struct err *err)
{
    struct json_lex l = {.all = json};
    struct event e = {.kind = EVENT_KINDS};
    bool first = true;
    json_expect(&l, '{');
    while (json_more(&l, '}', &first))
        read_member(&l, arena, &e);
    if (l.failed == RC_OK && (e.kind == EVENT_KINDS || !e.ca || !e.at_s))
        json_fail(&l, RC_MALFORMED, 0,
                  "this line of the CA's record file lacks its action, its time or its CA");
    if (l.failed != RC_OK)
        return err_set(err, l.failed, "%s", l.why);
    if (is_path(e.ca) || is_path(e.name))
        return err_set(err, RC_MALFORMED, "this line of the CA's record file has an invalid name");
    *out = e;
    return RC_OK;
}
