#include "backup/writer/base_parts.h"

#include "backup/seal/stream.h"
#include "core/crypto/digest.h"

#define SEAL_BYTES (1u << 20) /* sealed at a time, so that `sealed` barely exceeds one part */

void base_parts_init(struct base_parts *p, const struct backup_header *header,
                     const struct backup_keys *keys)
{
    *p = (struct base_parts){.manifest.header = *header,
                             .keys = keys,
                             .hash = digest_begin(),
                             .sealer = sealer_new(keys)};
    buf_reserve(&p->sealed, BACKUP_PART_SIZE + 2 * SEAL_BYTES); /* growing would copy it */
}

void base_parts_fini(struct base_parts *p)
{
    backup_manifest_fini(&p->manifest);
    buf_fini(&p->input);
    digest_abandon(p->hash);
    sealer_free(p->sealer);
    buf_fini(&p->sealed);
}

static enum rc hash_input(struct base_parts *p, struct err *err)
{
    uint8_t sum[DIGEST_SHA256_LEN];
    size_t trailer = p->last ? sizeof(sum) : 0;
    if (p->input.n >= trailer)
        digest_add(p->hash, slice_of(p->input.p, p->input.n - trailer));
    if (!p->last)
        return RC_OK;
    digest_restart(p->hash, sum);
    if (p->manifest.header.base.snapshot_size > (int64_t)trailer &&
        slice_has_suffix(buf_slice(&p->input), slice_of(sum, sizeof(sum))))
        return RC_OK;
    return err_set(err, RC_CORRUPT,
                   "the snapshot that the cluster sent does not match its SHA-256 checksum");
}

/* Store parts as long as at least `min` bytes are sealed. */
static enum rc store_parts(struct base_parts *p, struct backup_store *store, size_t min,
                           struct err *err)
{
    enum rc rc = RC_OK;
    while (rc == RC_OK && p->sealed.n >= min) {
        char name[BACKUP_NAME_MAX];
        uint32_t number = backup_manifest_parts(&p->manifest);
        struct slice part =
            slice_of(p->sealed.p, p->sealed.n < BACKUP_PART_SIZE ? p->sealed.n : BACKUP_PART_SIZE);
        if (number == BACKUP_PARTS_MAX)
            return err_set(err, RC_LIMIT, "the snapshot has more than %u parts", BACKUP_PARTS_MAX);
        backup_manifest_add(&p->manifest, part);
        rc = backup_store_put(store, backup_manifest_part_name(&p->manifest, number, name), part,
                              err);
        buf_consume(&p->sealed, part.n);
    }
    return rc;
}

enum rc base_parts_add(void *arg, struct backup_store *store, struct err *err)
{
    struct base_parts *p = arg;
    p->manifest.header.base.snapshot_size += (int64_t)p->input.n;
    enum rc rc = hash_input(p, err);
    for (struct slice rest = buf_slice(&p->input); rc == RC_OK && rest.n > 0;) {
        size_t n = rest.n < SEAL_BYTES ? rest.n : SEAL_BYTES;
        sealer_add(p->sealer, slice_of(rest.p, n), &p->sealed);
        rest = slice_skip(rest, n);
        rc = store_parts(p, store, BACKUP_PART_SIZE, err);
    }
    buf_clear(&p->input);
    if (rc != RC_OK || !p->last)
        return rc;
    sealer_finish(p->sealer, &p->sealed);
    return store_parts(p, store, 1, err);
}

enum rc base_parts_commit(void *arg, struct backup_store *store, struct err *err)
{
    const struct base_parts *p = arg;
    char name[BACKUP_NAME_MAX];
    AUTO(buf_fini) struct buf object = {0};
    backup_manifest_sign(&p->manifest, p->keys, &object);
    return backup_store_put(store, backup_name_text(&p->manifest.header.name, name),
                            buf_slice(&object), err);
}

enum rc base_parts_discard(void *arg, struct backup_store *store, struct err *err)
{
    const struct base_parts *p = arg;
    char name[BACKUP_NAME_MAX];
    enum rc rc = RC_OK;
    for (uint32_t i = 0; rc == RC_OK && i < backup_manifest_parts(&p->manifest); i++)
        rc = backup_store_delete(store, backup_manifest_part_name(&p->manifest, i, name), err);
    return rc;
}
