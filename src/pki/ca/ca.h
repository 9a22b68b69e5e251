/* ca - the CA directory, which holds the CAs of `moat pki` and the certificates that they issued.
 *
 * policy.yaml               profiles and lifetimes of certificates (pki/ca/rules.h)
 * record                    log of everything issued and revoked (core/os/chain_log.h)
 * ca.pem                    certificates of the CAs for clients and servers
 * crl.pem, crl.der          their revocation lists (CRLs); etcd 3.7 reads only the DER form
 * members.pem               certificates of the CAs for members (core/x509/member.h)
 * members-crl.pem           their CRLs
 * servers.pem               ca.pem plus members.pem; for clients to trust, never for servers
 * ca/ID/                    one CA: cert.pem, key.pem and CRLs; an ID looks like tls-1
 * ssh/                      files for OpenSSH, which has CAs of its own (pki/ca/ssh.h)
 * issued/NAME/              files for a host or user: cert.pem, key.pem, ca.pem, servers.pem
 *
 * The file `record` is authoritative, and the other files are derived from it. A command first
 * writes any new key, then appends to the record, then updates the other files. If a command is
 * interrupted, the next process that opens the directory for writing updates the files. Only one
 * process can write at a time. */
#ifndef MOAT_PKI_CA_CA_H
#define MOAT_PKI_CA_CA_H

#include "core/os/chain_log.h"
#include "core/x509/chain.h"
#include "pki/ca/keys.h"
#include "pki/ca/rules.h"
#include "ssh/proto/cert.h"

/* Where a new private key is stored until its certificate has been added to the CA's record
 * file. */
#define CA_NEXT_KEY_PATH "issued/%s/key.next"
/* Certificates and CRLs are backdated by this many seconds, to allow for slow clocks. */
#define CA_BACKDATE_S 300

/* What a CA signs for: clients and servers, or cluster members. Members sign their own certificates
 * and must not be able to sign client certificates. They therefore have a separate CA, which no
 * server trusts for client authentication. */
enum ca_role { CA_ROLE_TLS, CA_ROLE_MEMBERS, CA_ROLE_COUNT };

struct ca_names {
    const char *id;          /* prefix of the CA IDs of this role: "tls" in tls-1 */
    const char *trusted;     /* name of the file with this role's CA certificates */
    const char *revoked;     /* name of the file with this role's CRLs, in PEM form */
    const char *revoked_der; /* name of the CRL file in DER form; NULL if there is none */
};
extern const struct ca_names ca_names[CA_ROLE_COUNT];
extern const char *const ca_ssh_ids[SSH_CERT_KINDS];

/* A certificate that was issued or revoked in this directory. The strings are valid until
 * ca_close. */
struct issued {
    const char *name; /* NULL for a certificate that was issued elsewhere and revoked here */
    const char *profile;
    const char *ca;
    const char *serial;
    /* the certificate as PEM, without its issuers; for SSH, a line in OpenSSH's format */
    const char *cert;
    int64_t at_s;
    int64_t until_s;    /* expiry time; 0 if unknown */
    int64_t revoked_s;  /* time of revocation; 0 if not revoked */
    bool replaced;      /* a newer certificate was issued for the same name */
    size_t order;       /* position among the certificates in the CA's record file */
    struct ca_key *key; /* NULL unless it is an enrolled client's or a member's issuer */
};

struct issued_list {
    struct issued *v; /* sorted by name, then oldest first */
    size_t n;
};

struct ca {
    const char *id;
    enum ca_role role;
    const char *pem; /* the CA's certificate, followed by its issuers */
    int64_t retired_s;
    int64_t added_s; /* when the CA was added to this directory */
    int64_t until_s;
    struct pki_chain chain; /* the certificates of `pem`, parsed */
    /* the intermediate CAs in `chain`, as PEM; a server must send them with its certificate */
    struct buf intermediates;
    uint64_t crl_number; /* number of the latest CRL; 0 if there is no CRL yet */
    int64_t crl_until_s;
    const char *last_crl; /* NULL unless the key is lost; the record then holds this CRL, or "" */
    bool signs;          /* the CA signs certificates, or did before a rotation (pki/ca/rotate.h) */
    bool alone;          /* ca.pem omits the issuers of this imported intermediate CA */
    bool retired;        /* a rotation has finished, and this CA must not be trusted */
    bool crl_outdated;   /* the latest CRL may lack a revocation that is in the CA's record file */
    struct pki_key *key; /* private key; NULL until ca_unlock has read it */
};

struct ca_dir {
    const char *dir;
    int64_t now_s;
    struct arena arena;
    struct rules rules;
    struct chain_log record;
    struct ca *cas; /* all X.509 CAs, oldest first; ca_signer returns the current one of a role */
    size_t cas_n;
    struct issued_list issued;
    struct map keys; /* of struct ca_key */
    /* public keys of the SSH CAs (pki/ca/ssh.h); NULL if not created */
    const char *ssh_cas[SSH_CERT_KINDS];
    struct issued_list ssh; /* certificates issued by the SSH CAs */
};

/* Open a CA directory. Call ca_close afterwards, even on failure. Returns RC_NOT_FOUND if dir is
 * not a CA directory. now_s is the current time in seconds since 1970.
 *
 * Opening for writing also completes an interrupted command. If a file cannot be updated then, the
 * error is ignored here and reported by ca_finish (pki/ca/revoke.h). */
MUST_USE enum rc ca_open(struct ca_dir *a, const char *dir, enum chain_log_mode mode, int64_t now_s,
                         struct err *err);
void ca_close(struct ca_dir *a);

/* Keep writers out until the returned descriptor is closed. A reader that compares several files
 * calls this before ca_open. Returns -1 if locking fails; reading is still possible. */
MUST_USE int ca_lock_shared(const char *dir);

/* Read the private key of the CA with the given ID. Returns RC_PERMISSION if the passphrase is
 * missing or wrong. */
MUST_USE enum rc ca_read_key(const struct ca_dir *a, const char *ca, const char *passphrase,
                             struct pki_key **out, struct err *err);

/* Read the private keys of all X.509 CAs that are not retired. A key file is required only for the
 * CAs that currently sign certificates. Returns RC_PERMISSION if the passphrase is missing or
 * wrong. */
MUST_USE enum rc ca_unlock(struct ca_dir *a, const char *passphrase, struct err *err);

/* Return the CA that currently signs for a role (clients and servers, or members). Returns NULL for
 * CA_ROLE_MEMBERS in an older directory to which ca_create (pki/ca/create.h) has not yet added a CA
 * for members. */
struct ca *ca_signer(const struct ca_dir *a, enum ca_role role);
const struct ca *ca_issuer_of(const struct ca_dir *a, const struct issued *i);

/* Return the newest certificate issued for a name, or NULL if there is none. */
const struct issued *issued_find(const struct issued_list *list, const char *name);
const struct issued *ca_find(const struct ca_dir *a, const char *name);
/* Given the newest certificate of a name, or NULL, return the one that a renewal of the name
 * repeats. Revoked and unconfirmed keys are skipped, unless the name has no other. */
const struct issued *ca_renewable(const struct ca_dir *a, const struct issued *newest);
/* Return the newest certificate of a name that has this public key, or NULL if there is none. */
const struct issued *ca_find_for_key(const struct ca_dir *a, const char *name,
                                     const struct pki_key *key);

/* Return the public key of a certificate, or NULL if it has none. The caller frees the key. */
struct pki_key *issued_key(const struct issued *i);
bool issued_has_key(const struct issued *i, const struct pki_key *key);
/* Return whether the certificate is neither revoked nor expired. */
bool ca_is_valid(const struct ca_dir *a, const struct issued *i);

/* Append an event to the CA's record file and apply it to the state in memory. This invalidates all
 * pointers to struct issued. */
MUST_USE enum rc ca_log_event(struct ca_dir *a, struct event *e, struct err *err);

/* Return the path of a file in the CA directory. The caller frees it. */
MUST_USE char *ca_path(const struct ca_dir *a, const char *fmt, ...) PRINTF(2, 3);

/* Append the certificates of all trusted CAs of a role to out, as PEM (files.c). */
void ca_append_trusted(const struct ca_dir *a, enum ca_role role, struct buf *out);
/* Append servers.pem. It has whole chains, because many clients trust only self-signed CAs. */
void ca_append_servers(const struct ca_dir *a, struct buf *out);
/* Append the CRLs of all trusted CAs of a role to out, as PEM. Returns RC_NOT_FOUND if a CRL file
 * is missing. */
MUST_USE enum rc ca_append_crls(const struct ca_dir *a, enum ca_role role, struct buf *out,
                                struct err *err);

/* Read the private key of a name that is not revoked into pem, which the caller wipes (files.c). */
MUST_USE enum rc ca_read_issued_key(const struct ca_dir *a, const char *name, struct buf *pem,
                                    struct err *err);
/* Append that key and its certificates to out: as PKCS#12 with a passphrase, or else as PEM. */
MUST_USE enum rc ca_export(const struct ca_dir *a, const char *name, struct slice key_pem,
                           const char *passphrase, struct buf *out, struct err *err);

/* Return whether the directory exists and this process may write to it (files.c). */
bool ca_is_writable_dir(const char *dir);

/* Regenerate all files that are derived from the CA's record file (files.c). If a file cannot be
 * written, the others are still updated, and the first error is returned. */
MUST_USE enum rc ca_update_files(const struct ca_dir *a, struct err *err);

#endif
