/* export - writes a cluster's users, rights and limits as an access file. */
#ifndef MOAT_ACCESS_CLUSTER_EXPORT_H
#define MOAT_ACCESS_CLUSTER_EXPORT_H

#include "access/cluster/state.h"
#include "core/base/buf.h"

/* Append a file that gives each user exactly its effective rights. The users of open invitations
 * and temporary users get only a comment, because applying the file later would create them again.
 */
void access_export(const struct access_cluster *c, struct buf *out);

#endif
