#include "ssh/proto/krl.h"

#include "core/base/arena.h"
#include "core/base/text.h"
#include "core/crypto/digest.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>

#define MAGIC   "SSHKRL\n\0"
#define VERSION 1

enum {
    SECTION_CERTIFICATES = 1,
    SECTION_KEYS = 2,
    SECTION_SHA1 = 3,
    SECTION_SIGNATURE = 4,
    SECTION_SHA256 = 5,
    SECTION_EXTENSION = 255,
    /* Subsections of SECTION_CERTIFICATES. */
    SECTION_SERIAL_LIST = 0x20,
    SECTION_SERIAL_RANGE = 0x21,
    SECTION_SERIAL_BITMAP = 0x22,
    SECTION_KEY_IDS = 0x23,
    SECTION_CERT_EXTENSION = 0x39,
};

/* ---- Writing ---- */

void ssh_krl_begin(uint64_t number, uint64_t made_s, struct buf *out)
{
    buf_append_slice(out, SLICE_LIT(MAGIC));
    buf_append_u32_big(out, VERSION);
    buf_append_u64_big(out, number);
    buf_append_u64_big(out, made_s);
    buf_append_u64_big(out, 0);            /* flags */
    ssh_wr_string(out, (struct slice){0}); /* reserved */
    ssh_wr_string(out, (struct slice){0}); /* comment */
}

void ssh_krl_revoke(struct slice ca, const uint64_t *serials, size_t n, struct buf *out)
{
    struct buf section = {0};
    ssh_wr_string(&section, ca);
    ssh_wr_string(&section, (struct slice){0}); /* reserved */
    buf_append_u8(&section, SECTION_SERIAL_LIST);
    buf_append_u32_big(&section, (uint32_t)(n * sizeof(*serials)));
    for (size_t i = 0; i < n; i++)
        buf_append_u64_big(&section, serials[i]);
    buf_append_u8(out, SECTION_CERTIFICATES);
    ssh_wr_string(out, buf_slice(&section));
    buf_fini(&section);
}

/* ---- Reading ---- */

struct ssh_krl_entry {
    const uint8_t *bytes;
    uint32_t len;
    unsigned section;
};

struct search {
    struct buf key;       /* blob of the plain key to look for */
    struct ssh_cert cert; /* the certificate to look for; zero for a plain key */
    bool found;
    void (*visit)(void *arg, const struct ssh_key *key); /* may be NULL */
    void *arg;
    struct buf *entries; /* if not NULL, collects struct ssh_krl_entry for an index */
};

static void search_fini(struct search *s)
{
    buf_fini(&s->key);
}

/* Read all remaining strings, and return true if one equals `wanted`. If `len` is not 0, set
 * r->failed when a string has a different length. */
static bool has_string(struct rd *r, struct slice wanted, size_t len)
{
    bool found = false;
    while (r->in.n > 0 && !r->failed) {
        struct slice one = ssh_rd_string(r);
        found |= slice_eq(one, wanted);
        r->failed |= len > 0 && one.n != len;
    }
    return found;
}

static bool has_key(struct rd *r, unsigned type, struct slice blob)
{
    uint8_t hash[DIGEST_SHA256_LEN];
    size_t len = type == SECTION_SHA1 ? DIGEST_SHA1_LEN : DIGEST_SHA256_LEN;
    if (type == SECTION_KEYS)
        return has_string(r, blob, 0) && blob.n > 0;
    (type == SECTION_SHA1 ? digest_sha1 : digest_sha256)(blob, hash);
    return has_string(r, slice_of(hash, len), len) && blob.n > 0;
}

/* Skip an extension. moat implements no KRL extensions, so a critical one is an error. */
static void skip_extension(struct rd *r)
{
    (void)ssh_rd_string(r);
    bool critical = rd_u8(r);
    (void)ssh_rd_string(r);
    r->failed |= critical;
}

static bool has_serial(struct rd *r, unsigned type, uint64_t serial)
{
    if (type == SECTION_SERIAL_LIST) {
        bool found = false;
        while (r->in.n > 0 && !r->failed)
            found |= rd_u64_big(r) == serial;
        return found;
    }
    uint64_t first = rd_u64_big(r);
    if (type == SECTION_SERIAL_RANGE) {
        uint64_t last = rd_u64_big(r);
        r->failed |= last < first;
        return first <= serial && serial <= last;
    }
    struct slice bits = ssh_rd_string(r); /* an mpint: bit 0 is in the last byte */
    if (serial < first || (serial - first) / 8 >= bits.n)
        return false;
    return bits.p[bits.n - 1 - (serial - first) / 8] >> (serial - first) % 8 & 1;
}

static bool has_certificate(struct rd *r, const struct ssh_cert *cert)
{
    struct slice ca = ssh_rd_string(r); /* an empty CA key matches every CA */
    bool found = false;
    (void)ssh_rd_string(r); /* reserved */
    while (r->in.n > 0 && !r->failed) {
        unsigned type = rd_u8(r);
        struct rd part = {.in = ssh_rd_string(r)};
        if (type >= SECTION_SERIAL_LIST && type <= SECTION_SERIAL_BITMAP)
            found |= has_serial(&part, type, cert->serial);
        else if (type == SECTION_KEY_IDS)
            found |= has_string(&part, cert->id, 0);
        else if (type == SECTION_CERT_EXTENSION)
            skip_extension(&part);
        else
            part.failed = true;
        r->failed |= rd_done(&part) != RC_OK;
    }
    return found && cert->signer.n > 0 && (ca.n == 0 || slice_eq(ca, cert->signer));
}

static void collect(struct buf *entries, unsigned section, struct rd r)
{
    while (r.in.n > 0 && !r.failed) {
        struct slice one = ssh_rd_string(&r);
        struct ssh_krl_entry entry = {one.p, (uint32_t)one.n, section};
        if (one.n > 0)
            buf_append(entries, &entry, sizeof(entry));
    }
}

static void search_section(struct search *s, struct rd *r)
{
    unsigned type = rd_u8(r);
    struct rd section = {.in = ssh_rd_string(r)};
    struct rd again = section;
    switch (type) {
    case SECTION_CERTIFICATES:
        s->found |= has_certificate(&section, &s->cert);
        break;
    case SECTION_KEYS:
    case SECTION_SHA1:
    case SECTION_SHA256:
        if (s->entries)
            collect(s->entries, type, section);
        s->found |= has_key(&section, type, buf_slice(&s->key));
        s->found |= has_key(&again, type, s->cert.signer);
        break;
    case SECTION_SIGNATURE: /* skip the signature unchecked, as OpenSSH does */
        (void)ssh_rd_string(r);
        return;
    case SECTION_EXTENSION:
        skip_extension(&section);
        break;
    default:
        section.failed = true;
    }
    r->failed |= rd_done(&section) != RC_OK;
}

static enum rc search_krl(struct search *s, struct slice file, struct err *err)
{
    struct rd r = {.in = slice_skip(file, sizeof(MAGIC) - 1)};
    size_t offset = 0;
    if (rd_u32_big(&r) != VERSION)
        r.failed = true;
    (void)rd_bytes(&r, 3 * sizeof(uint64_t)); /* KRL version, creation time and flags */
    (void)ssh_rd_string(&r);
    (void)ssh_rd_string(&r);
    while (r.in.n > 0 && !r.failed) {
        offset = file.n - r.in.n;
        search_section(s, &r);
    }
    if (!r.failed)
        return RC_OK;
    return err_set(err, RC_MALFORMED,
                   "the key revocation list (KRL) is corrupt or unsupported at byte %zu; create it "
                   "again with `ssh-keygen -k`",
                   offset);
}

/* Parse one line of a plain-text RevokedKeys file, and set s->found if it revokes the key that we
 * look for, or that key's CA. Return false if the line has no valid key. */
static bool search_line(struct search *s, struct slice line)
{
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf plain = {0};
    struct ssh_key key;
    if (ssh_line_read(line, &blob, NULL) != RC_OK)
        return false;
    enum rc rc = ssh_key_within(buf_slice(&blob), &key, NULL);
    if (rc != RC_OK) /* ignore unsupported key types, which cannot log in anyway */
        return rc == RC_UNSUPPORTED && !ssh_is_cert(buf_slice(&blob));
    if (s->visit)
        s->visit(s->arg, &key);
    ssh_key_blob(&key, &plain);
    s->found |= slice_eq(buf_slice(&plain), buf_slice(&s->key)) ||
                slice_eq(buf_slice(&plain), s->cert.signer);
    return true;
}

static enum rc search_lines(struct search *s, struct slice text, struct err *err)
{
    for (unsigned number = 1; text.n > 0; number++) {
        struct slice raw = slice_take_until(&text, '\n');
        struct slice line = text_trim_blanks(raw);
        /* Reject NUL bytes, which a crash can leave in the file, and bare CRs, which could hide a
         * key that follows them. */
        if (slice_has_byte(raw, '\0') || slice_has_byte(line, '\r'))
            return err_set(err, RC_MALFORMED,
                           "line %u is not plain text; save the file as UTF-8 with LF line endings",
                           number);
        if (line.n > 0 && line.p[0] != '#' && !search_line(s, line))
            return err_set(err, RC_MALFORMED,
                           "line %u is not a public key in the format of a .pub file", number);
    }
    return RC_OK;
}

enum rc ssh_krl_check(struct slice file, struct slice blob, struct err *err)
{
    if (ssh_is_cert(blob) && ssh_cert_read(blob, &(struct ssh_cert){0}, NULL) != RC_OK)
        return err_set(err, RC_PERMISSION, "the certificate is malformed or forged");
    return ssh_krl_search(file, blob, err);
}

enum rc ssh_krl_search(struct slice file, struct slice blob, struct err *err)
{
    AUTO(search_fini) struct search s = {0};
    if (!ssh_is_cert(blob))
        buf_append_slice(&s.key, blob);
    else if (ssh_cert_parse(blob, &s.cert, NULL) == RC_OK)
        ssh_key_blob(&s.cert.key, &s.key);
    else
        return err_set(err, RC_PERMISSION, "the certificate is malformed or forged");
    enum rc rc = slice_has_prefix(file, SLICE_LIT(MAGIC)) ? search_krl(&s, file, err)
                                                          : search_lines(&s, file, err);
    return rc == RC_OK && s.found ? err_set(err, RC_PERMISSION, "the key or certificate is revoked")
                                  : rc;
}

enum rc ssh_krl_keys(struct slice file, void (*visit)(void *arg, const struct ssh_key *key),
                     void *arg, struct err *err)
{
    if (slice_has_prefix(file, SLICE_LIT(MAGIC)))
        return RC_UNSUPPORTED;
    return search_lines(&(struct search){.visit = visit, .arg = arg}, file, err);
}

/* ---- The index ---- */

static int compare_entries(const void *x, const void *y)
{
    const struct ssh_krl_entry *a = x;
    const struct ssh_krl_entry *b = y;
    if (a->section != b->section)
        return a->section < b->section ? -1 : 1;
    if (a->len != b->len)
        return a->len < b->len ? -1 : 1;
    return memcmp(a->bytes, b->bytes, a->len);
}

enum rc ssh_krl_index(struct slice file, struct arena *arena, struct ssh_krl_index *out,
                      struct err *err)
{
    AUTO(buf_fini) struct buf found = {0};
    enum rc rc = search_krl(&(struct search){.entries = &found}, file, err);
    if (rc != RC_OK)
        return rc;
    struct ssh_krl_entry *entries = NULL;
    size_t n = found.n / sizeof(*entries);
    if (n > 0) {
        entries = memcpy(arena_alloc(arena, found.n), found.p, found.n);
        qsort(entries, n, sizeof(*entries), compare_entries);
    }
    *out = (struct ssh_krl_index){entries, n};
    return RC_OK;
}

bool ssh_krl_index_has(const struct ssh_krl_index *index, struct slice blob)
{
    uint8_t sha1[DIGEST_SHA1_LEN];
    uint8_t sha256[DIGEST_SHA256_LEN];
    digest_sha1(blob, sha1);
    digest_sha256(blob, sha256);
    const struct ssh_krl_entry forms[] = {{blob.p, (uint32_t)blob.n, SECTION_KEYS},
                                          {sha1, sizeof(sha1), SECTION_SHA1},
                                          {sha256, sizeof(sha256), SECTION_SHA256}};
    for (size_t i = 0; index->n > 0 && i < ARRAY_LEN(forms); i++)
        if (bsearch(&forms[i], index->entries, index->n, sizeof(*forms), compare_entries))
            return true;
    return false;
}
