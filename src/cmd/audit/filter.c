#include "cmd/audit/filter.h"

#include "core/cli/time_arg.h"
#include "core/text/utf8.h"

void audit_filter_fini(struct audit_filter *f)
{
    buf_fini(&f->key);
    buf_fini(&f->user);
}

/* Decode the escape after a backslash, as go_quote writes it. */
static bool take_escape(struct slice *text, struct buf *out)
{
    static const char letters[] = "abfnrtv\\\"";
    static const char bytes[] = "\a\b\f\n\r\t\v\\\"";
    uint8_t letter = text->n > 0 ? text->p[0] : 0;
    const char *known = letter ? strchr(letters, letter) : NULL;
    size_t digits = letter == 'x' ? 2 : letter == 'u' ? 4 : letter == 'U' ? 8 : 0;
    uint32_t code = 0;
    if ((!known && digits == 0) || text->n <= digits)
        return false;
    for (size_t i = 1; i <= digits; i++) {
        if (hex_digit(text->p[i]) < 0)
            return false;
        code = code << 4 | (uint32_t)hex_digit(text->p[i]);
    }
    if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return false;
    if (digits > 2)
        utf8_append(code, out);
    else
        buf_append_u8(out, known ? (uint8_t)bytes[known - letters] : (uint8_t)code);
    *text = slice_skip(*text, digits + 1);
    return true;
}

static enum rc take_word(struct slice text, struct buf *out, struct err *err)
{
    if (text.n < 2 || text.p[0] != '"' || text.p[text.n - 1] != '"') {
        buf_append_slice(out, text);
        return RC_OK;
    }
    for (text = slice_of(text.p + 1, text.n - 2); text.n > 0;) {
        uint8_t c = text.p[0];
        text = slice_skip(text, 1);
        if (c != '\\')
            buf_append_u8(out, c);
        else if (!take_escape(&text, out))
            return err_set(err, RC_MALFORMED,
                           "the quoted text has an unknown escape; use \\\\, \\\", \\n or \\xff");
    }
    return RC_OK;
}

enum rc audit_filter_key(struct audit_filter *f, const char *pattern, struct err *err)
{
    struct slice text = slice_str(pattern);
    f->by_key = true;
    f->is_prefix = slice_has_suffix(text, SLICE_LIT("*"));
    text.n -= f->is_prefix;
    enum rc rc = take_word(text, &f->key, err);
    if (rc == RC_OK && f->key.n == 0 && !f->is_prefix)
        return err_set(err, RC_INVALID, "the key is empty; expected a key, or a prefix and *");
    return rc;
}

enum rc audit_filter_user(struct audit_filter *f, const char *name, struct err *err)
{
    f->by_user = true;
    if (!*name)
        return err_set(err, RC_INVALID, "the name is empty; use - for changes without a user");
    return strcmp(name, "-") == 0 ? RC_OK : take_word(slice_str(name), &f->user, err);
}

static enum rc read_time(const struct cli *cli, const char *flag, bool *given, int64_t *out_ms,
                         struct err *err)
{
    *given = flag_changed(&cli->flags, flag);
    if (!*given)
        return RC_OK;
    return time_arg_flag(flag, flag_string(&cli->flags, flag), TIME_ARG_ECHO_TIME_OF_DAY, out_ms,
                         err);
}

const char *audit_filter_period(struct audit_filter *f, const struct cli *cli, struct err *err)
{
    if (read_time(cli, "since", &f->by_since, &f->since_ms, err) != RC_OK)
        return "since";
    if (read_time(cli, "until", &f->by_until, &f->until_ms, err) != RC_OK)
        return "until";
    if (!f->by_since || !f->by_until || f->since_ms <= f->until_ms)
        return NULL;
    err_set(err, RC_INVALID, "the time is before --since");
    return "until";
}

bool audit_filter_selects_time(const struct audit_filter *f, const struct audit_record *r)
{
    int64_t at_ms = 0;
    if ((!f->by_since && !f->by_until) || !time_arg_absolute(r->time, &at_ms))
        return true;
    return (!f->by_since || at_ms >= f->since_ms) && (!f->by_until || at_ms <= f->until_ms);
}

static bool selects_key(const struct audit_filter *f, const struct state_change *c)
{
    struct slice wanted = buf_slice(&f->key);
    /* In a change of a role, the key is a permission and was not changed itself. */
    if (c->role.n > 0 || (c->key.n == 0 && c->range_end.n == 0))
        return false;
    if (f->is_prefix ? slice_has_prefix(c->key, wanted) : slice_eq(c->key, wanted))
        return true;
    if (c->dir && !slice_is(c->op, "v2-put") && !slice_is(c->op, "v2-refresh"))
        return wanted.n > c->key.n && slice_has_prefix(wanted, c->key) && wanted.p[c->key.n] == '/';
    /* A range that begins outside a prefix overlaps it only if it contains the prefix itself. */
    return c->range_end.n > 0 && slice_cmp(c->key, wanted) <= 0 &&
           (kv_range_is_open(c->range_end) || slice_cmp(wanted, c->range_end) < 0);
}

bool audit_filter_selects_change(const struct audit_filter *f, const struct audit_record *r)
{
    return (!f->by_user || slice_eq(r->user, buf_slice(&f->user))) &&
           (!f->by_key || selects_key(f, &r->change));
}
