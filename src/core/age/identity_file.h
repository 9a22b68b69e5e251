/* identity_file - reads an age identity file, such as restore.key or recovery.key.
 *
 * The file is read on the day of a disaster, after it has been through a password manager, an email
 * or a printer. The reader therefore searches the text for keys instead of parsing lines: it
 * accepts UTF-16, either case, quotation marks, labels, and keys that were wrapped or written in
 * groups. The key's checksum rules out a wrong result. */
#ifndef MOAT_CORE_AGE_IDENTITY_FILE_H
#define MOAT_CORE_AGE_IDENTITY_FILE_H

#include "core/age/age_key.h"

/* The first comment in each of moat's key files. */
#define IDENTITY_FILE_RESTORE  "The restore key of a moat backup."
#define IDENTITY_FILE_RECOVERY "The recovery key of a moat cluster."

struct identity_search {
    struct age_identity *v;
    size_t n;
    size_t max;
    const char *flag;     /* for messages: the flag that named the file */
    const char *expected; /* for messages: "the X that `COMMAND` wrote" */
    const char *refused;  /* the comment of the other kind of key file */
};

/* Add the identities in text to k->v. Fails if there is none; err then gives only the reason, such
 * as what kind of file this is instead, and never quotes a secret. */
MUST_USE enum rc identity_file_parse(struct slice text, struct identity_search *k, struct err *err);

#endif
