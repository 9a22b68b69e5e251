#include "pki/ca/logins.h"

#include "core/base/mem.h"
#include "core/crypto/digest.h"
#include "core/x509/der.h"
#include "pki/ca/server_certs.h"
#include "ssh/proto/revoked.h"

#include <stdio.h>
#include <unistd.h>

bool ca_login_is_entry(const struct issued *i)
{
    return !i->name && slice_has_prefix(slice_str(i->serial), SLICE_LIT(SSH_REVOKED_SERIAL_HEX));
}

static bool is_revoked_by_key(const struct issued *i)
{
    AUTO(buf_fini) struct buf der = {0};
    return i->key && i->key->listed && pki_der_peek(i->cert, &der, &(int64_t){0}) &&
           slice_has_prefix(buf_slice(&der), SLICE_LIT(SSH_REVOKED_P256_PREFIX));
}

static bool needs_entry(const struct ca_dir *a, const struct issued *i)
{
    return i->revoked_s && i->cert && i->until_s > a->now_s && !ca_issuer_of(a, i)->retired &&
           (i->key || strcmp(i->profile, RULES_INVITATION) == 0) && !is_revoked_by_key(i);
}

/* The SSH certificate's nonce is this hash (setup/authority/forwarding.c). */
static void write_serial(const struct issued *i, char out[EVENT_SERIAL_LEN + 1])
{
    uint8_t nonce[DIGEST_SHA256_LEN];
    char hex[EVENT_SERIAL_LEN + 1];
    digest_sha256(slice_str(i->cert), nonce);
    event_serial(slice_of(nonce, SSH_REVOKED_HASH_BYTES), hex);
    snprintf(out, EVENT_SERIAL_LEN + 1, SSH_REVOKED_SERIAL_HEX "%.*s", 2 * SSH_REVOKED_HASH_BYTES,
             hex);
}

static const struct issued *find_due(const struct ca_dir *a, char serial[EVENT_SERIAL_LEN + 1])
{
    AUTO(mem_free_at) char *route = ca_path(a, "route.pem");
    if (access(route, F_OK) != 0)
        return NULL;
    for (size_t k = 0; k < a->issued.n; k++) {
        const struct issued *i = &a->issued.v[k];
        if (!needs_entry(a, i))
            continue;
        write_serial(i, serial);
        if (!server_certs_find_owner(a, serial))
            return i;
    }
    return NULL;
}

bool ca_logins_are_due(const struct ca_dir *a)
{
    char serial[EVENT_SERIAL_LEN + 1];
    return find_due(a, serial);
}

enum rc ca_logins_revoke(struct ca_dir *a, struct err *err)
{
    char serial[EVENT_SERIAL_LEN + 1];
    enum rc rc = RC_OK;
    for (const struct issued *i; rc == RC_OK && (i = find_due(a, serial));) {
        struct event e = {
            .kind = EVENT_REVOKE, .ca = i->ca, .serial = serial, .until_s = i->until_s};
        rc = ca_log_event(a, &e, err);
    }
    return rc;
}
