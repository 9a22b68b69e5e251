/* keys - an account's files, parsed: what account.c, keys.c and login.c share, and nobody else
 * needs. */
#ifndef MOAT_SSH_POLICY_KEYS_H
#define MOAT_SSH_POLICY_KEYS_H

#include "ssh/policy/login.h"
#include "ssh/proto/krl.h"

enum permit_role { PERMIT_KEYS, PERMIT_PRINCIPALS, PERMIT_CAS, PERMIT_REVOKED, PERMIT_BANNER };

/* A line whose key or principal can be made out. It is parsed again for each login that it gives.
 */
struct permit_line {
    struct slice text;
    struct slice subject;
    unsigned number;
    bool is_ca;                            /* by its options */
    char fingerprint[SSH_FINGERPRINT_MAX]; /* "" for a principal */
};

struct permit_file {
    struct permit_file *next;
    enum permit_role role;
    const char *setting; /* that names it, with its tokens */
    const char *path;
    struct slice text;
    struct err failure; /* why it cannot be used; its rc is RC_OK if it can */
    struct permit_line *lines;
    const struct permit_line **sorted; /* by fingerprint, then by number */
    size_t n_lines;
    bool is_krl; /* RevokedKeys in binary form; only a certificate is searched without the index */
    struct ssh_krl_index krl;
};

struct permit_keys {
    struct sshconf_server *server;
    struct permit_account account;
    struct permit_file *files;
    uint64_t *expected; /* sorted hashes of the endpoints that a permitlisten names */
    size_t n_expected;
    struct sshconf_notes notes;
    struct arena arena;
};

/* permit_account_read, which also appends the files to a list, without their lines. */
void permit_account_list(const struct permit_account *a, const struct sshconf_server *server,
                         enum permit_files which, struct sshconf_files *files, struct arena *arena,
                         struct permit_file **list);
/* The first from here on that this setting names; NULL: none. A wildcard names several. */
const struct permit_file *permit_file_find(const struct permit_file *from, enum permit_role role,
                                           const char *setting);

/* How many lines have this key, and where they stand in `sorted`. */
size_t permit_file_search(const struct permit_file *f, const char *fingerprint, size_t *first);
/* Of a file of RevokedKeys that has no failure. ca_fingerprint "": the blob is no certificate. */
bool permit_file_revokes(const struct permit_file *f, struct slice blob, const char *fingerprint,
                         const char *ca_fingerprint);
MUST_USE enum rc permit_line_parse(const struct permit_keys *k, const struct permit_file *f,
                                   const struct permit_line *line, struct arena *arena,
                                   struct sshconf_authorized *out, struct err *err);
unsigned permit_rsa_bits(const struct ssh_key *key); /* UINT_MAX: it is another kind */

#endif
