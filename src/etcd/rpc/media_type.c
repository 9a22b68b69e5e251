#include "etcd/rpc/media_type.h"

static void skip_blanks(struct slice *in)
{
    while (in->n > 0 && (in->p[0] == ' ' || in->p[0] == '\t'))
        *in = slice_skip(*in, 1);
}

static bool take(struct slice *in, uint8_t c)
{
    if (in->n == 0 || in->p[0] != c)
        return false;
    *in = slice_skip(*in, 1);
    return true;
}

static bool is_token(uint8_t c)
{
    if ((c | 0x20) >= 'a' && (c | 0x20) <= 'z')
        return true;
    return c > ' ' && c < 0x7f && !strchr("()<>@,;:\\\"/[]?=", c);
}

static struct slice take_token(struct slice *in)
{
    struct slice token = slice_of(in->p, 0);
    while (token.n < in->n && is_token(in->p[token.n]))
        token.n++;
    *in = slice_skip(*in, token.n);
    return token;
}

/* Consume a token or a quoted string. The result's p is NULL if there is neither. */
static struct slice take_value(struct slice *in)
{
    if (!take(in, '"')) {
        struct slice token = take_token(in);
        return token.n > 0 ? token : (struct slice){0};
    }
    for (size_t i = 0; i < in->n; i += in->p[i] == '\\' ? 2 : 1) {
        if (in->p[i] != '"')
            continue;
        struct slice value = slice_of(in->p, i);
        *in = slice_skip(*in, i + 1);
        return value;
    }
    return (struct slice){0};
}

static bool is_at_parameters(struct slice in)
{
    skip_blanks(&in);
    return in.n == 0 || in.p[0] == ';';
}

static const char *take_type(struct slice *in, struct slice *type)
{
    skip_blanks(in);
    *type = take_token(in);
    if (type->n == 0)
        return "mime: no media type";
    if (is_at_parameters(*in))
        return NULL;
    if (!take(in, '/'))
        return "mime: expected slash after first token";
    size_t n = take_token(in).n;
    type->n += 1 + n;
    if (n == 0)
        return "mime: expected token after slash";
    return is_at_parameters(*in) ? NULL : "mime: unexpected content after media subtype";
}

static struct slice find_parameter(const struct media_type *t, struct slice name)
{
    for (size_t i = 0; i < t->n; i++)
        if (slice_eq_fold(t->parameters[i].name, name))
            return t->parameters[i].value;
    return (struct slice){0};
}

const char *media_type_parse(struct slice text, struct media_type *out)
{
    out->n = 0;
    const char *why = take_type(&text, &out->type);
    for (skip_blanks(&text); !why && text.n > 0; skip_blanks(&text)) {
        bool parted = take(&text, ';');
        skip_blanks(&text);
        if (parted && text.n == 0)
            break;
        struct slice name = take_token(&text);
        skip_blanks(&text);
        bool named = parted && name.n > 0 && take(&text, '=');
        skip_blanks(&text);
        struct slice value = take_value(&text);
        if (!named || !value.p || out->n == MEDIA_TYPE_PARAMETERS_MAX)
            return "mime: invalid media parameter";
        if (find_parameter(out, name).p)
            return "mime: duplicate parameter name";
        out->parameters[out->n].name = name;
        out->parameters[out->n++].value = value;
    }
    return why;
}

struct slice media_type_parameter(const struct media_type *t, const char *name)
{
    return find_parameter(t, slice_str(name));
}
