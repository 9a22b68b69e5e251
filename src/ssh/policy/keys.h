/* keys - the parsed key files of an account. Private to this folder. */
#ifndef MOAT_SSH_POLICY_KEYS_H
#define MOAT_SSH_POLICY_KEYS_H

#include "ssh/policy/login.h"
#include "ssh/proto/krl.h"

enum permit_role { PERMIT_KEYS, PERMIT_PRINCIPALS, PERMIT_CAS, PERMIT_REVOKED, PERMIT_BANNER };

/* One line with a recognizable key or principal. The line is parsed again for each login that uses
 * it. */
struct permit_line {
    struct slice text;
    struct slice subject;
    unsigned number;
    bool publishes;                        /* the enrolled key was invited with --publish */
    bool is_ca;                            /* the line has the cert-authority option */
    char fingerprint[SSH_FINGERPRINT_MAX]; /* "" for a principal */
};

#define PERMIT_ENROLLED                                                                            \
    "\n" /* the `setting` of the file of enrolled keys; no configuration has it */

struct permit_file {
    bool is_enrolled;
    struct permit_file *next;
    enum permit_role role;
    const char *setting; /* the configured path, before its tokens were expanded */
    const char *path;
    struct slice text;
    struct err failure; /* why the file is unusable; failure.rc is RC_OK if it is usable */
    struct permit_line *lines;
    const struct permit_line **sorted; /* sorted by fingerprint, then by line number */
    size_t n_lines;
    /* true for a binary RevokedKeys file; plain keys are looked up in `krl`, certificates in
     * `text` */
    bool is_krl;
    struct ssh_krl_index krl;
};

struct permit_keys {
    struct sshconf_server *server;
    struct permit_account account;
    struct permit_file *files;
    /* sorted hashes of the tunnel endpoints that the account's permitlisten options name */
    uint64_t *expected;
    size_t n_expected;
    bool *enrolled_ports; /* for each port, whether an invitation reserves it; may be NULL */
    struct sshconf_notes notes;
    struct arena arena;
};

/* Like permit_account_read, but also appends each file to `list`, with its lines not parsed yet. */
void permit_account_list(const struct permit_account *a, const struct sshconf_server *server,
                         enum permit_files which, struct sshconf_files *files, struct arena *arena,
                         struct permit_file **list);
/* Return the first file, starting at `from`, that this setting names, or NULL. A setting with a
 * wildcard can name several files. */
const struct permit_file *permit_file_find(const struct permit_file *from, enum permit_role role,
                                           const char *setting);

/* Return the number of lines that have this key. *first is set to the index of the first of them in
 * f->sorted. */
size_t permit_file_search(const struct permit_file *f, const char *fingerprint, size_t *first);
/* Return true if a RevokedKeys file, which must be usable, revokes this key or certificate.
 * ca_fingerprint is "" if the blob is not a certificate. */
bool permit_file_revokes(const struct permit_file *f, struct slice blob, const char *fingerprint,
                         const char *ca_fingerprint);
MUST_USE enum rc permit_line_parse(const struct permit_keys *k, const struct permit_file *f,
                                   const struct permit_line *line, struct arena *arena,
                                   struct sshconf_authorized *out, struct err *err);
/* Return the size of an RSA key, or UINT_MAX for other key types. */
unsigned permit_rsa_bits(const struct ssh_key *key);

#endif
