/* account - a user of the system, and the files that say who may log in as that user. */
#ifndef MOAT_SSH_POLICY_ACCOUNT_H
#define MOAT_SSH_POLICY_ACCOUNT_H

#include "ssh/config/server.h"

#define PERMIT_GROUPS_MAX         1024u   /* of an account; one with more cannot log in */
#define PERMIT_WILDCARD_FILES_MAX 1024u   /* that a path with a wildcard names; more are not read */
#define PERMIT_LINES_MAX          100000u /* of a file of keys or principals; more are not read */

struct permit_account { /* {0} is empty; it may be moved */
    const char *name;
    const char *home;
    const char *shell; /* which the hub never looks at */
    uid_t uid;
    gid_t gid;
    const gid_t *gids;         /* all of its groups, the primary one too */
    const char *const *groups; /* their names; "" for one that has none */
    size_t n_groups;
    uint64_t expiry_s; /* since 1970, by shadow(5), if we may read that; 0: never */
    struct arena arena;
};

/* Ask the system, which may take its time. name NULL: whom this process runs as. RC_NOT_FOUND. */
MUST_USE enum rc permit_account_find(const char *name, struct permit_account *out, struct err *err);
/* Append the names of all accounts that the system lists, each with a zero behind it. */
void permit_account_names(struct buf *out);
/* Ask the system. False also if the look-up fails. */
bool permit_group_is_absent(const char *name);
/* Does a pattern of AllowGroups or DenyGroups match one of the account's groups? */
bool permit_lists_group(const struct permit_account *a, const struct sshconf_strings *list);
void permit_account_fini(struct permit_account *a);

/* From one process to another. Equal accounts have equal bytes. */
void permit_account_encode(const struct permit_account *a, struct buf *out);
MUST_USE enum rc permit_account_decode(struct slice bytes, struct permit_account *out);

enum permit_files {
    PERMIT_FILES_OWN,  /* authorized keys and principals: to be read with the account's rights */
    PERMIT_FILES_ROOT, /* CAs, revoked keys and banners: with those that the hub was started with */
};

/* Read into the record all files of this kind that a login of the account may need, from whichever
 * address. Failures are in the record, too. The records of both kinds, one appended to the other,
 * are a record again. */
void permit_account_read(const struct permit_account *a, const struct sshconf_server *server,
                         enum permit_files which, struct sshconf_files *files);

#endif
