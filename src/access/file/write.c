#include "access/file/write.h"

#include "access/rights/key_text.h"
#include "access/rights/question.h"
#include "core/base/text.h"
#include "core/text/utf8.h"

#include <inttypes.h>

/* YAML allows 1024 characters in a key that has no "?" before it. */
#define IMPLICIT_KEY_MAX 1000

static void write_hex(struct buf *out, struct slice s)
{
    buf_append_str(out, "{hex: '");
    for (size_t i = 0; i < s.n; i++)
        buf_printf(out, "%02x", s.p[i]);
    buf_append_str(out, "'}");
}

static void write_string(struct buf *out, struct slice s)
{
    if (!utf8_valid(s)) {
        write_hex(out, s);
    } else if (key_text_printable_len(s) < s.n || slice_has_byte(s, '\'') ||
               text_check(s, NULL) != RC_OK) {
        key_text_quoted(out, s);
    } else {
        buf_append_u8(out, '\'');
        buf_append_slice(out, s);
        buf_append_u8(out, '\'');
    }
}

/* Return true if every YAML reader takes the name, without quotes, as a string. */
static bool is_plain(struct slice name)
{
    static const char *const special[] = {"null", "true", "false", "yes", "no",
                                          "on",   "off",  "y",     "n"};
    for (size_t i = 0; i < ARRAY_LEN(special); i++)
        if (slice_eq_fold(name, slice_str(special[i])))
            return false;
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        bool letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        if (!letter && (i == 0 || c == 0 || !strchr("0123456789_.@-", c)))
            return false;
    }
    return true;
}

void access_write_name(struct buf *out, struct slice name)
{
    if (is_plain(name))
        buf_append_slice(out, name);
    else
        write_string(out, name);
}

void access_write_user_key(struct buf *out, struct slice name)
{
    AUTO(buf_fini) struct buf text = {0};
    access_write_name(&text, name);
    buf_append_str(out, text.n > IMPLICIT_KEY_MAX ? "  ? " : "  ");
    buf_append_slice(out, buf_slice(&text));
    buf_append_str(out, text.n > IMPLICIT_KEY_MAX ? "\n  :" : ":");
}

/* Return true if the reader accepts the key or prefix as a short pattern, without a warning. */
static bool has_short_form(struct slice stem, bool is_key)
{
    AUTO(buf_fini) struct buf text = {0};
    buf_append_slice(&text, stem);
    buf_append_str(&text, is_key ? "" : "*");
    return utf8_valid(stem) && !slice_has_byte(stem, '*') &&
           !access_pattern_foreign_syntax(buf_slice(&text)) &&
           !slice_has_prefix(stem, SLICE_LIT("!")) &&
           !(is_key && slice_has_suffix(stem, SLICE_LIT("/")));
}

/* In a prefix or a bound, the reader accepts a final star without a warning only in hex. */
static void write_bound(struct buf *out, struct slice s)
{
    if (slice_has_suffix(s, SLICE_LIT("*")))
        write_hex(out, s);
    else
        write_string(out, s);
}

void access_write_pattern(struct buf *out, struct key_interval keys)
{
    struct slice stem = keys.from;
    bool is_key = key_interval_is_key(keys);
    bool is_prefix = !is_key && key_interval_is_prefix(keys, &stem);
    if ((is_key || is_prefix) && has_short_form(stem, is_key)) {
        write_string(out, stem);
        if (is_prefix) { /* the star goes before the closing quote */
            uint8_t quote = out->p[out->n - 1];
            out->p[out->n - 1] = '*';
            buf_append_u8(out, quote);
        }
        return;
    }
    buf_append_str(out, is_key ? "{key: " : is_prefix ? "{prefix: " : "{from: ");
    if (is_key)
        write_string(out, stem);
    else
        write_bound(out, stem);
    if (!is_key && !is_prefix && keys.to.n > 0) {
        buf_append_str(out, ", to: ");
        write_bound(out, keys.to);
    }
    buf_append_u8(out, '}');
}

void access_write_limit(struct buf *out, enum access_limit limit, uint64_t value)
{
    static const char *const units[] = {"B", "K", "M", "G", "T"};
    if (value == ACCESS_UNLIMITED) {
        buf_append_str(out, "unlimited");
        return;
    }
    bool is_size = access_limit_is_size(limit);
    size_t power = 0;
    for (; is_size && value > 0 && value % 1024 == 0 && power + 1 < ARRAY_LEN(units); power++)
        value /= 1024;
    buf_printf(out, "%" PRIu64 "%s%s", value, is_size ? units[power] : "",
               access_limit_is_rate(limit) ? "/s" : "");
}

void access_write_limits(struct buf *out, const struct access_limits *limits)
{
    const char *separator = "";
    buf_append_u8(out, '{');
    for (enum access_limit i = 0; i < ACCESS_LIMIT_COUNT; i++) {
        if (limits->value[i] == 0)
            continue;
        buf_printf(out, "%s%s: ", separator, access_limit_name(i));
        access_write_limit(out, i, limits->value[i]);
        separator = ", ";
    }
    if (limits->enforce != ACCESS_UNSET)
        buf_printf(out, "%senforce: %s", separator,
                   limits->enforce == ACCESS_ON ? "true" : "false");
    buf_append_u8(out, '}');
}
