/* account_files - one account and its files, as the keeper last read them. Only for this folder.
 *
 * The account's owner decides how long these functions take, so the keeper calls them on a thread.
 * They touch nothing but the reading itself. */
#ifndef MOAT_SSH_PRIVSEP_ACCOUNT_FILES_H
#define MOAT_SSH_PRIVSEP_ACCOUNT_FILES_H

#include "ssh/policy/account.h"

#include <stdatomic.h>

/* CPU time for resolving the paths of an account's own files (ssh/config/budget.h). */
#define ACCOUNT_FILES_PATHS_MS 1000u /* in one reading; later files admit nobody */
#define ACCOUNT_FILES_POLL_MS  100u  /* in one look; after that the files are read in any case */

struct tracked_files {
    struct sshconf_files read;
    uint64_t stamp;          /* of what stat said at the last look */
    unsigned changing_polls; /* looks in a row at which that had changed */
};

struct account_files {
    struct permit_account account; /* {0}: it was not found yet, or is gone */
    struct buf encoded;
    struct tracked_files files;
    size_t own_bytes;  /* the part of their record that was read with the account's rights */
    uint64_t paths_ns; /* CPU time used for that part's paths; the caller may reset it */
};

void account_files_fini(struct account_files *r);

/* Call stat for each file of a record that root has read. Is it time to read them again? */
bool tracked_files_are_due(struct tracked_files *files);
bool account_files_is_due(struct account_files *r); /* the same for an account */
/* The same for the main thread. False: the account's paths have wildcards or symbolic links, which
 * can be slow, and nothing was done. */
bool account_files_try_poll(struct account_files *r, bool *due);
/* Are its files large, and unchanged since they were read? Then a login need not read them. */
bool account_files_is_fresh(struct account_files *r);

/* Read the account and its files. Has anything changed? While a directory service fails, err is set
 * and the account stays what it was. */
bool account_files_refresh(struct account_files *r, const char *name,
                           const struct sshconf_server *server, struct err *err);

enum forwarder_search {
    SEARCH_NOT_FOUND,
    SEARCH_FOUND,
    SEARCH_CANCELED,
    SEARCH_FILES_CHANGED, /* the search was abandoned because the files have changed */
};

/* May some key log in from there, and forward? Another thread may set `cancel`. */
enum forwarder_search account_files_find_forwarder(struct account_files *r,
                                                   const struct sshconf_server *server,
                                                   const struct sshconf_connection *from,
                                                   const atomic_bool *cancel);

#endif
