/* account - a system user account, and the files that determine who may log in to it. */
#ifndef MOAT_SSH_POLICY_ACCOUNT_H
#define MOAT_SSH_POLICY_ACCOUNT_H

#include "ssh/config/server.h"

#define PERMIT_GROUPS_MAX 1024u /* an account with more groups than this cannot log in */
/* at most this many files are read for one wildcard path */
#define PERMIT_WILDCARD_FILES_MAX 1024u
/* at most this many lines are read from a keys or principals file */
#define PERMIT_LINES_MAX 100000u

struct permit_account { /* A zeroed struct is empty. The struct may be moved. */
    const char *name;
    const char *home;
    const char *shell; /* not used for the hub's decisions */
    uid_t uid;
    gid_t gid;
    const gid_t *gids;         /* all groups of the account, including the primary one */
    const char *const *groups; /* the names of `gids`; "" for a group without a name */
    size_t n_groups;
    /* account expiry from shadow(5), if readable, in Unix seconds; 0 means never */
    uint64_t expiry_s;
    struct arena arena;
};

/* Look up an account in the system's user database, which may block. If `name` is NULL, look up the
 * account of this process. Returns RC_NOT_FOUND if there is no such account. */
MUST_USE enum rc permit_account_find(const char *name, struct permit_account *out, struct err *err);
/* Return true if a pattern in an AllowGroups or DenyGroups list matches one of the account's
 * groups. */
bool permit_lists_group(const struct permit_account *a, const struct sshconf_strings *list);
void permit_account_fini(struct permit_account *a);

/* Serialize an account for another process. Equal accounts have equal encodings. */
void permit_account_encode(const struct permit_account *a, struct buf *out);
MUST_USE enum rc permit_account_decode(struct slice bytes, struct permit_account *out);

enum permit_files {
    PERMIT_FILES_OWN,  /* authorized keys and principals, read with the account's permissions */
    PERMIT_FILES_ROOT, /* CAs, revoked keys and banners, read as the user who started the hub */
};

/* Read every file of the kind `which` that a login to the account may need, from any client
 * address, and store the contents and any failures in files->record. The records of the two kinds
 * can be concatenated into one valid record. */
void permit_account_read(const struct permit_account *a, const struct sshconf_server *server,
                         enum permit_files which, struct sshconf_files *files);

#endif
