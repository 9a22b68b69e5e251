#include "core/crypto/pem_text.h"

#include "core/base/base64.h"
#include "core/base/secret.h"

#include <openssl/err.h>

#define BEGIN        SLICE_LIT("-----BEGIN ")
#define END          SLICE_LIT("-----END ")
#define DASHES       SLICE_LIT("-----")
#define BOM          "\xef\xbb\xbf"
#define BEGIN_BASE64 SLICE_LIT("LS0tLS1CRUdJTi")

/* ---- Flaws ---- */

void pem_text_note(struct pem_text_flaws *f, enum pem_text_flaw flaw, unsigned line)
{
    if (!(f->bits & flaw))
        f->lines[__builtin_ctz(flaw)] = line;
    f->bits |= flaw;
}

unsigned pem_text_line_of(const struct pem_text_flaws *f, enum pem_text_flaw flaw)
{
    return f->lines[__builtin_ctz(flaw)];
}

unsigned pem_text_unreadable_line(const struct pem_text_flaws *f)
{
    const unsigned readable = FLAW_BOM | FLAW_CRLF | FLAW_TRAILING | FLAW_ENCRYPTED | FLAW_INDENTED;
    unsigned first = 0;
    for (unsigned i = 0; i < FLAW_COUNT; i++)
        if ((f->bits & ~readable & (1u << i)) && (first == 0 || f->lines[i] < first))
            first = f->lines[i];
    return first;
}

static void note(struct pem_text *t, enum pem_text_flaw flaw)
{
    pem_text_note(&t->flaws, flaw, t->line);
}

/* ---- Lines ---- */

/* Return the rest of s, starting at the first occurrence of `word`, or an empty slice if `word`
 * does not occur. */
static struct slice find_substring(struct slice s, struct slice word)
{
    const uint8_t *at = s.n ? memmem(s.p, s.n, word.p, word.n) : NULL;
    return at ? slice_skip(s, (size_t)(at - s.p)) : (struct slice){0};
}

static bool has(struct slice s, struct slice word)
{
    return find_substring(s, word).n > 0;
}

/* Return the length of the whitespace character at the start of s, or 0. No-break and zero-width
 * spaces count, because text copied from web pages contains them. */
static size_t blank_length(struct slice s)
{
    if (s.n > 0 && s.p[0] <= ' ')
        return 1;
    if (slice_has_prefix(s, SLICE_LIT("\xc2\xa0")))
        return 2;
    return slice_has_prefix(s, SLICE_LIT(BOM)) || slice_has_prefix(s, SLICE_LIT("\xe2\x80\x8b"))
               ? 3
               : 0;
}

static struct slice skip_blanks(struct slice s)
{
    for (size_t n; (n = blank_length(s)) > 0;)
        s = slice_skip(s, n);
    return s;
}

static struct slice take_line(struct pem_text *t)
{
    size_t n = 0;
    while (n < t->rest.n && t->rest.p[n] != '\n' && t->rest.p[n] != '\r')
        n++;
    struct slice line = slice_of(t->rest.p, n);
    t->line++;
    t->rest = slice_skip(t->rest, n);
    bool crlf = slice_has_prefix(t->rest, SLICE_LIT("\r\n"));
    if (crlf)
        note(t, FLAW_CRLF);
    t->rest = slice_skip(t->rest, crlf ? 2 : t->rest.n > 0);
    if (slice_has_prefix(line, SLICE_LIT(BOM))) {
        note(t, FLAW_BOM);
        line = slice_skip(line, strlen(BOM));
    }
    return line;
}

/* Split the text after "-----BEGIN " or "-----END " into the label and the rest of the line.
 * Returns false if the closing dashes are missing. */
static bool split_marker(struct slice s, struct slice *label, struct slice *after)
{
    struct slice dashes = find_substring(s, DASHES);
    *label = slice_of(s.p, s.n - dashes.n);
    *after = dashes.n ? skip_blanks(slice_skip(dashes, DASHES.n)) : dashes;
    return dashes.n > 0;
}

/* ---- Between blocks ---- */

static bool is_comment(struct slice line)
{
    return line.p[0] == '#' || line.p[0] == ';' || slice_has_prefix(line, SLICE_LIT("//"));
}

/* Return whether the line looks like a damaged BEGIN or END line: a dash, `word`, and the label of
 * a certificate, key or CRL. En and em dashes count, because word processors insert them. */
static bool resembles_marker(struct slice line, struct slice word)
{
    struct slice from = find_substring(line, word);
    struct slice before = slice_of(line.p, line.n - from.n);
    if (slice_has_suffix(before, SLICE_LIT(" ")))
        before.n--;
    return (slice_has_suffix(before, SLICE_LIT("-")) ||
            slice_has_suffix(before, SLICE_LIT("\xe2\x80\x93")) ||
            slice_has_suffix(before, SLICE_LIT("\xe2\x80\x94"))) &&
           (has(from, SLICE_LIT("CERTIFICATE")) || has(from, SLICE_LIT(" KEY")) ||
            has(from, SLICE_LIT("CRL")));
}

/* Record a flaw if a line outside any block looks like part of a damaged or wrongly encoded
 * block. */
static void check_stray_line(struct pem_text *t, struct slice line)
{
    bool begin = resembles_marker(line, SLICE_LIT("BEGIN"));
    bool end = resembles_marker(line, SLICE_LIT("END"));
    if (has(line, SLICE_LIT("-\0-\0-\0-\0")))
        note(t, FLAW_UTF16);
    else if (slice_has_prefix(line, SLICE_LIT("\x30\x82")))
        /* A typical DER file starts with these bytes: a SEQUENCE with a two-byte length (X.690). */
        note(t, FLAW_DER);
    else if (has(line, BEGIN_BASE64))
        note(t, FLAW_BASE64);
    else if (begin && end)
        note(t, FLAW_ONE_LINE);
    else if (begin || end)
        note(t, FLAW_NO_BEGIN);
    else if (t->rest.n == 0 && line.n > DASHES.n && slice_has_prefix(BEGIN, line))
        note(t, FLAW_CUT);
}

/* Read up to and including the next BEGIN line. Returns false if there is none. */
static bool find_begin(struct pem_text *t, struct slice *label)
{
    bool commented = false; /* inside a block whose BEGIN line is commented out */
    unsigned text_line = 0;
    while (t->rest.n > 0) {
        struct slice whole = take_line(t);
        struct slice line = skip_blanks(whole);
        struct slice after = {0};
        if (line.n == 0)
            continue;
        if (slice_has_prefix(line, BEGIN)) {
            bool closed = split_marker(slice_skip(line, BEGIN.n), label, &after);
            if (closed ? after.n == 0 : t->rest.n == 0) {
                if (line.n < whole.n)
                    note(t, FLAW_INDENTED);
                return true;
            }
            note(t, after.n > DASHES.n ? FLAW_ONE_LINE : FLAW_NO_BEGIN);
        } else if (is_comment(line) || commented) {
            commented = (commented || has(line, BEGIN)) && !has(line, END);
        } else {
            check_stray_line(t, line);
        }
        text_line = text_line ? text_line : t->line;
    }
    if (text_line && t->any_block)
        pem_text_note(&t->flaws, FLAW_TRAILING, text_line);
    return false;
}

/* ---- Within a block ---- */

static void append_letters(struct slice line, struct buf *out)
{
    secret_buf_reserve(out, line.n);
    for (line = skip_blanks(line); line.n > 0; line = skip_blanks(slice_skip(line, 1)))
        buf_append_u8(out, line.p[0]);
}

/* Return whether an END line correctly closes block `b`. `marker` is the text after "-----END ". */
static bool check_end(struct pem_text *t, struct slice marker, const struct pem_text_block *b)
{
    struct slice label;
    struct slice after;
    if (!split_marker(marker, &label, &after)) {
        pem_text_note(&t->flaws, FLAW_CUT, b->line);
        return false;
    }
    if (has(after, BEGIN))
        note(t, FLAW_JOINED);
    if (slice_eq(label, b->label))
        return true;
    pem_text_note(&t->flaws, FLAW_DAMAGED, b->line);
    return false;
}

/* Collect the base64 characters up to the END line. Returns false if the block is incomplete. */
static bool read_body(struct pem_text *t, struct pem_text_block *b, struct buf *letters)
{
    while (t->rest.n > 0) {
        struct slice before = t->rest;
        struct slice line = skip_blanks(take_line(t));
        struct slice end = find_substring(line, END);
        if (slice_has_prefix(line, BEGIN)) {
            t->rest = before;
            t->line--;
            break;
        }
        /* a header line (RFC 1421, section 4.6) */
        if (letters->n == 0 && end.n == 0 && has(line, SLICE_LIT(":")))
            b->encrypted = b->encrypted || has(line, SLICE_LIT("4,ENCRYPTED"));
        else
            append_letters(slice_of(line.p, line.n - end.n), letters);
        if (end.n > 0)
            return check_end(t, slice_skip(end, END.n), b);
    }
    pem_text_note(&t->flaws, FLAW_CUT, b->line);
    return false;
}

bool pem_text_next(struct pem_text *t, struct pem_text_block *out)
{
    AUTO(secret_buf_fini) struct buf letters = {0};
    struct pem_text_block b = {0};
    if (!find_begin(t, &b.label))
        return false;
    t->any_block = true;
    t->der.n = 0;
    b.line = t->line;
    b.encrypted = pem_text_label_ends(&b, "ENCRYPTED PRIVATE KEY");
    if (read_body(t, &b, &letters)) {
        secret_buf_reserve(&t->der, letters.n + 4);
        if (base64_decode(buf_slice(&letters), &t->der) == RC_OK)
            b.der = buf_slice(&t->der);
        else
            pem_text_note(&t->flaws, FLAW_DAMAGED, b.line);
    }
    if (b.encrypted)
        pem_text_note(&t->flaws, FLAW_ENCRYPTED, b.line);
    *out = b;
    return true;
}

bool pem_text_find(struct pem_text *t, const char *suffix, struct pem_text_block *out)
{
    struct pem_text_block b;
    while (pem_text_next(t, &b)) {
        if (pem_text_label_ends(&b, suffix)) {
            *out = b;
            return true;
        }
    }
    return false;
}

void pem_text_fini(struct pem_text *t)
{
    secret_buf_fini(&t->der);
}

bool pem_text_label_ends(const struct pem_text_block *b, const char *suffix)
{
    return slice_has_suffix(b->label, slice_str(suffix));
}

/* ---- Decoding ---- */

X509 *pem_text_certificate(const struct pem_text_block *b)
{
    const unsigned char *p = b->der.p;
    /* In a TRUSTED CERTIFICATE block, OpenSSL's trust settings follow the certificate. d2i_X509_AUX
     * reads both. */
    X509 *x = b->der.n ? d2i_X509_AUX(NULL, &p, (long)b->der.n) : NULL;
    ERR_clear_error();
    if (x && p == b->der.p + b->der.n)
        return x;
    X509_free(x);
    return NULL;
}

X509_CRL *pem_text_crl(const struct pem_text_block *b)
{
    const unsigned char *p = b->der.p;
    X509_CRL *crl = b->der.n ? d2i_X509_CRL(NULL, &p, (long)b->der.n) : NULL;
    ERR_clear_error();
    if (crl && p == b->der.p + b->der.n)
        return crl;
    X509_CRL_free(crl);
    return NULL;
}

EVP_PKEY *pem_text_private_key(const struct pem_text_block *b)
{
    const unsigned char *p = b->der.p;
    EVP_PKEY *key = b->der.n && !b->encrypted ? d2i_AutoPrivateKey(NULL, &p, (long)b->der.n) : NULL;
    ERR_clear_error();
    return key;
}

EVP_PKEY *pem_text_public_key(const struct pem_text_block *b)
{
    const unsigned char *p = b->der.p;
    if (b->der.n == 0)
        return NULL;
    EVP_PKEY *key = d2i_PUBKEY(NULL, &p, (long)b->der.n);
    p = b->der.p;
    if (!key)
        key = d2i_PublicKey(EVP_PKEY_RSA, NULL, &p, (long)b->der.n);
    ERR_clear_error();
    return key;
}
