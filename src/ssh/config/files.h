/* files - reads configuration files from disk and keeps a copy of everything read (the record), so
 * that another process can repeat the same reads without disk access (a replay).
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
/* no more files are read once the stored copies of the files total this many bytes */
#define SSHCONF_RECORD_MAX (32u << 20)

struct sshconf_budget;

struct sshconf_files {           /* A zeroed struct reads from disk. */
    struct buf record;           /* once a read has used it, it may only grow */
    struct sshconf_index *index; /* of the entries in `record`; built by the reads */
    bool replays;                /* read files only from the copies in `record`, never from disk */
    /* CPU time limit, or NULL; once the time is used up, reads fail with RC_LIMIT */
    struct sshconf_budget *budget;
    struct { /* cached result of the last check whether a file's group has other members */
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
/* Store a file that exists only in memory. Later reads without an owner return this text. */
void sshconf_files_put(struct sshconf_files *f, const char *path, struct slice text);
/* Append an account's home directory, without a terminating NUL. If `user` is "", use the account
 * of this process or, if f->replays is set, of the process that read the files. Returns
 * RC_NOT_FOUND for an unknown account. */
MUST_USE enum rc sshconf_files_home(struct sshconf_files *f, const char *user, struct buf *out);
/* Append the paths that match a glob(7) pattern, sorted and each NUL-terminated. */
void sshconf_files_glob(struct sshconf_files *f, const char *pattern, struct buf *out);
/* Append the paths to watch for changes, each NUL-terminated: the files stored in `record`, and the
 * files that now match the glob patterns stored in `record`. */
void sshconf_files_paths(struct slice record, struct sshconf_budget *budget, struct buf *out);
bool sshconf_files_have_pattern(struct slice record);
void sshconf_files_fini(struct sshconf_files *f);

#endif
