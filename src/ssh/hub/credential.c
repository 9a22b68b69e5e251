/* Stores the certificates that the owners of tunnel endpoints logged in with. Each certificate is
 * stored once, however many endpoints use it, and counts towards its key's memory limit. When
 * endpoints are saved to disk, they refer to the certificate by its hash instead of repeating it
 * (docs/internals/formats/hub.md). */
#include "core/base/mem.h"
#include "core/crypto/digest.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>

#define REFERENCE "moat-reference"
/* A plain key that is larger than this many bytes is stored once and shared, like a certificate. An
 * RSA key of 8,192 bits is below the limit. */
#define PLAIN_KEY_MAX 1100u

static bool is_shared(struct slice blob)
{
    return ssh_is_cert(blob) || blob.n > PLAIN_KEY_MAX;
}

static bool is_reference(struct slice blob)
{
    return slice_eq(ssh_rd_string(&(struct rd){.in = blob}), SLICE_LIT(REFERENCE));
}

static struct buf reference_to(struct slice blob)
{
    uint8_t hash[DIGEST_SHA256_LEN];
    struct buf reference = {0};
    digest_sha256(blob, hash);
    ssh_wr_string(&reference, SLICE_LIT(REFERENCE));
    ssh_wr_string(&reference, slice_of(hash, sizeof(hash)));
    return reference;
}

/* Find a stored certificate. `wanted` is either the certificate itself or a reference that contains
 * its hash (see reference_to). */
static struct credential *find_credential(const struct tenant *t, struct slice wanted)
{
    bool by_reference = is_reference(wanted);
    list_each (item, &t->credentials) {
        struct credential *c = CONTAINER_OF(item, struct credential, link);
        if (slice_eq(buf_slice(by_reference ? &c->reference : &c->blob), wanted))
            return c;
    }
    return NULL;
}

enum rc credential_has_room(const struct tenant *t, struct slice blob, struct err *err)
{
    bool by_policy = t->limits.memory > 0 && t->limits.memory < HUB_CREDENTIALS_MAX;
    uint64_t max = by_policy ? t->limits.memory : HUB_CREDENTIALS_MAX;
    if (!is_shared(blob) || t->kept + blob.n <= max || find_credential(t, blob))
        return RC_OK;
    return err_set(err, RC_LIMIT,
                   "the certificates stored for this key's tunnel endpoints would exceed the limit "
                   "of %u KiB; %s",
                   (unsigned)(max >> 10),
                   by_policy ? "raise \"memory:\" under \"limits:\" in the hub's policy"
                             : "release unused tunnel endpoints with `moat hub release`");
}

struct credential *credential_hold(struct tenant *t, struct slice blob)
{
    struct credential *c = find_credential(t, blob);
    if (!c && is_shared(blob)) {
        c = mem_alloc(sizeof(*c));
        *c = (struct credential){.owner = t, .reference = reference_to(blob)};
        buf_append_slice(&c->blob, blob);
        list_add_tail(&t->credentials, &c->link);
        t->kept += blob.n;
    }
    if (c)
        c->refs++;
    return c;
}

void credential_drop(struct credential *c)
{
    if (!c || --c->refs > 0)
        return;
    c->owner->kept -= c->blob.n;
    list_remove(&c->link);
    buf_fini(&c->blob);
    buf_fini(&c->reference);
    free(c);
}
