/* Every audited put is encoded here, so the encoder writes directly into the buffer instead of
 * using a json_writer. */
#include "server/audit/record.h"

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/text/json_lex.h"
#include "core/text/json_write.h"
#include "core/text/time_text.h"
#include "core/text/utf8.h"

#include <stddef.h>

#define BASE64_SUFFIX     "_base64"
#define ESCAPE_BYTES_FREE 256u /* text stays text up to this many bytes more than base64 needs */
#define PART_ALL          UINT32_MAX /* `part` and `parts` of the position after a whole entry */

struct slice audit_time_text(struct audit_clock *c, uint64_t ms)
{
    if (!c->text[0] || c->second != ms / 1000) {
        c->second = ms / 1000;
        time_text((int64_t)c->second, "%FT%T.000Z", c->text, sizeof(c->text));
    }
    char *fraction = c->text + AUDIT_TIME_LEN - strlen("000Z");
    fraction[0] = (char)('0' + ms % 1000 / 100);
    fraction[1] = (char)('0' + ms % 100 / 10);
    fraction[2] = (char)('0' + ms % 10);
    return slice_of(c->text, AUDIT_TIME_LEN);
}

/* ---- Encoding ---- */

/* JSON cannot hold invalid UTF-8, and would hold some control characters unescaped. */
static bool is_text(struct slice s)
{
    uint8_t high = 0;
    for (size_t i = 0; i < s.n; i++)
        high |= s.p[i] >= 0x7f;
    return !high || (utf8_valid(s) && !text_hidden(s));
}

/* Room for the name of a field, its punctuation and a number. */
#define FIELD_ROOM 64u

/* Return the place for a field whose value has `more` bytes; end_field ends it. */
static inline uint8_t *begin_field(struct buf *out, struct slice head, size_t more)
{
    if (out->cap - out->n < FIELD_ROOM + more)
        buf_reserve(out, FIELD_ROOM + more);
    return mempcpy(out->p + out->n, head.p, head.n);
}

static inline void end_field(struct buf *out, const uint8_t *end)
{
    out->n = (size_t)(end - out->p);
}

#define EACH_BYTE(c) (UINT64_C(0x0101010101010101) * (c))

/* Return true if all eight bytes are printable ASCII other than the quotation mark and backslash.
 * A byte that is not sets the high bit in one of the terms. */
static inline bool is_plain_word(uint64_t w)
{
    uint64_t special = w | (w - EACH_BYTE(' ')) | (w + EACH_BYTE(1)) |
                       ((w ^ EACH_BYTE('"')) - EACH_BYTE(1)) |
                       ((w ^ EACH_BYTE('\\')) - EACH_BYTE(1));
    return (special & EACH_BYTE(0x80)) == 0;
}

/* Copy the text, and return true if it needs no escape. */
static inline bool copy_plain(uint8_t *to, struct slice text)
{
    uint64_t w = EACH_BYTE('a');
    bool plain = true;
    if (text.n < sizeof(w)) {
        for (size_t i = 0; i < text.n; i++)
            w = w << 8 | (to[i] = text.p[i]);
        return is_plain_word(w);
    }
    for (size_t i = 0; i < text.n; i += sizeof(w)) {
        size_t at = i + sizeof(w) <= text.n ? i : text.n - sizeof(w); /* the last word overlaps */
        memcpy(&w, text.p + at, sizeof(w));
        memcpy(to + at, &w, sizeof(w));
        plain &= is_plain_word(w);
    }
    return plain;
}

/* An escape can take six bytes. Text that needs many is written in base64, so that a key cannot
 * take much more space in the log than in the database. */
static void put_special(struct buf *out, struct slice value)
{
    size_t start = out->n;
    if (is_text(value)) {
        buf_append_str(out, "\":");
        json_quote(out, JSON_PROTO, value);
        if (out->n - start <= value.n + value.n / 3 + ESCAPE_BYTES_FREE)
            return;
        out->n = start;
    }
    buf_append_str(out, BASE64_SUFFIX "\":");
    json_base64(out, value);
}

/* `head` is the comma and the field's name, without the closing quotation mark. */
static inline void put_bytes(struct buf *out, struct slice head, struct slice value)
{
    uint8_t *after_name = begin_field(out, head, value.n);
    uint8_t *text = mempcpy(after_name, "\":\"", 3);
    if (copy_plain(text, value)) {
        end_field(out, mempcpy(text + value.n, "\"", 1));
        return;
    }
    end_field(out, after_name);
    put_special(out, value);
}

static inline void put_number(struct buf *out, struct slice head, uint64_t value)
{
    uint8_t *end = begin_field(out, head, 0) + 1;
    for (uint64_t power = 1, tenth = value / 10; power <= tenth; power *= 10)
        end++;
    end_field(out, end);
    do
        *--end = (uint8_t)('0' + value % 10);
    while ((value /= 10) > 0);
}

/* IDs are written as etcdctl prints them: leases with 16 digits, the others without padding. */
static void put_id(struct buf *out, struct slice head, uint64_t id, size_t digits_min)
{
    char digits[16];
    size_t at = sizeof(digits);
    for (; id > 0 || sizeof(digits) - at < digits_min; id >>= 4)
        digits[--at] = "0123456789abcdef"[id & 15];
    uint8_t *end = mempcpy(begin_field(out, head, 0), digits + at, sizeof(digits) - at);
    end_field(out, mempcpy(end, "\"", 1));
}

/* These leave out a field that is empty or 0. */
#define PUT_BYTES(out, name, v) ((v).n > 0 ? put_bytes(out, SLICE_LIT(",\"" name), v) : (void)0)
#define PUT_COUNT(out, name, v) ((v) ? put_number(out, SLICE_LIT(",\"" name "\":"), v) : (void)0)
#define PUT_ID(out, name, v, digits)                                                               \
    ((v) ? put_id(out, SLICE_LIT(",\"" name "\":\""), v, digits) : (void)0)

static void put_change(struct buf *out, const struct state_change *c)
{
    PUT_BYTES(out, "op", c->op);
    PUT_BYTES(out, "key", c->key);
    PUT_BYTES(out, "range_end", c->range_end);
    if (c->dir)
        buf_append_str(out, ",\"dir\":true");
    if (c->has_size)
        put_number(out, SLICE_LIT(",\"size\":"), c->size);
    PUT_COUNT(out, "count", c->count);
    PUT_ID(out, "lease", c->lease, 16);
    PUT_ID(out, "member", c->member, 1);
    PUT_BYTES(out, "name", c->name);
    PUT_BYTES(out, "role", c->role);
    PUT_BYTES(out, "detail", c->detail);
}

void audit_record_encode(const struct audit_record *r, struct buf *out)
{
    bool has_part = audit_record_is_marker(r) ? r->at.part < r->at.parts : r->at.parts > 1;
    size_t start = out->n;
    PUT_BYTES(out, "time", r->time);
    put_number(out, SLICE_LIT(",\"index\":"), r->at.index);
    out->p[start] = '{'; /* in place of the first comma */
    if (has_part) {
        PUT_COUNT(out, "part", r->at.part);
        PUT_COUNT(out, "parts", r->at.parts);
    }
    PUT_COUNT(out, "revision", r->revision);
    PUT_BYTES(out, "user", r->user);
    put_change(out, &r->change);
    PUT_ID(out, "cluster", r->cluster, 1);
    PUT_COUNT(out, "from", r->from);
    PUT_BYTES(out, "follows", r->follows);
    end_field(out, begin_field(out, SLICE_LIT("}"), 0));
}

/* ---- Decoding ---- */

enum field_type { FIELD_BYTES, FIELD_NUMBER, FIELD_PART, FIELD_ID, FIELD_FLAG };

#define AT(member) offsetof(struct audit_record, member)

static const struct field {
    const char *name;
    enum field_type type;
    size_t offset;
} fields[] = {
    {"time", FIELD_BYTES, AT(time)},
    {"index", FIELD_NUMBER, AT(at.index)},
    {"revision", FIELD_NUMBER, AT(revision)},
    {"user", FIELD_BYTES, AT(user)},
    {"op", FIELD_BYTES, AT(change.op)},
    {"key", FIELD_BYTES, AT(change.key)},
    {"size", FIELD_NUMBER, AT(change.size)},
    {"part", FIELD_PART, AT(at.part)},
    {"parts", FIELD_PART, AT(at.parts)},
    {"range_end", FIELD_BYTES, AT(change.range_end)},
    {"dir", FIELD_FLAG, AT(change.dir)},
    {"count", FIELD_NUMBER, AT(change.count)},
    {"lease", FIELD_ID, AT(change.lease)},
    {"member", FIELD_ID, AT(change.member)},
    {"name", FIELD_BYTES, AT(change.name)},
    {"role", FIELD_BYTES, AT(change.role)},
    {"detail", FIELD_BYTES, AT(change.detail)},
    {"cluster", FIELD_ID, AT(cluster)},
    {"from", FIELD_NUMBER, AT(from)},
    {"follows", FIELD_BYTES, AT(follows)},
};

struct decoder {
    struct json_lex lex;
    struct buf scratch;
    struct arena *arena;
    struct audit_record record;
    uint32_t seen; /* one bit for each row of `fields` */
};

static bool take_bytes(struct decoder *d, bool is_base64, struct slice *out)
{
    AUTO(buf_fini) struct buf bytes = {0};
    struct slice text = json_text(&d->lex, &d->scratch);
    if (is_base64 && base64_decode(text, &bytes) != RC_OK)
        return false;
    *out = arena_copy(d->arena, is_base64 ? buf_slice(&bytes) : text);
    return true;
}

static bool take_number(struct decoder *d, uint64_t max, uint64_t *out)
{
    bool negative = false;
    struct slice text = json_number(&d->lex);
    return text.n > 0 && json_number_whole(text, &negative, out) && !negative && *out <= max;
}

static bool take_id(struct decoder *d, uint64_t *out)
{
    struct slice text = json_text(&d->lex, &d->scratch);
    for (size_t i = 0; i < text.n; i++) {
        if (hex_digit(text.p[i]) < 0)
            return false;
        *out = *out << 4 | (uint64_t)hex_digit(text.p[i]);
    }
    return text.n > 0 && text.n <= 16;
}

static bool take_value(struct decoder *d, const struct field *f, bool is_base64)
{
    void *to = (char *)&d->record + f->offset;
    uint64_t part = 0;
    if (f->type == FIELD_BYTES)
        return take_bytes(d, is_base64, to);
    if (is_base64)
        return false;
    if (f->type == FIELD_NUMBER) {
        d->record.change.has_size |= f->offset == AT(change.size);
        return take_number(d, INT64_MAX, to);
    }
    if (f->type == FIELD_ID)
        return take_id(d, to);
    if (f->type == FIELD_FLAG) {
        *(bool *)to = json_take_word(&d->lex, "true");
        return *(bool *)to || json_take_word(&d->lex, "false");
    }
    bool valid = take_number(d, PART_ALL - 1, &part);
    *(uint32_t *)to = (uint32_t)part;
    return valid;
}

/* A repeated field is rejected, because other programs might read a different one of the two. */
static bool take_field(struct decoder *d)
{
    struct slice name = json_name(&d->lex, &d->scratch);
    bool is_base64 = slice_has_suffix(name, SLICE_LIT(BASE64_SUFFIX));
    name.n -= is_base64 ? strlen(BASE64_SUFFIX) : 0;
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (!slice_is(name, fields[i].name))
            continue;
        bool repeated = d->seen & 1u << i;
        d->seen |= 1u << i;
        return !repeated && take_value(d, &fields[i], is_base64);
    }
    json_skip(&d->lex, &d->scratch);
    return true;
}

enum rc audit_record_decode(struct slice json, struct arena *arena, struct audit_record *out)
{
    struct decoder d = {.lex.all = json, .arena = arena};
    struct audit_record *r = &d.record;
    bool valid = json_take(&d.lex, '{');
    for (bool first = true; valid && json_more(&d.lex, '}', &first);)
        valid = take_field(&d);
    buf_fini(&d.scratch);
    if (!valid || d.lex.failed != RC_OK || d.lex.at != json.n || r->change.op.n == 0)
        return RC_MALFORMED;
    if (r->at.part > r->at.parts || (r->at.part == 0) != (r->at.parts == 0) ||
        r->time.n != AUDIT_TIME_LEN || !is_text(r->time))
        return RC_MALFORMED;
    if (audit_record_is_marker(r) && r->at.part == r->at.parts)
        r->at = audit_position_after(r->at.index);
    else if (r->at.parts == 0)
        r->at.part = r->at.parts = 1;
    *out = *r;
    return RC_OK;
}

bool audit_record_is_marker(const struct audit_record *r)
{
    return slice_is(r->change.op, AUDIT_START) || audit_record_is_gap(r);
}

bool audit_record_is_gap(const struct audit_record *r)
{
    return slice_is(r->change.op, AUDIT_GAP);
}

int audit_position_cmp(struct audit_position a, struct audit_position b)
{
    if (a.index != b.index)
        return a.index < b.index ? -1 : 1;
    return (a.part > b.part) - (a.part < b.part);
}

struct audit_position audit_position_after(uint64_t index)
{
    return (struct audit_position){index, PART_ALL, PART_ALL};
}

uint64_t audit_position_next_index(struct audit_position p)
{
    return p.part < p.parts ? p.index : p.index + 1;
}
