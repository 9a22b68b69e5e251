#include "pki/trust/sealed.h"

#include "core/age/age.h"
#include "core/base/base64.h"
#include "core/base/secret.h"
#include "core/base/value.h"
#include "core/crypto/digest.h"
#include "core/os/atomic_file.h"
#include "core/os/chain_log.h"
#include "core/text/fields.h"
#include "core/x509/chain.h"
#include "core/x509/signed_text.h"
#include "wire/mailbox.h"

#include <fnmatch.h>
#include <unistd.h>

#define LABEL "moat sealed 1"

const char *const sealed_files[SEALED_FILES] = {"policy.yaml", "trust-final.pem", "rotation",
                                                "cluster"};

static const struct field head_fields[] = {
    {"sequence", FIELD_NUMBER, offsetof(struct sealed_head, sequence)},
    {"by_hand", FIELD_BOOL, offsetof(struct sealed_head, by_hand)},
    {"local_only", FIELD_BOOL, offsetof(struct sealed_head, local_only)},
    {"bundle_hash", FIELD_TEXT, offsetof(struct sealed_head, bundle_hash)},
    {"record_bytes", FIELD_NUMBER, offsetof(struct sealed_head, record_bytes)},
    {"record_hash", FIELD_TEXT, offsetof(struct sealed_head, record_hash)},
    {"files_hash", FIELD_TEXT, offsetof(struct sealed_head, files_hash)},
    {"files", FIELD_TEXT, offsetof(struct sealed_head, files)},
    {0},
};

static const char *hash_of(struct slice bytes, struct arena *arena)
{
    uint8_t hash[DIGEST_SHA256_LEN];
    char *text = arena_alloc(arena, 2 * sizeof(hash) + 1);
    digest_sha256(bytes, hash);
    value_hex_write(slice_of(hash, sizeof(hash)), text);
    return text;
}

/* ---- Verifying ---- */

bool sealed_read_head(struct sealed_copy *c, struct arena *arena)
{
    struct pki_chain cas = {0};
    if (fields_read(head_fields, signed_text_body(c->sealed), arena, &c->head) != RC_OK ||
        c->head.sequence > INT32_MAX || c->head.record_bytes > CHAIN_LOG_BYTES_MAX ||
        strcmp(c->head.bundle_hash, hash_of(slice_str(c->bundle.pem), arena)) != 0 ||
        pki_chain_read(slice_str(c->bundle.ca), &cas, NULL) != RC_OK)
        return false;
    struct pki_key *key = pki_cert_key(cas.v[0]);
    bool valid = key && signed_text_verify(LABEL, key, c->sealed);
    pki_key_free(key);
    pki_chain_fini(&cas);
    return valid;
}

/* A large record is published in several transactions, so `record` may be longer than the copy. */
static enum rc verify(struct sealed_copy c, struct slice record, struct arena *arena,
                      struct sealed_copy *out, struct err *err)
{
    if (!sealed_read_head(&c, arena))
        return err_set(err, RC_CORRUPT,
                       "the sealed keys are missing or damaged, or the cluster's CA has not signed "
                       "them for this trust bundle");
    if (record.n > (size_t)c.head.record_bytes)
        record.n = (size_t)c.head.record_bytes;
    if (strcmp(c.head.record_hash, hash_of(record, arena)) != 0)
        return err_set(err, RC_CORRUPT,
                       "the CA's record is incomplete, or was changed after it was sealed");
    c.record = arena_copy(arena, record);
    *out = c;
    return RC_OK;
}

enum rc sealed_fetch(struct sealed_source from, struct arena *arena, struct sealed_copy *out,
                     struct err *err)
{
    AUTO(buf_fini) struct buf record = {0};
    struct sealed_copy c = {.sealed = arena_copy(arena, from.get(from.arg, MAILBOX_SEALED))};
    struct slice trust = from.get(from.arg, MAILBOX_TRUST);
    *out = (struct sealed_copy){0};
    if (trust.n == 0)
        return err_set(err, RC_NOT_FOUND, "the key " MAILBOX_TRUST " does not exist");
    if (trust_parse(trust, arena, &c.bundle, err) != RC_OK)
        return RC_CORRUPT;
    size_t bytes = sealed_read_head(&c, arena) ? (size_t)c.head.record_bytes : 0;
    for (size_t i = 0; record.n < bytes && record.n == i * SEALED_SEGMENT_BYTES; i++)
        buf_append_slice(&record,
                         from.get(from.arg, arena_printf(arena, MAILBOX_RECORD_PREFIX "%zu", i)));
    return verify(c, buf_slice(&record), arena, out, err);
}

enum rc sealed_load(const char *path, struct arena *arena, struct sealed_copy *out, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct sealed_copy c = {0};
    *out = c;
    enum rc rc = atomic_file_read_large(path, CHAIN_LOG_BYTES_MAX, &text, err);
    if (rc != RC_OK)
        return rc;
    struct slice rest = buf_slice(&text);
    if (trust_parse(slice_take_until(&rest, '\0'), arena, &c.bundle, err) != RC_OK)
        return RC_CORRUPT;
    c.sealed = arena_copy(arena, slice_take_until(&rest, '\0'));
    return verify(c, rest, arena, out, err);
}

enum rc sealed_save(const char *path, const struct sealed_copy *c, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    buf_append(&text, c->bundle.pem, strlen(c->bundle.pem) + 1);
    buf_append_slice(&text, c->sealed);
    buf_append_u8(&text, '\0');
    buf_append_slice(&text, c->record);
    return atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_SECRET, err);
}

void sealed_list_revoked(struct slice record, struct buf *out)
{
    struct line {
        const char *did;
        const char *serial;
    } line;
    static const struct field fields[] = {{"did", FIELD_TEXT, offsetof(struct line, did)},
                                          {"serial", FIELD_TEXT, offsetof(struct line, serial)},
                                          {0}};
    while (record.n > 0) {
        AUTO(arena_fini) struct arena arena = {0};
        (void)slice_take_until(&record, ' ');
        if (fields_read(fields, slice_take_until(&record, '\n'), &arena, &line) == RC_OK &&
            strcmp(line.did, "revoke") == 0)
            buf_printf(out, "%s ", line.serial);
    }
}

static bool has_revocations(struct slice record, struct slice of)
{
    AUTO(buf_fini) struct buf has = {0};
    AUTO(buf_fini) struct buf needs = {0};
    if (slice_has_prefix(record, of))
        return true;
    sealed_list_revoked(record, &has);
    sealed_list_revoked(of, &needs);
    for (struct slice rest = buf_slice(&needs); rest.n > 0;) {
        struct slice serial = slice_take_until(&rest, ' ');
        if (has.n == 0 || !memmem(has.p, has.n, serial.p, serial.n + 1))
            return false;
    }
    return true;
}

bool sealed_is_newer(const struct sealed_copy *next, const struct sealed_copy *old)
{
    const struct trust_bundle *a = &next->bundle;
    const struct trust_bundle *b = &old->bundle;
    if (!b->pem)
        return true;
    if (a->number != b->number || a->generation != b->generation)
        return a->number >= b->number && a->generation >= b->generation;
    return next->head.sequence > old->head.sequence && has_revocations(next->record, old->record);
}

/* ---- Unpacking ---- */

static bool is_key_file(const char *name)
{
    return fnmatch("ca/*/key.pem", name, FNM_PATHNAME | FNM_PERIOD) == 0;
}

static enum rc unpack_files(struct slice lines, const char *dir, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    enum rc rc = RC_OK;
    while (lines.n > 0 && rc == RC_OK) {
        AUTO(secret_buf_fini) struct buf bytes = {0};
        struct slice line = slice_take_until(&lines, '\n');
        bool exists = slice_has_byte(line, ' ');
        const char *name = arena_string(&arena, slice_take_until(&line, ' '));
        secret_buf_reserve(&bytes, line.n);
        if (!(is_key_file(name) ||
              texts_contain((struct texts){sealed_files, SEALED_FILES}, name)) ||
            base64_decode(line, &bytes) != RC_OK)
            return err_set(err, RC_CORRUPT,
                           "the sealed copy contains the unexpected file \"%.60s\"", name);
        const char *path = arena_printf(&arena, "%s/%s", dir, name);
        rc = atomic_file_make_dir(
            arena_printf(&arena, "%.*s", (int)(strrchr(path, '/') - path), path), err);
        if (rc == RC_OK && exists)
            rc = atomic_file_write(path, buf_slice(&bytes), ATOMIC_FILE_SECRET, err);
        else if (!exists && !is_key_file(name))
            unlink(path);
    }
    return rc;
}

enum rc sealed_unpack(const struct sealed_copy *c, const struct recovery_key *key, const char *dir,
                      struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf encrypted = {0};
    AUTO(secret_buf_fini) struct buf files = {0};
    const char *const names[] = {"record", TRUST_FILE, SEALED_CA_FILE};
    const struct slice contents[] = {c->record, slice_str(c->bundle.pem), c->sealed};
    enum rc rc = trust_check_key(&c->bundle, key, err);
    if (rc == RC_OK && (base64_decode(slice_str(c->head.files), &encrypted) != RC_OK ||
                        age_decrypt(&key->identity, buf_slice(&encrypted), &files, NULL) != RC_OK))
        return err_set(err, RC_CORRUPT, "the sealed keys were not encrypted to %s", key->path);
    if (rc == RC_OK)
        rc = atomic_file_make_dir(arena_printf(&arena, "%s/issued", dir), err);
    for (size_t i = 0; i < ARRAY_LEN(names) && rc == RC_OK; i++)
        rc = atomic_file_write(arena_printf(&arena, "%s/%s", dir, names[i]), contents[i],
                               ATOMIC_FILE_SECRET, err);
    return rc == RC_OK ? unpack_files(buf_slice(&files), dir, err) : rc;
}

/* ---- Sealing ---- */

enum rc sealed_mark_unpublished(const char *dir, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    return atomic_file_write(arena_printf(&arena, "%s/" SEALED_UNPUBLISHED_FILE, dir),
                             SLICE_LIT("\n"), ATOMIC_FILE_PUBLIC, err);
}

enum rc sealed_add_file(const char *dir, const char *name, struct buf *files, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(secret_buf_fini) struct buf bytes = {0};
    struct err why = {0};
    enum rc rc = dir ? atomic_file_read(arena_printf(&arena, "%s/%s", dir, name), &bytes, &why)
                     : RC_NOT_FOUND;
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return err_set(err, rc, "cannot seal the CA: %s", why.text);
    secret_buf_reserve(files, 2 * (strlen(name) + bytes.n));
    buf_append_str(files, name);
    buf_append_str(files, rc == RC_OK ? " " : "");
    base64_encode(buf_slice(&bytes), files);
    buf_append_u8(files, '\n');
    return RC_OK;
}

bool sealed_is_current(struct sealed_copy *c, struct slice files, struct arena *arena)
{
    bool valid = sealed_read_head(c, arena);
    c->head.sequence = valid ? c->head.sequence : 0;
    return valid && strcmp(c->head.files_hash, hash_of(files, arena)) == 0 &&
           strcmp(c->head.record_hash, hash_of(c->record, arena)) == 0;
}

void sealed_sign(struct sealed_copy *c, struct slice files, const struct pki_key *ca_key,
                 struct arena *arena)
{
    AUTO(buf_fini) struct buf encrypted = {0};
    AUTO(buf_fini) struct buf json = {0};
    AUTO(buf_fini) struct buf text = {0};
    age_encrypt(&c->bundle.recipient, files, &encrypted);
    base64_encode(buf_slice(&encrypted), &text);
    c->head.files = arena_string(arena, buf_slice(&text));
    c->head.files_hash = hash_of(files, arena);
    c->head.bundle_hash = hash_of(slice_str(c->bundle.pem), arena);
    c->head.record_bytes = (int64_t)c->record.n;
    c->head.record_hash = hash_of(c->record, arena);
    fields_write(head_fields, &c->head, &json);
    buf_clear(&text);
    signed_text_write(LABEL, ca_key, buf_slice(&json), &text);
    c->sealed = arena_copy(arena, buf_slice(&text));
}
