/* copy - moves files between root's client directory and the copy that an unprivileged worker uses
 * (setup/service/worker.h).
 *
 * The copy is not trusted. Only what a renewal changes comes back from it, so a worker cannot store
 * a key, a local port, or a setting that names a file or an SSH host. */
#ifndef MOAT_SETUP_PROFILE_COPY_H
#define MOAT_SETUP_PROFILE_COPY_H

#include "core/base/buf.h"
#include "setup/profile/profile.h"

#define PROFILE_COPY_FILES 11

struct profile_files { /* {0} is empty */
    struct buf text[PROFILE_COPY_FILES];
    bool exists[PROFILE_COPY_FILES];
    uint64_t hash; /* of all files, to notice a change */
};

/* Append a regular file to out, without blocking. Returns false for a symbolic link too. */
MUST_USE bool profile_copy_read_file(const char *path, struct buf *out);
/* Write a secret file, unless it already has this text. */
MUST_USE enum rc profile_copy_update_file(const char *path, struct slice text, struct err *err);

/* Read the files of a client directory into an empty *f. An unreadable file counts as missing, and
 * so does a symbolic link, unless `may_follow` is given and accepts its path. */
void profile_files_read(struct profile_files *f, const char *dir,
                        bool (*may_follow)(const char *path));
void profile_files_fini(struct profile_files *f);
/* Parse client.yaml. Returns false if it is missing or damaged. */
MUST_USE bool profile_files_settings(const struct profile_files *f, struct arena *arena,
                                     struct profile_settings *out);

/* Make the directory `copy` equal to f. `prefix` is put before the paths of the SSH key and of
 * the host list. */
MUST_USE enum rc profile_copy_write(const struct profile_files *f, const char *copy,
                                    const char *prefix, struct err *err);
/* Store the certificates, the trust bundle and the route of `changed` in dir, which has the files
 * `own`. Unless `members` is NULL, also store its endpoints and learners. The caller holds the
 * directory's lock. */
MUST_USE enum rc profile_copy_accept(const char *dir, const struct profile_files *own,
                                     const struct profile_files *changed,
                                     const struct profile_settings *members, struct err *err);

#endif
