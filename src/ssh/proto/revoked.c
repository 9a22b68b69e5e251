#include "ssh/proto/revoked.h"

#include "core/crypto/digest.h"
#include "ssh/proto/wire.h"

bool ssh_revoked_query(struct slice certificate, struct buf *out)
{
    AUTO(buf_fini) struct buf info = {0};
    AUTO(buf_fini) struct buf query = {0};
    uint8_t key_hash[DIGEST_SHA256_LEN] = {0};
    struct rd r = {.in = certificate};
    const struct slice type = ssh_rd_string(&r);
    const struct slice nonce = ssh_rd_string(&r);
    if (!slice_has_suffix(type, SLICE_LIT("-cert-v01@openssh.com")) ||
        nonce.n < SSH_REVOKED_HASH_BYTES)
        return false;
    if (slice_is(ssh_rd_string(&r), "nistp256")) {
        buf_append_slice(&info, SLICE_LIT(SSH_REVOKED_P256_PREFIX));
        buf_append_slice(&info, ssh_rd_string(&r));
        digest_sha256(buf_slice(&info), key_hash);
    }
    buf_append_str(&query, SSH_REVOKED_TAG);
    buf_append(&query, key_hash, SSH_REVOKED_HASH_BYTES);
    buf_append(&query, nonce.p, SSH_REVOKED_HASH_BYTES);
    ssh_wr_string(out, SLICE_LIT("ssh-ed25519"));
    ssh_wr_string(out, buf_slice(&query));
    return true;
}
