/* files - writes and exports the files that are derived from the CA's record file. */
#include "pki/ca/ca.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "core/x509/pkcs12.h"
#include "pki/ca/server_certs.h"
#include "pki/ca/ssh.h"

#include <fcntl.h>
#include <unistd.h>

static enum rc first_error(enum rc before, enum rc now)
{
    return before == RC_OK ? now : before;
}

/* Write a world-readable file, unless the file already has this content. */
static enum rc write_if_changed(const char *path, struct slice want, struct err *err)
{
    AUTO(buf_fini) struct buf is = {0};
    if (atomic_file_read(path, &is, NULL) == RC_OK && slice_eq(buf_slice(&is), want))
        return RC_OK;
    return atomic_file_write(path, want, ATOMIC_FILE_PUBLIC, err);
}

/* Delete the temporary *.part files (core/os/atomic_file.h) that a killed command has left behind,
 * because they may contain private keys. No other process writes to the directory at this time. */
static void remove_partial_files(const char *dir)
{
    AUTO(fd_close_at) int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO(dir_names_fini) struct dir_names names = dir_names_read_at(fd, ".");
    for (size_t i = 0; i < names.n; i++)
        if (slice_has_suffix(slice_str(names.v[i]), SLICE_LIT(".part")))
            unlinkat(fd, names.v[i], 0);
}

/* Delete the *.part files in every subdirectory of `name`, including subdirectories that the CA's
 * record file does not mention. */
static void remove_partial_files_below(const struct ca_dir *a, const char *name)
{
    AUTO(mem_free_at) char *path = ca_path(a, "%s", name);
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(path);
    for (size_t i = 0; i < names.n; i++) {
        AUTO(mem_free_at) char *dir = mem_printf("%s/%s", path, names.v[i]);
        if (*names.v[i] != '.')
            remove_partial_files(dir);
    }
}

/* Install key.next as key.pem if it matches the certificate `i`. A command saves a new private key
 * in key.next before it records the certificate. So a key that does not match was left by an
 * interrupted command, and has no certificate. */
static enum rc take_next_key(const struct ca_dir *a, const struct issued *i, struct err *err)
{
    AUTO(mem_free_at) char *next = ca_path(a, CA_NEXT_KEY_PATH, i->name);
    AUTO(mem_free_at) char *path = ca_path(a, "issued/%s/key.pem", i->name);
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    if (access(next, F_OK) != 0)
        return RC_OK;
    enum rc rc = atomic_file_read(next, &pem, err);
    if (rc == RC_OK && pki_key_read(buf_slice(&pem), NULL, &key, NULL) == RC_OK &&
        pki_cert_read(slice_str(i->cert), &cert, NULL) == RC_OK && pki_cert_matches_key(cert, key))
        rc = atomic_file_write(path, buf_slice(&pem), ATOMIC_FILE_SECRET, err);
    pki_key_free(key);
    pki_cert_free(cert);
    return rc;
}

/* Iterate over the trusted CAs of a role. Call this with each index `turn` from 0 to a->cas_n
 * inclusive, and skip the NULL results. The signing CA comes first, because some programs read only
 * the first certificate of a file. */
static const struct ca *nth_trusted_ca(const struct ca_dir *a, enum ca_role role, size_t turn)
{
    const struct ca *signer = ca_signer(a, role);
    if (turn == 0)
        return signer;
    const struct ca *ca = &a->cas[turn - 1];
    return ca->role == role && !ca->retired && ca != signer ? ca : NULL;
}

void ca_append_trusted(const struct ca_dir *a, enum ca_role role, struct buf *out)
{
    for (size_t i = 0; i <= a->cas_n; i++) {
        const struct ca *ca = nth_trusted_ca(a, role, i);
        if (ca && ca->alone)
            pki_cert_write(ca->chain.v[0], out);
        else if (ca)
            buf_append_str(out, ca->pem);
    }
}

void ca_append_servers(const struct ca_dir *a, struct buf *out)
{
    for (enum ca_role role = 0; role < CA_ROLE_COUNT; role++) {
        for (size_t i = 0; i <= a->cas_n; i++) {
            const struct ca *ca = nth_trusted_ca(a, role, i);
            buf_append_str(out, ca ? ca->pem : "");
        }
    }
}

enum rc ca_append_crls(const struct ca_dir *a, enum ca_role role, struct buf *out, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; i <= a->cas_n && rc == RC_OK; i++) {
        const struct ca *ca = nth_trusted_ca(a, role, i);
        AUTO(mem_free_at) char *path = ca_path(a, "ca/%s/crl.pem", ca ? ca->id : "");
        if (ca && ca->last_crl)
            buf_append_str(out, ca->last_crl);
        else if (ca && ca->crl_number > 0)
            rc = atomic_file_read(path, out, err);
    }
    return rc;
}

/* The contents of the public files: the CA certificates and CRLs of each role (clients or members),
 * and servers.pem.
 *
 * The roles have separate files, because servers must never trust the members' CA for client
 * authentication. Each member holds an intermediate CA signed by the members' CA, and could use it
 * to sign a certificate for any user name. */
struct trusted {
    struct buf of[CA_ROLE_COUNT];
    struct buf revoked[CA_ROLE_COUNT];
    struct buf servers;
};

/* Write the extra files that a cluster member needs into issued/NAME/: members.pem, its server
 * certificate and the CRLs. */
static enum rc write_member_files(const struct ca_dir *a, const struct issued *i,
                                  const struct trusted *trusted, struct err *err)
{
    AUTO(mem_free_at) char *members = ca_path(a, "issued/%s/members.pem", i->name);
    AUTO(mem_free_at) char *server = ca_path(a, "issued/%s/" PKI_SERVER_CERT_FILE, i->name);
    AUTO(buf_fini) struct buf pem = {0};
    server_certs_append(a, i, &pem);
    enum rc rc = write_if_changed(members, buf_slice(&trusted->of[CA_ROLE_MEMBERS]), err);
    if (rc == RC_OK && pem.n > 0)
        rc = write_if_changed(server, buf_slice(&pem), err);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK; r++) {
        AUTO(mem_free_at)
        char *to = ca_path(a, "issued/%s/%s", i->name, ca_names[r].revoked);
        if (trusted->revoked[r].n > 0)
            rc = write_if_changed(to, buf_slice(&trusted->revoked[r]), err);
    }
    return rc;
}

/* Write the files in issued/NAME/. The key is replaced before the certificate. A program that loads
 * the files in between sees that they do not match, and keeps its current pair. */
static enum rc write_issued_files(const struct ca_dir *a, const struct issued *i,
                                  const struct trusted *trusted, struct err *err)
{
    AUTO(mem_free_at) char *next = ca_path(a, CA_NEXT_KEY_PATH, i->name);
    AUTO(mem_free_at) char *cert = ca_path(a, "issued/%s/cert.pem", i->name);
    AUTO(mem_free_at) char *ca = ca_path(a, "issued/%s/ca.pem", i->name);
    AUTO(mem_free_at) char *servers = ca_path(a, "issued/%s/servers.pem", i->name);
    AUTO(buf_fini) struct buf chain = {0};
    buf_append_str(&chain, i->cert);
    buf_append_slice(&chain, buf_slice(&ca_issuer_of(a, i)->intermediates));
    enum rc rc = take_next_key(a, i, err);
    if (rc == RC_OK)
        rc = write_if_changed(cert, buf_slice(&chain), err);
    if (rc == RC_OK)
        rc = write_if_changed(ca, buf_slice(&trusted->of[CA_ROLE_TLS]), err);
    if (rc == RC_OK)
        rc = write_if_changed(servers, buf_slice(&trusted->servers), err);
    if (rc == RC_OK && ca_issuer_of(a, i)->role == CA_ROLE_MEMBERS)
        rc = write_member_files(a, i, trusted, err);
    if (rc == RC_OK)
        unlink(next);
    return rc;
}

bool ca_is_writable_dir(const char *dir)
{
    return euidaccess(dir, W_OK | X_OK) == 0;
}

/* Write the public files for one role: the CA certificates and the CRLs. */
static enum rc publish(const struct ca_dir *a, enum ca_role role, struct trusted *out,
                       struct err *err)
{
    const struct ca_names *names = &ca_names[role];
    const struct ca *signer = ca_signer(a, role);
    AUTO(mem_free_at) char *certs = ca_path(a, "%s", names->trusted);
    AUTO(mem_free_at) char *lists = ca_path(a, "%s", names->revoked);
    if (!signer)
        return RC_OK;
    ca_append_trusted(a, role, &out->of[role]);
    /* If a CRL is missing or lacks a revocation, leave the published CRL files unchanged. */
    enum rc listed = ca_append_crls(a, role, &out->revoked[role], err);
    bool complete = listed == RC_OK && !signer->crl_outdated;
    if (!complete)
        buf_clear(&out->revoked[role]);
    enum rc rc = first_error(listed, write_if_changed(certs, buf_slice(&out->of[role]), err));
    if (out->revoked[role].n > 0)
        rc = first_error(rc, write_if_changed(lists, buf_slice(&out->revoked[role]), err));
    if (names->revoked_der && complete) {
        AUTO(mem_free_at) char *from = ca_path(a, "ca/%s/crl.der", signer->id);
        AUTO(mem_free_at) char *to = ca_path(a, "%s", names->revoked_der);
        AUTO(buf_fini) struct buf der = {0};
        if (atomic_file_read(from, &der, NULL) == RC_OK)
            rc = first_error(rc, write_if_changed(to, buf_slice(&der), err));
    }
    return rc;
}

static enum rc publish_ssh(const struct ca_dir *a, struct err *err)
{
    AUTO(mem_free_at) char *dir = ca_path(a, "ssh");
    if (!a->ssh_cas[SSH_CERT_USER] || !a->ssh_cas[SSH_CERT_HOST])
        return RC_OK;
    enum rc rc = atomic_file_make_dir(dir, err);
    for (size_t i = 0; i < SSH_FILES && rc == RC_OK; i++) {
        AUTO(mem_free_at) char *path = ca_path(a, "%s", ssh_files[i].path);
        AUTO(buf_fini) struct buf text = {0};
        ssh_files[i].write(a, &text);
        rc = write_if_changed(path, buf_slice(&text), err);
    }
    return rc;
}

/* A directory under issued/ is skipped if it was removed or is no longer writable. If one file
 * cannot be written, the other files are still updated. */
enum rc ca_update_files(const struct ca_dir *a, struct err *err)
{
    AUTO(mem_free_at) char *servers = ca_path(a, "servers.pem");
    AUTO(mem_free_at) char *ssh = ca_path(a, "ssh");
    AUTO(mem_free_at) char *rotation = ca_path(a, "rotation");
    struct trusted trusted = {0};
    enum rc rc = RC_OK;
    /* Stop if the CA directory has been moved since it was opened. The old path may now hold
     * another CA that is being recovered, whose files must not be overwritten. */
    if (access(a->record.path, F_OK) != 0 ||
        (a->record.fd >= 0 && chain_log_was_renamed(a->record.fd, a->record.path)))
        return err_set(err, RC_NOT_FOUND, "%s was moved or replaced while it was in use", a->dir);
    /* Skip the top directory during a CA rotation. The rotation writes its state file there without
     * taking the lock, so a *.part file may still be in use. */
    if (access(rotation, F_OK) != 0)
        remove_partial_files(a->dir);
    remove_partial_files(ssh);
    remove_partial_files_below(a, "ca");
    remove_partial_files_below(a, "issued");
    for (size_t i = 0; i < a->cas_n; i++) {
        AUTO(mem_free_at) char *cert = ca_path(a, "ca/%s/cert.pem", a->cas[i].id);
        rc = first_error(rc, write_if_changed(cert, slice_str(a->cas[i].pem), err));
    }
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++)
        rc = first_error(rc, publish(a, r, &trusted, err));
    ca_append_servers(a, &trusted.servers);
    if (trusted.servers.n > 0)
        rc = first_error(rc, write_if_changed(servers, buf_slice(&trusted.servers), err));
    rc = first_error(rc, publish_ssh(a, err));
    for (size_t i = 0; i < a->issued.n; i++) {
        const struct issued *one = &a->issued.v[i];
        AUTO(mem_free_at) char *dir = ca_path(a, "issued/%s", one->name ? one->name : "");
        if (one->name && one->revoked_s == 0 && !one->replaced && ca_is_writable_dir(dir))
            rc = first_error(rc, write_issued_files(a, one, &trusted, err));
    }
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++) {
        buf_fini(&trusted.of[r]);
        buf_fini(&trusted.revoked[r]);
    }
    buf_fini(&trusted.servers);
    return rc;
}

enum rc ca_read_issued_key(const struct ca_dir *a, const char *name, struct buf *pem,
                           struct err *err)
{
    const struct issued *i = ca_find(a, name);
    struct pki_key *key = NULL;
    struct err why = {0};
    if (!i || i->revoked_s)
        return err_set(err, RC_NOT_FOUND, "%s for %s: run `moat pki list` to see all names",
                       i ? "there is only a revoked certificate" : "no certificate was issued",
                       name);
    AUTO(mem_free_at) char *path = ca_path(a, "issued/%s/key.pem", name);
    enum rc rc = atomic_file_read(path, pem, &why);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot export without the private key: %s", why.text);
    /* Check that the key matches the certificate. After an interrupted renewal, key.pem still holds
     * the old key until the next command that writes to the directory. An encrypted key cannot be
     * checked. */
    if (pki_key_read(buf_slice(pem), NULL, &key, NULL) == RC_OK && !issued_has_key(i, key))
        rc = err_set(err, RC_INVALID,
                     "%s: the key does not match the certificate; run: moat pki renew %s --new-key",
                     path, name);
    pki_key_free(key);
    return rc;
}

static enum rc export_pkcs12(const struct ca_dir *a, const struct issued *i, struct slice key_pem,
                             const char *passphrase, struct buf *out, struct err *err)
{
    AUTO(buf_fini) struct buf certs = {0};
    struct pki_key *key = NULL;
    struct pki_chain chain = {0};
    buf_append_str(&certs, i->cert);
    buf_append_str(&certs, ca_issuer_of(a, i)->pem);
    enum rc rc = pki_key_read(key_pem, NULL, &key, err);
    if (rc == RC_OK)
        rc = pki_chain_read(buf_slice(&certs), &chain, err);
    if (rc == RC_OK)
        rc = pki_pkcs12_write(i->name, key, &chain, passphrase, out, err);
    pki_chain_fini(&chain);
    pki_key_free(key);
    return rc;
}

enum rc ca_export(const struct ca_dir *a, const char *name, struct slice key_pem,
                  const char *passphrase, struct buf *out, struct err *err)
{
    const struct issued *i = ca_find(a, name);
    if (passphrase)
        return export_pkcs12(a, i, key_pem, passphrase, out, err);
    buf_append_str(out, i->cert);
    buf_append_slice(out, buf_slice(&ca_issuer_of(a, i)->intermediates));
    secret_buf_reserve(out, key_pem.n);
    buf_append_slice(out, key_pem);
    return RC_OK;
}
