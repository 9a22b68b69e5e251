/* files - the files that a configuration is made of: read from the disk, and remembered.
 *
 * A process that may read them does so, and passes the record on. One that may not goes through the
 * same steps with that record, and comes to the same result. Equal records: nothing has changed. */
#ifndef MOAT_SSH_CONFIG_FILES_H
#define MOAT_SSH_CONFIG_FILES_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

#define SSHCONF_FILE_MAX   (16u << 20) /* bytes */
#define SSHCONF_RECORD_MAX (32u << 20) /* once it has so many, no more files are read */

struct sshconf_budget;

struct sshconf_files { /* {0}: reads the disk */
    struct buf record;
    bool replays;                  /* the record is all that there is */
    struct sshconf_budget *budget; /* NULL: none. Once it is used up, files fail with RC_LIMIT. */
    struct { /* the last answer about a group, which takes a walk over all accounts */
        bool known, is_private;
        uid_t uid, owner;
        gid_t gid;
    } group;
};

/* sshd's StrictModes: the file and its directories, up to home, belong to this user or to root, and
 * nobody else can write to them. As in Debian's sshd, a group may write if it has no other member.
 */
struct sshconf_owner {
    uid_t uid;
    const char *home;
};

/* Append a regular file's bytes. owner NULL: it may be anybody's. RC_NOT_FOUND, RC_PERMISSION,
 * RC_LIMIT …: failures are remembered, too. */
MUST_USE enum rc sshconf_files_read(struct sshconf_files *f, const char *path,
                                    const struct sshconf_owner *owner, struct buf *out,
                                    struct err *err);
/* Append the home directory of an account, without a zero. user "": of the account that this
 * process runs as, or that the process which made the record ran as. RC_NOT_FOUND. */
MUST_USE enum rc sshconf_files_home(struct sshconf_files *f, const char *user, struct buf *out);
/* Append the paths that fit a pattern of glob(7), sorted, each with a zero behind it. */
void sshconf_files_glob(struct sshconf_files *f, const char *pattern, struct buf *out);
/* Likewise the paths that a record depends on: of its files, and those that fit its patterns now.
 */
void sshconf_files_paths(struct slice record, struct sshconf_budget *budget, struct buf *out);
bool sshconf_files_have_pattern(struct slice record);
void sshconf_files_fini(struct sshconf_files *f);

#endif
