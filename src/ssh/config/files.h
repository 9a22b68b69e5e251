/* files - reads configuration files from disk and records them, so that they can be replayed.
 *
 * A privileged process reads the files and sends the record to an unprivileged one, which runs the
 * same parser on the record and gets the same result. If two records are equal, no file has
 * changed. */
#ifndef MOAT_SSH_CONFIG_FILES_H
#define MOAT_SSH_CONFIG_FILES_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

#define SSHCONF_FILE_MAX (16u << 20) /* maximum size of one file in bytes */
/* no more files are read once the record has this many bytes */
#define SSHCONF_RECORD_MAX (32u << 20)

struct sshconf_budget;

struct sshconf_files { /* A zeroed struct reads from disk. */
    struct buf record;
    bool replays;                  /* read only from the record, never from disk */
    struct sshconf_budget *budget; /* may be NULL; once it is used up, reads fail with RC_LIMIT */
    struct { /* cached result of the last group check, which scans all accounts */
        bool known, is_private;
        uid_t uid, owner;
        gid_t gid;
    } group;
};

/* The owner for sshd's StrictModes check: a file and its parent directories up to `home` must
 * belong to this user or root, and must not be writable by anyone else. As in Debian's sshd, group
 * write permission is allowed if the group has no other member. */
struct sshconf_owner {
    uid_t uid;
    const char *home;
};

/* Append the contents of a regular file. If `owner` is NULL, ownership and permissions are not
 * checked. Failures (such as RC_NOT_FOUND, RC_PERMISSION and RC_LIMIT) are also recorded. */
MUST_USE enum rc sshconf_files_read(struct sshconf_files *f, const char *path,
                                    const struct sshconf_owner *owner, struct buf *out,
                                    struct err *err);
/* Append an account's home directory, without a terminating NUL. If `user` is "", use the account
 * of this process or, in a replay, of the process that made the record. Returns RC_NOT_FOUND for an
 * unknown account. */
MUST_USE enum rc sshconf_files_home(struct sshconf_files *f, const char *user, struct buf *out);
/* Append the paths that match a glob(7) pattern, sorted and each NUL-terminated. */
void sshconf_files_glob(struct sshconf_files *f, const char *pattern, struct buf *out);
/* Append the paths that a record depends on, each NUL-terminated: its files, and the files that
 * match its glob patterns now. */
void sshconf_files_paths(struct slice record, struct sshconf_budget *budget, struct buf *out);
bool sshconf_files_have_pattern(struct slice record);
void sshconf_files_fini(struct sshconf_files *f);

#endif
