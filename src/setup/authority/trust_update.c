#include "setup/authority/trust_update.h"

#include "core/base/value.h"
#include "core/os/atomic_file.h"
#include "core/os/random.h"
#include "pki/ca/foreign.h"
#include "pki/ca/issue.h"
#include "pki/ca/revoke.h"
#include "pki/trust/sealed.h"
#include "setup/authority/authority.h"
#include "setup/authority/cluster_file.h"

#include <unistd.h>

#define HOLDER_BYTES 8

/* The newest CA comes first, because the first one signs the sealed copy. */
static struct trust_bundle with_cas(struct ca_dir *ca, struct trust_bundle b, bool only_newest)
{
    const char *pem[CA_ROLE_COUNT] = {"", ""};
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++)
        if (!one->retired)
            pem[one->role] =
                arena_printf(&ca->arena, "%s%s", one->pem, only_newest ? "" : pem[one->role]);
    b.ca = pem[CA_ROLE_TLS];
    b.members = pem[CA_ROLE_MEMBERS];
    b.servers = arena_printf(&ca->arena, "%s%s", b.ca, b.members);
    return b;
}

/* A machine without a pin may know only the oldest CA. */
static enum rc write_bundle(struct ca_dir *ca, struct trust_bundle *b,
                            const struct recovery_key *key, const char *name, struct err *err)
{
    const struct ca *oldest = ca->cas;
    while (oldest->retired || oldest->role != CA_ROLE_TLS || !oldest->key)
        oldest++;
    trust_sign(b, key, oldest->key, &ca->arena);
    return atomic_file_write(arena_printf(&ca->arena, "%s/%s", ca->dir, name), slice_str(b->pem),
                             ATOMIC_FILE_PUBLIC, err);
}

enum rc trust_update_sign(struct ca_dir *ca, const struct recovery_key *key, unsigned flags,
                          struct err *err)
{
    struct cluster_file cluster;
    struct trust_bundle old;
    uint8_t random[HOLDER_BYTES];
    char holder[2 * HOLDER_BYTES + 1];
    enum rc rc = trust_read(ca->dir, &ca->arena, &old, err);
    if (rc == RC_OK)
        rc = cluster_file_read(ca->dir, &ca->arena, &cluster, err);
    if (rc == RC_OK && old.pem && !(flags & TRUST_UPDATE_NEW_KEY))
        rc = trust_check_key(&old, key, err);
    if (rc != RC_OK)
        return rc;
    struct trust_bundle next = with_cas(ca, old, false);
    next.cluster = cluster.id;
    next.number += !old.pem || strcmp(old.servers, next.servers) != 0 ||
                   !verify_key_eq(&old.key, &key->trust.verify);
    if (!old.pem || flags & TRUST_UPDATE_CLAIM) {
        os_random(random, sizeof(random));
        value_hex_write(slice_of(random, sizeof(random)), holder);
        next.holder = holder;
        next.generation++;
        if (flags & TRUST_UPDATE_LEAP && next.generation < ca->now_s)
            next.generation = ca->now_s;
    } else if (next.number == old.number) {
        return RC_OK;
    }
    struct trust_bundle final = with_cas(ca, next, true);
    final.number++;
    if (strcmp(final.servers, next.servers) != 0)
        rc = write_bundle(ca, &final, key, TRUST_UPDATE_FINAL_FILE, err);
    else
        unlink(arena_printf(&ca->arena, "%s/" TRUST_UPDATE_FINAL_FILE, ca->dir));
    return rc == RC_OK ? write_bundle(ca, &next, key, TRUST_FILE, err) : rc;
}

enum rc trust_update_take_over(struct ca_dir *ca, const struct recovery_key *key, unsigned flags,
                               struct err *err)
{
    const struct issue_request own = {
        .name = AUTHORITY_USER, .profile = RULES_ENROLLED, .replace = true};
    size_t count = 0;
    bool made = false;
    /* The cluster may have lost its sealed copy, and a restore deletes that copy. */
    enum rc rc = sealed_mark_unpublished(ca->dir, err);
    if (rc == RC_OK && flags & TRUST_UPDATE_SNAPSHOT)
        rc = foreign_note_gap(ca, err);
    if (rc == RC_OK && foreign_has_gap(ca))
        rc = foreign_note_doubt(
            ca->dir,
            flags & TRUST_UPDATE_SNAPSHOT
                ? "the cluster was restored from a snapshot, which lacks later certificates"
                : TRUST_UPDATE_RECORD_LOST,
            err);
    if (rc == RC_OK)
        rc = trust_update_sign(ca, key, TRUST_UPDATE_CLAIM | flags, err);
    for (size_t k = 0; k < ca->issued.n && rc == RC_OK; k++) {
        const struct issued *i = &ca->issued.v[k];
        if (i->name && !i->revoked_s &&
            (strcmp(i->name, AUTHORITY_USER) == 0 || strcmp(i->profile, RULES_INVITATION) == 0))
            rc = ca_revoke(ca, i->name, &count, err);
    }
    if (rc == RC_OK)
        rc = ca_issue(ca, &own, &made, err);
    return rc == RC_OK ? ca_finish(ca, err) : rc;
}
