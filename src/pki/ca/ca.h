/* ca - a directory with CAs, and with what they have issued.
 *
 *     policy.yaml   what is issued (pki/ca/rules.h)
 *     record        what was issued and revoked (core/os/chain_log.h)
 *     ca.pem        the certificates of the CAs for clients and servers
 *     crl.pem       whom they have revoked; crl.der is the same for etcd 3.7
 *     members.pem, members-crl.pem  the same of the CA for members (core/x509/member.h)
 *     servers.pem   both: whom a client trusts, and no server
 *     ca/ID/        a CA: cert.pem, key.pem, its lists; its ID has its kind and a number: tls-1
 *     ssh/          what OpenSSH needs, for which there are more CAs (pki/ca/ssh.h)
 *     issued/NAME/  what a machine or a person needs: cert.pem, key.pem, ca.pem, servers.pem
 *
 * The record is the truth, and the other files follow it. A command writes a new key down, then its
 * line in the record, then everything else. If it is cut off between, whoever opens the directory
 * for writing next brings the files up to date. One process writes at a time. */
#ifndef MOAT_PKI_CA_CA_H
#define MOAT_PKI_CA_CA_H

#include "core/os/chain_log.h"
#include "core/x509/chain.h"
#include "pki/ca/event.h"
#include "pki/ca/rules.h"
#include "ssh/proto/cert.h"

/* A new key, until its certificate is in the record. */
#define CA_NEXT_KEY_PATH "issued/%s/key.next"
#define CA_BACKDATE_S    300 /* before now, for clocks that are behind */

/* Whom a CA signs for. Members sign for themselves, and are not to vouch for clients: their CA is
 * another one, which no server trusts for these. */
enum ca_role { CA_ROLE_TLS, CA_ROLE_MEMBERS, CA_ROLE_COUNT };

struct ca_names {
    const char *id;          /* of a CA, before its number */
    const char *trusted;     /* files: the certificates of its CAs, … */
    const char *revoked;     /* … and the list of what they have revoked, as PEM */
    const char *revoked_der; /* NULL: nobody needs it */
};
extern const struct ca_names ca_names[CA_ROLE_COUNT];
extern const char *const ca_ssh_ids[SSH_CERT_KINDS];

/* What was issued or revoked here. The texts last as long as the authority. */
struct issued {
    const char *name; /* NULL: revoked, and issued elsewhere */
    const char *profile;
    const char *ca;
    const char *serial;
    const char *cert; /* PEM, without those of CAs; for SSH a line of OpenSSH's */
    int64_t at_s;
    int64_t until_s;   /* 0: not known */
    int64_t revoked_s; /* 0: it is not */
    bool replaced;     /* by a later one of its name */
    size_t order;      /* among all */
};

struct issued_list {
    struct issued *v; /* by name, then as they came */
    size_t n;
};

struct ca {
    const char *id;
    enum ca_role role;
    const char *pem; /* its certificate, and those above it */
    int64_t until_s;
    struct pki_chain chain;   /* the same */
    struct buf intermediates; /* of these, what a server must show beside its own */
    uint64_t crl_number;      /* the last list's; 0: there was none */
    int64_t crl_until_s;
    bool signs;          /* or has, before another one (pki/ca/rotate.h) */
    bool retired;        /* nobody is to trust it any more */
    bool crl_outdated;   /* something was revoked after the last list */
    struct pki_key *key; /* once ca_unlock has read it */
};

struct ca_dir {
    const char *dir;
    int64_t now_s;
    struct arena arena;
    struct rules rules;
    struct chain_log record;
    struct ca *cas; /* of a role, the last one that signs */
    size_t cas_n;
    struct issued_list issued;
    const char *ssh_cas[SSH_CERT_KINDS]; /* their keys (pki/ca/ssh.h); NULL: there is none */
    struct issued_list ssh;              /* what they have issued */
};

/* Open the directory, which a is to be closed for in any case. RC_NOT_FOUND: it is none. For
 * writing, what was cut off is completed; a file for which that fails is ca_finish's to
 * report (pki/ca/revoke.h). now_s: seconds since 1970. */
MUST_USE enum rc ca_open(struct ca_dir *a, const char *dir, enum chain_log_mode mode, int64_t now_s,
                         struct err *err);
void ca_close(struct ca_dir *a);

/* Read the key of a CA. RC_PERMISSION: it takes a passphrase, or another one. */
MUST_USE enum rc ca_read_key(const struct ca_dir *a, const char *ca, const char *passphrase,
                             struct pki_key **out, struct err *err);

/* Read the CAs' keys, but for SSH; one that signs no more may have none. RC_PERMISSION: one takes a
 * passphrase, or another one. */
MUST_USE enum rc ca_unlock(struct ca_dir *a, const char *passphrase, struct err *err);

/* NULL: there is none for members, in a directory of old, until it is completed
 * (pki/ca/create.h). */
struct ca *ca_signer(const struct ca_dir *a, enum ca_role role);
const struct ca *ca_issuer_of(const struct ca_dir *a, const struct issued *i);

/* What this name has now; NULL: nothing. */
const struct issued *issued_find(const struct issued_list *list, const char *name);
const struct issued *ca_find(const struct ca_dir *a, const char *name);

/* Add an event to the record, and do as if it had been there. Pointers to what was issued end.
 */
MUST_USE enum rc ca_log_event(struct ca_dir *a, struct event *e, struct err *err);

/* A path in the directory; the caller's to free. */
MUST_USE char *ca_path(const struct ca_dir *a, const char *fmt, ...) PRINTF(2, 3);

/* files.c: append the certificates of all CAs of a role that are to be trusted, … */
void ca_append_trusted(const struct ca_dir *a, enum ca_role role, struct buf *out);
/* … or their lists. RC_NOT_FOUND: one is not there. */
MUST_USE enum rc ca_append_crls(const struct ca_dir *a, enum ca_role role, struct buf *out,
                                struct err *err);

/* files.c: is it there, and not given to another user? */
bool ca_is_writable_dir(const char *dir);

/* files.c: bring all files up to date with the record, as far as they can be written. A failure is
 * the first one's. */
MUST_USE enum rc ca_update_files(const struct ca_dir *a, struct err *err);

#endif
