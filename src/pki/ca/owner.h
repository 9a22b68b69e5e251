/* owner - lets root work in another account's CA directory as that account.
 *
 * The account can put symbolic links into its directory, which root must not follow with its own
 * rights, and it could not replace files that root creates there. Only the calling thread's access
 * to files changes. */
#ifndef MOAT_PKI_CA_OWNER_H
#define MOAT_PKI_CA_OWNER_H

#include "core/base/cc.h"

#include <stdbool.h>
#include <sys/types.h>

/* The file that marks the CA directory of a cluster (setup/authority/authority.h). */
#define CA_CLUSTER_FILE "cluster"

struct ca_owner { /* {0} has not entered */
    bool entered;
    gid_t gid; /* the groups to return to */
    gid_t *groups;
    int groups_n;
};

/* Access files as the owner of dir. Does nothing unless the thread accesses them as root, and dir
 * exists and belongs to another account. */
struct ca_owner ca_owner_enter(const char *dir);
void ca_owner_leave(struct ca_owner *o);

/* Return whether dir belongs to the account of moat-ca.service. Such a directory is a cluster's
 * even without CA_CLUSTER_FILE, because the account could delete that file. */
bool ca_owner_is_service(const char *dir);

/* Access files as the owner of dir until the end of the enclosing block. */
#define CA_OWNER_SCOPE(dir)                                                                        \
    AUTO(ca_owner_leave) __attribute__((unused)) struct ca_owner owner = ca_owner_enter(dir)

/* Access files as the process's own account again until the end of the enclosing block, which must
 * not access the CA directory. */
#define CA_CALLER_SCOPE                                                                            \
    AUTO(ca_owner_resume) __attribute__((unused)) uid_t paused = ca_owner_pause()
uid_t ca_owner_pause(void);
void ca_owner_resume(const uid_t *paused);

#endif
