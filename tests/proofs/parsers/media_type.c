/* The values of Content-Type and Content-Disposition, for all inputs. */
#include "lib/slice.h"
/* The models must come first. */
#include "etcd/rpc/media_type.h"

STUBS(slice_skip, slice_eq_fold);

/* The index of a parameter. It is arbitrary, so what is proved for it holds for all parameters. */
static size_t chosen;

static bool has_parameters(const struct media_type *t)
{
    return t->n <= MEDIA_TYPE_PARAMETERS_MAX &&
           (chosen >= t->n ||
            (is_slice(t->parameters[chosen].name) && is_slice(t->parameters[chosen].value)));
}

static void make_any_parameters(struct media_type *t)
{
    HAVOC_ARRAY(t->parameters);
    t->n = any_up_to(MEDIA_TYPE_PARAMETERS_MAX);
    if (chosen < t->n) {
        t->parameters[chosen].name = any_slice();
        t->parameters[chosen].value = any_slice();
    }
}

#define LOOP_skip_blanks_1    INDUCTION(true, havoc_slice(in))
#define LOOP_take_token_1     INDUCTION(token.n <= in->n, HAVOC(token.n))
#define LOOP_take_value_1     INDUCTION(true, HAVOC(i), havoc_slice(in))
#define LOOP_find_parameter_1 INDUCTION(i <= t->n, i = chosen)
#define LOOP_media_type_parse_1                                                                    \
    INDUCTION(has_parameters(out), havoc_slice(&text), make_any_parameters(out))

#include "etcd/rpc/media_type.c"

void prove_type(void)
{
    PLANTED("etcd/rpc/media_type.c", "type->n += 1 + n", "type->n += 2 + n");
    struct slice in = any_slice();
    struct slice type;
    const char *why = take_type(&in, &type);
    CHECK(is_slice(in) && is_slice(type));
    REACH(!why && in.n > 0);
}

void prove_value(void)
{
    PLANTED("etcd/rpc/media_type.c", "i < in->n;", "i != in->n;");
    struct slice in = any_slice();
    struct slice value = take_value(&in);
    CHECK(is_slice(in) && is_slice(value));
    REACH(value.p && value.n == 0);
}

void prove_lookup(void)
{
    PLANTED("etcd/rpc/media_type.c", "i < t->n;", "i <= t->n;");
    struct media_type t;
    HAVOC(chosen);
    make_any_parameters(&t);
    struct slice value = media_type_parameter(&t, any_string(OBJECT_MAX));
    CHECK(is_slice(value));
    REACH(value.p);
}

const char *stub_take_type(struct slice *in, struct slice *type)
{
    havoc_slice(in);
    *type = any_slice();
    return any_bool() ? "an error" : NULL;
}

struct slice stub_take_value(struct slice *in)
{
    havoc_slice(in);
    return any_slice();
}

struct slice stub_find_parameter(const struct media_type *t, struct slice name)
{
    CHECK(has_parameters(t) && is_slice(name));
    return any_slice();
}

void prove_parse(void)
{
    STUBS(take_type, take_value, find_parameter);
    PLANTED("etcd/rpc/media_type.c", " || out->n == MEDIA_TYPE_PARAMETERS_MAX", "");
    struct media_type t;
    HAVOC(chosen);
    const char *why = media_type_parse(any_slice(), &t);
    CHECK(is_slice(t.type) && has_parameters(&t));
    REACH(!why && t.n == MEDIA_TYPE_PARAMETERS_MAX);
}
