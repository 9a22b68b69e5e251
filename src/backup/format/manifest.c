/* manifest - writes and parses the list of a base's parts. */
#include "backup/format/manifest.h"

#include "backup/format/inner.h"
#include "core/base/must.h"
#include "core/base/value.h"
#include "core/crypto/digest.h"

void backup_manifest_fini(struct backup_manifest *m)
{
    buf_fini(&m->digests);
}

uint32_t backup_manifest_parts(const struct backup_manifest *m)
{
    return (uint32_t)(m->digests.n / BACKUP_DIGEST_LEN);
}

size_t backup_manifest_part_size(const struct backup_manifest *m, uint32_t part)
{
    int64_t full = m->header.base.part_size;
    int64_t left = m->header.base.size - part * full;
    return (size_t)(left < full ? left : full);
}

const char *backup_manifest_part_name(const struct backup_manifest *m, uint32_t part,
                                      char out[BACKUP_NAME_MAX])
{
    struct backup_name name = backup_name_of_part(&m->header.name, part);
    return backup_name_text(&name, out);
}

void backup_manifest_add(struct backup_manifest *m, struct slice part)
{
    uint32_t parts = backup_manifest_parts(m);
    if (parts == 0) {
        m->header.base.part_size = (int64_t)part.n;
        m->header.base.size = 0;
    }
    must(part.n > 0 && (int64_t)part.n <= m->header.base.part_size && parts < BACKUP_PARTS_MAX);
    must(m->header.base.size == parts * m->header.base.part_size);
    m->header.base.size += (int64_t)part.n;
    digest_sha256(part, buf_extend(&m->digests, BACKUP_DIGEST_LEN));
}

/* The names are relative, so that `sha256sum -c` works in the folder of the parts. */
static void append_line(const struct backup_manifest *m, uint32_t part, struct buf *out)
{
    char name[BACKUP_NAME_MAX];
    backup_hex_append(out, m->digests.p + (size_t)part * BACKUP_DIGEST_LEN);
    buf_printf(out, "  %s\n", strrchr(backup_manifest_part_name(m, part, name), '/') + 1);
}

void backup_manifest_sign(const struct backup_manifest *m, const struct backup_keys *keys,
                          struct buf *out)
{
    AUTO(buf_fini) struct buf body = {0};
    must(m->header.name.kind == BACKUP_MANIFEST && backup_manifest_parts(m) > 0);
    for (uint32_t i = 0; i < backup_manifest_parts(m); i++)
        append_line(m, i, &body);
    backup_object_sign(&m->header, buf_slice(&body), keys, out);
}

static bool parse_list(struct backup_manifest *m, struct slice body)
{
    AUTO(buf_fini) struct buf line = {0};
    int64_t size = m->header.base.size;
    int64_t part_size = m->header.base.part_size;
    if (size <= 0 || part_size <= 0 || part_size > BACKUP_OBJECT_MAX ||
        (size - 1) / part_size >= BACKUP_PARTS_MAX)
        return false;
    for (uint32_t i = 0; i * part_size < size; i++) {
        if (!value_hex_read(slice_before(body, ' '), BACKUP_DIGEST_LEN,
                            buf_extend(&m->digests, BACKUP_DIGEST_LEN)))
            return false;
        buf_clear(&line);
        append_line(m, i, &line);
        if (!slice_has_prefix(body, buf_slice(&line)))
            return false;
        body = slice_skip(body, line.n);
    }
    return body.n == 0;
}

enum rc backup_manifest_parse(const struct backup_header *h, struct slice body,
                              struct backup_manifest *out, struct err *err)
{
    struct backup_manifest m = {.header = *h};
    char name[BACKUP_NAME_MAX];
    if (h->name.kind != BACKUP_MANIFEST || !parse_list(&m, body)) {
        backup_manifest_fini(&m);
        return backup_damaged(err, backup_name_text(&h->name, name),
                              "is damaged: its list of parts is malformed");
    }
    *out = m;
    return RC_OK;
}

enum rc backup_manifest_check_part(const struct backup_manifest *m, uint32_t part,
                                   struct slice bytes, struct err *err)
{
    char name[BACKUP_NAME_MAX];
    uint8_t sha256[BACKUP_DIGEST_LEN];
    must(part < backup_manifest_parts(m));
    size_t expected = backup_manifest_part_size(m, part);
    backup_manifest_part_name(m, part, name);
    if (bytes.n != expected)
        return backup_damaged(err, name, "%s: it has %zu bytes instead of %zu",
                              bytes.n < expected ? "is truncated" : "was altered", bytes.n,
                              expected);
    digest_sha256(bytes, sha256);
    if (memcmp(sha256, m->digests.p + (size_t)part * BACKUP_DIGEST_LEN, sizeof(sha256)) != 0)
        return backup_damaged(err, name,
                              "was altered: its SHA-256 checksum does not match the manifest");
    return RC_OK;
}
