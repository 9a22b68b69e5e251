/* rotation - replaces both CAs of a cluster (docs/internals/formats/authority.md).
 *
 * A command that has the recovery key creates the new CAs, signs two trust bundles, and writes the
 * file `rotation` into the CA directory. Any attendant then runs the phases, and deletes that file
 * at the end. The file changes only under the attendants' lock. */
#ifndef MOAT_SETUP_ATTENDANT_ROTATION_H
#define MOAT_SETUP_ATTENDANT_ROTATION_H

#include "pki/ca/ca.h"
#include "pki/trust/recovery_key.h"
#include "setup/attendant/attendant.h"
#include "setup/authority/rotation_file.h"

#define ROTATION_EXTRA_S 20 /* how long --force waits for the members' own clients */
#define ROTATION_NEW_SNAPSHOT                                                                      \
    "Save a new snapshot, because restoring an earlier one brings the old CAs back."

enum rotation_fate {
    ROTATION_READY,
    ROTATION_UNCONFIRMED, /* also while a program is connected with its old certificate */
    ROTATION_BY_HAND,     /* from `moat pki issue`; it cannot confirm */
    ROTATION_ADOPTED,     /* it is not renewed, and does not delay the rotation */
    ROTATION_MISSED, /* --force has locked it out; it is renewed, but delays no later rotation */
    ROTATION_FATES
};

struct rotation_client {
    enum rotation_fate fate;
    const char *id; /* the machine's; "" with ROTATION_BY_HAND */
    const char *user;
    const char *from;
    const struct issued *cert;
    bool on_member;
    bool confirmed;
    struct texts connected; /* the hosts from which its old certificate is connected */
};

struct rotation_clients {
    struct rotation_client *v;
    size_t n;
    size_t count[ROTATION_FATES];
};

/* List the holders of valid certificates from the old CAs. Before a rotation, all CAs are old. The
 * machines in `keep` do not count as adopted. */
struct rotation_clients rotation_list(const struct ca_dir *ca, const struct rotation_file *f,
                                      struct texts keep, struct arena *arena);

/* Return whether a rotation has finished in the last ten minutes, and nothing that suggests a theft
 * has followed: no revocation, recovery, restore or new recovery key. */
bool rotation_is_recent(const struct ca_dir *ca);

struct rotation_options {
    const struct recovery_key *key; /* may be NULL after ROTATION_PREPARE */
    int64_t grace_s;                /* negative if not given */
    bool begin;                     /* begin a rotation if none is running */
    bool force;
    struct texts keep; /* the IDs of adopted machines to renew */
};

/* Store the options, and attend until the rotation has finished or needs a long wait. Each new
 * phase is reported as ATTENDANT_PROGRESS. */
MUST_USE enum rc rotation_run(struct attendant *a, const struct rotation_options *opt,
                              bool *changed, struct err *err);

#endif
