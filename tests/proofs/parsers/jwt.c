/* JSON Web Tokens, for all inputs. Jansson is a stub that returns any value, and jwt_signature.c
 * proves jwt_key_verify. */
#include "lib/text.h"

STUBS(slice_skip);

#define LOOP_read_part_1 INDUCTION(i <= in.n, HAVOC(i))

#include "core/crypto/jwt.c"

/* ---- The three parts ---- */

static size_t found_at; /* the result of the latest memchr */

void *stub_memchr(const void *p, int c, size_t n)
{
    CHECK(can_read(p, n));
    HAVOC(found_at);
    return found_at < n && ((uint8_t *)p)[found_at] == c ? (uint8_t *)p + found_at : NULL;
}

/* Unlike the general model, this one knows that no occurrence comes after the last one. */
void *stub_memrchr(const void *p, int c, size_t n)
{
    CHECK(can_read(p, n));
    size_t at = ANY(size_t);
    if (found_at < n && ((uint8_t *)p)[found_at] == c)
        ASSUME(at >= found_at && at < n);
    return at < n ? (uint8_t *)p + at : NULL;
}

enum rc stub_split(struct slice token, struct parts *out)
{
    CHECK(is_slice(token));
    if (any_bool())
        return RC_MALFORMED;
    *out = (struct parts){any_slice(), any_slice(), any_slice(), any_slice()};
    return RC_OK;
}

void prove_split(void)
{
    STUBS(memchr, memrchr);
    PLANTED("core/crypto/jwt.c", " || first == last", "");
    struct parts p;
    enum rc rc = split(any_slice(), &p);
    CHECK(rc != RC_OK || (is_slice(p.header) && is_slice(p.claims) && is_slice(p.signature) &&
                          is_slice(p.signed_text)));
    REACH(rc == RC_OK);
}

enum rc stub_read_part(struct slice in, struct buf *out)
{
    CHECK(is_slice(in));
    havoc_buf(out);
    return ANY(enum rc);
}

void prove_part(void)
{
    PLANTED("core/crypto/jwt.c", "i < in.n", "i <= in.n");
    struct buf out = any_buf();
    enum rc rc = read_part(any_slice(), &out);
    CHECK(is_buf(&out));
    REACH(rc == RC_OK && out.n > 0);
}

/* ---- Jansson ---- */

struct value {
    json_t json;
    char *text;
};

static json_t *any_value(void)
{
    struct value *v = mem_alloc(sizeof(*v));
    v->text = any_string(OBJECT_MAX);
    return any_bool() ? &v->json : NULL;
}

json_t *json_loadb(const char *text, size_t n, size_t flags, json_error_t *error)
{
    CHECK(can_read(text, n));
    return any_value();
}

json_t *json_object_get(const json_t *object, const char *key)
{
    CHECK(is_string(key));
    return json_is_object(object) ? any_value() : NULL;
}

const char *json_string_value(const json_t *json)
{
    return json_is_string(json) ? ((const struct value *)json)->text : NULL;
}

size_t json_string_length(const json_t *json)
{
    return json_is_string(json) ? room_at(json_string_value(json)) - 1 : 0;
}

double json_real_value(const json_t *json)
{
    return json_is_real(json) ? ANY(double) : 0;
}

void stub_json_decref(json_t *json)
{
    free(json);
}

/* ---- The whole token ---- */

const char *jwt_key_method(const struct jwt_key *k)
{
    return any_string(OBJECT_MAX);
}

bool jwt_key_verify(const struct jwt_key *k, struct slice text, struct slice signature)
{
    CHECK(is_slice(text) && is_slice(signature));
    return any_bool();
}

void prove_verify(void)
{
    STUBS(split, read_part, json_decref);
    PLANTED("core/crypto/jwt.c", "if (alg)", "if (header)");
    struct jwt_claims claims;
    enum rc rc = jwt_verify(&(struct jwt){0}, any_slice(), ANY(uint64_t), &claims);
    CHECK(rc != RC_OK || is_buf(&claims.user));
    REACH(rc == RC_OK);
}
