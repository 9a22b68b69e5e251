#include "setup/attendant/invitation.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "pki/ca/owner.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

const char *const invitation_states[INVITATION_STATES + 1] = {
    "open", "adding", "joining", "undoing", "held", "used", "expired", "cancelled"};
static const char *const kinds[] = {[TOKEN_MEMBER] = "member", [TOKEN_USER] = "user", NULL};

#define AT(name) offsetof(struct invitation, name)
static const struct field invitation_fields[] = {
    {"id", FIELD_TEXT, AT(id)},
    {"state", FIELD_WORD, AT(state), invitation_states},
    {"kind", FIELD_WORD, AT(terms.kind), kinds},
    {"user", FIELD_TEXT, AT(terms.user)},
    {"root", FIELD_BOOL, AT(terms.rights.root)},
    {"read", FIELD_TEXTS, AT(terms.rights.read)},
    {"write", FIELD_TEXTS, AT(terms.rights.write)},
    {"may", FIELD_TEXTS, AT(terms.rights.may)},
    {"host", FIELD_TEXT, AT(terms.host)},
    {"replace", FIELD_TEXT, AT(terms.replace)},
    {"standby", FIELD_BOOL, AT(terms.standby)},
    {"members", FIELD_NUMBER, AT(terms.members)},
    {"inviter", FIELD_TEXT, AT(terms.inviter)},
    {"created", FIELD_NUMBER, AT(created_s)},
    {"expires", FIELD_NUMBER, AT(expires_s)},
    {"token", FIELD_TEXT, AT(token)},
    {"prepared", FIELD_BOOL, AT(prepared)},
    {"cancelled", FIELD_BOOL, AT(cancelled)},
    {"received", FIELD_BOOL, AT(received)},
    {"request", FIELD_TEXT, AT(request_text)},
    {"from", FIELD_TEXT, AT(request.from)},
    {"name", FIELD_TEXT, AT(request.name)},
    {"peer_url", FIELD_TEXT, AT(request.peer_url)},
    {"client_url", FIELD_TEXT, AT(request.client_url)},
    {"nonce", FIELD_TEXT, AT(request.nonce)},
    {"client_csr", FIELD_TEXT, AT(request.client_csr)},
    {"issuer_csr", FIELD_TEXT, AT(request.issuer_csr)},
    {"ssh_host", FIELD_TEXT, AT(request.ssh_host)},
    {"used", FIELD_NUMBER, AT(used_s)},
    {"member_id", FIELD_ID, AT(member_id)},
    {"silent_since", FIELD_NUMBER, AT(silent_since_s)},
    {"refused", FIELD_TEXT, AT(refused)},
    {"refusal", FIELD_TEXT, AT(refusal)},
    {"name_taken", FIELD_BOOL, AT(name_taken)},
    {"address_taken", FIELD_BOOL, AT(address_taken)},
    {"waits_for", FIELD_TEXT, AT(waits_for)},
    {"history", FIELD_TEXTS, AT(history)},
    {"history_dropped", FIELD_NUMBER, AT(history_dropped)},
    {"hub_key", FIELD_TEXT, AT(hub_key)},
    {0},
};

static char *path_of(const char *dir, const char *id)
{
    return mem_printf("%s/invitations/%s", dir, id);
}

static bool is_id(const char *name)
{
    return strlen(name) == TOKEN_ID_LEN && strspn(name, "0123456789abcdef") == TOKEN_ID_LEN;
}

static enum rc load_one(const char *dir, const char *id, struct invitations *list, struct err *err)
{
    AUTO(mem_free_at) char *path = path_of(dir, id);
    AUTO(secret_buf_fini) struct buf text = {0};
    struct invitation i = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(path, &text, &why);
    if (rc == RC_NOT_FOUND) /* another attendant has just deleted it */
        return RC_OK;
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    if (fields_read(invitation_fields, buf_slice(&text), &list->arena, &i) != RC_OK ||
        strcmp(i.id, id) != 0)
        return err_set(err, RC_CORRUPT,
                       "the invitation %s is damaged: delete the file, and create a new invitation "
                       "with `moat invite`",
                       path);
    i.terms.valid_s = i.expires_s - i.created_s;
    list->v = mem_realloc(list->v, (list->n + 1) * sizeof(*list->v));
    list->v[list->n++] = i;
    return RC_OK;
}

static int by_age(const void *a, const void *b)
{
    const struct invitation *x = a;
    const struct invitation *y = b;
    if (x->created_s != y->created_s)
        return x->created_s < y->created_s ? -1 : 1;
    return strcmp(x->id, y->id);
}

enum rc invitations_load(const char *dir, struct invitations *out, struct err *err)
{
    CA_OWNER_SCOPE(dir);
    AUTO(mem_free_at) char *path = path_of(dir, "");
    *out = (struct invitations){0};
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(path);
    if (names.rc != RC_OK && errno != ENOENT)
        return err_set(err, names.rc, "cannot read %s: %s", path, rc_text(names.rc));
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < names.n; i++)
        if (is_id(names.v[i]))
            rc = load_one(dir, names.v[i], out, err);
    if (out->n > 0)
        qsort(out->v, out->n, sizeof(*out->v), by_age);
    return rc;
}

void invitations_fini(struct invitations *list)
{
    arena_wipe(&list->arena);
    arena_fini(&list->arena);
    free(list->v);
    *list = (struct invitations){0};
}

struct invitation *invitations_find(const struct invitations *list, const char *id)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->v[i].id, id) == 0)
            return &list->v[i];
    return NULL;
}

enum rc invitation_save(const char *dir, const struct invitation *i, struct err *err)
{
    AUTO(mem_free_at) char *path = path_of(dir, i->id);
    AUTO(secret_buf_fini) struct buf text = {0};
    fields_write(invitation_fields, i, &text);
    buf_append_u8(&text, '\n');
    return atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_SECRET, err);
}

void invitation_delete(const char *dir, const struct invitation *i)
{
    AUTO(mem_free_at) char *path = path_of(dir, i->id);
    (void)unlink(path);
}

void invitation_copy(const struct invitation *i, struct arena *arena, struct invitation *out)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    fields_write(invitation_fields, i, &text);
    *out = *i;
    enum rc rc = fields_read(invitation_fields, buf_slice(&text), arena, out);
    must(rc == RC_OK);
}

bool invitation_is_finished(const struct invitation *i)
{
    return i->state >= INVITATION_USED && !*i->token;
}
