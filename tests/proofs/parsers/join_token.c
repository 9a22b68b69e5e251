/* The framing of all join tokens and the fields of a "moat1." token, for all inputs. */
#include "lib/arena.h"
#include "lib/rd.h"
#include "lib/text.h"

STUBS(slice_skip, slice_eq_fold);

/* An arbitrary index. What is proved for this character of a text holds for all of them. */
static size_t chosen;

#define LOOP_take_characters_1 INDUCTION(true, HAVOC(n), havoc_slice(text), havoc_buf(out))
#define LOOP_find_prefix_1     INDUCTION(true, havoc_slice(text), havoc_buf(&seen))
#define LOOP_decode_1                                                                              \
    INDUCTION(i <= characters->n && (i <= chosen || is_base64url(characters->p[chosen])), HAVOC(i))
#define LOOP_read_string_1 INDUCTION(i <= part.n, HAVOC(i), r->failed = any_bool())

#include "setup/mailbox/token.c"

uint32_t crc32c(uint32_t crc, struct slice s)
{
    CHECK(is_slice(s));
    return ANY(uint32_t);
}

void digest_hmac(struct slice key, struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    CHECK(is_slice(key) && is_slice(in) && can_write(out, DIGEST_SHA256_LEN));
}

/* ---- From text to bytes ---- */

void stub_take_characters(struct slice *text, size_t n, struct buf *out)
{
    havoc_slice(text);
    havoc_buf(out);
}

void prove_characters(void)
{
    PLANTED("setup/mailbox/token.c", "n > 0 && text->n > 0;", "n > 0;");
    struct slice text = any_slice();
    struct buf out = any_buf();
    take_characters(&text, ANY(size_t), &out);
    CHECK(is_slice(text) && is_buf(&out));
    REACH(out.n > 0);
}

uint8_t stub_find_prefix(struct slice *text)
{
    havoc_slice(text);
    return ANY(uint8_t);
}

void prove_prefix(void)
{
    STUBS(take_characters);
    PLANTED("setup/mailbox/token.c", "seen.n == n &&", "seen.n <= n &&");
    struct slice text = any_slice();
    uint8_t version = find_prefix(&text);
    CHECK(is_slice(text));
    REACH(version == '2');
}

/* join_token_base64.c proves this length for a text without padding and line breaks. */
enum rc stub_base64_decode(struct slice in, struct buf *out)
{
    CHECK(is_slice(in) && out->n == 0);
    CHECK(chosen >= in.n || (in.p[chosen] != '=' && in.p[chosen] != '\r' && in.p[chosen] != '\n'));
    havoc_buf(out);
    return out->n >= in.n / 4 * 3 && any_bool() ? RC_OK : RC_MALFORMED;
}

bool stub_decode(const struct buf *characters, struct buf *out)
{
    CHECK(is_buf(characters));
    havoc_buf(out);
    return out->n >= characters->n / 4 * 3 && any_bool();
}

void prove_decode(void)
{
    STUBS(base64_decode);
    PLANTED("setup/mailbox/token.c", "c == '-' ||", "c == '-' || c == '=' ||");
    struct buf characters = any_buf();
    struct buf out = any_buf();
    HAVOC(chosen);
    bool ok = decode(&characters, &out);
    CHECK(is_buf(&out) && (!ok || out.n >= characters.n / 4 * 3));
    REACH(ok && characters.n > 0);
}

enum rc stub_read_bytes(struct slice text, struct buf *out, struct err *err)
{
    CHECK(is_slice(text));
    havoc_buf(out);
    return out->n >= 3 ? ANY(enum rc) : any_failure();
}

void prove_bytes(void)
{
    STUBS(take_characters, decode, find_prefix);
    PLANTED("setup/mailbox/token.c", "wanted <= 4 + 2 * CRC_BYTES", "wanted == 0");
    struct buf out = any_buf();
    enum rc rc = read_bytes(any_slice(), &out, NULL);
    CHECK(is_buf(&out) && (rc != RC_OK || out.n >= 3));
    REACH(rc == RC_OK);
}

/* ---- From bytes to fields ---- */

const char *stub_read_string(struct rd *r, const char *prefix, struct arena *arena)
{
    CHECK(is_string(prefix));
    havoc_rd(r);
    return any_string(OBJECT_MAX);
}

void prove_string(void)
{
    PLANTED("setup/mailbox/token.c", "i < part.n", "i <= part.n");
    struct rd r = any_rd();
    const char *text = read_string(&r, any_string(OBJECT_MAX), NULL);
    CHECK(is_slice(r.in) && is_string(text));
    REACH(!r.failed);
}

static struct token token;

#define FITS(member, p, n) ((p) == (void *)token.member && (n) <= sizeof(token.member))

/* CBMC would check these writes only against the whole struct. The parser never reads them. */
void stub_overwrite(void *p, size_t n)
{
    CHECK(FITS(id, p, n) || FITS(cluster, p, n) || FITS(seed, p, n));
}

enum rc stub_read_fields(struct slice bytes, struct token *t, struct err *err)
{
    CHECK(is_slice(bytes));
    return ANY(enum rc);
}

void prove_fields(void)
{
    STUBS(read_string, overwrite);
    UNWIND(read_fields, 6);
    PLANTED("setup/mailbox/token.c", "n > max;", "n > max + 1;");
    enum rc rc = read_fields(any_slice(), &token, NULL);
    CHECK(token.endpoints_n <= TOKEN_ENDPOINTS_MAX && token.anchors_n <= TOKEN_ANCHORS_MAX);
    CHECK(is_slice(token.cert) && is_slice(token.ssh_cert) && is_slice(token.ssh_hosts) &&
          is_slice(token.ssh_authorities));
    REACH(rc == RC_OK && token.anchors_n == TOKEN_ANCHORS_MAX);
}

/* ---- The entry points ---- */

void prove_parse(void)
{
    STUBS(find_prefix, read_bytes, read_fields);
    PLANTED("setup/mailbox/token.c", "if (rc == RC_OK)\n        buf_consume", "buf_consume");
    struct buf body = {0};
    (void)token_version(any_slice());
    (void)token_unwrap(any_slice(), ANY(uint8_t), &body, NULL);
    CHECK(is_buf(&body));
    enum rc rc = token_parse(any_slice(), &token, NULL);
    REACH(rc == RC_OK);
}
