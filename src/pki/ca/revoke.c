#include "pki/ca/revoke.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/x509/crl.h"
#include "pki/ca/foreign.h"
#include "pki/ca/logins.h"
#include "pki/ca/server_certs.h"

#include <stdlib.h>

/* A serial number that is longer than this and has only digits is almost certainly decimal. */
#define HEX_WITHOUT_LETTER_MAX 16

/* ---- Revoking ---- */

static enum rc revoke_one(struct ca_dir *a, const struct issued *i, struct err *err)
{
    struct event e = {.kind = EVENT_REVOKE,
                      .name = i->name,
                      .profile = i->profile,
                      .ca = i->ca,
                      .serial = i->serial,
                      .until_s = i->until_s};
    const struct ca *by = ca_issuer_of(a, i);
    /* Fail if the issuing CA's private key is lost (by->last_crl is set), because no CRL can then
     * list this serial number. There are two exceptions:
     * - The certificate's public key is known (i->key). Another CA can revoke that key instead.
     * - The certificate is in an invitation token. It grants nothing once its CA's key is lost. */
    if (by->last_crl && !by->retired && !i->key &&
        !(i->profile && strcmp(i->profile, RULES_INVITATION) == 0))
        return err_set(err, RC_NOT_FOUND,
                       "cannot revoke the certificate %s, because the key of its CA is lost: "
                       "finish `moat pki rotate-ca`, which ends all certificates of that CA",
                       i->serial);
    return ca_log_event(a, &e, err);
}

/* Convert a serial number to the form used in the CA's record file. Digits without a prefix are
 * read as decimal if `decimal` is set, and otherwise as hexadecimal. */
static bool read_serial(const char *text, bool decimal, char out[EVENT_SERIAL_LEN + 1])
{
    struct pki_serial serial;
    bool marked = strncasecmp(text, "0x", 2) == 0 || strncmp(text, "serial=", 7) == 0;
    AUTO(mem_free_at) char *number = mem_printf("%s%s", marked || decimal ? "" : "0x", text);
    if (pki_serial_read(slice_str(number), &serial) != RC_OK)
        return false;
    event_serial(slice_of(serial.p, serial.n), out);
    return true;
}

enum rc ca_revoke_forever(struct ca_dir *a, const struct ca_key *key, size_t *count,
                          struct err *err)
{
    AUTO(mem_free_at) char *hex = mem_printf(KEY_SERIAL_PREFIX_HEX "%s", key->hash);
    char serial[EVENT_SERIAL_LEN + 1];
    enum rc rc = RC_OK;
    const struct ca *by = ca_signer(a, key->is_issuer ? CA_ROLE_MEMBERS : CA_ROLE_TLS);
    if (!key->listed && read_serial(hex, false, serial))
        rc = revoke_one(a, &(struct issued){.ca = by->id, .serial = serial}, err);
    for (size_t i = 0; i < a->issued.n && rc == RC_OK; i++) {
        if (a->issued.v[i].key != key || a->issued.v[i].revoked_s)
            continue;
        rc = revoke_one(a, &a->issued.v[i], err);
        ++*count;
    }
    return rc;
}

const struct issued *ca_find_valid(const struct ca_dir *a, const struct issued_list *list,
                                   const char *name)
{
    for (size_t i = 0; i < list->n; i++)
        if (list->v[i].name && strcmp(list->v[i].name, name) == 0 && ca_is_valid(a, &list->v[i]))
            return &list->v[i];
    return NULL;
}

bool ca_can_revoke(const struct ca_dir *a, const char *name)
{
    return ca_find(a, name) || foreign_has_name(a, name);
}

enum rc ca_revoke(struct ca_dir *a, const char *name, size_t *count, struct err *err)
{
    bool of_cluster = ca_find(a, MACHINE_ATTENDANT);
    enum rc rc = RC_OK;
    *count = 0;
    if (!ca_can_revoke(a, name) && issued_find(&a->ssh, name))
        return err_set(err, RC_NOT_FOUND,
                       "%s has only SSH certificates: run `moat pki ssh revoke %s`", name, name);
    if (!ca_can_revoke(a, name))
        return err_set(err, RC_NOT_FOUND,
                       "no certificate was issued for %s: `moat pki list` shows all names", name);
    /* Revoking can insert entries into this list during the loop. That only moves the other entries
     * to higher indexes, so none is skipped. */
    for (size_t k = 0; k < a->issued.n && rc == RC_OK; k++) {
        const struct issued *i = &a->issued.v[k];
        if (!i->name || strcmp(i->name, name) != 0)
            continue;
        if (of_cluster && i->key && strcmp(i->key->name, name) == 0) {
            rc = ca_revoke_forever(a, i->key, count, err);
        } else if (!i->revoked_s) {
            rc = revoke_one(a, i, err);
            ++*count;
        }
    }
    for (struct issued i; rc == RC_OK && foreign_find_unrevoked(a, name, &i); ++*count)
        rc = revoke_one(a, &i, err);
    return rc;
}

enum rc ca_revoke_key(struct ca_dir *a, const char *name, const struct pki_key *key,
                      struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; i < a->issued.n && rc == RC_OK; i++) {
        const struct issued *is = &a->issued.v[i];
        if (is->name && strcmp(is->name, name) == 0 && !is->revoked_s && issued_has_key(is, key))
            rc = revoke_one(a, is, err);
    }
    return rc;
}

static const struct issued *find_serial(const struct issued_list *list, const char *serial)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->v[i].serial, serial) == 0)
            return &list->v[i];
    return NULL;
}

/* Try the text as hexadecimal and as decimal. At most one of the two matches, because this CA's
 * serial numbers are long and random. */
const struct issued *ca_find_serial(const struct ca_dir *a, const char *serial)
{
    char text[EVENT_SERIAL_LEN + 1];
    for (int decimal = 0; decimal < 2; decimal++) {
        const struct issued *i =
            read_serial(serial, decimal, text) ? server_certs_find_owner(a, text) : NULL;
        if (i && i->name)
            return i;
    }
    return NULL;
}

/* Return true if an imported CA is still trusted. Only the first CA can be imported. The record
 * file does not mark an import, so compare times: a CA created here has a notBefore of exactly
 * CA_BACKDATE_S before the time at which it was added. */
static bool trusts_imported_ca(const struct ca_dir *a)
{
    const struct ca *first = &a->cas[0];
    AUTO(pki_template_fini) struct pki_template t = {0};
    return !first->retired && pki_cert_template(first->chain.v[0], &t, NULL) == RC_OK &&
           t.life.from_s != first->added_s - CA_BACKDATE_S;
}

static enum rc check_unknown_serial(const struct ca_dir *a, const char *serial, struct err *err)
{
    const struct issued *ssh = find_serial(&a->ssh, serial);
    size_t digits = strspn(serial, "0123456789");
    char hex[EVENT_SERIAL_LEN + 1];
    if (ssh && ssh->name)
        return err_set(
            err, RC_NOT_FOUND,
            "%s is the serial number of an SSH certificate: run `moat pki ssh revoke %s`", serial,
            ssh->name);
    if (!serial[digits] && digits > HEX_WITHOUT_LETTER_MAX && read_serial(serial, true, hex))
        return err_set(err, RC_NOT_FOUND,
                       "the serial number %s is unknown, and looks decimal: if it is, use --serial "
                       "0x%s, and otherwise put 0x before it",
                       serial, hex);
    if (!trusts_imported_ca(a) && read_serial(serial, false, hex))
        return err_set(
            err, RC_NOT_FOUND,
            "the serial number %s is unknown, so nothing was revoked. " CA_MEMBER_SERIAL_HINT
            " If this CA signed the certificate elsewhere, add --force",
            serial);
    return RC_OK;
}

enum rc ca_revoke_serial(struct ca_dir *a, const char *serial, bool force, size_t *count,
                         struct err *err)
{
    char text[EVENT_SERIAL_LEN + 1];
    const struct issued *known = ca_find_serial(a, serial);
    *count = known && !known->revoked_s;
    if (known)
        return known->revoked_s ? RC_OK : revoke_one(a, known, err);
    enum rc rc = force ? RC_OK : check_unknown_serial(a, serial, err);
    if (rc != RC_OK)
        return rc;
    if (!read_serial(serial, false, text))
        return err_set(err, RC_INVALID,
                       "\"%s\" is not a valid serial number: write it in hexadecimal, as `openssl "
                       "x509 -serial` prints it",
                       serial);
    if (find_serial(&a->issued, text)) /* already revoked */
        return RC_OK;
    /* The certificate's issuer is unknown, so revoke the serial number with every client CA that
     * may have signed it. */
    for (size_t i = 0; i < a->cas_n && rc == RC_OK; i++) {
        const struct ca *ca = &a->cas[i];
        if (ca->role == CA_ROLE_TLS && ca->signs && !ca->retired)
            rc = revoke_one(a, &(struct issued){.ca = ca->id, .serial = text}, err);
    }
    *count += rc == RC_OK;
    return rc;
}

/* ---- Revocation lists (CRLs) ---- */

bool ca_must_list(const struct ca_dir *a, const struct issued *i)
{
    bool is_temporary = (i->profile && strcmp(i->profile, RULES_INVITATION) == 0) ||
                        (ca_login_is_entry(i) && i->until_s > 0);
    return i->revoked_s && !(is_temporary && i->until_s <= a->now_s);
}

/* Collect the entries for one CA's CRL. The current signing CA also lists the revocations of the
 * other CAs of its role (clients or members), because etcd reads only one CRL and compares only
 * serial numbers. Entries that revoke a public key stay listed even after their CA is retired. */
static void collect(const struct ca_dir *a, const struct ca *ca, struct buf *out)
{
    for (size_t i = 0; i < a->issued.n; i++) {
        const struct issued *is = &a->issued.v[i];
        const struct ca *by = ca_issuer_of(a, is);
        bool listed = by == ca || (ca == ca_signer(a, ca->role) && by->role == ca->role &&
                                   (ca_key_is_entry(is) || !by->retired));
        AUTO(mem_free_at) char *hex = mem_printf("0x%s", is->serial);
        struct pki_revoked entry = {.when_s = is->revoked_s};
        if (listed && ca_must_list(a, is) &&
            pki_serial_read(slice_str(hex), &entry.serial) == RC_OK) {
            buf_append(out, &entry, sizeof(entry));
            server_certs_list_revoked(a, is, out);
        }
    }
}

enum rc ca_check_crl(const struct ca_dir *a, const struct ca *ca, struct err *err)
{
    AUTO(mem_free_at) char *path = ca_path(a, "ca/%s/crl.pem", ca->id);
    AUTO(buf_fini) struct buf list = {0};
    uint64_t number = 0;
    if (ca->last_crl)
        return RC_OK;
    enum rc rc = atomic_file_read(path, &list, err);
    if (rc != RC_OK)
        return rc;
    rc = pki_crl_number(buf_slice(&list), true, ca->chain.v[0], &number, NULL);
    return rc == RC_OK && number == ca->crl_number
               ? RC_OK
               : err_set(err, RC_CORRUPT, "%s: the file is not the CA's latest revocation list",
                         path);
}

/* Write the CRL as PEM or DER. etcd 3.4 and moat read both forms, but etcd 3.7 reads only DER. */
static enum rc write_crl(const struct ca_dir *a, const struct ca *ca, const struct pki_crl *crl,
                         bool pem, struct err *err)
{
    AUTO(mem_free_at) char *path = ca_path(a, "ca/%s/crl.%s", ca->id, pem ? "pem" : "der");
    AUTO(buf_fini) struct buf text = {0};
    enum rc rc = pki_crl_write(crl, &(struct pki_issuer){ca->chain.v[0], ca->key}, pem, &text, err);
    return rc == RC_OK ? atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_PUBLIC, err) : rc;
}

/* Write the CRL files before recording the new CRL number. If the command is interrupted in
 * between, the files are still valid, and the next command generates them again. */
static enum rc renew_crl(struct ca_dir *a, const struct ca *ca, struct err *err)
{
    AUTO(buf_fini) struct buf entries = {0};
    collect(a, ca, &entries);
    struct pki_crl crl = {.v = (const void *)entries.p,
                          .n = entries.n / sizeof(*crl.v),
                          .life = {a->now_s - CA_BACKDATE_S, a->now_s + a->rules.crl_life_s},
                          .number = ca->crl_number + 1};
    struct event e = {
        .kind = EVENT_CRL, .ca = ca->id, .until_s = crl.life.to_s, .number = crl.number};
    enum rc rc = write_crl(a, ca, &crl, false, err);
    if (rc == RC_OK)
        rc = write_crl(a, ca, &crl, true, err);
    if (rc == RC_OK)
        rc = ca_log_event(a, &e, err);
    return rc;
}

bool ca_crl_is_outdated(const struct ca_dir *a, const struct ca *ca)
{
    for (size_t i = 0; i < a->issued.n && ca->crl_outdated; i++)
        if (ca_must_list(a, &a->issued.v[i]) && strcmp(a->issued.v[i].ca, ca->id) == 0)
            return true;
    return false;
}

static bool is_due(const struct ca_dir *a, const struct ca *ca)
{
    return ca->crl_outdated || ca->crl_until_s - a->now_s < a->rules.crl_life_s / 2 ||
           ca_check_crl(a, ca, NULL) != RC_OK;
}

/* Find a revoked key that still has a valid certificate. An interrupted command, an earlier release
 * or another copy of the CA can leave a key in this state. */
static const struct ca_key *find_partly_revoked(const struct ca_dir *a)
{
    for (size_t k = 0; k < a->issued.n; k++) {
        const struct issued *i = &a->issued.v[k];
        if (i->key && ca_is_valid(a, i) && !ca_key_is_in_use(i->key) &&
            (i->key->revoked || !i->key->is_issuer))
            return i->key;
    }
    return NULL;
}

bool ca_crls_are_due(const struct ca_dir *a)
{
    for (size_t i = 0; i < a->cas_n; i++)
        if (!a->cas[i].retired && !a->cas[i].last_crl && is_due(a, &a->cas[i]))
            return true;
    return find_partly_revoked(a) || ca_logins_are_due(a);
}

/* Renew the CRLs. Skip a CA whose private key is missing, because it cannot sign a CRL. If that CA
 * has new revocations, return an error, but still renew the CRLs of the other CAs. */
static enum rc renew_crls(struct ca_dir *a, bool only_due, struct err *err)
{
    enum rc rc = RC_OK;
    for (const struct ca_key *key; rc == RC_OK && (key = find_partly_revoked(a));)
        rc = ca_revoke_forever(a, key, &(size_t){0}, err);
    if (rc == RC_OK)
        rc = ca_logins_revoke(a, err);
    if (rc == RC_OK)
        rc = server_certs_renew(a, err);
    for (size_t i = 0; i < a->cas_n; i++) {
        const struct ca *ca = &a->cas[i];
        enum rc one = RC_OK;
        if (ca->retired || (only_due && !is_due(a, ca)))
            continue;
        if (ca->key)
            one = renew_crl(a, ca, err);
        else if (ca->crl_outdated)
            one = err_set(err, RC_NOT_FOUND,
                          "the key of the CA %s is needed to sign its revocation list: restore the "
                          "key to %s/ca/%s",
                          ca->id, a->dir, ca->id);
        rc = rc == RC_OK ? one : rc;
    }
    enum rc settled = ca_update_files(a, err);
    return rc == RC_OK ? settled : rc;
}

enum rc ca_renew_crls(struct ca_dir *a, struct err *err)
{
    return renew_crls(a, false, err);
}

enum rc ca_finish(struct ca_dir *a, struct err *err)
{
    return renew_crls(a, true, err);
}
