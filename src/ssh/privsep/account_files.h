/* account_files - one account and its files, as the keeper last read them. Only for this folder.
 *
 * The account's owner decides how long these functions take, so the keeper calls them on a thread.
 * They touch nothing but the reading itself. */
#ifndef MOAT_SSH_PRIVSEP_ACCOUNT_FILES_H
#define MOAT_SSH_PRIVSEP_ACCOUNT_FILES_H

#include "ssh/policy/account.h"

#include <stdatomic.h>

/* CPU time for resolving the paths of an account's own files (ssh/config/budget.h). */
#define READING_PATHS_MS 1000u /* in one reading; later files admit nobody */
#define READING_LOOK_MS  100u  /* in one look; after that the files are read in any case */

struct reading_files {
    struct sshconf_files read;
    uint64_t stamp;  /* of what stat said at the last look */
    unsigned unrest; /* looks in a row at which that had changed */
};

struct reading {
    struct permit_account account; /* {0}: it was not found yet, or is gone */
    struct buf encoded;
    struct reading_files files;
    size_t own_bytes;  /* the part of their record that was read with the account's rights */
    uint64_t paths_ns; /* CPU time used for that part's paths; the caller may reset it */
};

void reading_fini(struct reading *r);

/* Call stat for each file of a record that root has read. Is it time to read them again? */
bool reading_files_are_due(struct reading_files *files);
bool reading_is_due(struct reading *r); /* the same for an account */
/* The same for the main thread. False: the account's paths have wildcards or symbolic links, which
 * can be slow, and nothing was done. */
bool reading_try_look(struct reading *r, bool *due);
/* Are its files large, and unchanged since they were read? Then a login need not read them. */
bool reading_is_fresh(struct reading *r);

/* Read the account and its files. Has anything changed? While a directory service fails, err is set
 * and the account stays what it was. */
bool reading_refresh(struct reading *r, const char *name, const struct sshconf_server *server,
                     struct err *err);

enum reading_search {
    READING_NO_FORWARDER,
    READING_FORWARDER,
    READING_CANCELED,
    READING_DUE, /* the search was abandoned because the files have changed */
};

/* May some key log in from there, and forward? Another thread may set `cancel`. */
enum reading_search reading_find_forwarder(struct reading *r, const struct sshconf_server *server,
                                           const struct sshconf_connection *from,
                                           const atomic_bool *cancel);

#endif
