/* account_files - one account and its files, as the privileged helper last read them. Private to
 * this folder.
 *
 * The account's owner controls how long these functions take, so the helper calls them on a thread.
 * They modify only the struct that is passed in. */
#ifndef MOAT_SSH_PRIVSEP_ACCOUNT_FILES_H
#define MOAT_SSH_PRIVSEP_ACCOUNT_FILES_H

#include "ssh/policy/account.h"

#include <stdatomic.h>

/* CPU time budgets for resolving the paths of an account's own files (ssh/config/budget.h). */
#define ACCOUNT_FILES_PATHS_MS                                                                     \
    1000u /* limit for one reading of the files; files not reached in time authorize nobody */
/* limit for one check for changes; if it is exceeded, the files are read again anyway */
#define ACCOUNT_FILES_POLL_MS 100u

struct tracked_files {
    struct sshconf_files read;
    uint64_t stamp;          /* digest of the stat results at the last poll */
    unsigned changing_polls; /* number of consecutive polls at which `stamp` changed */
};

struct account_files {
    struct permit_account account; /* zeroed if the account has not been found yet or was deleted */
    struct buf encoded;
    struct tracked_files files;
    /* how many bytes of the stored files were read with the account's permissions, not root's */
    size_t own_bytes;
    /* CPU time spent resolving the paths of the account's own files; the caller may reset it */
    uint64_t paths_ns;
};

void account_files_fini(struct account_files *r);

/* Check with stat(2) whether files that were read as root have changed. Returns true if the files
 * should be read again. */
bool tracked_files_are_due(struct tracked_files *files);
/* Check whether an account's files have changed. Returns true if the files should be read again. */
bool account_files_is_due(struct account_files *r);
/* Like account_files_is_due, but safe for the main thread. Returns false without polling if the
 * account's paths have wildcards or symbolic links, which can be slow. */
bool account_files_try_poll(struct account_files *r, bool *due);
/* Return true if the account's files are large and unchanged since they were read, so that a login
 * need not read them again. */
bool account_files_is_fresh(struct account_files *r);

/* Read the account and its files again. Returns true if anything changed. If a directory service
 * fails, err is set and the previous account data is kept. */
bool account_files_refresh(struct account_files *r, const char *name,
                           const struct sshconf_server *server, struct err *err);

enum forwarder_search {
    SEARCH_NOT_FOUND,
    SEARCH_FOUND,
    SEARCH_CANCELED,
    SEARCH_FILES_CHANGED, /* the search was abandoned because the files changed */
};

/* Search for a key of the account that may log in from this address and use forwarding. Another
 * thread may set `cancel` to stop the search. */
enum forwarder_search account_files_find_forwarder(struct account_files *r,
                                                   const struct sshconf_server *server,
                                                   const struct sshconf_connection *from,
                                                   const atomic_bool *cancel);

#endif
