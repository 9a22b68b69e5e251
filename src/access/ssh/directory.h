/* directory - writes the generated SSH files into a directory (`moat access ssh`).
 *
 * The first line of each file says that it is generated, and has the file's name. Only files with
 * that line are ever replaced or removed, so a copy under another name is safe. */
#ifndef MOAT_ACCESS_SSH_DIRECTORY_H
#define MOAT_ACCESS_SSH_DIRECTORY_H

#include "access/ssh/rights.h"

#define ACCESS_SSH_KEYS_SUFFIX ".authorized_keys" /* after the name of the account */
#define ACCESS_SSH_CONFIG      "sshd_config"
#define ACCESS_SSH_POLICY      "policy.yaml"

struct access_ssh_change {
    const char *name; /* of a file in the directory */
    enum access_ssh_action {
        ACCESS_SSH_UNCHANGED,
        ACCESS_SSH_CREATED,
        ACCESS_SSH_UPDATED,
        ACCESS_SSH_REMOVED,
        ACCESS_SSH_FOREIGN, /* someone else's authorized_keys file, which was left alone */
    } action;
};

/* {0} is valid for access_ssh_written_fini. */
struct access_ssh_written {
    const char *server_dir;            /* the absolute path that sshd_config names */
    struct access_ssh_change *changes; /* the first is about sshd_config */
    size_t n;
    struct arena arena;
};

/* Create the directory if necessary, and make its generated files match the access file. The server
 * will find the files in server_dir or, if that is NULL, in dir. If a file cannot be written, for
 * example because the disk is full, no file changes. Modes depend on the umask. */
MUST_USE enum rc access_ssh_write(const struct access_ssh_rights *r, const char *dir,
                                  const char *server_dir, struct access_ssh_written *out,
                                  struct err *err);
void access_ssh_written_fini(struct access_ssh_written *w);

#endif
