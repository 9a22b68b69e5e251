#include "pki/ca/rotate.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "pki/ca/create.h"

#include <stdlib.h>

/* A common name has at most 64 bytes. This leaves room to append a number, as in "moat CA 2". */
#define NAME_BYTES 56

static bool depends_on_ca(const struct ca_dir *a, const struct issued *i, const struct ca *ca)
{
    i = i->replaced ? NULL : ca_renewable(a, i);
    return i && ca_is_valid(a, i) && i->name && !ca_key_is_unconfirmed(a, i->key) &&
           strcmp(i->ca, ca->id) == 0;
}

/* A CA rotation does not wait for the certificates in invitation tokens. They cannot be renewed, so
 * waiting for them would delay retiring a CA whose key has leaked. */
bool issued_is_in_token(const struct issued *i)
{
    return i->profile && strcmp(i->profile, RULES_INVITATION) == 0;
}

bool rotation_is_old(const struct ca_dir *ca, const struct ca *one)
{
    for (const struct ca *later = one + 1; later < ca->cas + ca->cas_n; later++)
        if (later->role == one->role)
            return true;
    return false;
}

void rotation_status(const struct ca_dir *a, enum ca_role role, struct rotation *out)
{
    *out = (struct rotation){.signer = ca_signer(a, role)};
    for (size_t i = 0; i < a->cas_n; i++) {
        const struct ca *ca = &a->cas[i];
        if (ca->role != role || ca->retired || ca == out->signer)
            continue;
        *(ca->signs ? &out->old : &out->next) = ca;
    }
    for (size_t i = 0; i < a->issued.n && out->old; i++)
        out->left +=
            depends_on_ca(a, &a->issued.v[i], out->old) && !issued_is_in_token(&a->issued.v[i]);
}

static bool is_taken(const struct ca_dir *a, const char *name)
{
    bool taken = false;
    for (size_t i = 0; i < a->cas_n; i++) {
        struct pki_template t = {0};
        const char *has = pki_cert_template(a->cas[i].chain.v[0], &t, NULL) == RC_OK
                              ? pki_list_find(&t.subject, PKI_COMMON_NAME)
                              : NULL;
        taken = taken || (has && strcmp(has, name) == 0);
        pki_template_fini(&t);
    }
    return taken;
}

/* Choose an unused name for the next CA: "moat CA", "moat CA 2", "moat CA 3" and so on. Servers
 * distinguish CAs by name. */
static char *next_name(const struct ca_dir *a, const struct ca *ca)
{
    struct pki_template t = {0};
    const char *name = NULL;
    char *next = NULL;
    if (pki_cert_template(ca->chain.v[0], &t, NULL) == RC_OK)
        name = pki_list_find(&t.subject, PKI_COMMON_NAME);
    name = name ? name : "CA";
    size_t n = strlen(name);
    while (n > 0 && name[n - 1] >= '0' && name[n - 1] <= '9')
        n--;
    n = n > 1 && name[n] && name[n - 1] == ' ' ? n - 1 : strlen(name);
    /* Shorten the name without splitting a UTF-8 character. */
    while (n > NAME_BYTES || (n > 0 && ((uint8_t)name[n] & 0xc0) == 0x80))
        n--;
    for (unsigned number = 2; !next || is_taken(a, next); number++) {
        free(next);
        next = mem_printf("%.*s %u", (int)n, name, number);
    }
    pki_template_fini(&t);
    return next;
}

enum rc rotation_begin(struct ca_dir *a, enum ca_role role, const char *passphrase, struct err *err)
{
    struct rotation r;
    unsigned number = 1;
    rotation_status(a, role, &r);
    must(!r.next && !r.old);
    for (size_t i = 0; i < a->cas_n; i++)
        number += a->cas[i].role == role;
    AUTO(mem_free_at) char *id = mem_printf("%s-%u", ca_names[role].id, number);
    AUTO(mem_free_at) char *name = next_name(a, r.signer);
    return ca_add(
        a,
        &(struct new_ca){
            .id = id, .name = name, .role = role, .event = EVENT_TRUST, .passphrase = passphrase},
        err);
}

enum rc rotation_switch(struct ca_dir *a, enum ca_role role, struct err *err)
{
    struct rotation r;
    rotation_status(a, role, &r);
    must(r.next);
    if (!r.next->key)
        return err_set(err, RC_NOT_FOUND, "the key of the CA %s is missing: restore it to %s/ca/%s",
                       r.next->id, a->dir, r.next->id);
    struct event e = {.kind = EVENT_CA, .ca = r.next->id, .until_s = r.next->until_s};
    return ca_log_event(a, &e, err);
}

enum rc rotation_end(struct ca_dir *a, enum ca_role role, struct err *err)
{
    struct rotation r;
    rotation_status(a, role, &r);
    must(r.old);
    if (r.left > 0)
        return err_set(err, RC_EXISTS,
                       "%zu certificates from the old CA %s are still in use: run `moat pki renew "
                       "--all` to reissue them",
                       r.left, r.old->id);
    struct event e = {.kind = EVENT_RETIRE, .ca = r.old->id};
    return ca_log_event(a, &e, err);
}
