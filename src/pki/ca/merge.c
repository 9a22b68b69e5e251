#include "pki/ca/merge.h"

#include "core/base/mem.h"
#include "core/x509/crl.h"
#include "pki/ca/foreign.h"
#include "pki/ca/names.h"
#include "pki/ca/revoke.h"
#include "pki/ca/rotate.h"
#include "pki/ca/server_certs.h"

#include <stdlib.h>

static void record(struct merge *m, struct event *e)
{
    m->lacks = true;
    if (m->write && m->rc == RC_OK)
        m->rc = ca_log_event(m->ca, e, m->err);
}

/* ---- Certificates ---- */

/* Find the CA that signed cert. Verify as of the time of issue, so that this machine's clock cannot
 * affect which certificates are merged and can later be revoked. */
static const struct ca *find_issuer(const struct ca_dir *a, const struct pki_cert *cert,
                                    const struct pki_template *t)
{
    for (size_t i = 0; i < a->cas_n; i++) {
        const struct ca *ca = &a->cas[i];
        if (!ca->retired && ca->role == (t->ca ? CA_ROLE_MEMBERS : CA_ROLE_TLS) &&
            pki_chain_verify(&ca->chain, cert, t->ca ? 0 : TO(PKI_CLIENT_AUTH),
                             t->life.from_s + CA_BACKDATE_S, NULL) == RC_OK)
            return ca;
    }
    return NULL;
}

/* Return true if the certificate belongs to `name` and is a member's intermediate CA or a client
 * certificate. This excludes the CAs' own certificates, which would also verify, and server
 * certificates, which are not renewed automatically. */
static bool is_published_kind(const struct pki_template *t, struct slice name)
{
    const char *own = pki_list_find(&t->subject, PKI_COMMON_NAME);
    return own && slice_is(name, own) && names_check(own, NULL) == RC_OK &&
           (t->ca ? t->permitted.n > 0 && t->path_len == 0 : t->names.n == 0);
}

/* Return true if a certificate from another copy of the CA directory may be merged. For example, a
 * certificate is rejected if its key is already in use here with a different name or role.
 *
 * If the key is not in use here, also mark it as adopted, which means taken from another copy
 * (keys.h). Always mark the key of a member's intermediate CA, because its new certificate may
 * cover other hosts. */
static bool adopt_key(struct merge *m, struct slice name, const struct pki_cert *cert,
                      const struct ca *by)
{
    const bool is_issuer = by->role == CA_ROLE_MEMBERS;
    char hash[CA_KEY_HASH_LEN + 1];
    struct pki_key *key = pki_cert_key(cert);
    if (!key)
        return false;
    ca_key_hash(key, hash);
    pki_key_free(key);
    const struct ca_key *known = ca_key_find(m->ca, hash);
    bool used = ca_key_is_in_use(known);
    if (used && (!slice_is(name, known->name) || known->is_issuer != is_issuer))
        return false;
    /* Reject an expired certificate. It would become the key's newest certificate, and the key
     * would then get no more renewals. */
    if (used && pki_cert_not_after_s(cert) <= m->ca->now_s)
        return false;
    /* Reject a certificate from a CA that a rotation is replacing. Otherwise an attacker with that
     * CA's private key could keep this machine on the old CA. */
    if (used && rotation_is_old(m->ca, by))
        return false;
    struct event note = known ? known->note : (struct event){0};
    note.key = hash;
    note.adopted = true;
    if (m->write && m->rc == RC_OK && (!used || is_issuer))
        m->rc = ca_key_note(m->ca, note, m->err);
    return true;
}

static void merge_certificate(struct merge *m, struct slice name, const struct pki_cert *cert)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_template t = {0};
    char serial[EVENT_SERIAL_LEN + 1];
    if (pki_cert_template(cert, &t, NULL) != RC_OK)
        return;
    event_serial(slice_of(t.serial, t.serial_n), serial);
    const struct ca *by = is_published_kind(&t, name) && !server_certs_find_owner(m->ca, serial)
                              ? find_issuer(m->ca, cert, &t)
                              : NULL;
    if (by && adopt_key(m, name, cert, by)) {
        pki_cert_write(cert, &pem);
        buf_append_u8(&pem, '\0');
        record(m, &(struct event){.kind = EVENT_ISSUE,
                                  .name = pki_list_find(&t.subject, PKI_COMMON_NAME),
                                  .profile = t.ca ? "member" : RULES_ENROLLED,
                                  .ca = by->id,
                                  .serial = serial,
                                  .until_s = t.life.to_s,
                                  .cert = (const char *)pem.p});
    }
    pki_template_fini(&t);
}

void merge_certificates(struct merge *m, struct slice name, struct slice pem)
{
    struct pki_chain certs = {0};
    if (pki_chain_read(pem, &certs, NULL) != RC_OK)
        return;
    for (size_t i = certs.n; i-- > 0;) /* oldest first; the file has the newest first */
        merge_certificate(m, name, certs.v[i]);
    pki_chain_fini(&certs);
}

/* ---- CRLs ---- */

static bool lists(const struct pki_crl *crl, const char *serial)
{
    char text[EVENT_SERIAL_LEN + 1];
    for (size_t i = 0; i < crl->n; i++) {
        event_serial(slice_of(crl->v[i].serial.p, crl->v[i].serial.n), text);
        if (strcmp(text, serial) == 0)
            return true;
    }
    return false;
}

static bool is_own(const struct ca_dir *a, enum ca_role role, struct slice pem)
{
    AUTO(buf_fini) struct buf own = {0};
    return ca_append_crls(a, role, &own, NULL) == RC_OK && pem.n > 0 && own.n > 0 &&
           memmem(own.p, own.n, pem.p, pem.n);
}

static bool suffices(const struct ca_dir *a, const struct ca *signer, const struct pki_crl *crl)
{
    /* While the role has several CAs, as during a rotation, one CRL is not enough: each CA has its
     * own. */
    for (size_t i = 0; i < a->cas_n; i++)
        if (a->cas[i].role == signer->role && !a->cas[i].retired && &a->cas[i] != signer)
            return false;
    for (size_t i = 0; i < a->issued.n; i++) {
        const struct issued *is = &a->issued.v[i];
        if (ca_must_list(a, is) && ca_issuer_of(a, is) == signer && !lists(crl, is->serial))
            return false;
    }
    return crl->number >= signer->crl_number &&
           crl->life.to_s - a->now_s >= a->rules.crl_life_s / 2;
}

bool merge_crl_suffices(const struct ca_dir *a, enum ca_role role, struct slice pem)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct ca *signer = ca_signer(a, role);
    struct pki_crl crl;
    return signer && !is_own(a, role, pem) &&
           pki_crl_read_signed(pem, signer->chain.v[0], &arena, &crl) && suffices(a, signer, &crl);
}

static void merge_list(struct merge *m, const struct ca *signer, struct slice pem)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pki_crl crl;
    if (is_own(m->ca, signer->role, pem) ||
        !pki_crl_read_signed(pem, signer->chain.v[0], &arena, &crl))
        return;
    for (size_t i = 0; i < crl.n; i++) {
        char serial[EVENT_SERIAL_LEN + 1];
        event_serial(slice_of(crl.v[i].serial.p, crl.v[i].serial.n), serial);
        const struct issued *is = server_certs_find_owner(m->ca, serial);
        if (!is || !is->revoked_s)
            record(m, &(struct event){.kind = EVENT_REVOKE,
                                      .name = is ? is->name : NULL,
                                      .ca = is ? is->ca : signer->id,
                                      .serial = is ? is->serial : serial,
                                      .until_s = is ? is->until_s : 0});
    }
    /* This directory's next CRL must have a higher number than the other copy's CRL, so record a
     * higher number now. The CRL file on disk then no longer matches the record file, which causes
     * it to be generated again. */
    if (crl.number >= signer->crl_number && !suffices(m->ca, signer, &crl))
        record(m, &(struct event){.kind = EVENT_CRL,
                                  .ca = signer->id,
                                  .until_s = crl.life.to_s,
                                  .number = crl.number + 1});
}

/* ---- Record files ---- */

static void merge_note(struct merge *m, struct event note)
{
    note.adopted = true;
    note.root = false;
    note.owner = NULL;
    if (m->write && m->rc == RC_OK)
        m->rc = ca_key_note(m->ca, note, m->err);
}

static void merge_foreign(struct merge *m, struct event note)
{
    if (ca_key_find(m->ca, note.key) || server_certs_find_owner(m->ca, note.serial))
        return;
    m->lacks = true;
    merge_note(m, note);
}

/* Merge one line of the record file of another copy of the CA directory. An attacker with the CA's
 * key could have forged the line, so an X.509 certificate in it is not fully trusted. The
 * certificate is either merged with its key marked as coming from another copy (keys.h), or only
 * listed so that it can be revoked (foreign.h). */
static void merge_event(struct merge *m, const struct issued_list *list, struct event *e)
{
    const struct issued *known = NULL;
    char id[CA_KEY_HASH_LEN + 1];
    for (size_t i = 0; i < list->n && !known; i++)
        if (strcmp(list->v[i].serial, e->serial) == 0 && strcmp(list->v[i].ca, e->ca) == 0)
            known = &list->v[i];
    bool is_new = e->kind == EVENT_ISSUE && !known && e->name && e->profile && e->cert;
    if (e->kind == EVENT_REVOKE ? !known || !known->revoked_s : is_new && list == &m->ca->ssh)
        record(m, e);
    else if (is_new &&
             (strcmp(e->profile, RULES_ENROLLED) == 0 || strcmp(e->profile, "member") == 0))
        merge_certificates(m, slice_str(e->name), slice_str(e->cert));
    if (is_new && list != &m->ca->ssh && strcmp(e->profile, RULES_INVITATION) != 0)
        merge_foreign(m, foreign_note(e, id));
}

static void merge_new_note(struct merge *m, struct event note)
{
    m->has_gap = m->has_gap || foreign_is_gap(&note);
    m->lacks = m->lacks || foreign_is_gap(&note);
    if (note.serial)
        merge_foreign(m, note);
    else
        merge_note(m, note);
}

static const struct issued_list *list_of(const struct ca_dir *a, const char *ca)
{
    for (size_t i = 0; i < SSH_CERT_KINDS; i++)
        if (a->ssh_cas[i] && strcmp(ca, ca_ssh_ids[i]) == 0)
            return &a->ssh;
    return ca_issuer_of(a, &(struct issued){.ca = ca}) ? &a->issued : NULL;
}

bool merge_record(struct merge *m, struct slice other, const char *except)
{
    bool complete = true;
    while (other.n > 0) {
        AUTO(arena_fini) struct arena arena = {0};
        struct event e;
        (void)slice_take_until(&other, ' ');
        if (event_read(slice_take_until(&other, '\n'), &arena, &e, NULL) != RC_OK)
            return false;
        const struct issued_list *list = list_of(m->ca, e.ca);
        complete = complete && list;
        if (e.kind == EVENT_CA && e.key && strlen(e.key) == CA_KEY_HASH_LEN &&
            !ca_key_find(m->ca, e.key))
            merge_new_note(m, e);
        else if (list && e.serial &&
                 !(e.kind == EVENT_ISSUE && e.name && strcmp(e.name, except) == 0))
            merge_event(m, list, &e);
    }
    return complete;
}

/* Process the CAs oldest first. A newer CA's CRL repeats the serial numbers that an older CA has
 * revoked, and each revocation should be recorded for the CA that made it. */
void merge_crl(struct merge *m, enum ca_role role, struct slice pem)
{
    const struct slice last_line = SLICE_LIT("-----END X509 CRL-----\n");
    for (size_t i = 0; i < m->ca->cas_n; i++) {
        const struct ca *ca = &m->ca->cas[i];
        for (struct slice rest = pem; ca->role == role && !ca->retired && rest.n > 0;) {
            const uint8_t *end = memmem(rest.p, rest.n, last_line.p, last_line.n);
            size_t n = end ? (size_t)(end - rest.p) + last_line.n : rest.n;
            merge_list(m, ca, slice_of(rest.p, n));
            rest = slice_skip(rest, n);
        }
    }
}
