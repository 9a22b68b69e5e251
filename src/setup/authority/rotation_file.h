/* rotation_file - the file `rotation` in a CA directory, which exists while the CAs are being
 * replaced (docs/internals/formats/authority.md). */
#ifndef MOAT_SETUP_AUTHORITY_ROTATION_FILE_H
#define MOAT_SETUP_AUTHORITY_ROTATION_FILE_H

#include "core/base/err.h"
#include "core/text/fields.h"

#define ROTATION_FILE    "rotation"
#define ROTATION_GRACE_S (7 * 86400L)

enum rotation_phase {
    ROTATION_NONE,
    ROTATION_PREPARE, /* the command creates the CAs and signs the bundles */
    ROTATION_TRUST,   /* the members add the new CAs */
    ROTATION_CLIENTS, /* the clients renew and confirm */
    ROTATION_ISSUERS, /* the members adopt their new issuers */
    ROTATION_RETIRE,  /* the members drop the old CAs */
};
extern const char *const rotation_phases[];

struct rotation_file {
    unsigned phase;
    int64_t grace_s;
    int64_t reissued_s; /* when the grace period began */
    bool force;
    const char *confirmed;  /* the hashes of the clients' keys, each followed by a space */
    const char *waits_for;  /* a sentence from the attendant's last check, or "" */
    struct texts connected; /* "HOLDER HOST" for the connections with old certificates, sorted */
    bool blocked;           /* that wait does not end by itself at a known time */
};
extern const struct field rotation_file_fields[];

/* Without a file, the phase is ROTATION_NONE. */
MUST_USE enum rc rotation_file_read(const char *dir, struct arena *arena, struct rotation_file *out,
                                    struct err *err);

#endif
