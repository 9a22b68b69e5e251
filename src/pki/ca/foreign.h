/* foreign - what the record says about other copies of the CA directory.
 *
 * A copy that publishes replaces the cluster's record. Its own record must therefore list every
 * certificate of the replaced one, or no other copy could revoke that certificate any more. A
 * certificate that must not be renewed here is listed in a note (keys.h), which older releases
 * keep and pass on. */
#ifndef MOAT_PKI_CA_FOREIGN_H
#define MOAT_PKI_CA_FOREIGN_H

#include "pki/ca/ca.h"

/* Return the note that lists the certificate of another copy's `issue` line. The note points into
 * that line and into `id`. */
struct event foreign_note(const struct event *issue, char id[CA_KEY_HASH_LEN + 1]);
/* Return whether a note lists a certificate of this name. */
bool foreign_has_name(const struct ca_dir *a, const char *name);
/* Find a certificate of this name that only a note lists, and that is not revoked yet. */
bool foreign_find_unrevoked(const struct ca_dir *a, const char *name, struct issued *out);
/* Return whether another copy's record lists all valid TLS certificates of this directory, except
 * those of the attendant and of tokens. */
bool foreign_record_is_complete(const struct ca_dir *a, struct slice record);

/* A gap is a time from which certificates may be missing in the record. */
bool foreign_is_gap(const struct event *note);
MUST_USE enum rc foreign_note_gap(struct ca_dir *a, struct err *err);
/* Return whether a CA that is still trusted has a gap. */
bool foreign_has_gap(const struct ca_dir *a);

/* While this file exists in a CA directory, a revocation by name may be incomplete. */
#define FOREIGN_DOUBT_FILE "maybe-outdated"
/* Create that file. `cause` completes the sentence "it has found that". */
MUST_USE enum rc foreign_note_doubt(const char *dir, const char *cause, struct err *err);

#endif
