/* pki - what the commands of `moat pki` share: the directory, a CA's passphrase, output. */
#ifndef MOAT_CMD_PKI_PKI_H
#define MOAT_CMD_PKI_PKI_H

#include "cmd/common/cmd.h"
#include "core/text/json_write.h"
#include "pki/ca/ca.h"

#define PKI_CA_KEY "the CA's key" /* for pki_passphrase */

struct pki {
    struct cli *cli;
    const char *dir;
    int64_t now_s;
    bool json;
    struct ca_dir a;               /* once it was opened */
    uint64_t lists[CA_ROLE_COUNT]; /* how many there were when pki_unlock was through */
    struct buf passphrase; /* of the CAs' keys, with a zero behind it; empty: they have none */
    struct err err;
};

/* Read the common options, and see that there are so many arguments. False: a mistake was printed;
 * exit with *status. */
bool pki_begin(struct pki *p, struct cli *cli, size_t args_min, size_t args_max, int *status);

int64_t pki_seconds(const struct cli *cli, const char *flag); /* of a duration */

/* Close the directory. Unless rc is RC_OK, print p->err. Returns the exit status. */
int pki_end(struct pki *p, enum rc rc);

/* Open the directory, which is there. */
MUST_USE enum rc pki_open(struct pki *p, enum chain_log_mode mode);

/* Open it for writing, with the CA's key, for which a passphrase may be asked. */
MUST_USE enum rc pki_unlock(struct pki *p);

/* Append the passphrase of something, with a zero behind it, from --passphrase-file, or else from
 * the terminal, where a new one is asked for twice. To be wiped. */
MUST_USE enum rc pki_passphrase(struct pki *p, const char *of, bool fresh, struct buf *out);

/* Has a new list of what is revoked been made since? */
bool pki_list_is_new(const struct pki *p, enum ca_role role);

/* ---- Output ---- */

void pki_print(struct buf *text); /* and free it */

/* Append a member whose value is the time at_s, in the format of RFC 3339. */
void pki_time(struct json_writer *w, const char *name, int64_t at_s);

/* pki_show.c: append what was issued, with its files, as a JSON object. */
void pki_issued_json(const struct pki *p, const struct issued *i, struct buf *out);
const char *pki_state(const struct pki *p, const struct issued *i); /* "good", "revoked", … */

/* ssh.c: append an SSH certificate as a JSON object. file, unless NULL, is where it was written. */
void pki_ssh_json(const struct pki *p, const struct issued *i, const char *file, struct buf *out);
/* ssh.c: append the description of an SSH certificate as text, without a final newline. */
void pki_ssh_text(const struct pki *p, const struct issued *i, struct buf *out);

#endif
