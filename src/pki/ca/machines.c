#include "pki/ca/machines.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "pki/ca/revoke.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Listing ---- */

struct part { /* one key of a machine */
    const char *owner;
    const struct issued *newest;
};

/* Return the oldest client key of `user` that was in use at the same time as `issuer`, the key of a
 * member's intermediate CA. Returns NULL if there is none. */
static const struct ca_key *find_partner(const struct ca_dir *a, const struct ca_key *issuer,
                                         const char *user)
{
    for (size_t i = 0; i < a->issued.n; i++) {
        const struct ca_key *k = a->issued.v[i].key;
        if (k && k->first < issuer->end && issuer->first < k->end && strcmp(k->name, user) == 0 &&
            k->note.adopted == issuer->note.adopted && !k->is_issuer)
            return k;
    }
    return NULL;
}

/* A machine is identified by the hash of its client key. Return that hash for the machine that
 * holds `issuer`, the key of a member's intermediate CA. If no such machine is found, return the
 * hash of `issuer` itself.
 *
 * The record file does not name the machine if the intermediate CA was merged from another copy of
 * the CA directory, issued manually, or issued by an earlier release. In that case, use the key of
 * the member's admin user: NAME-admin, or root for the first member. */
static const char *find_owner(const struct ca_dir *a, const struct ca_key *issuer)
{
    if (issuer->note.owner)
        return issuer->note.owner;
    AUTO(mem_free_at) char *admin = mem_printf("%s" MACHINE_ADMIN_SUFFIX, issuer->name);
    const struct ca_key *client = find_partner(a, issuer, admin);
    if (client)
        return client->hash;
    client = find_partner(a, issuer, "root");
    for (size_t i = 0; client && i < a->issued.n; i++) {
        const struct issued *is = &a->issued.v[i];
        if (is->order + 1 == client->first && is->name && strcmp(is->name, issuer->name) == 0)
            return client->hash;
    }
    return issuer->hash;
}

static int by_owner(const void *a, const void *b)
{
    const struct part *x = a;
    const struct part *y = b;
    int c = strcmp(x->owner, y->owner);
    return c ? c : (x->newest->order > y->newest->order) - (x->newest->order < y->newest->order);
}

static int by_user(const void *a, const void *b)
{
    const struct machine *x = a;
    const struct machine *y = b;
    int c = strcmp(x->user, y->user);
    return c ? c : strcmp(x->key, y->key);
}

static const char *keep(struct arena *arena, const char *text)
{
    return text ? arena_string(arena, slice_str(text)) : "";
}

static struct machine begin_machine(const struct ca_dir *a, const struct part *p,
                                    struct arena *arena)
{
    const struct ca_key *owner = ca_key_find(a, p->owner);
    const struct event *note = &(owner ? owner : p->newest->key)->note;
    return (struct machine){.key = keep(arena, p->owner),
                            .user = "",
                            .member = "",
                            .member_id = note->member_id ? strtoull(note->member_id, NULL, 16) : 0,
                            .cluster_id =
                                note->cluster_id ? strtoull(note->cluster_id, NULL, 16) : 0,
                            .from = keep(arena, note->from),
                            .inviter = keep(arena, note->inviter),
                            .hub_key = keep(arena, note->hub_key),
                            .root = note->root,
                            .revoked = true};
}

static void add_key(struct machine *m, const struct issued *i, struct arena *arena)
{
    texts_add(&m->keys, arena, i->key->hash);
    m->revoked = m->revoked && !ca_key_is_in_use(i->key);
    m->adopted = m->adopted || i->key->note.adopted;
    if (!i->key->is_issuer) {
        m->client = i;
        m->user = keep(arena, i->name);
    } else if (!m->issuer || m->issuer->revoked_s || !i->revoked_s) {
        m->issuer = i;
        m->member = keep(arena, i->name);
        m->has_issuer = ca_key_is_in_use(i->key);
        m->root = false;
    }
}

struct machines machines_list(const struct ca_dir *a, struct arena *arena)
{
    AUTO(mem_free_at) struct part *parts = mem_calloc(a->keys.n + 1, sizeof(*parts));
    struct machines list = {arena_alloc(arena, (a->keys.n + 1) * sizeof(*list.v))};
    size_t n = 0;
    for (size_t k = 0; k < a->issued.n; k++) {
        const struct issued *i = &a->issued.v[k];
        if (i->key && i->key->newest == i->order && strcmp(i->name, MACHINE_ATTENDANT) != 0)
            parts[n++] = (struct part){i->key->is_issuer ? find_owner(a, i->key) : i->key->hash, i};
    }
    qsort(parts, n, sizeof(*parts), by_owner);
    for (size_t k = 0; k < n; k++) {
        if (k == 0 || strcmp(parts[k].owner, parts[k - 1].owner) != 0)
            list.v[list.n++] = begin_machine(a, &parts[k], arena);
        add_key(&list.v[list.n - 1], parts[k].newest, arena);
    }
    for (size_t k = 0; k < list.n; k++) {
        struct machine *m = &list.v[k];
        bool shared = (k > 0 && strncmp(m->key, m[-1].key, MACHINE_ID_LEN) == 0) ||
                      (k + 1 < list.n && strncmp(m->key, m[1].key, MACHINE_ID_LEN) == 0);
        snprintf(m->id, sizeof(m->id), "%.*s", shared ? (int)CA_KEY_HASH_LEN : MACHINE_ID_LEN,
                 m->key);
    }
    qsort(list.v, list.n, sizeof(*list.v), by_user);
    return list;
}

/* ---- Finding ---- */

bool machine_has_id(const struct machine *m, const char *id)
{
    return strlen(id) >= MACHINE_ID_LEN && strncasecmp(m->key, id, strlen(id)) == 0;
}

enum rc machines_find(struct machines list, const char *id, const struct machine **out,
                      struct err *err)
{
    const struct machine *found = NULL;
    char quoted[TEXT_QUOTED_MAX];
    for (size_t k = 0; k < list.n; k++) {
        if (!machine_has_id(&list.v[k], id))
            continue;
        if (found)
            return err_set(err, RC_INVALID,
                           "the IDs of several machines begin with %s: use the whole ID that `moat "
                           "pki list` shows",
                           id);
        found = &list.v[k];
    }
    if (!found)
        return err_set(err, RC_NOT_FOUND, "there is no machine %s: `moat pki list` shows all IDs",
                       text_quote(slice_str(id), quoted));
    *out = found;
    return RC_OK;
}

const struct machine *machines_with_key(struct machines list, const struct ca_key *key)
{
    for (size_t k = 0; key && k < list.n; k++)
        if (texts_contain(list.v[k].keys, key->hash))
            return &list.v[k];
    return NULL;
}

/* ---- Changing ---- */

enum rc machine_update(struct ca_dir *a, const struct machine *m, struct err *err)
{
    AUTO(mem_free_at) char *member_id = mem_printf("%" PRIx64, m->member_id);
    AUTO(mem_free_at) char *cluster_id = mem_printf("%" PRIx64, m->cluster_id);
    const struct event note = {.key = m->key,
                               .member_id = m->member_id ? member_id : NULL,
                               .cluster_id = m->member_id ? cluster_id : NULL,
                               .from = m->from && *m->from ? m->from : NULL,
                               .inviter = m->inviter && *m->inviter ? m->inviter : NULL,
                               .hub_key = m->hub_key && *m->hub_key ? m->hub_key : NULL,
                               .root = m->root,
                               .adopted = m->adopted};
    enum rc rc = RC_OK;
    for (size_t k = 0; k < m->keys.n && rc == RC_OK; k++) {
        const struct event part = {.key = m->keys.v[k],
                                   .owner = m->key,
                                   .peer_url = ca_key_find(a, m->keys.v[k])->note.peer_url,
                                   .adopted = m->adopted};
        rc = strcmp(part.key, m->key) != 0 ? ca_key_note(a, part, err) : RC_OK;
    }
    return rc == RC_OK ? ca_key_note(a, note, err) : rc;
}

enum rc machines_keep(struct ca_dir *a, struct texts ids, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct machines list = machines_list(a, &arena);
    enum rc rc = RC_OK;
    for (size_t k = 0; k < ids.n && rc == RC_OK; k++) {
        const struct machine *m = NULL;
        rc = machines_find(list, ids.v[k], &m, err);
        if (!m || !m->adopted)
            continue;
        struct machine kept = *m;
        kept.adopted = false;
        rc = machine_update(a, &kept, err);
    }
    return rc;
}

enum rc machine_revoke(struct ca_dir *a, const struct machine *m, size_t *count, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t k = 0; k < m->keys.n && rc == RC_OK; k++)
        rc = ca_revoke_forever(a, ca_key_find(a, m->keys.v[k]), count, err);
    return rc;
}
