/* pki - code shared by the `moat pki` commands: opening the CA directory, getting the passphrase,
 * and output. */
#ifndef MOAT_CMD_PKI_PKI_H
#define MOAT_CMD_PKI_PKI_H

#include "cmd/common/cmd.h"
#include "core/text/json_write.h"
#include "pki/ca/machines.h"
#include "pki/ca/owner.h"
#include "setup/mailbox/request.h"

/* what a passphrase protects, for the prompt of pki_passphrase */
#define PKI_CA_KEY "the CA's key"

struct pki {
    struct cli *cli;
    const char *dir;
    char *found; /* the CA directory of `moat init`, if it is used because none was named */
    struct ca_owner owner;
    bool of_cluster; /* the directory belongs to a cluster; set by pki_unlock */
    bool revokes;    /* it suffices that the members have received the revocation lists */
    bool publish;    /* pki_end publishes even if there is no new CRL, and fails if it cannot */
    int64_t now_s;
    bool json;
    struct ca_dir a; /* set by pki_open or pki_unlock */
    /* number of CRLs that each CA role had generated when pki_unlock ran */
    uint64_t lists[CA_ROLE_COUNT];
    /* NUL-terminated passphrase of the CAs' keys; empty if they are not encrypted */
    struct buf passphrase;
    struct connection remote; /* to the cluster, if the CA is on another machine */
    int exit_status;
    struct err err;
};

/* Read the common options and check the number of arguments. Returns false after printing a usage
 * error, or after pki_forward; the caller must then exit with *status. */
bool pki_begin(struct pki *p, struct cli *cli, size_t args_min, size_t args_max, int *status);

/* Return the value of a duration flag in seconds. */
int64_t pki_seconds(const struct cli *cli, const char *flag);
struct texts pki_texts(const struct cli *cli, const char *flag); /* of a repeatable flag */

/* Close the CA directory, publish changes in its cluster, print p->err unless rc is RC_OK, and
 * return the exit status. */
int pki_end(struct pki *p, enum rc rc);

/* Open an existing CA directory. */
MUST_USE enum rc pki_open(struct pki *p, enum chain_log_mode mode);

/* Open the CA directory for writing and read the CAs' keys, prompting for the passphrase if
 * necessary. */
MUST_USE enum rc pki_unlock(struct pki *p);

/* Read a passphrase from --passphrase-file, or else prompt for it on the terminal. `of` says in the
 * prompt what the passphrase protects. If fresh is set, the passphrase is new and must be typed
 * twice. It is appended, NUL-terminated, to out, which the caller must wipe. */
MUST_USE enum rc pki_passphrase(struct pki *p, const char *of, bool fresh, struct buf *out);

/* Return whether the CA of this role (clients and servers, or members) has generated a new CRL
 * since pki_unlock. */
bool pki_list_is_new(const struct pki *p, enum ca_role role);

/* ---- The CA of a cluster (cluster.c) ---- */

/* Fail unless p->dir belongs to a cluster. `flag` is the option that names the directory. */
MUST_USE enum rc pki_require_cluster_ca(struct pki *p, const char *flag);

/* As root, access files as the owner of a cluster's CA directory, until ca_owner_leave(&p->owner).
 * pki_open calls this, so leave before using a file that the command line names. */
void pki_enter(struct pki *p);
/* Between these calls, a hub can be changed: files are accessed as the caller, and with -w json,
 * standard output goes to standard error. Pass the first call's result to the second. */
int pki_pause(struct pki *p);
void pki_resume(struct pki *p, int output);

/* Close the CA directory, and publish its CRLs and certificates. The second function also prints
 * the outcome. */
MUST_USE enum rc pki_publish(struct pki *p, struct err *err);
MUST_USE enum rc pki_publish_and_report(struct pki *p);

/* Set p->passphrase if the keys are encrypted, without opening the directory for writing. */
MUST_USE enum rc pki_ask_passphrase_if_needed(struct pki *p);

/* ---- A CA on another machine (remote.c) ---- */

bool pki_ca_is_elsewhere(const struct pki *p);
/* Send a request with the default client directory. The answer is valid until the next one. */
MUST_USE enum rc pki_request(struct pki *p, const struct request *r, int stop_fd,
                             struct request_answer *out);
/* Run this command line there, and print its output. pki_end then returns its exit status. */
MUST_USE enum rc pki_forward(struct pki *p, enum request_action action, const char **output);

/* ---- The automatic form of `moat pki rotate-ca` (rotate_cluster.c) ---- */

bool pki_rotation_is_automatic(const struct pki *p);
int pki_rotate_cluster(struct pki *p);

/* ---- Output ---- */

/* Append a JSON object member whose value is the time at_s, in the format of RFC 3339. */
void pki_time(struct json_writer *w, const char *name, int64_t at_s);

/* Append an issued certificate and the paths of its files as a JSON object (show.c). */
void pki_issued_json(const struct pki *p, const struct issued *i, struct buf *out);
void pki_machines_json(const struct pki *p, struct machines list, const char *name,
                       struct json_writer *w);
/* Return the status of a certificate, such as "good" or "revoked". */
const char *pki_state(const struct pki *p, const struct issued *i);

/* revoke.c: print the commands that revoke the TLS and SSH certificates that a name still has. */
void pki_warn_of_valid(const struct pki *p, const char *name);
/* Say which certificates a revocation by name has covered. `compared`: also the cluster's. */
void pki_print_scope(const struct pki *p, bool compared);

/* ssh.c: append an SSH certificate as a JSON object. file, unless NULL, is where it was written. */
void pki_ssh_json(const struct pki *p, const struct issued *i, const char *file, struct buf *out);
/* ssh.c: append the description of an SSH certificate as text, without a final newline. */
void pki_ssh_text(const struct pki *p, const struct issued *i, struct buf *out);

#endif
