#include "pki/ca/foreign.h"

#include "core/base/mem.h"
#include "core/base/value.h"
#include "core/crypto/digest.h"
#include "core/os/atomic_file.h"
#include "core/os/random.h"
#include "pki/ca/server_certs.h"

#define GAP_PROFILE "gap"

/* Pass NULL to get the first key. Returns NULL after the last one. */
static const struct ca_key *next_key(const struct ca_dir *a, const struct ca_key *k)
{
    struct map_node *node = map_after(&a->keys, k ? &k->node : NULL);
    return node ? CONTAINER_OF(node, struct ca_key, node) : NULL;
}

/* ---- Certificates ---- */

struct event foreign_note(const struct event *issue, char id[CA_KEY_HASH_LEN + 1])
{
    AUTO(mem_free_at) char *text = mem_printf("%s %s", issue->ca, issue->serial);
    uint8_t digest[DIGEST_SHA256_LEN];
    digest_sha256(slice_str(text), digest);
    value_hex_write(slice_of(digest, KEY_SERIAL_HASH_BYTES), id);
    return (struct event){.key = id,
                          .name = issue->name,
                          .serial = issue->serial,
                          .until_s = issue->until_s,
                          .from = issue->ca};
}

static bool is_about(const struct event *note, const char *name)
{
    return note->name && note->serial && note->from && strcmp(note->name, name) == 0;
}

bool foreign_has_name(const struct ca_dir *a, const char *name)
{
    for (const struct ca_key *k = next_key(a, NULL); k; k = next_key(a, k))
        if (is_about(&k->note, name))
            return true;
    return false;
}

/* A note is a line of the record file that can list a certificate issued by another copy of the CA
 * directory (foreign.h). An attacker with the CA's key could have forged a note. So ignore a note
 * if its serial number:
 * - belongs to a certificate that this directory already knows, or
 * - has the special form that revokes a public key. */
bool foreign_find_unrevoked(const struct ca_dir *a, const char *name, struct issued *out)
{
    for (const struct ca_key *k = next_key(a, NULL); k; k = next_key(a, k)) {
        const struct issued i = {
            .ca = k->note.from, .serial = k->note.serial, .until_s = k->note.until_s};
        if (is_about(&k->note, name) && ca_issuer_of(a, &i) && !ca_key_is_entry(&i) &&
            !server_certs_find_owner(a, i.serial)) {
            *out = i;
            return true;
        }
    }
    return false;
}

bool foreign_record_is_complete(const struct ca_dir *a, struct slice record)
{
    for (const struct issued *i = a->issued.v; i < a->issued.v + a->issued.n; i++)
        if (i->name && ca_is_valid(a, i) && strcmp(i->name, MACHINE_ATTENDANT) != 0 &&
            strcmp(i->profile, RULES_INVITATION) != 0 &&
            (record.n == 0 || !memmem(record.p, record.n, i->serial, strlen(i->serial))))
            return false;
    return true;
}

/* ---- Gaps: periods for which the record file may lack certificates ---- */

bool foreign_is_gap(const struct event *note)
{
    return note->profile && strcmp(note->profile, GAP_PROFILE) == 0;
}

enum rc foreign_note_gap(struct ca_dir *a, struct err *err)
{
    uint8_t random[KEY_SERIAL_HASH_BYTES];
    char id[CA_KEY_HASH_LEN + 1];
    os_random(random, sizeof(random));
    value_hex_write(slice_of(random, sizeof(random)), id);
    return ca_key_note(a, (struct event){.key = id, .profile = GAP_PROFILE}, err);
}

bool foreign_has_gap(const struct ca_dir *a)
{
    for (const struct ca_key *k = next_key(a, NULL); k; k = next_key(a, k)) {
        const struct ca *signer =
            foreign_is_gap(&k->note) ? ca_issuer_of(a, &(struct issued){.ca = k->note.ca}) : NULL;
        if (signer && !signer->retired)
            return true;
    }
    return false;
}

enum rc foreign_note_doubt(const char *dir, const char *cause, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" FOREIGN_DOUBT_FILE, dir);
    AUTO(mem_free_at) char *line = mem_printf("%s\n", cause);
    return atomic_file_write(path, slice_str(line), ATOMIC_FILE_PUBLIC, err);
}
