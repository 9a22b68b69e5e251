#include "pki/ca/keys.h"

#include "core/base/value.h"
#include "core/crypto/digest.h"
#include "core/x509/der.h"
#include "pki/ca/ca.h"

#include <stdio.h>

static void hash_der(struct slice der, char out[CA_KEY_HASH_LEN + 1])
{
    uint8_t digest[DIGEST_SHA256_LEN];
    digest_sha256(der, digest);
    value_hex_write(slice_of(digest, KEY_SERIAL_HASH_BYTES), out);
}

void ca_key_hash(const struct pki_key *key, char out[CA_KEY_HASH_LEN + 1])
{
    AUTO(buf_fini) struct buf der = {0};
    pki_der_write_public_key(key, &der);
    hash_der(buf_slice(&der), out);
}

struct ca_key *ca_key_find(const struct ca_dir *a, const char *hash)
{
    struct map_node *node = map_find(&a->keys, map_hash(&a->keys, slice_str(hash)));
    while (node && strcmp(CONTAINER_OF(node, struct ca_key, node)->hash, hash) != 0)
        node = map_find_next(node);
    return node ? CONTAINER_OF(node, struct ca_key, node) : NULL;
}

const struct ca_key *ca_key_of(const struct ca_dir *a, const struct pki_key *key)
{
    char hash[CA_KEY_HASH_LEN + 1];
    ca_key_hash(key, hash);
    return ca_key_find(a, hash);
}

bool ca_key_is_in_use(const struct ca_key *k)
{
    return k && !k->revoked && k->end == SIZE_MAX;
}

bool ca_key_is_unconfirmed(const struct ca_dir *a, const struct ca_key *k)
{
    if (!k || !k->note.adopted || !k->ca)
        return false;
    const struct ca *by = ca_issuer_of(a, &(struct issued){.ca = k->ca});
    return by != ca_signer(a, by->role);
}

bool ca_key_is_entry(const struct issued *i)
{
    return !i->name && slice_has_prefix(slice_str(i->serial), SLICE_LIT(KEY_SERIAL_PREFIX_HEX));
}

/* Add a note to the record file. A note is a line with extra facts, such as the machine that a key
 * belongs to. Earlier releases reject unknown line types. So the note is written as an EVENT_CA
 * line that names the current signing CA again, which changes nothing for those releases. */
enum rc ca_key_note(struct ca_dir *a, struct event note, struct err *err)
{
    const struct ca *signer = ca_signer(a, CA_ROLE_TLS);
    note.kind = EVENT_CA;
    note.ca = signer->id;
    note.trust = signer->alone ? "self" : NULL;
    return ca_log_event(a, &note, err);
}

static struct ca_key *find_or_add(struct ca_dir *a, const char *hash)
{
    struct ca_key *k = ca_key_find(a, hash);
    if (k)
        return k;
    k = arena_zalloc(&a->arena, sizeof(*k));
    snprintf(k->hash, sizeof(k->hash), "%s", hash);
    map_add(&a->keys, &k->node, map_hash(&a->keys, slice_str(k->hash)));
    return k;
}

static void apply_issue(struct ca_dir *a, struct issued *i)
{
    AUTO(buf_fini) struct buf der = {0};
    char hash[CA_KEY_HASH_LEN + 1];
    int64_t from_s = 0;
    if (!pki_der_peek(i->cert, &der, &from_s))
        return;
    hash_der(buf_slice(&der), hash);
    struct ca_key *k = i->key = find_or_add(a, hash);
    /* Set `adopted` if the certificate was merged from another copy of the CA directory. Earlier
     * releases did not record that fact, so infer it from the times. If the certificate was issued
     * in this directory, its notBefore is exactly CA_BACKDATE_S before the time of its line in the
     * record file. */
    if (!k->name && !k->note.key)
        k->note.adopted = from_s != i->at_s - CA_BACKDATE_S;
    k->first = k->name ? k->first : i->order;
    k->newest = i->order;
    k->end = SIZE_MAX;
    k->name = i->name;
    k->ca = i->ca;
    k->is_issuer = ca_issuer_of(a, i)->role == CA_ROLE_MEMBERS;
}

static void apply_revoke(struct ca_dir *a, struct issued *i)
{
    uint8_t bytes[KEY_SERIAL_HASH_BYTES];
    char hash[CA_KEY_HASH_LEN + 1];
    if (i->key && i->key->newest == i->order) {
        i->key->end = a->issued.n;
        /* Treat a client's key as revoked once its newest certificate is revoked, because earlier
         * releases did not revoke the key itself. The keys of a member's intermediate CA and of its
         * admin user are exempt, because the member may use them again to retry a join. */
        i->key->revoked |= !i->key->is_issuer &&
                           !slice_has_suffix(slice_str(i->name), SLICE_LIT(MACHINE_ADMIN_SUFFIX));
    }
    if (!ca_key_is_entry(i) ||
        !value_hex_read(slice_str(i->serial + strlen(KEY_SERIAL_PREFIX_HEX)), sizeof(bytes), bytes))
        return;
    value_hex_write(slice_of(bytes, sizeof(bytes)), hash);
    struct ca_key *k = find_or_add(a, hash);
    k->revoked = k->listed = true;
}

void ca_key_apply(struct ca_dir *a, const struct event *e, struct issued *i)
{
    if (!i)
        find_or_add(a, e->key)->note = *e;
    else if (e->kind == EVENT_REVOKE)
        apply_revoke(a, i);
    else if (strcmp(i->profile, RULES_ENROLLED) == 0 || ca_issuer_of(a, i)->role == CA_ROLE_MEMBERS)
        apply_issue(a, i);
}
