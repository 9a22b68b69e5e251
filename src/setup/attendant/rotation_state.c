/* rotation_state - what the CA directory says about a rotation. */
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "pki/ca/machines.h"
#include "pki/ca/rotate.h"
#include "setup/attendant/inner.h"
#include "setup/authority/trust_update.h"

#include <unistd.h>

#define RECENT_S 600

enum rc rotation_replace_file(struct turn *t, const struct ca_dir *ca, const char *name,
                              struct slice text)
{
    AUTO(ca_close) struct ca_dir locked = {.record.fd = -1};
    const char *path = turn_printf(t, "%s/%s", ca->dir, name);
    enum rc rc = ca->record.fd < 0 ? turn_open_ca(t, &locked) : RC_OK;
    return rc == RC_OK ? atomic_file_write(path, text, ATOMIC_FILE_PUBLIC, t->err) : rc;
}

enum rc rotation_file_write(struct turn *t, const struct ca_dir *ca, const struct rotation_file *f,
                            bool *changed)
{
    AUTO(buf_fini) struct buf old = {0};
    AUTO(buf_fini) struct buf text = {0};
    const char *path = turn_printf(t, "%s/" ROTATION_FILE, t->a->opt.dir);
    fields_write(rotation_file_fields, f, &text);
    if (atomic_file_read(path, &old, NULL) == RC_OK && slice_eq(buf_slice(&old), buf_slice(&text)))
        return RC_OK;
    *changed = true;
    return rotation_replace_file(t, ca, ROTATION_FILE, buf_slice(&text));
}

/* A rotation leaves its final bundle behind, and signing any later bundle deletes that file. */
bool rotation_is_recent(const struct ca_dir *ca)
{
    AUTO(mem_free_at) char *final = ca_path(ca, TRUST_UPDATE_FINAL_FILE);
    const struct ca *old = ca->cas;
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++)
        old = rotation_is_old(ca, one) ? one : old;
    for (const struct issued *i = ca->issued.v; i < ca->issued.v + ca->issued.n; i++) {
        /* A recovery revokes the attendant. The lost directory may have had the new keys. */
        if (i->name && strcmp(i->name, AUTHORITY_USER) == 0 &&
            i->revoked_s > ca->cas[ca->cas_n - 1].added_s)
            return false;
        if (i->revoked_s >= old->retired_s && !issued_is_in_token(i))
            return false;
    }
    int64_t age_s = ca->now_s - old->retired_s;
    return age_s >= 0 && age_s < RECENT_S && access(final, F_OK) == 0;
}

static bool is_affected(const struct ca_dir *ca, const struct rotation_file *f,
                        const struct issued *i)
{
    const struct ca *by = ca_issuer_of(ca, i);
    return i->name && ca_is_valid(ca, i) && !by->retired &&
           (f->phase <= ROTATION_PREPARE || rotation_is_old(ca, by)) && !issued_is_in_token(i);
}

const char *rotation_holder(const struct issued *i)
{
    return i->key ? i->key->hash : i->name;
}

static struct texts find_hosts(const struct rotation_file *f, const struct issued *i,
                               struct arena *arena)
{
    struct texts hosts = {0};
    for (size_t k = 0; k < f->connected.n; k++) {
        const char *line = f->connected.v[k];
        const char *space = strrchr(line, ' ');
        if (space && slice_is(slice_of(line, (size_t)(space - line)), rotation_holder(i)))
            texts_add(&hosts, arena, space + 1);
    }
    return hosts;
}

static void add_once(struct rotation_clients *list, struct arena *arena, struct rotation_client c)
{
    for (size_t k = 0; k < list->n; k++)
        if (strcmp(list->v[k].id, c.id) == 0 && strcmp(list->v[k].user, c.user) == 0)
            return;
    c.user = arena_string(arena, slice_str(c.user)); /* the list outlives the open directory */
    list->v[list->n++] = c;
    list->count[c.fate]++;
}

struct rotation_clients rotation_list(const struct ca_dir *ca, const struct rotation_file *f,
                                      struct texts keep, struct arena *arena)
{
    const struct machines machines = machines_list(ca, arena);
    struct rotation_clients list = {arena_alloc(arena, (ca->issued.n + 1) * sizeof(*list.v))};
    for (const struct issued *i = ca->issued.v; i < ca->issued.v + ca->issued.n; i++) {
        if (!is_affected(ca, f, i))
            continue;
        const struct machine *m = machines_with_key(machines, i->key);
        const struct texts hosts = find_hosts(f, i, arena);
        if (!i->key)
            add_once(
                &list, arena,
                (struct rotation_client){ROTATION_BY_HAND, "", i->name, "", i, .connected = hosts});
        if (!i->key || !m || !(m->adopted || (m->client && m->client->key == i->key)))
            continue;
        const bool confirmed = strstr(f->confirmed, m->key);
        enum rotation_fate fate = m->adopted && !texts_contain(keep, m->id) ? ROTATION_ADOPTED
                                  : hosts.n > 0                             ? ROTATION_UNCONFIRMED
                                  : confirmed                               ? ROTATION_READY
                                  : i->key->note.missed                     ? ROTATION_MISSED
                                                                            : ROTATION_UNCONFIRMED;
        add_once(&list, arena,
                 (struct rotation_client){fate, m->id, *m->user ? m->user : m->member, m->from, i,
                                          m->issuer != NULL, confirmed, hosts});
    }
    return list;
}
